"""Checks that the files for production have no known password, and the scripts among them."""

import re
import stat
import subprocess
import tempfile
import unittest
from pathlib import Path

from project import TOP, load, read
from servers import Process, free_port, prepare_production, until

REPAIR = TOP / "deploy/redis/repair-aof"
SECRET = r"[0-9a-f]{64}|[A-Za-z0-9+/]{43}="


class Files(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.port = free_port()

    def start_redis(self, *options: object) -> Process:
        redis = Process(
            "redis", "redis-server", TOP / "deploy/redis/redis.conf",
            "--bind", "127.0.0.1", "--port", self.port, "--dir", self.directory, *options,
        )
        self.addCleanup(redis.end)
        until("Redis", lambda: "Ready to accept connections" in redis.printed())
        return redis

    def redis(self, *words: str) -> str:
        return subprocess.check_output(["redis-cli", "-p", str(self.port), *words], text=True).strip()


class Passwords(Files):
    def test_no_shipped_user_of_rabbitmq_has_a_password(self) -> None:
        for user in load("deploy/rabbitmq/users.json")["users"]:
            self.assertEqual((user.get("password"), user["password_hash"]), (None, ""), user["name"])
        self.assertNotIn("load_definitions", read("deploy/rabbitmq/rabbitmq.conf"))

    def test_the_shipped_users_of_redis_let_nobody_in(self) -> None:
        self.assertNotRegex(read("deploy/redis/users.conf"), r"(?m)^user .* ([>#]|nopass)")
        self.start_redis("--include", TOP / "deploy/redis/users.conf")
        self.assertIn("NOAUTH", self.redis("ping"))
        for user in ("default", "recadero"):
            self.assertIn("WRONGPASS", self.redis("auth", user, ""))

    def test_each_installation_gets_its_own_secrets_in_private_files(self) -> None:
        secrets = []
        for name in ("first", "with a space/second"):
            folder = prepare_production(self.directory / name)
            for path in (folder, *folder.iterdir()):
                self.assertEqual(path.stat().st_mode & (stat.S_IRWXG | stat.S_IRWXO), 0, path)
            secrets.append({secret for path in folder.iterdir() for secret in re.findall(SECRET, path.read_text())})
        # Six passwords, the admin token and two keys.
        self.assertEqual([len(found) for found in secrets], [9, 9])
        self.assertEqual(secrets[0] & secrets[1], set())

    def test_a_second_run_keeps_the_keys_of_the_first(self) -> None:
        folder = prepare_production(self.directory / "hooks")
        before = (folder / "secrets.env").read_text()
        with self.assertRaises(subprocess.CalledProcessError) as refusal:
            prepare_production(folder)
        self.assertIn(b"name a new folder", refusal.exception.stderr)
        self.assertEqual((folder / "secrets.env").read_text(), before)


class Repair(Files):
    def repair(self) -> None:
        done = subprocess.run([REPAIR, self.directory], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_it_passes_on_a_new_volume_and_on_an_empty_file(self) -> None:
        self.repair()
        self.start_redis().stop()
        self.repair()

    def test_it_passes_on_a_value_that_looks_like_a_line_of_a_manifest(self) -> None:
        redis = self.start_redis()
        self.redis("set", "workspace", "filestack")
        redis.stop()
        self.repair()
        self.assertEqual(list(self.directory.glob("*.damaged-*")), [])

    def test_it_removes_a_script_that_was_cut_off_and_keeps_the_rest(self) -> None:
        redis = self.start_redis()
        self.redis("set", "kept", "1")
        (file,) = self.directory.glob("appendonlydir/*.incr.aof")
        redis.stop()
        complete = file.read_bytes()
        damaged = complete + b"*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n$3\r\ncut\r\n$1\r\n1\r\n"
        file.write_bytes(damaged)
        # The limit leaves room for the manifest, but not for the copy.
        limited = ["prlimit", f"--fsize={len(complete)}", REPAIR, self.directory]
        full = subprocess.run(limited, capture_output=True, text=True)
        self.assertIn("nothing is repaired", full.stderr)
        self.assertEqual((file.read_bytes(), list(self.directory.glob("*.damaged-*"))), (damaged, []))
        self.repair()
        self.assertEqual(file.read_bytes(), complete)
        self.assertEqual([copy.read_bytes() for copy in self.directory.glob("*.damaged-*")], [damaged])
        self.start_redis()
        self.assertEqual(self.redis("keys", "*"), "kept")


if __name__ == "__main__":
    unittest.main()
