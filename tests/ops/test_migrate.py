"""Opens the dumps of earlier releases (tests/releases) with today's binary, and tests `recadero migrate` on them.

Redis and the binary run at the date of the dump, whatever the date of the machine is. RECADERO_FAULTS=full selects the
long form: more combinations of dumps and servers, and a kill at every step of `migrate`.
"""

import concurrent.futures
import contextlib
import itertools
import json
import os
import re
import unittest
from pathlib import Path

from project import TOP
from releases import ENCRYPTION, QUOTA_LIMIT, Broker, Installation, copy_of_archive, finish, observe, run, shortened
from servers import BINARY, free_port
from stores import Client, Clock, Cluster, Proxy, Sentinel, Store, read_lines, wait_for

IS_FULL = os.environ.get("RECADERO_FAULTS") == "full"
NEWEST_FORMAT = 9
# How many installations are observed at the same time. They mostly wait.
OBSERVED_AT_ONCE = 4
# At how many steps `migrate` is killed, unless the long form is selected.
SAMPLED_STEPS = 8
# What differs between two migrations of the same data: the number of the run.
VARYING = re.compile(r'\["migration_run", "\d+"\]')
# The keys that order runs and confirm their writes. They hold no data.
BOOKKEEPING = (":migration", ":durability")
# The headers that the API shows for an old attempt name the release that shows them.
OWN_VERSION = r"headers user-agent: 'Recadero/[\d.]+' became 'Recadero/[\d.]+'$"
# The dump's timeouts happened under another setting, with which the release does not explain them.
OWN_TIMEOUT = r"explanation what: '.* within 5 seconds\.' became '.* within 300 ms\.'$"
# The advice for a 410 begins with turning the receiver on again.
ADVICE_FOR_410 = r"explanation action: 'Give the webhook a new URL, .*' became 'Turn it on again and test, "
# `health` was `ok` while an event was retried, and after a drop.
TRUE_HEALTH = r"health (state: 'ok' became '(retrying|failing)'$|(detail|next_attempt_at): None became )"
# The two warnings of drops have gained the 16 bytes of `"cause":"drops",`.
CAUSE_OF_A_WARNING = r"^ \d body: ('151 bytes, .* became '167|'159 bytes, .* became '175) bytes"
ADDED_BY_THE_REPORT = [TRUE_HEALTH, CAUSE_OF_A_WARNING]
# If no record waits, the archive reaches until the time of the request, which is after that of the dump.
UNTIL_THE_REQUEST = r" reach archive until: '\S+T12:0[5-9]\S+' became '\S+T12:0[5-9]"
# After `migrate`, a dropped event is kept for the archive's 30 days instead of 72 hours.
KEPT_LONGER = r" dropped expires_at: '2024-03-0\S+' became '2024-04-0"
# The exit statuses for a refused migration, and for options or a release that do not fit the store.
REFUSED, UNSUITABLE = 1, 2
UNUSED_PORT = free_port()


class Dump:
    """The files that tests/releases/make-dump has written."""

    def __init__(self, name):
        directory = TOP / "tests/releases" / name
        self.keys, self.observed = read_lines(directory / "keys.jsonl"), {}
        for subject, *rest in read_lines(directory / "observed.jsonl"):
            self.observed[subject] = rest[0] if len(rest) == 1 else self.observed.get(subject, {}) | {rest[0]: rest[1]}
        self.facts = json.loads((directory / "facts.json").read_bytes()) | {"paths": list(self.observed["answers"])}
        self.settings = self.facts["settings"]
        self.archive = directory / "files"

    @contextlib.contextmanager
    def loaded(self, kind=Store):
        with kind(Clock(self.facts["at"])) as store:
            store.load(self.keys)
            yield store


FIRST = Dump("d1a6fd7/dump")
FIRST_WITH_1024_PARTITIONS = Dump("d1a6fd7/dump-1024-partitions")
SECOND = Dump("b1b2d17/dump")
SECOND_ENCRYPTED = Dump("b1b2d17/dump-encrypted")
THIRD = Dump("d4e8a08/dump")
THIRD_ENCRYPTED = Dump("d4e8a08/dump-encrypted")
FOURTH = Dump("4219ae2/dump")
FOURTH_WITH_ARCHIVE = Dump("4219ae2/archive")
FIFTH_WITH_ARCHIVE = Dump("f388de5/archive")
SIXTH_WITH_ARCHIVE = Dump("564004c/archive")
SEVENTH_WITH_ARCHIVE = Dump("b775acd/archive")
EIGHTH_WITH_ARCHIVE = Dump("a1eaa04/archive")


