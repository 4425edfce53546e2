"""What the previous release has shown to programs still works, or has its step in the changelog. See surface.py."""

import unittest

from project import TOP, read
from surface import Schemas, from_text, surface

PREVIOUS = from_text(read("tests/releases/surface.txt"))
# What this release removes, in the form of a line of surface.txt, and words of its step in the changelog.
EXCEPTIONS = {
    "recadero bench: --store-format": "pass `--store-format` to `recadero bench`",
    "openapi input Rotate: other-fields": "send unknown fields to `rotate-secret`",
    "metric recadero_store_operation_duration_seconds operation: dropped_span": "lose the operation `dropped_span`",
}


class Surface(unittest.TestCase):
    maxDiff = None

    def test_nothing_has_vanished_but_the_exceptions(self):
        excepted = from_text("\n".join(EXCEPTIONS))
        self.assertEqual(sorted(PREVIOUS - surface(TOP) - excepted), [])

    def test_each_exception_has_its_step_in_the_newest_entry_of_the_changelog(self):
        entry = " ".join(read("CHANGELOG.md").split("\n## ")[1].split())
        for names, step in EXCEPTIONS.items():
            with self.subTest(names=names):
                self.assertLessEqual(from_text(names), PREVIOUS)
                self.assertIn(step, entry)

    def test_a_stricter_request_and_a_looser_response_are_noticed(self):
        def lost(old, new, is_input):
            before, after = (set(Schemas("api", {}).facts("body", schema, is_input)) for schema in (old, new))
            return before - after

        loose = {"properties": {"a": {"type": ["string", "null"]}}}
        strict = {"properties": {"a": {"type": "string"}}, "required": ["a"], "additionalProperties": False}
        refused = {("body", "other-fields"), ("body.a", "optional"), ("body.a", "null")}
        self.assertEqual(lost(loose, strict, True), refused)
        self.assertEqual(lost(strict, loose, False), {("body.a", "required"), ("body.a", "not-null")})
        self.assertEqual(lost(strict, loose, True) | lost(loose, strict, False), set())


if __name__ == "__main__":
    unittest.main()
