"""Makes a release from a tag in a copy of the repository, with the tested binary instead of an optimised one."""

import shutil
import subprocess
import tarfile
import tempfile
import unittest
from pathlib import Path

import helm_python as helm

from project import CHART, TOP, load
from servers import BINARY

TARGET = "x86_64-unknown-linux-gnu"
VERSION = load(f"{CHART}/Chart.yaml")["version"]
# What the script reads, apart from the sources.
PARTS = ["deploy", "helm", "*.md", "LICENSE", "Cargo.toml"]
CHANGELOG = f"""# Changelog

## Unreleased

- later

## {VERSION} – 2026-01-31

- first

## 0.0.1

- before
"""
GIT = ["git", "-c", "safe.directory=*", "-c", "user.name=test", "-c", "user.email=test@example.com"]


class Release(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.top = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.copy = cls.top / "copy"
        files = subprocess.run(
            [*GIT, "ls-files", "-z", "--cached", "--others", "--exclude-standard", *PARTS],
            cwd=TOP, check=True, capture_output=True, text=True,
        ).stdout.split("\0")
        for file in filter(None, files):
            if (TOP / file).exists():
                (cls.copy / file).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy2(TOP / file, cls.copy / file, follow_symlinks=False)
        changelog = cls.copy / "CHANGELOG.md"
        changelog.write_text(CHANGELOG)
        for command in ("init --quiet", "add --all", "commit --quiet --message=all", f"tag v{VERSION}", "tag v9.9.9"):
            subprocess.run([*GIT, *command.split()], cwd=cls.copy, check=True)
        # The release has the state of the tag.
        changelog.unlink()
        cls.binary = cls.top / "recadero"
        subprocess.run(["strip", "-o", cls.binary, BINARY], check=True)
        subprocess.run(["strip", "-o", cls.top / "recadero-bench", Path(BINARY).with_name("recadero-bench")], check=True)
        cls.made = cls.top / "made"
        done = cls.release(f"v{VERSION}", cls.made)
        assert done.returncode == 0, done.stderr

    @classmethod
    def release(cls, tag, output):
        command = [cls.copy / "deploy/release", tag, "--binary", f"{TARGET}={cls.binary}", "--output", output]
        return subprocess.run(command, capture_output=True, text=True)

    def test_it_has_a_checksum_for_every_file(self):
        done = subprocess.run(["sha256sum", "--check", "SHA256SUMS"], cwd=self.made, check=True, capture_output=True, text=True)
        names = {f"recadero-{VERSION}-{TARGET}.tar.gz", f"recadero-{VERSION}.tgz", "notes.md"}
        self.assertEqual({line.removesuffix(": OK") for line in done.stdout.splitlines()}, names)
        self.assertEqual({path.name for path in self.made.iterdir()}, names | {"SHA256SUMS"})

    def test_the_archive_has_the_binaries_completions_and_manual_pages(self):
        name = f"recadero-{VERSION}-{TARGET}"
        with tarfile.open(self.made / f"{name}.tar.gz") as archive:
            files = {member.name.removeprefix(f"{name}/"): member.size for member in archive if member.isfile()}
            archive.extract(f"{name}/recadero", self.top)
        wanted = {
            "recadero", "recadero-bench", "LICENSE", "README.md", "CHANGELOG.md", "recadero.service", "recadero.env",
            "completions/recadero.bash", "completions/recadero.fish", "completions/_recadero",
            "man/man1/recadero.1", "man/man1/recadero-serve.1", "man/man1/recadero-endpoints-apply.1",
        }
        self.assertLessEqual(wanted, set(files))
        self.assertNotIn(0, files.values())
        done = subprocess.run([self.top / name / "recadero", "--version"], check=True, capture_output=True, text=True)
        self.assertEqual(done.stdout, f"recadero {VERSION}\n")

    def test_helm_loads_the_chart(self):
        chart = helm.Chart.load(str(self.made / f"recadero-{VERSION}.tgz"))
        self.assertTrue(chart.render({"trial": {"enabled": True}}, name="a", namespace="b", is_install=True))

    def test_the_notes_are_the_section_of_the_version(self):
        self.assertEqual((self.made / "notes.md").read_text(), "- first\n")

    def test_the_same_tag_gives_the_same_files(self):
        again = self.top / "again"
        self.assertEqual(self.release(f"v{VERSION}", again).returncode, 0)
        self.assertEqual((again / "SHA256SUMS").read_text(), (self.made / "SHA256SUMS").read_text())

    def test_a_tag_that_does_not_fit_is_refused(self):
        for tag, message in (("v9.9.9", f"version in Cargo.toml is {VERSION}, not 9.9.9"), ("v1", "there is no tag v1")):
            done = self.release(tag, self.top / "refused")
            self.assertEqual((done.returncode, done.stderr), (1, f"deploy/release: {message}\n"))
        self.assertFalse((self.top / "refused").exists())


if __name__ == "__main__":
    unittest.main()