def migrate(store, settings, *options):
    """Runs `migrate`, which has to succeed."""
    done = finish(run(BINARY, store, settings, "migrate", *options))
    assert done.returncode == 0, done
    return done


def differences(old, new, path=""):
    """Lists what is in `old` and is missing or different in `new`. Objects may gain fields."""
    if isinstance(old, dict) and isinstance(new, dict):
        found = [differences(old[name], new.get(name, "(missing)"), f"{path} {name}") for name in old]
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        found = [differences(*pair, f"{path} {index}") for index, pair in enumerate(zip(old, new, strict=True))]
    else:
        return [] if old == new else [f"{path}: {old!r} became {new!r}"]
    return list(itertools.chain(*found))


def changed_data(expected, state):
    """Lists the keys of partitions that a state lacks or has changed."""
    return [key for key in expected if "{p" in key and state.get(key) != expected[key]]


def sample(items, count):
    """Returns items from the middles of equal parts."""
    return sorted({items[len(items) * (2 * part + 1) // (2 * count)] for part in range(count)})


def load_tests(_loader, tests, _pattern):
    """Notes which classes will run, so their installations can be observed in parallel."""
    Promises.selected = {type(test) for suite in tests for test in suite if isinstance(test, Promises)}
    return tests


def setUpModule():
    Promises.broker = unittest.enterModuleContext(Broker())
    pool = unittest.enterModuleContext(concurrent.futures.ThreadPoolExecutor(OBSERVED_AT_ONCE))
    classes = [case for case in Promises.selected if IS_FULL or not case.is_long]
    Promises.started = {case: pool.submit(case.upgrade) for case in classes}


class Promises:
    """What holds after an upgrade. `old` is what the release did with a dump, and `new` what today's binary does."""

    selected = ()
    maxDiff = None
    is_long = False
    store = Store
    settings = {}
    # The options of each `migrate` that runs before `serve`, and whether one runs while events are delivered.
    migrations = [[]]
    migrates_meanwhile = False
    final_format = NEWEST_FORMAT
    # The differences that the upgrade guide names, as patterns.
    known_differences = [OWN_VERSION, OWN_TIMEOUT, ADVICE_FOR_410, *ADDED_BY_THE_REPORT]

    @classmethod
    def upgrade(cls):
        settings = cls.dump.settings | cls.settings
        cls.broker.wait()
        with (
            cls.dump.loaded(cls.store) as store,
            copy_of_archive(cls.dump.archive) as archive,
            Installation(BINARY, store, cls.broker, settings | archive) as site,
        ):
            for options in cls.migrations:
                migrate(store, settings, *options)
            seen = observe(site, cls.dump.facts, lambda: cls.migrates_meanwhile and migrate(store, settings))
            with site.serving("api,deliverer"):
                gauges = [wait_for("the format", lambda: site.metric("store_schema_version"))]
                gauges.append(site.metric('store_migration_pending{step="migrate"}'))
                wait_for("the purge", lambda: not [key for key in site.keys() if key.endswith(":purging")])
            return seen | {
                "format": store.format(),
                "gauges": gauges,
                "keys": site.keys(),
                "stored": json.dumps(store.dump()),
            }

    @classmethod
    def setUpClass(cls):
        if cls.is_long and not IS_FULL:
            raise unittest.SkipTest("only with RECADERO_FAULTS=full")
        cls.old, cls.new = cls.dump.observed, cls.started[cls].result() if cls in cls.started else cls.upgrade()

    def assert_kept(self, *subjects):
        for subject in subjects:
            found = differences(self.old[subject], self.new[subject])
            self.assertEqual([text for text in found if not re.search("|".join(self.known_differences), text)], [])

    def deliveries(self, seen, *fields):
        return {
            name: [[one.get(field) for field in ("id", *fields)] for one in all_]
            for name, all_ in seen["deliveries"].items()
        }

    def test_the_api_answers_what_the_release_answered(self):
        # No order is promised among the failing endpoints, which come first. Today it is that of their ids.
        listed = self.old["answers"].get("/v1/endpoints", {}).get("body", {}).get("data", [])
        failing = [row for row in listed if row["endpoint"]["status"] == "enabled"]
        listed[: len(failing)] = sorted(failing, key=lambda row: row["endpoint"]["id"])
        self.assert_kept("answers")

    def test_tokens_sessions_codes_and_idempotency_keys_stay_valid(self):
        self.assertEqual(
            [self.old["credentials"][name] for name in ("token", "session", "unused code")], [200, 200, 303]
        )
        self.assert_kept("credentials", "created_again")

    def test_waiting_events_are_delivered_in_order_with_their_bodies_and_headers(self):
        fields = ("body", "X-Webhook-Event", "X-Webhook-Resend", "X-Api-Key", "Authorization", "traced")
        self.assertEqual(self.deliveries(self.new, *fields), self.deliveries(self.old, *fields))

    def test_a_pending_retry_keeps_its_time_and_its_number(self):
        self.assertEqual(self.new["too_early"], [])
        self.assertEqual(self.new["deliveries"]["retrying"][0]["X-Webhook-Attempt"], "3")
        self.assertEqual(self.deliveries(self.new, "X-Webhook-Attempt"), self.deliveries(self.old, "X-Webhook-Attempt"))

    def test_deliveries_are_signed_with_the_old_secrets(self):
        self.assertEqual(self.deliveries(self.new, "webhook-signature"), self.deliveries(self.old, "webhook-signature"))
        for delivery in itertools.chain(*self.new["deliveries"].values()):
            oldest_secret = min(secret for secret in delivery["webhook-signature"] if isinstance(secret, int))
            self.assertEqual(delivery["X-Webhook-Signature"], oldest_secret, delivery)

    def test_sequence_numbers_go_on_and_an_own_header_of_that_name_wins(self):
        for name, endpoint in self.dump.facts["endpoints"].items():
            old, new = (
                [one.get("X-Webhook-Sequence") for one in seen["deliveries"][name]] for seen in (self.old, self.new)
            )
            if any(old):
                self.assertEqual(new, old, name)
            else:
                numbers = [int(number) for number in new]
                self.assertEqual(sorted(numbers) if endpoint["has_lanes"] else numbers, sorted(set(numbers)), name)

    def test_dropped_and_kept_events_can_be_resent(self):
        self.assert_kept("resent")
        self.assertIn(["dropped-hang-0", "true"], self.deliveries(self.new, "X-Webhook-Resend")["dropping"])
        self.assertIn(["large-and-shared", "true"], self.deliveries(self.new, "X-Webhook-Resend")["healthy"])

    def test_an_id_that_was_seen_is_still_a_duplicate(self):
        self.assertEqual(self.new["duplicates"], len(self.dump.facts["ids_seen"]))

    def test_the_failures_in_the_quota_still_count(self):
        self.assertLess(self.new["failures_until_disabled"]["failing"], QUOTA_LIMIT)
        self.assert_kept("failures_until_disabled", "later_outcomes")

    def test_pending_notices_are_sent_under_their_ids(self):
        self.assertIn("endpoint.disabled", [outcome["type"] for outcome in self.new["outcomes"]])
        self.assert_kept("outcomes", "mails", "notices_by_webhook")

    def test_a_deleted_endpoint_is_purged(self):
        endpoint = self.dump.facts["deleted"]["purged"]["path"].rpartition("/")[2]
        self.assertTrue([key for key in self.dump.keys if endpoint in key["key"]])
        self.assertEqual([key for key in self.new["keys"] if endpoint in key], [])

    def test_only_migrate_raises_the_format(self):
        is_pending = self.final_format < NEWEST_FORMAT
        self.assertEqual([self.new["format"], *self.new["gauges"]], [self.final_format, self.final_format, is_pending])


class FromFormat1(Promises):
    @property
    def known_differences(self):
        rotating = [endpoint["path"] for endpoint in self.dump.facts["endpoints"].values() if endpoint["secrets"][1:]]
        return [
            OWN_VERSION,
            # People sign in to the console again.
            "^ session: 200 became 303$",
            "^ unused code: 303 became 401$",
            # During a rotation, the releases sign this header with different secrets.
            *(rf"^ {path}/events/\S+ body headers x-webhook-signature: " for path in rotating),
            # This event was resent. Later releases show the copy that waits.
            "/events/kept-3 body received_at: ",
        ]


class FirstRelease(FromFormat1, unittest.TestCase):
    dump = FIRST


class FirstReleaseOnACluster(FromFormat1, unittest.TestCase):
    dump, store, settings, migrations = FIRST, Cluster, ENCRYPTION, [[], ["--clean"]]

    def test_secrets_and_payloads_are_encrypted_if_there_is_a_key(self):
        for text in ("whsec_", "example-key", "example example"):
            self.assertIn(text, json.dumps(self.dump.keys))
            self.assertNotIn(text, self.new["stored"])


class FirstReleaseThroughSentinel(FromFormat1, unittest.TestCase):
    dump, store = FIRST, Sentinel


class FirstReleaseWithEqualHashTags(FromFormat1, unittest.TestCase):
    """From partition 1,000 on, some keys have the same name in format 1 and in later formats."""

    dump, migrations = FIRST_WITH_1024_PARTITIONS, [[], ["--clean"]]


class FirstReleaseWithEqualHashTagsOnACluster(FromFormat1, unittest.TestCase):
    dump, store, is_long = FIRST_WITH_1024_PARTITIONS, Cluster, True


class SecondRelease(Promises, unittest.TestCase):
    dump, store = SECOND, Cluster


class SecondReleaseEncrypted(Promises, unittest.TestCase):
    dump = SECOND_ENCRYPTED


class ThirdRelease(Promises, unittest.TestCase):
    dump = THIRD


class ThirdReleaseEncrypted(Promises, unittest.TestCase):
    """The dump still lists a process that was killed."""

    dump = THIRD_ENCRYPTED


class FourthRelease(Promises, unittest.TestCase):
    dump = FOURTH


class FourthReleaseWithItsArchive(Promises, unittest.TestCase):
    dump = FOURTH_WITH_ARCHIVE
    known_differences = [
        *Promises.known_differences,
        UNTIL_THE_REQUEST,
        KEPT_LONGER,
        # Reads include the records that wait in the journal, so the log is complete from the archive's beginning.
        r" reach complete_since: '2024-03-05T12:03\S+' became '2024-03-04T10:05",
    ]

    def test_the_archive_exports_what_the_release_exported(self):
        self.assertGreater(len(self.old["exported"]), 100)
        self.assertEqual(len(self.new["exported"]), len(self.old["exported"]))
        self.assert_kept("exported")


class FifthReleaseWithItsArchive(FourthReleaseWithItsArchive):
    dump = FIFTH_WITH_ARCHIVE
    known_differences = [
        OWN_VERSION,
        ADVICE_FOR_410,
        UNTIL_THE_REQUEST,
        KEPT_LONGER,
        *ADDED_BY_THE_REPORT,
        # A resent copy of this event waits. The release listed the event as dropped until the copy's first attempt.
        r"outages-example-80/events\S* (body )?data 16 deliveries 0\b",
    ]


class SixthReleaseWithItsArchive(FourthReleaseWithItsArchive):
    dump = SIXTH_WITH_ARCHIVE
    known_differences = [OWN_VERSION, ADVICE_FOR_410, UNTIL_THE_REQUEST, KEPT_LONGER, *ADDED_BY_THE_REPORT]


class SeventhReleaseWithItsArchive(SixthReleaseWithItsArchive):
    dump = SEVENTH_WITH_ARCHIVE


class EighthReleaseWithItsArchive(SeventhReleaseWithItsArchive):
    dump = EIGHTH_WITH_ARCHIVE
    known_differences = [OWN_VERSION, UNTIL_THE_REQUEST, KEPT_LONGER, *ADDED_BY_THE_REPORT]


class EighthReleaseBeforeMigrate(EighthReleaseWithItsArchive):
    migrations, final_format = [], 8
    known_differences = [OWN_VERSION, UNTIL_THE_REQUEST, *ADDED_BY_THE_REPORT]


class EighthReleaseMigratedWhileItIsServed(EighthReleaseWithItsArchive):
    store, migrations, migrates_meanwhile = Cluster, [], True


class OnADump(unittest.TestCase):
    """Runs commands on a store whose clock stands still, so equal runs write equal times."""

    maxDiff = None

    def load(self, dump, kind=Store):
        self.dump, self.store = dump, self.enterContext(dump.loaded(kind))
        self.reset()

    def reset(self):
        self.store.clock.set(self.dump.facts["at"], stopped=True)
        self.store.load(self.dump.keys)

    def start(self, *arguments, **settings):
        # No RabbitMQ listens on the reserved port.
        addresses = {
            "RECADERO_AMQP_URL": f"amqp://127.0.0.1:{UNUSED_PORT}",
            "RECADERO_HTTP_ADDR": "127.0.0.1:0",
            "RECADERO_OPS_ADDR": "127.0.0.1:0",
        }
        return run(BINARY, self.store, self.dump.settings | addresses | settings, *arguments)

    def migrate(self, *options):
        return migrate(self.store, self.dump.settings, *options)

    def state(self):
        """Returns the data by key, without the values that vary."""
        keys = [key for key in self.store.dump() if not key["key"].endswith(BOOKKEEPING)]
        return {key["key"]: VARYING.sub("", json.dumps(key)) for key in keys}

    def assert_state(self, expected):
        state = self.state()
        changed = [key for key in sorted(state.keys() | expected.keys()) if state.get(key) != expected.get(key)]
        self.assertEqual(changed, [], [side.get(key) for key in changed[:1] for side in (expected, state)])

    def assert_refused(self, arguments, words, status=REFUSED, **settings):
        """Asserts that a command fails with a message that has the words, and changes nothing."""
        before = self.state()
        done = finish(self.start(*arguments, **settings))
        self.assertEqual(done.returncode, status, done)
        self.assertIn(words, done.stdout + done.stderr)
        self.assert_state(before)


class Command(OnADump):
    def test_older_formats_are_refused_with_the_name_of_the_command(self):
        for dump in (FIRST, SECOND, THIRD, FOURTH):
            self.load(dump)
            for command in ("serve", "adopt"):
                self.assert_refused([command], "recadero migrate", UNSUITABLE)

    def test_a_dry_run_changes_nothing_and_says_how_much_memory_is_needed(self):
        for dump in (SECOND, FIRST):
            self.load(dump)
            before = self.state()
            self.migrate("--dry-run", "--clean")
            summary = self.migrate("--dry-run").stdout
            self.assert_state(before)
        self.assertRegex(summary, r"\d ?[kKM]i?B")

    def test_the_old_keys_stay_until_clean_and_only_they_go(self):
        self.load(FIRST)
        for other in ("other:{p01}:part", "recadero:staging:{p01}:part", "recadero-staging:{p01}:part"):
            self.store.redis("SET", other, "of another prefix")
        old = {name: key for name, key in self.state().items() if name.startswith(("recadero:{p", "recadero:life"))}
        self.migrate()
        migrated = self.state()
        self.assertEqual([name for name in old if migrated.get(name) != old[name]], [])
        self.migrate("--dry-run", "--clean")
        self.assert_state(migrated)
        self.migrate("--clean")
        kept = {name: key for name, key in migrated.items() if name not in old}
        # It says whether old keys are left.
        self.assert_state(kept | {"recadero:meta": self.state()["recadero:meta"]})
        self.assertEqual(self.store.format(), NEWEST_FORMAT)

    def test_a_second_run_has_nothing_to_do(self):
        for dump in (FIRST, SECOND):
            self.load(dump)
            self.migrate()
            migrated = self.state()
            self.migrate()
            self.assert_state(migrated)

    def test_an_empty_store_needs_no_migration(self):
        self.load(FIRST)
        self.store.load([])
        self.migrate()
        self.assertIn(self.store.format(), (0, NEWEST_FORMAT))

    def test_another_number_of_partitions_is_refused(self):
        self.load(FIRST)
        self.assert_refused(["migrate"], "RECADERO_PARTITIONS", UNSUITABLE, RECADERO_PARTITIONS="8")

    def test_it_refuses_while_an_old_deliverer_is_registered(self):
        for dump in (FIRST, SECOND):
            self.load(dump)
            self.store.redis("ZADD", "recadero:members", int(self.store.clock.now() * 1000), "example-deliverer")
            self.assert_refused(["migrate", "--no-old-processes"], "example-deliverer")
            self.store.clock.advance(60)
            self.migrate()

    def test_it_refuses_while_an_old_process_is_connected_to_any_primary(self):
        self.load(SECOND, Cluster)
        for port in self.store.primaries:
            with contextlib.closing(Client(port)) as client:
                client("CLIENT", "SETNAME", "recadero-router+api@old.example.com")
                self.assert_refused(["migrate"], "old.example.com")
        self.migrate()

    def test_it_refuses_while_a_client_without_a_name_runs_scripts_as_the_first_release_does(self):
        self.load(FIRST)
        with contextlib.closing(Client(self.store.port)) as client:
            client("EVAL", "return 1", 0)
            self.assert_refused(["migrate"], "--no-old-processes")
            self.migrate("--no-old-processes")

    def test_without_client_list_the_operator_has_to_say_that_no_old_process_runs(self):
        for dump in (FIRST, SECOND):
            self.load(dump)
            self.store.redis("ACL", "SETUSER", "default", "-client|list")
            self.assert_refused(["migrate"], "--no-old-processes")
            self.migrate("--no-old-processes")
            self.assertEqual(self.store.format(), NEWEST_FORMAT)


class OldData(OnADump):
    """What only the data of earlier releases has."""

    def install(self, dump):
        self.load(dump)
        self.store.clock.set(dump.facts["at"])
        self.settings = dump.settings | self.enterContext(copy_of_archive(dump.archive))
        return self.enterContext(Installation(BINARY, self.store, Promises.broker, self.settings))

    def command(self, *arguments):
        return finish(run(BINARY, self.store, self.settings, *arguments))

    def test_an_old_backup_is_restored_by_the_steps_of_the_manual(self):
        site = self.install(SIXTH_WITH_ARCHIVE)
        self.assertIn("recadero migrate", self.command("adopt", "--archive").stderr)
        for arguments in (["migrate"], ["adopt", "--archive"], ["archive", "export"]):
            done = self.command(*arguments)
            self.assertEqual(done.returncode, 0, done)
        # The time between the backup and its restore is a gap.
        rows = [row for row in map(json.loads, done.stdout.splitlines()) if row["kind"] != "gap"]
        self.assertEqual(differences(list(self.dump.observed["exported"].values()), shortened(rows)), [])
        healthy = self.dump.facts["endpoints"]["healthy"]["path"]
        waiting = self.dump.observed["answers"][healthy]["body"]["backlog"]["events"]
        self.assertGreater(waiting, 0)
        with site.serving("api,deliverer"):
            site.wait_until_empty([healthy])
        arrived = [headers["webhook-id"] for headers, _ in site.receiver.requests["healthy"]]
        self.assertEqual(arrived, [one["id"] for one in self.dump.observed["deliveries"]["healthy"]][:waiting])

    def test_files_without_indexes_are_searched_by_contact_and_outcome_before_and_after_a_merge(self):
        site = self.install(FOURTH_WITH_ARCHIVE)
        self.migrate()
        endpoint = self.dump.facts["endpoints"]["dropping"]
        rows = [row for row in self.dump.observed["exported"].values() if row["workspace"] == endpoint["workspace"]]
        failed = [row for row in rows if row.get("outcome") == "failed" and row["endpoint"] in endpoint["path"]]
        of_contact = [row for row in rows if '"contact": {"id": "contact-0"}' in json.dumps(row.get("payload"))]
        searches = {
            f"{endpoint['path']}/attempts?outcome=failed": failed,
            f"/v1/workspaces/{endpoint['workspace']}/events?contact_id=contact-0": of_contact,
        }
        # By then only the archive has these rows.
        self.store.clock.advance(9 * 24 * 3600)
        folder = Path(self.settings["RECADERO_ARCHIVE_URL"].removeprefix("file://"))
        files = []
        for _ in range(2):
            files.append(len(list(folder.rglob("*.rca"))))
            with site.serving("api"):
                for path, expected in searches.items():
                    self.assertTrue(expected, path)
                    found = site.api("GET", f"{path}&limit=500")["data"]
                    self.assertEqual(*(sorted(row["event_id"] for row in side) for side in (found, expected)), path)
            self.assertEqual(self.command("archive", "clean").returncode, 0)
        self.assertLess(files[1], files[0])


class Interruptions(OnADump):
    """Whatever happens to `migrate`, running it again has the result of an undisturbed run."""

    def undisturbed(self, options):
        """Returns the commands of an undisturbed run, and its result."""
        # The first run on a server also loads the scripts, which takes more commands.
        self.migrate(*options)
        self.reset()
        commands = []
        with Proxy(self.store, commands.append) as proxy:
            done = finish(self.start("migrate", *options, RECADERO_REDIS_URL=proxy.url))
        self.assertEqual(done.returncode, 0, done)
        return commands, self.state()

    def kill_at(self, step, lose_reply, options):
        """Lets so many commands through, and kills the process at the next one."""
        steps = itertools.count()
        with Proxy(self.store, lambda _: next(steps) == step, lose_reply) as proxy:
            process = self.start("migrate", *options, RECADERO_REDIS_URL=proxy.url)
            wait_for("the step", lambda: proxy.stopped.wait(0.1) or process.poll() is not None)
            process.kill()
            finish(process)
        self.assertTrue(proxy.stopped.is_set(), "migrate has ended before this step")

    def assert_resumes(self, dump, *options, only=b"", sampled=SAMPLED_STEPS):
        """Kills `migrate` after each command that may write, or at a sample of the scripts that match `only`."""
        self.load(dump)
        original = self.state()
        commands, expected = self.undisturbed(options)
        steps = [step for step, command in enumerate(commands) if re.search(only, b" ".join(command))]
        if IS_FULL and not only:
            # A kill at any other point leaves the same data as one of these.
            names = {command[0] for command in commands}
            reads = {name for name in names if b"readonly" in self.store.redis("COMMAND", "INFO", name)[0][2]}
            kills = [(step, True) for step in steps if commands[step][0] not in reads]
        else:
            scripts = [step for step in steps if commands[step][0] == b"EVALSHA"]
            kills = zip(sample(scripts, sampled * (4 if IS_FULL else 1)), itertools.cycle((True, False)), strict=False)
        # The process keeps nothing, so kills that leave the same data have the same consequences.
        states = []
        for step, lose_reply in kills:
            with self.subTest(step=step, lose_reply=lose_reply, command=str(commands[step])[:200]):
                self.reset()
                self.kill_at(step, lose_reply, options)
                if (state := self.state()) in states:
                    continue
                states.append(state)
                if self.store.format() == 1:
                    # The first release would start.
                    self.assertEqual(changed_data(original, state), [])
                if changed_data(expected, state):
                    self.assert_refused(["serve"], "recadero migrate", UNSUITABLE)
                self.migrate(*options)
                self.assert_state(expected)
        self.assertGreater(len(states), 1)

    def test_format_1_killed_at_any_step(self):
        self.assert_resumes(FIRST, "--clean")

    def test_format_1_with_equal_hash_tags_killed_at_any_step(self):
        # Most commands are for empty partitions. These two have equal tags and data.
        self.assert_resumes(FIRST_WITH_1024_PARTITIONS, "--clean", only=rb"\{p(1009|1010)}|recadero:meta", sampled=2)

    def test_format_3_killed_at_any_step(self):
        self.assert_resumes(SECOND)

    def test_a_run_that_was_overtaken_changes_nothing_more(self):
        self.load(FIRST)
        commands, expected = self.undisturbed([])
        scripts = [step for step, command in enumerate(commands) if command[0] == b"EVALSHA"]
        for step in scripts if IS_FULL else sample(scripts, 3):
            with self.subTest(step=step):
                self.reset()
                overtaken, delivered = self.overtake_at(step)
                self.assertEqual(changed_data(expected, overtaken), [])
                self.assertEqual(changed_data(delivered, self.state()) + changed_data(self.state(), delivered), [])
                self.assertEqual(self.store.redis("HMGET", "recadero:meta", "schema", "raising_from"), [b"9", None])

    def overtake_at(self, step):
        """Holds up a run while another one completes and the queues are emptied. Returns the states after these two."""
        steps, states = itertools.count(), []

        def overtake(_command):
            if next(steps) == step:
                self.migrate()
                states.append(self.state())
                self.store.redis("DEL", *self.store.redis("KEYS", "recadero:{p????}:queue:*"))
                states.append(self.state())

        with Proxy(self.store, overtake) as proxy:
            finish(self.start("migrate", RECADERO_REDIS_URL=proxy.url))
        return states

    def test_two_at_once(self):
        self.load(FIRST)
        _, expected = self.undisturbed([])
        self.reset()
        runs = [finish(process) for process in [self.start("migrate") for _ in range(2)]]
        self.assertIn(sorted(done.returncode for done in runs), ([0, 0], [0, 1]), runs)
        self.assert_state(expected)


if __name__ == "__main__":
    unittest.main()
