"""Delivers events to many web servers at once, with pauses, a restart and batches. See `tests/zoo/run --help`."""

import argparse
import collections
import http.client
import json
import os
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from datetime import datetime
from pathlib import Path

import receivers
from keeper import Keeper

sys.path.insert(0, str(receivers.TOP / "tests/ops"))
from servers import Site, free_port  # noqa: E402

TOKEN = "compose-admin-token-for-trying-only"
# The parts of a visit, in their order. Long pauses come first, because Recadero takes a restart for an idle timeout.
MODES = ("long-pauses", "restart", "batches")
EVENTS = {"short": 100, "long": 1000}
# The limit for the sum of all pauses of one receiver.
PAUSES_SECONDS = {"short": 45, "long": 400}
PAUSES_MAX = {"short": 20, "long": 120}
# Events that are published one by one during the restart, and the interval between them.
RESTART_EVENTS = 60
RESTART_INTERVAL_SECONDS = 0.03
# Some events have a body close to the maximum size.
LARGE_EVERY = 25
LARGE_BYTES = 200_000
# The time limit for a burst of events to arrive, including retries.
ARRIVAL_SECONDS = 90
# How many lines are printed of the log of a failed receiver.
LOG_LINES = 30
# After this idle time, Recadero does not use a connection for a large body. Some of the pauses are close to it.
IDLE_SECONDS = 4.0
# Recadero keeps no idle connection for longer.
KEPT_SECONDS = 50.0
# The limit for the sum of the long pauses of one receiver.
LONG_PAUSES_SECONDS = {"short": 45, "long": 200}
# The first long pause ends this long before the connection would, which leaves time for a busy machine.
KEPT_MARGIN_SECONDS = 5.0
# Five of these events fill a batch.
BATCHED_BYTES = 19_000
BATCHED_EVENTS = {"short": LARGE_EVERY, "long": 4 * LARGE_EVERY}
# Attempts that were refused shortly before the receiver accepted connections again still count as part of the restart.
SETTLE_SECONDS = 1.0


def pauses(keep_alive, form):
    """Returns pauses in seconds. Most of them are close to the time after which the server closes the connection."""
    budget, seconds = PAUSES_SECONDS[form], []
    closes_after = keep_alive if keep_alive is not None else IDLE_SECONDS
    # Milliseconds before and after that time.
    offsets = [0, -10, 10, -3, 3, -30, 30, -1, 1, -60, 60, -100, 100, -200, 200, -400, 400, -15, 15, -5, 5, -20, 20, -150, 150]
    for number in range(PAUSES_MAX[form]):
        # One fifth are close to Recadero's own idle timeout, and one fifth are short, as for busy receivers.
        center = IDLE_SECONDS if number % 5 == 3 else 0.1 if number % 5 == 4 else closes_after
        pause = max(0.0, center + offsets[number % len(offsets)] / 1000)
        if budget - pause >= 0:
            budget -= pause
            seconds.append(pause)
    return seconds


def kept_for(keep_alive):
    """Returns the seconds after which one of the two sides closes an idle connection."""
    return KEPT_SECONDS if keep_alive is None else min(keep_alive, KEPT_SECONDS)


def long_pauses(keep_alive, form):
    """Returns pauses in seconds that end before the connection does, at the same time, and after it."""
    budget, seconds, limit = LONG_PAUSES_SECONDS[form], [], kept_for(keep_alive)
    for pause in (limit - KEPT_MARGIN_SECONDS, limit, limit - 1, limit + KEPT_MARGIN_SECONDS):
        if 0 < pause <= budget:
            budget -= pause
            seconds.append(pause)
    return seconds


