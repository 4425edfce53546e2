"""Makes a release from a tag in a copy of the repository, with the tested binary instead of an optimised one."""

import hashlib
import http.server
import json
import os
import shutil
import subprocess
import tarfile
import tempfile
import threading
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
    def release(cls, tag, output, *more):
        command = [cls.copy / "deploy/release", tag, "--binary", f"{TARGET}={cls.binary}", "--output", output]
        command += ["--registry", "registry.example.com/hooks", "--glibc", "9.9", *more]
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
            "recadero-exec",
            "completions/recadero.bash", "completions/recadero.fish", "completions/_recadero",
            "man/man1/recadero.1", "man/man1/recadero-serve.1", "man/man1/recadero-endpoints-apply.1",
            "man/man1/recadero-endpoints-allow-recovery.1",
        }
        self.assertLessEqual(wanted, set(files))
        self.assertNotIn(0, files.values())
        done = subprocess.run([self.top / name / "recadero", "--version"], check=True, capture_output=True, text=True)
        self.assertEqual(done.stdout, f"recadero {VERSION}\n")

    def test_the_chart_names_the_published_image(self):
        chart = helm.Chart.load(str(self.made / f"recadero-{VERSION}.tgz"))
        rendered = chart.render({"trial": {"enabled": True}}, name="a", namespace="b", is_install=True)
        image = f"image: registry.example.com/hooks/recadero:{VERSION}"
        self.assertIn(image, rendered["recadero/templates/deployment.yaml"])

    def test_a_binary_that_needs_a_newer_glibc_is_refused(self):
        done = self.release(f"v{VERSION}", self.top / "refused", "--glibc", "2.17")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"needs glibc 2\.\d\d, which is newer than 2\.17\n$")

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


class Registry(http.server.BaseHTTPRequestHandler):
    """A registry for cargo that refuses every second upload, as crates.io does beyond its limit."""

    def do_GET(self):
        url = f"http://127.0.0.1:{self.server.server_port}"
        name = self.path.split("/")[2 if self.path.startswith("/files/") else -1]
        if name == "config.json":
            self.answer(200, json.dumps({"dl": f"{url}/files", "api": url}).encode())
        elif name not in self.server.crates:
            self.answer(404, b"")
        elif self.path.startswith("/files/"):
            self.answer(200, self.server.crates[name])
        else:
            checksum = hashlib.sha256(self.server.crates[name]).hexdigest()
            entry = {"name": name, "vers": "1.0.0", "deps": [], "cksum": checksum, "features": {}, "yanked": False}
            self.answer(200, json.dumps(entry).encode())

    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        end = 4 + int.from_bytes(body[:4], "little")
        name = json.loads(body[4:end])["name"]
        self.server.uploads.append(name)
        if len(self.server.uploads) % 2 == 0:
            return self.answer(429, b'{"errors": [{"detail": "too many new crates"}]}')
        self.server.crates[name] = body[end + 4:]
        self.answer(200, b"{}")

    def answer(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Crates(unittest.TestCase):
    def test_publishing_waits_for_the_registry_and_uploads_no_crate_twice(self):
        top, names = Path(self.enterContext(tempfile.TemporaryDirectory())), ["first", "second", "third"]
        (top / "deploy").mkdir()
        shutil.copy(TOP / "deploy/publish-crates", top / "deploy")
        (top / "Cargo.toml").write_text(f'[workspace]\nresolver = "2"\nmembers = {json.dumps(names)}\n')
        for name in names:
            (top / name / "src").mkdir(parents=True)
            (top / name / "src/lib.rs").touch()
            (top / name / "Cargo.toml").write_text(f'[package]\nname = "{name}"\nversion = "1.0.0"\nedition = "2021"\n')
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Registry))
        server.crates, server.uploads = {}, []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        environment = os.environ | {
            "CARGO_HOME": str(top / "home"),
            "CARGO_TARGET_DIR": str(top / "target"),
            "CARGO_REGISTRY_DEFAULT": "test",
            "CARGO_REGISTRIES_TEST_INDEX": f"sparse+http://127.0.0.1:{server.server_port}/index/",
            "CARGO_REGISTRIES_TEST_TOKEN": "token",
        }
        subprocess.run(["cargo", "generate-lockfile", "--quiet"], cwd=top, env=environment, check=True)
        for _ in range(2):
            done = subprocess.run([top / "deploy/publish-crates", "0"], env=environment, capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.assertEqual((sorted(server.crates), len(server.uploads)), (names, 5))


if __name__ == "__main__":
    unittest.main()
