"""Checks the formula for the memory of Redis (docs/operations/sizing.md) against a real one."""

import http.server
import json
import random
import re
import tempfile
import threading
import unittest
import uuid

from project import TOP, read
from servers import Site, until

SIZING = read("docs/operations/sizing.md")
FORMULA = " ".join(re.search(r"^bytes = ([^`]+)", SIZING, re.M)[1].split())
RATIO = float(re.search(r"([\d.]+) for events like the samples", SIZING)[1])
TOLERANCE = 0.2
# The defaults of RECADERO_LOG_ATTEMPTS and RECADERO_LOG_PAYLOADS.
LOG_ROWS, LOG_PAYLOADS = 500, 50
WORDS = re.findall(r"[a-z]{2,}", SIZING)


class Receiver(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    def log_message(self, *_):
        pass


def varied(value, generator):
    """Returns a sample with other ids, names and texts."""
    if isinstance(value, dict):
        return {name: varied_field(name, item, generator) for name, item in value.items()}
    if isinstance(value, int):
        return generator.randrange(value * 10_000 if value < 10 else value)
    return value


def varied_field(name, value, generator):
    if name == "event_id":
        return str(uuid.UUID(int=generator.getrandbits(128)))
    if name in ("firstName", "lastName", "email", "phone", "profilePic", "channelMessageId", "text"):
        return " ".join(generator.choices(WORDS, k=12 if name == "text" else 2))
    return varied(value, generator)


class Memory(unittest.TestCase):
    def setUp(self):
        site = Site(watched=False)
        # The records that wait for an archive have a limit of their own, and are not part of the formula.
        site.changed = {"RECADERO_ARCHIVE_URL": "", "RECADERO_RUN_WITHOUT": "archive,encryption"}
        self.site = self.enterContext(site)
        self.generator, self.sizes = random.Random(0), []
        self.sample = json.loads((TOP / "crates/core/events/message.received.json").read_bytes())

    def create(self, workspace, url, count):
        self.site.api("PUT", f"/v1/workspaces/{workspace}", {"plan": "advanced"})
        path = f"/v1/workspaces/{workspace}/endpoints"
        return [f"{path}/{self.site.api('POST', path, {'url': url, 'events': ['*']})['id']}" for _ in range(count)]

    def publish(self, workspace, count):
        events = [json.dumps(varied(self.sample, self.generator), separators=(",", ":")) for _ in range(count)]
        self.sizes += map(len, events)
        with tempfile.NamedTemporaryFile("w", suffix=".ndjson") as file:
            print(*events, sep="\n", file=file, flush=True)
            self.site.command("publish", "--workspace", workspace, "--file", file.name)

    def used(self):
        info = dict(re.findall(r"^(\w+):(\d+)", self.site.redis("info", "memory"), re.M))
        return int(info["used_memory"]) - int(info["mem_not_counted_for_evict"]) - int(info["mem_clients_normal"])

    def assert_estimated(self, what, measured, **terms):
        estimate = eval(FORMULA, {"ratio": RATIO, "size": sum(self.sizes) / len(self.sizes)} | terms)
        print(f"\n{what}: Redis uses {measured:,} bytes, and the formula gives {estimate:,.0f}", flush=True)
        self.assertAlmostEqual(estimate / measured, 1, delta=TOLERANCE)

    def test_the_formula_is_right_within_a_fifth_for_logs_and_for_a_backlog(self):
        receiver = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver))
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        self.addCleanup(receiver.shutdown)
        url, busy, delivered, waiting = f"http://127.0.0.1:{receiver.server_port}/", 16, 1_000, 12_000
        healthy, (disabled,) = self.create("busy", url, busy), self.create("idle", url, 1)
        self.site.api("POST", f"{disabled}/disable")

        self.publish("busy", delivered)
        for path in healthy:
            newest = f"{path}/attempts?limit=1"
            until("the deliveries", lambda p=newest: [r["sequence"] for r in self.site.api("GET", p)["data"]] == [delivered])
        terms = {"endpoints": busy + 1, "rows": busy * LOG_ROWS, "summaries": busy * (delivered - LOG_ROWS)}
        self.assert_estimated("logs", self.used(), events=LOG_PAYLOADS, ids=delivered, **terms)

        self.publish("idle", waiting)
        until("the backlog", lambda: self.site.api("GET", disabled)["backlog"]["events"] == waiting)
        self.assert_estimated("backlog", self.used(), events=LOG_PAYLOADS + waiting, ids=delivered + waiting, **terms)


if __name__ == "__main__":
    unittest.main()
