"""Checks that the files for production have no known password, and the scripts among them."""

import os
import re
import shutil
import stat
import subprocess
import tempfile
import unittest
from pathlib import Path

from project import TOP, load, read
from servers import Process, free_port, prepare_production, until
from stores import REDIS_SERVER

REPAIR = TOP / "deploy/redis/repair-aof"
SECRET = r"[0-9a-f]{64}|[A-Za-z0-9+/]{43}="


class Files(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.port = free_port()

    def start_redis(self, *options: object) -> Process:
        redis = Process(
            "redis", REDIS_SERVER, TOP / "deploy/redis/redis.conf",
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


class Repairing(Files):
    def run_repair(self, *before: str) -> subprocess.CompletedProcess[str]:
        """Runs the script with the programs of the server that has written the files."""
        path = f"{Path(shutil.which(REDIS_SERVER)).parent}:{os.environ['PATH']}"
        return subprocess.run([*before, REPAIR, self.directory], env={"PATH": path}, capture_output=True, text=True)


class Repair(Repairing):
    def repair(self) -> None:
        done = self.run_repair()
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
        full = self.run_repair("prlimit", f"--fsize={len(complete)}")
        self.assertIn("nothing is repaired", full.stderr)
        self.assertEqual((file.read_bytes(), list(self.directory.glob("*.damaged-*"))), (damaged, []))
        self.repair()
        self.assertEqual(file.read_bytes(), complete)
        self.assertEqual([copy.read_bytes() for copy in self.directory.glob("*.damaged-*")], [damaged])
        self.start_redis()
        self.assertEqual(self.redis("keys", "*"), "kept")


class Damage(Repairing):
    """The server writes a base file, and then transactions and single commands, as Recadero's scripts cause them."""

    # Its first value has line breaks and zeros.
    SCRIPT = r"redis.call('rpush', 'lane', 'one\r\ntwo\n\0\0.') redis.call('incr', 'count')"
    EXEC = b"*1\r\n$4\r\nEXEC\r\n"

    def setUp(self) -> None:
        super().setUp()
        redis = self.start_redis()
        self.redis("set", "old", "in the base file")
        self.redis("bgrewriteaof")
        until("the base file", lambda: "Background AOF rewrite finished successfully" in redis.printed())
        for number in range(3):
            self.redis("set", "single", f"the command number {number}")
            self.redis("eval", self.SCRIPT, "0")
        redis.stop()
        (self.base,) = self.directory.glob("appendonlydir/*.2.base.rdb")
        (self.file,) = self.directory.glob("appendonlydir/*.2.incr.aof")
        self.whole = self.file.read_bytes()
        self.assertEqual(self.whole.count(self.EXEC), 3)
        self.last_command = self.whole.rindex(b"*3\r\n$3\r\nset")
        self.last_transaction = self.whole.rindex(b"*1\r\n$5\r\nMULTI")

    def contents(self) -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in self.directory.rglob("*") if path.is_file()}

    def assert_repaired(self, content: bytes, length: int) -> None:
        self.file.write_bytes(content)
        done = self.run_repair()
        self.assertEqual((done.returncode, self.file.read_bytes()), (0, self.whole[:length]), (content, done.stderr))

    def assert_refused(self, file: Path) -> str:
        before = self.contents()
        done = self.run_repair()
        self.assertEqual((done.returncode, self.contents()), (1, before))
        self.assertRegex(done.stderr, rf"(?s){file.name} has other damage.*Nothing was changed.*restore a backup")
        return done.stderr

    def test_a_cut_at_any_byte_costs_only_the_last_transaction_or_command(self) -> None:
        for cut in range(self.last_command, len(self.whole)):
            intact = self.last_command if cut < self.last_transaction else self.last_transaction
            self.assert_repaired(self.whole[:cut], intact)
        self.start_redis()
        self.assertEqual([self.redis("llen", "lane"), self.redis("get", "count")], ["2", "2"])

    def test_zeros_after_a_cut_are_removed_with_it(self) -> None:
        for cut in range(self.last_transaction, len(self.whole), 7):
            self.assert_repaired(self.whole[:cut] + bytes(4096), self.last_transaction)
        self.assert_repaired(self.whole + bytes(4096), len(self.whole))

    def test_no_damaged_byte_costs_a_transaction(self) -> None:
        refused = 0
        for place in range(self.whole.index(self.EXEC), len(self.whole)):
            damaged = self.whole[:place] + b"9" + self.whole[place + 1:]
            self.file.write_bytes(damaged)
            done = self.run_repair()
            self.assertEqual(self.file.read_bytes(), damaged, place)
            # No program can notice damage inside a value, but each line break outside of one is checked.
            if re.search(rb"[*$]\d+\r\n$", self.whole[:place + 1]):
                self.assertEqual(done.returncode, 1, place)
                refused += 1
        self.assertGreater(refused, 20)

    def test_a_length_that_reaches_beyond_the_end_is_no_cut(self) -> None:
        for content in (self.whole, self.whole[:self.last_transaction]):
            self.file.write_bytes(content.replace(b"$20\r\n", b"$9920\r\n", 1))
            self.assert_refused(self.file)

    def test_damage_in_the_middle_is_refused_even_with_a_cut_and_its_advice_works(self) -> None:
        middle = self.whole.index(self.EXEC) + len(self.EXEC)
        self.file.write_bytes(self.whole[:middle] + bytes(16) + self.whole[middle + 16:-5])
        advice = self.assert_refused(self.file)
        subprocess.run(re.search(r"truncate .*", advice)[0], shell=True, check=True)
        self.assertEqual(self.run_repair().returncode, 0)
        self.start_redis()
        self.assertEqual(self.redis("get", "count"), "1")

    def test_a_damaged_or_missing_base_file_is_refused_and_a_cut_stays(self) -> None:
        self.file.write_bytes(self.whole[:-5])
        base = self.base.read_bytes()
        for damaged in (base.replace(b"in the base", b"in the vase"), base[:-20]):
            self.base.write_bytes(damaged)
            self.assert_refused(self.base)
        self.base.unlink()
        self.assert_refused(self.base)

    def test_a_cut_in_a_file_that_another_follows_is_refused(self) -> None:
        self.file.write_bytes(self.whole[:-5])
        self.file.with_name("appendonly.aof.3.incr.aof").write_bytes(self.whole)
        with self.file.with_name("appendonly.aof.manifest").open("a") as manifest:
            manifest.write("file appendonly.aof.3.incr.aof seq 3 type i\n")
        self.assert_refused(self.file)


if __name__ == "__main__":
    unittest.main()
