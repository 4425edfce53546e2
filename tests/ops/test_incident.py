"""Plays an incident: one customer's endpoint is disabled, one is slow, and the events of a third are rejected. The commands
of docs/runbook.md, "One customer gets nothing", must show each cause.

INCIDENT_WORKSPACES sets the number of healthy workspaces around them, each with ten endpoints. The test prints how long
each step takes.
"""

import concurrent.futures
import http.server
import json
import os
import re
import subprocess
import threading
import time
import unittest

from project import DASHBOARDS, PROGRAMS, load, read
from servers import BINARY, COMPOSE, Site, until

WORKSPACES = int(os.environ.get("INCIDENT_WORKSPACES", "5"))
TOKEN = COMPOSE["demo"]["environment"]["DEMO_TOKEN"]
# Long enough to be seen, and short of the time limit of 5 s.
SLOW_SECONDS = 1.5
# Instead of Kubernetes: commands run on this machine, and the log is a file.
KUBECTL = """
kubectl() { if [ "$3" = exec ]; then shift 6; "$BINARY" "$@"; else cat "$LOG"; fi; }
command() { shift; "$BINARY" "$@"; }
"""


class Receiver(http.server.BaseHTTPRequestHandler):
    """Answers /slow late and /broken with an error."""

    protocol_version = "HTTP/1.1"
    # Sends the head and the body in one piece.
    wbufsize = -1

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        time.sleep(SLOW_SECONDS if self.path == "/slow" else 0)
        body = b"out of disk space" if self.path == "/broken" else b""
        self.send_response(500 if body else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    def handle_error(self, *_):
        """Says nothing when Recadero closes a connection."""


def commands():
    """Returns the shell commands of the runbook, by heading."""
    heading, code, blocks = None, None, {}
    for line in read("docs/runbook.md").splitlines():
        if line.startswith("```"):
            code = "" if code is None else None
        elif code is not None:
            blocks[heading] = blocks.get(heading, "") + line + "\n"
        elif line.startswith("#"):
            heading = line.lstrip("# ")
    return blocks


class Incident(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Server(("127.0.0.1", 0), Receiver)
        threading.Thread(target=cls.server.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.server.server_close)
        cls.addClassCleanup(cls.server.shutdown)
        site = Site(watched=False)
        # Endpoints that fail are disabled within seconds.
        site.changed = {"RECADERO_QUOTA_LIMIT": "2", "RECADERO_RETRY_DELAYS": "1s,1s,1s"}
        cls.site = cls.enterClassContext(site)
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda number: cls.create(f"healthy-{number}", *["ok"] * 10), range(WORKSPACES)))
        cls.disabled = cls.create("acme", "broken")
        cls.slow = cls.create("globex", "slow")
        cls.rejected = cls.create("initech", "ok")

    @classmethod
    def create(cls, workspace, *paths):
        """Creates a workspace with an endpoint for each path, and returns the id of the last one."""
        cls.site.api("PUT", f"/v1/workspaces/{workspace}", {"plan": "advanced"})
        for path in paths:
            endpoint = {"url": f"http://127.0.0.1:{cls.server.server_port}/{path}", "events": ["*"]}
            made = cls.site.api("POST", f"/v1/workspaces/{workspace}/endpoints", endpoint)
        return made["id"]

    def publish(self, workspace, count, **event):
        file = self.site.etc / "events.ndjson"
        lines = ({"event_type": "message.sent", "contact": {"id": number}} | event for number in range(count))
        file.write_text("".join(json.dumps(line) + "\n" for line in lines))
        self.site.command("publish", "--workspace", workspace, "--file", str(file))

    def follow(self, step, *, workspace="", endpoint="", url=None):
        """Runs the commands of a step of the runbook for a customer, prints the time, and returns the output. With `url`, it
        runs only the search for a URL."""
        blocks = commands()
        functions = re.search(r"^recadero\(\).*?^logs\(\)[^\n]*\n", blocks["Commands used here"], re.M | re.S)[0]
        chosen = blocks[step].replace("workspace=acme endpoint=ep_…\n", "").replace("--workspace acme", f"--workspace {workspace}")
        if url:
            chosen = chosen.splitlines()[0].replace("hooks.acme.example", url)
        else:
            chosen = re.sub(r"^.* --query .*", "", chosen, flags=re.M)
        variables = {
            "BINARY": BINARY, "LOG": self.site.processes["recadero"].log.name, "RECADERO_API_URL": self.site.url("api"),
            "RECADERO_API_TOKEN": TOKEN, "workspace": workspace, "endpoint": endpoint,
        }
        start = time.monotonic()
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", KUBECTL + functions + chosen],
            env={**os.environ, **self.site.environment(), **variables}, capture_output=True, text=True,
        )
        print(f"\n{step}, for {url or workspace}: {time.monotonic() - start:.1f} s", flush=True)
        self.assertEqual((done.returncode, done.stderr), (0, ""), done.stdout)
        return done.stdout

    def panel(self, title, workspace):
        """Runs the query of a panel of the dashboard for a workspace on Recadero's log, with Loki's client. Returns the lines
        that it finds. Of a query for a metric, it runs the part that selects the lines."""
        (panel,) = (one for one in load(f"{DASHBOARDS}-loki/workspace.json")["panels"] if one["title"] == title)
        query = re.search(r"{\$.*?(?= \[|$)", panel["targets"][0]["expr"])[0].split(" | unwrap")[0]
        for name, value in {"${stream:raw}": 'container="recadero"', "$workspace": workspace}.items():
            query = query.replace(name, value)
        query = re.sub(r"\$\w+", ".*", query)
        command = [PROGRAMS / "logcli", "--stdin", "--quiet", "query", "--output=raw", "--limit=5000", query]
        log = self.site.processes["recadero"].printed()
        done = subprocess.run(command, input=log, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def state(self, workspace):
        (endpoint,) = self.site.api("GET", f"/v1/workspaces/{workspace}/endpoints")["data"]
        return endpoint

    def test_a_disabled_endpoint(self):
        self.publish("acme", 40)
        until("the disabled endpoint", lambda: self.state("acme")["status"] == "disabled")
        found = self.follow("Step 1: look at the endpoints", url="/broken")
        self.assertRegex(found, rf"^WORKSPACE .*\nacme +{self.disabled} .* http://127.0.0.1:\d+/broken\n$")
        first = self.follow("Step 1: look at the endpoints", workspace="acme")
        self.assertRegex(first, rf"{self.disabled} +disabled \(quota\) +\S+ \(server_error\) +\d+ +\d.*failed 500")
        second = self.follow("Step 2: see why attempts fail or take long", workspace="acme", endpoint=self.disabled)
        self.assertRegex(second, r" failed +500 +\d+ .*out of disk space")
        for line in ('"message":"attempt failed"', '"message":"endpoint disabled"'):
            self.assertIn(line, second)

    def test_a_slow_endpoint(self):
        self.publish("globex", 200)
        until("a slow delivery", lambda: self.state("globex")["last_attempt"])
        first = self.follow("Step 1: look at the endpoints", workspace="globex")
        self.assertRegex(first, rf"{self.slow} +enabled +(healthy|behind.*?) +[1-9]\d* +\d.* delivered 200 in 1[5-9]\d\d ms ")
        second = self.follow("Step 2: see why attempts fail or take long", workspace="globex", endpoint=self.slow)
        self.assertRegex(second, r" delivered +200 +1[5-9]\d\d ")

    def test_rejected_events(self):
        self.publish("initech", 1, event_type="message.sennt", event_id="misspelt")
        until("the rejected message", lambda: "misspelt" in str(self.site.api("GET", "/v1/rejected")))
        first = self.follow("Step 1: look at the endpoints", workspace="initech")
        self.assertRegex(first, rf"{self.rejected} +enabled +new +0 +- +- +http")
        self.publish("initech", 1, event_id="well-spelt")
        until("the delivery", lambda: self.state("initech")["last_attempt"])
        third = self.follow("Step 3: see where the events are", workspace="initech", endpoint=self.rejected)
        self.assertIn("\tunknown_event_type\t", third)
        self.assertRegex(third, r"well-spelt +message.sent +1 delivered")

    @unittest.skipUnless((PROGRAMS / "logcli").exists(), "logcli is not installed")
    def test_the_dashboard_for_a_workspace_finds_the_same_causes_in_the_log(self):
        self.publish("acme", 40)
        self.publish("initech", 1, event_type="message.sennt", event_id="misspelt")
        until("the disabled endpoint", lambda: self.state("acme")["status"] == "disabled")
        until("the rejected message", lambda: "misspelt" in str(self.site.api("GET", "/v1/rejected")))
        self.site.api("POST", f"/v1/workspaces/acme/endpoints/{self.disabled}/enable", {"backlog": "discard"})
        for title, workspace, found in (
            ("Failed attempts by reason", "acme", '"reason":"status"'),
            ("Failed attempts by endpoint", "acme", f'"endpoint":"{self.disabled}"'),
            ("Dropped events by reason", "acme", '"reason":"discarded"'),
            ("Endpoints disabled and enabled", "acme", f"endpoint disabled  {self.disabled}"),
            ("Rejected messages", "initech", "message rejected"),
            ("Everything", "acme", f"endpoint enabled  {self.disabled}"),
        ):
            with self.subTest(panel=title):
                self.assertIn(found, self.panel(title, workspace))


if __name__ == "__main__":
    unittest.main()
