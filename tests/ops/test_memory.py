"""Measures how much Redis memory a waiting event takes (docs/operations/sizing.md), and checks that it is bounded."""

import re
import unittest

from project import TOP
from servers import Site, until

EVENTS = 4_500
# Per event, in addition to its body: the entry, the index, counters, and the digest that detects duplicates.
OVERHEAD_BYTES_MAX = 500


class Memory(unittest.TestCase):
    def test_a_waiting_event_takes_little_more_memory_than_its_body(self):
        site = self.enterContext(Site(watched=False))
        site.api("PUT", "/v1/workspaces/acme", {"plan": "advanced"})
        endpoints = "/v1/workspaces/acme/endpoints"
        endpoint = site.api("POST", endpoints, {"url": "http://127.0.0.1:1/", "events": ["*"]})["id"]
        site.api("POST", f"{endpoints}/{endpoint}/disable")

        def waiting():
            return site.api("GET", f"{endpoints}/{endpoint}")["backlog"]["events"]

        def fill(count):
            """Publishes more events, waits until they are in the lane, and returns Redis's memory usage."""
            wanted = waiting() + count
            site.command("publish", "--workspace", "acme", "--count", str(count))
            until("the events in the lane", lambda: waiting() == wanted)
            return int(re.search(r"^used_memory:(\d+)", site.redis("info", "memory"), re.M)[1])

        # The first call creates what exists only once (scripts, buffers), which the difference must not include.
        before, after = fill(EVENTS), fill(EVENTS)
        each = (after - before) / EVENTS
        samples = [len(path.read_bytes()) for path in (TOP / "crates" / "core" / "events").glob("*.json")]
        size = sum(samples) / len(samples)
        print(f"\na waiting event of {size:.0f} bytes takes {each:.0f} bytes of Redis memory", flush=True)
        self.assertGreater(each, size)
        self.assertLess(each, size + OVERHEAD_BYTES_MAX)


if __name__ == "__main__":
    unittest.main()
