"""Tests of the zoo itself: `check_results` accepts the expected results and no others."""

import unittest
from types import SimpleNamespace

import receivers
from zoo import IDLE_SECONDS, PAUSES_MAX, PAUSES_SECONDS, Visit, batches, long_pauses, pauses

BY_NAME = {receiver.name: receiver for receiver in receivers.ALL}
# A restart from second 100 to 110.
DURING, AFTER = "1970-01-01T00:01:45Z", "1970-01-01T00:02:30Z"


def checked_visit(name, received, *rows):
    """Returns a visit to a receiver after events a and b were published and the results were checked."""
    keeper = SimpleNamespace(receiver=BY_NAME[name], received=lambda: received)
    visit = Visit(keeper, 1, "short")
    visit.published, visit.window = ["a", "b"], (100.0, 110.0)
    visit.rows = lambda: iter(rows)
    visit.batches, visit.on_kept_connection = batches(rows), "b"
    visit.check_results()
    return visit


def failed(reason, at):
    return {"outcome": "failed", "reason": reason, "status": None, "at": at}


class CheckResults(unittest.TestCase):
    def test_expected_results_are_accepted(self):
        visit = checked_visit("node", ["a", "a", "b"], failed("connect", DURING), failed("protocol", DURING), {"outcome": "delivered", "reconnected": True})
        self.assertEqual(visit.problems, [])
        self.assertEqual((len(visit.refused), len(visit.cut), visit.repeats, visit.reconnects), (1, 1, 1, 1))

    def test_other_results_are_problems(self):
        for name, received, *rows in (
            ("node", ["b", "a"]),
            ("node", ["a"]),
            ("node", ["a", "b"], failed("connect", AFTER)),
            ("node", ["a", "b"], failed("protocol", AFTER)),
            ("node", ["a", "b"], failed("timeout", DURING)),
            # A stop can cut off one request, a reload none.
            ("node", ["a", "b"], failed("protocol", DURING), failed("protocol", DURING)),
            ("nginx-1s", ["a", "b"], failed("protocol", DURING)),
        ):
            self.assertNotEqual(checked_visit(name, received, *rows).problems, [], (name, received, rows))

    def test_batches_count_as_their_events_if_the_receiver_has_them(self):
        batch = "batch_0123456789abcdef"
        a, b = ({"outcome": "delivered", "event_id": event, "batch": batch} for event in "ab")
        self.assertEqual(checked_visit("node", [batch], b, a).problems, [])
        for received, *rows in (([batch], a, b), ([batch], a), ([], b, a)):
            self.assertNotEqual(checked_visit("node", received, *rows).problems, [], (received, rows))

    def test_a_new_connection_after_the_first_long_pause_is_a_problem(self):
        self.assertNotEqual(checked_visit("go", ["a", "b"], {"outcome": "delivered", "event_id": "b", "tcp_ms": 0}).problems, [])

    def test_long_pauses_surround_the_end_of_the_connection(self):
        self.assertEqual([long_pauses(keep_alive, "short") for keep_alive in (0, 5, 20, None)], [[5], [5, 4, 10], [15, 20], [45]])
        self.assertEqual(long_pauses(75, "long"), [45, 50, 49, 55])

    def test_pauses_are_close_to_the_idle_timeouts(self):
        for form in PAUSES_SECONDS:
            for keep_alive in (0, 1, 5, 75, None):
                seconds = pauses(keep_alive, form)
                self.assertLessEqual(sum(seconds), PAUSES_SECONDS[form])
                self.assertLessEqual(len(seconds), PAUSES_MAX[form])
                self.assertTrue(any(abs(pause - IDLE_SECONDS) < 0.5 for pause in seconds))
        self.assertIn(1.01, pauses(1, "short"))


if __name__ == "__main__":
    unittest.main()
