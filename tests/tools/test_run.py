"""Tests how tests/run keeps results and resumes, in a temporary repository where every program is a stand-in."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
PROGRAMS = ("cargo", "apt-get", "sudo", "micromamba")
SCRIPTS = ("tests/python.sh", "tests/node.sh", "tests/clients/run", "tests/sim/find-bugs", "tests/it/rig/rabbit.sh")
# It runs the shell command in THEN if its command line contains WHEN.
STAND_IN = """#!/bin/sh
case "$0 $*" in
    *"${WHEN:-no command}"*) eval "$THEN" ;;
    *rabbit.sh*) echo "Server startup complete"; exec sleep 60 ;;
    *nextest*) exit 1 ;;
    *--list*) echo "a: test" ;;
esac
echo "test result: ok. 1 passed"
"""
ROW = re.compile(r"^\w+ +(\S.*?) +(?:\d+ s)?  ((?:ok|FAILED|skipped|not run).*)$", re.M)
BUILD = ["install servers", "SMTP server", "Python packages", "Node packages", "build"]


class Run(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.top = self.folder / "top"
        for name in (*SCRIPTS, *(f"bin/{program}" for program in PROGRAMS)):
            (self.top / name).parent.mkdir(parents=True, exist_ok=True)
            (self.top / name).write_text(STAND_IN)
            (self.top / name).chmod(0o755)
        for name in ("tests/run", "tests/tools/steps.sh", "tests/it/rig/guard.sh", ".gitignore"):
            (self.top / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(TOP / name, self.top / name)
        self.environment = {"PATH": f"{self.top}/bin:{os.environ['PATH']}", "TMPDIR": str(self.folder)}
        self.git("init", "--quiet")
        self.git("add", "tests")

    def git(self, *arguments):
        subprocess.run(["git", *arguments], cwd=self.top, env=self.environment, check=True)

    def run_tests(self, arguments, status=0, **variables):
        """Returns what has run. Its own process group lets a stand-in kill all of it."""
        done = subprocess.run(
            [self.top / "tests/run", *arguments.split()],
            env=self.environment | variables, capture_output=True, text=True, start_new_session=True,
        )
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.output = done.stdout
        self.table = dict(ROW.findall(done.stdout))
        return re.findall(r"^=== (.*)", done.stdout, re.M)

    def test_a_killed_run_continues_with_the_interrupted_step_and_prepares_only_what_is_needed(self):
        self.run_tests("--all clients life", status=-9, WHEN="many_lives", THEN="kill -9 0")
        self.assertEqual(self.run_tests("--all clients life"), [*BUILD, "rabbitmq for life", "lives"])
        self.assertEqual(self.table["tests/clients"], "ok, in an earlier run")
        self.assertEqual(self.table["lives"], "ok")
        self.assertEqual(self.run_tests("--all clients life"), [])
        self.assertEqual(self.run_tests("--all --afresh clients"), [*BUILD, "tests/clients"])
        self.assertEqual(self.run_tests("--table", status=1), [])
        self.assertEqual(self.table["lives"], "ok, in an earlier run")
        self.assertEqual(self.table["long tests"], "not run")

    def test_results_belong_to_the_content_of_the_tree(self):
        self.run_tests("--all lint")
        self.git("add", "bin")
        self.assertEqual(self.run_tests("--all lint"), [])
        for name in ("tests/node.sh", "untracked"):
            (self.top / name).write_text("changed")
            self.assertEqual(self.run_tests("--all lint"), ["format", "clippy"])

    def test_a_step_during_which_the_tree_changes_counts_for_neither_tree(self):
        self.run_tests("--all lint", WHEN="clippy", THEN="touch new")
        self.run_tests("--table", status=1)
        self.assertEqual(self.table["clippy"], "not run")
        (self.top / "new").unlink()
        self.assertEqual(self.run_tests("--all lint"), ["clippy"])

    def test_a_run_with_names_or_variables_neither_keeps_nor_reuses_results(self):
        for _ in range(2):
            self.assertIn("tests", self.run_tests("a"))
            self.assertIn("clippy", self.run_tests("--all lint", RECADERO_LIFE="17"))
        self.assertIn("clippy", self.run_tests("--all lint"))
        self.assertIn("clippy", self.run_tests("--all lint", RECADERO_LIFE="17"))

    def test_a_skipped_step_is_tried_again_and_fails_in_ci_unless_it_is_named(self):
        skipping = {"WHEN": "clients/run", "THEN": "exit 77"}
        named = {"CI": "true", "RECADERO_TEST_MAY_SKIP": "advisories,tests/clients"}
        for status, variables in (0, {}), (1, {"CI": "true"}), (1, {"RECADERO_TEST_MAY_SKIP": "tests"}), (0, named):
            self.run_tests("--all clients", status, **skipping, **variables)
            self.assertEqual(self.table["tests/clients"], "skipped")

    def test_a_step_without_tests_fails_and_a_later_success_does_not_hide_it(self):
        self.run_tests("--all bugs", status=1, WHEN="every_bug_in", THEN="echo 'test result: ok. 0 passed'; exit")
        self.assertEqual(self.run_tests("--all bugs"), [*BUILD, "bugs in scripts"])
        self.assertEqual(self.table["bugs in scripts"], "ok, after failing 1 of its runs")

    def test_a_failure_with_fresh_seeds_stands_and_keeps_its_output(self):
        self.run_tests("--all bugs", status=1, WHEN="fresh_seeds", THEN="echo 'seed 17 differs'; exit 1")
        self.run_tests("--all bugs", status=1)
        self.assertEqual(self.table["fresh operations"], "FAILED")
        self.assertIn("seed 17 differs", self.output)
        self.run_tests("--all --afresh bugs")

    def test_nothing_runs_after_a_failed_build(self):
        ran = self.run_tests("--all lint life", status=1, WHEN="cargo build", THEN="exit 1")
        self.assertEqual(ran, ["format", "clippy", *BUILD])
        self.assertEqual(self.table["clippy"], "ok")
        self.assertEqual(self.table["build"], "FAILED")
        self.assertEqual(self.table["lives"], "not run")


class Workflow(unittest.TestCase):
    def test_each_part_runs_in_a_job(self):
        parts = re.search(r"^all_parts=\((.*)\)", (TOP / "tests/run").read_text(), re.M)[1].split()
        short = " ".join(re.findall(r"--afresh (.*)", (TOP / ".ci/run").read_text())).split()
        long = re.search(r"part: \[(.*)\]", (TOP / ".github/workflows/test.yml").read_text())[1].split(", ")
        self.assertEqual(short + long, parts)


if __name__ == "__main__":
    unittest.main()