class Api:
    """A client of Recadero's API. Each thread has its own."""

    def __init__(self, port):
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)

    def call(self, method, path, body=None):
        headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
        # Use a new connection, because the API closes idle ones during long pauses.
        self.connection.close()
        self.connection.request(method, path, None if body is None else json.dumps(body), headers)
        response = self.connection.getresponse()
        text = response.read()
        if response.status >= 300:
            raise RuntimeError(f"{method} {path}: {response.status} {text[:300]}")
        return json.loads(text or "null")


class Visit:
    """The deliveries to one receiver, and their results."""

    def __init__(self, keeper, api_port, form, modes=MODES):
        self.keeper, self.form, self.modes = keeper, form, modes
        self.name = keeper.receiver.name
        self.api_port = api_port
        self.api = Api(api_port)
        self.published = []
        self.window = (0.0, 0.0)
        self.problems = []
        # Attempts that were refused while the server was down, and those that it did not answer before it exited.
        self.refused = []
        self.cut = []
        self.failed = []
        self.reconnects = 0
        self.repeats = 0
        self.pauses = []
        # The event that must be delivered on a kept connection.
        self.on_kept_connection = None
        # The events of each delivered batch, by its `webhook-id`.
        self.batches = {}

    def run(self):
        try:
            self.deliver()
            self.check_results()
        except Exception:  # The other receivers continue.
            self.problems.append(traceback.format_exc(limit=3))

    def deliver(self):
        self.workspace = f"/v1/workspaces/{self.name}"
        self.api.call("PUT", self.workspace, {"plan": "advanced", "name": self.name})
        settings = {"url": self.keeper.url, "events": ["*"]}
        if self.keeper.receiver.client_certificate:
            # That of the servers, whose authority the receiver trusts.
            certificate, key = (Path(self.keeper.placeholders[name]).read_text() for name in ("CERTIFICATE", "KEY"))
            settings["client_certificate"] = {"certificate": certificate, "private_key": key}
        endpoint = self.api.call("POST", f"{self.workspace}/endpoints", settings)
        self.endpoint = f"{self.workspace}/endpoints/{endpoint['id']}"
        self.keeper.start(endpoint["secret"])
        if "long-pauses" in self.modes:
            self.deliver_after_long_pauses()
        if "restart" in self.modes:
            self.deliver_around_restart()
        if "batches" in self.modes:
            self.deliver_batches()

    def deliver_after_long_pauses(self):
        keep_alive = self.keeper.receiver.announced or self.keeper.receiver.keep_alive
        for pause in [0, *long_pauses(keep_alive, self.form)]:
            self.pause(pause)
            self.publish(1)
            self.await_all()
        if kept_for(keep_alive) > KEPT_MARGIN_SECONDS:
            self.on_kept_connection = self.published[1]

    def deliver_batches(self):
        """The ledger has the id of each batch, and Recadero's log says which events it had."""
        # At one request per second, events wait and fill their batches.
        self.api.call("PATCH", self.endpoint, {"batch": {}, "rate": {"events": 1, "per_seconds": 1, "burst": 1}})
        self.publish(BATCHED_EVENTS[self.form], "x" * BATCHED_BYTES)
        end = time.monotonic() + ARRIVAL_SECONDS
        while self.published[-1] not in self.received():
            if time.monotonic() > end:
                raise TimeoutError("the last batch did not arrive")
            time.sleep(1)
            self.batches = batches(self.rows())
        if not any(len(events) > 1 for events in self.batches.values()):
            self.problems.append("no batch had more than one event")

    def deliver_around_restart(self):
        seconds = pauses(self.keeper.receiver.keep_alive, self.form)
        total = len(self.published) + EVENTS[self.form]
        burst = max(1, (EVENTS[self.form] - RESTART_EVENTS) // (len(seconds) + 1))
        middle = len(seconds) // 2
        for number, pause in enumerate(seconds):
            self.publish(burst)
            self.await_all()
            if number == middle:
                self.restart()
            self.pause(pause)
        self.publish(total - len(self.published))
        self.await_all()

    def pause(self, seconds):
        if seconds:
            self.pauses.append(seconds)
            time.sleep(seconds)

    def received(self):
        """Returns the ids of the received events in order, including those in batches."""
        return [event for line in self.keeper.received() for event in self.batches.get(line, [line])]

    def publish(self, count, usual_text="hello"):
        for _ in range(count):
            number = len(self.published)
            event = f"{self.name}-{number:05}"
            text = "x" * LARGE_BYTES if number % LARGE_EVERY == LARGE_EVERY - 1 else usual_text
            self.api.call("POST", f"{self.workspace}/events", {"event_type": "message.sent", "event_id": event, "text": text})
            self.published.append(event)

    def await_all(self):
        if not self.keeper.await_received(len(self.published), ARRIVAL_SECONDS):
            missing = sorted(set(self.published) - set(self.keeper.received()))
            raise TimeoutError(f"{len(missing)} events did not arrive: {missing[:3]}")

    def restart(self):
        """Restarts the receiver while events are published."""
        errors = []

        def restart():
            try:
                self.keeper.restart()
            except Exception as error:  # Raised again below.
                errors.append(error)

        thread = threading.Thread(target=restart)
        begun = None
        for number in range(RESTART_EVENTS):
            if number == RESTART_EVENTS // 4:
                begun = time.time()
                thread.start()
            self.publish(1)
            time.sleep(RESTART_INTERVAL_SECONDS)
        thread.join()
        self.window = (begun, time.time() + SETTLE_SECONDS)
        if errors:
            raise errors[0]
        self.await_all()

    def check_results(self):
        received = self.received()
        first = list(dict.fromkeys(received))
        self.repeats = len(received) - len(first)
        if first != self.published:
            self.problems.append("events are missing or did not arrive in order")
        for row in self.rows():
            self.reconnects += bool(row.get("reconnected"))
            if row["outcome"] == "delivered":
                if row.get("tcp_ms") is not None and row["event_id"] == self.on_kept_connection:
                    self.problems.append("the connection was not kept during the first long pause")
                continue
            at = datetime.fromisoformat(row["at"].replace("Z", "+00:00")).timestamp()
            in_restart = self.window[0] - 1 <= at <= self.window[1]
            if row["reason"] == "connect" and in_restart:
                self.refused.append(row)
            elif row["reason"] in ("protocol", "tls") and in_restart and self.keeper.receiver.stops() and not self.cut:
                # A lane has one attempt in flight, so a stop cuts off at most one.
                self.cut.append(row)
            else:
                self.failed.append(row | {"in_restart": in_restart})
        if self.failed:
            self.problems.append(f"{len(self.failed)} failed attempts: {reasons(self.failed)}")

    def rows(self):
        cursor = ""
        while True:
            page = self.api.call("GET", f"{self.endpoint}/attempts?limit=100{cursor}")
            yield from page["data"]
            if not page["next_cursor"]:
                return
            cursor = f"&cursor={page['next_cursor']}"


def batches(rows):
    """Returns the events of each delivered batch, in order. `rows` begins with the newest."""
    events = {}
    for row in rows:
        if row["outcome"] == "delivered" and row.get("batch"):
            events.setdefault(row["batch"], []).insert(0, row["event_id"])
    return events


def reasons(rows):
    counted = collections.Counter(
        f"{row['reason']}{' ' + str(row['status']) if row.get('status') else ''}{' during the restart' if row['in_restart'] else ''}" for row in rows
    )
    return ", ".join(f"{count} {reason}" for reason, count in counted.most_common())


def certificate(directory):
    """Creates a private CA and a certificate for 127.0.0.1."""
    def openssl(*words):
        subprocess.run(["openssl", *words], cwd=directory, check=True, capture_output=True)

    curve = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2")
    openssl("req", "-x509", *curve, "-keyout", "ca.key", "-out", "ca.pem", "-subj", "/CN=zoo")
    openssl("req", *curve[:-2], "-keyout", "key.pem", "-out", "request.pem", "-subj", "/CN=127.0.0.1")
    (directory / "names").write_text("subjectAltName=IP:127.0.0.1\n")
    openssl("x509", "-req", "-in", "request.pem", "-CA", "ca.pem", "-CAkey", "ca.key", "-days", "2", "-extfile", "names", "-out", "certificate.pem")
    for name in ("key.pem", "certificate.pem"):
        (directory / name).chmod(0o644)
    return directory / "ca.pem", directory / "certificate.pem", directory / "key.pem"


def visit_all(chosen, form, modes):
    with tempfile.TemporaryDirectory(prefix="recadero-zoo-tls-") as directory:
        Path(directory).chmod(0o755)
        authority, chain, key = certificate(Path(directory))
        site = Site(watched=False)
        site.changed = {
            "RECADERO_CA_FILE": str(authority),
            # Failed attempts must not disable the endpoint, and all of them must stay in the log.
            "RECADERO_QUOTA_LIMIT": "100000", "RECADERO_LOG_ATTEMPTS": "5000", "RECADERO_RETRY_DELAYS": "1s,5s,30s",
            "RECADERO_LOG": "warn",
        }
        keepers = []
        with site:
            try:
                visits = []
                for receiver in chosen:
                    keepers.append(Keeper(receiver, free_port(), free_port(), chain, key))
                    visits.append(Visit(keepers[-1], site.ports["api"], form, modes))
                threads = [threading.Thread(target=visit.run, daemon=True) for visit in visits]
                for thread in threads:
                    thread.start()
                for thread, visit in zip(threads, visits):
                    thread.join()
                    print_result(visit)
            finally:
                for keeper in keepers:
                    keeper.end()
        return visits


def print_result(visit):
    verdict = "FAILED" if visit.problems else "ok"
    print(
        f"{visit.name:20} {verdict:6} events {len(visit.published)}, pauses {len(visit.pauses)}, batches {len(visit.batches)}, reconnects {visit.reconnects}, "
        f"repeats {visit.repeats}, refused by the restart {len(visit.refused)}, cut off by it {len(visit.cut)}, failed {len(visit.failed)}", flush=True,
    )
    for problem in visit.problems:
        print(f"    {problem}")
    if visit.problems:
        print("\n".join(f"    | {line}" for line in visit.keeper.printed().splitlines()[-LOG_LINES:]))
        for row in visit.failed[:3]:
            print(f"    {json.dumps(row)[:600]}")


def main():
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--short", action="store_true")
    parser.add_argument("--mode", action="append", choices=MODES)
    parser.add_argument("--list", action="store_true")
    parser.add_argument("names", nargs="*")
    options = parser.parse_args()
    if unknown := set(options.names) - {receiver.name for receiver in receivers.ALL}:
        print(f"unknown receiver: {', '.join(sorted(unknown))}; see --list", file=sys.stderr)
        return 2
    chosen = [receiver for receiver in receivers.ALL if not options.names or receiver.name in options.names]
    missing = {receiver.name: receiver.missing() for receiver in chosen if receiver.missing()}
    if options.list:
        for receiver in chosen:
            print(f"{receiver.name:20} {receiver.about}{' (missing)' if receiver.name in missing else ''}")
        return 0
    for name, paths in missing.items():
        print(f"{name:20} missing: {', '.join(map(str, paths))}")
    form = "short" if options.short else "long"
    visits = visit_all([receiver for receiver in chosen if receiver.name not in missing], form, options.mode or MODES)
    bad = [visit.name for visit in visits if visit.problems]
    if os.environ.get("RECADERO_TEST_LANGUAGES") == "all":
        bad += missing
    print(f"{len(visits)} receivers; failed: {', '.join(bad) or 'none'}")
    return 1 if bad else 77 if missing else 0  # 77 means skipped.


if __name__ == "__main__":
    sys.exit(main())
