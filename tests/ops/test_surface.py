"""Nothing that a release has offered to programs may vanish. surface.py records the releases in tests/releases."""

import unittest

from project import TOP, read
from surface import Schemas, from_text, surface

RELEASES = {
    path.parent.name: from_text(path.read_text(encoding="utf-8")) for path in TOP.glob("tests/releases/*/surface.txt")
}
FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH = "d1a6fd7", "b1b2d17", "d4e8a08", "4219ae2", "f388de5", "564004c"
SEVENTH, EIGHTH = "b775acd", "a1eaa04"


class Surface(unittest.TestCase):
    maxDiff = None

    def test_nothing_has_vanished_except_what_the_second_release_took_from_the_first(self):
        self.assertLessEqual({FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH, EIGHTH}, set(RELEASES))
        today, exceptions = surface(TOP), from_text(read(f"tests/releases/{FIRST}/surface-exceptions.txt"))
        for release, offered in RELEASES.items():
            with self.subTest(release=release):
                self.assertEqual(sorted(offered - today), sorted(exceptions) if release == FIRST else [])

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
