"""Runs a binary on the dump of a release, and records what it does with the data.

`observe` is run twice on each dump: with the binary of the release when the dump is made (tests/releases), and with
today's binary by test_migrate.py, which compares the two records.
"""

import base64
import collections
import contextlib
import email
import hashlib
import hmac
import http.client
import http.server
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import urllib.parse

import pika
from aiosmtpd.controller import Controller

from project import TOP
from servers import Process, free_port, get, until
from stores import PATIENCE_SECONDS, wait_for

ADMIN_TOKEN = "example-admin-token-of-the-release-dumps"
# Nothing connects to this address. The receiver is the egress proxy, so a dump does not depend on its port.
RECEIVER_URL = "http://127.0.0.1:3000"
ENCRYPTION = {
    "RECADERO_ENCRYPTION_KEYS": "example:" + base64.b64encode(b"example key of the release dumps").decode(),
    "RECADERO_ENCRYPT_PAYLOADS": "true",
}
QUOTA_LIMIT = 9
# How long after a dump its pending retries are due, at most.
RETRY_SECONDS = 8 * 60
SETTINGS = {
    "RECADERO_ADMIN_TOKENS": ADMIN_TOKEN,
    "RECADERO_TOKEN_KEYS": "example-token-key-of-the-release-dumps",
    "RECADERO_ALLOW_HTTP": "true",
    "RECADERO_ALLOW_NETS": "127.0.0.0/8",
    "RECADERO_DEFAULT_PLAN": "advanced",
    "RECADERO_DURABILITY": "memory",
    "RECADERO_GENTLE_ENABLE": "false",
    # The known ids are published again with other content, and must count as duplicates in every release.
    "RECADERO_ID_CONFLICTS": "discard",
    "RECADERO_LOG_PAYLOADS": "5",
    "RECADERO_MAIL_FROM": "webhooks@example.com",
    "RECADERO_PUBLIC_URL": "http://webhooks.example.com",
    "RECADERO_QUOTA_LIMIT": str(QUOTA_LIMIT),
    "RECADERO_RETRY_DELAYS": "10ms,10ms,10ms",
    "RECADERO_RUN_WITHOUT": "archive,encryption,mail,memory-limit",
}
# Longer texts are recorded as a digest.
TEXT_CHARS_MAX = 300


def shortened(value):
    """Replaces the long texts in JSON with their digests."""
    if isinstance(value, dict):
        return {name: shortened(item) for name, item in value.items()}
    if isinstance(value, list):
        return [shortened(item) for item in value]
    return digest(value.encode()) if isinstance(value, str) and len(value) > TEXT_CHARS_MAX else value


def digest(data):
    return f"{len(data)} bytes, SHA-256 {hashlib.sha256(data).hexdigest()[:16]}"


class Broker:
    """A RabbitMQ with an empty virtual host for each installation."""

    VIRTUAL_HOSTS = 24

    def __enter__(self):
        self.port, self.hosts = free_port(), iter(range(self.VIRTUAL_HOSTS))
        self.process = Process("rabbitmq", "sh", TOP / "tests/it/rig/rabbit.sh", "DIR", self.port, self.VIRTUAL_HOSTS)
        return self

    def __exit__(self, *_):
        self.process.end()
        self.process.log.close()

    def wait(self):
        until("RabbitMQ", lambda: "Server startup complete" in self.process.printed())

    def new_url(self):
        self.wait()
        return f"amqp://guest:guest@127.0.0.1:{self.port}/t{next(self.hosts)}"


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_CONNECT(self):
        self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        self.close_connection = False

    def do_POST(self):
        name, body = self.path[1:], self.rfile.read(int(self.headers["Content-Length"]))
        self.server.requests[name].append((self.headers, body))
        status, text = self.server.responses.get(name, 200), "ok"
        if status == "hang":
            self.rfile.read()
        if status in ("hang", "close"):
            self.close_connection = True
            return
        if status != 200:
            text = 'línea 1\n"line 2"'
        elif name == "token":
            text = json.dumps({"access_token": "example-access-token", "token_type": "Bearer"})
        self.wfile.write(f"HTTP/1.1 {status} Example\r\nContent-Length: {len(text.encode())}\r\n\r\n{text}".encode())

    def log_message(self, *_):
        pass


class Receiver(http.server.ThreadingHTTPServer):
    """Records requests by their path. `responses` has a status, `hang` or `close` for a path; the default is 200."""

    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.requests, self.responses = collections.defaultdict(list), {}
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """A killed process resets its connections."""


class Mailbox:
    """The handler of an SMTP server."""

    def __init__(self):
        self.mails, self.refuses, self.refused = [], False, 0

    async def handle_DATA(self, _server, _session, envelope):
        if self.refuses:
            self.refused += 1
            return "451 try again later"
        self.mails.append({"id": email.message_from_bytes(envelope.content)["Message-ID"], "to": envelope.rcpt_tos})
        return "250 OK"


def run(binary, store, settings, *arguments):
    """Starts a command that needs only Redis."""
    environment = os.environ | store.clock.environment | SETTINGS | {"RECADERO_REDIS_URL": store.url} | settings
    return subprocess.Popen(
        [binary, *arguments], env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )


def finish(process):
    """Waits for a command that `run` has started."""
    try:
        stdout, stderr = process.communicate(timeout=PATIENCE_SECONDS)
    finally:
        process.kill()
    return subprocess.CompletedProcess(process.args, process.returncode, stdout, stderr)


@contextlib.contextmanager
def copy_of_archive(files):
    """Yields the settings for a copy of a dump's archive. There are none if the dump has no archive."""
    with tempfile.TemporaryDirectory() as folder:
        if files.exists():
            shutil.copytree(files, folder, dirs_exist_ok=True)
        yield {"RECADERO_ARCHIVE_URL": f"file://{folder}"} if files.exists() else {}


class Installation(contextlib.ExitStack):
    """A binary with a store, a virtual host, a receiver and a mail server."""

    def __init__(self, binary, store, broker, settings):
        super().__init__()
        self.binary, self.store, self.broker, self.settings = binary, store, broker, settings

    def __enter__(self):
        self.receiver, self.mailbox = self.enter_context(Receiver()), Mailbox()
        smtp = Controller(self.mailbox, hostname="127.0.0.1", port=free_port(), server_hostname="mail.example.com")
        smtp.start()
        self.callback(smtp.stop)
        self.api_port, self.ops_port, self.amqp_url = free_port(), free_port(), self.broker.new_url()
        self.environment = (
            self.store.clock.environment
            | SETTINGS
            | {
                "RECADERO_AMQP_URL": self.amqp_url,
                "RECADERO_REDIS_URL": self.store.url,
                "RECADERO_SMTP_URL": f"smtp://127.0.0.1:{smtp.port}",
                "RECADERO_EGRESS_PROXY": f"http://127.0.0.1:{self.receiver.server_port}",
                "RECADERO_HTTP_ADDR": f"127.0.0.1:{self.api_port}",
                "RECADERO_OPS_ADDR": f"127.0.0.1:{self.ops_port}",
            }
            | self.settings
        )
        connection = self.enter_context(pika.BlockingConnection(pika.URLParameters(f"{self.amqp_url}?heartbeat=0")))
        self.channel = connection.channel()
        self.channel.confirm_delivery()
        return self

    @contextlib.contextmanager
    def serving(self, roles, stop=signal.SIGTERM, **settings):
        """Runs `serve`. The names of the settings lack `RECADERO_`."""
        changed = {f"RECADERO_{name.upper()}": value for name, value in (settings | {"roles": roles}).items()}
        process = Process("recadero", self.binary, "serve", environment=self.environment | changed)
        try:
            wait_for(
                "Recadero", lambda: process.guard.poll() is not None or get(f"http://127.0.0.1:{self.ops_port}/readyz")
            )
            assert process.guard.poll() is None, "serve has exited"
            yield
            os.kill(process.pid, stop)
            process.guard.wait(PATIENCE_SECONDS)
        except BaseException as error:
            error.add_note(process.printed()[-3000:])
            raise
        finally:
            process.end()
            process.log.close()

    def request(self, method, path, body=None, headers=None):
        """Returns status, headers and body. Without `headers`, the request has the admin token."""
        headers = {"Authorization": f"Bearer {ADMIN_TOKEN}"} if headers is None else headers
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.api_port, PATIENCE_SECONDS)) as connection:
            text = None if body is None else json.dumps(body)
            connection.request(method, path, text, headers | {"Content-Type": "application/json"})
            response = connection.getresponse()
            data = response.read()
        return (
            response.status,
            response.headers,
            json.loads(data) if "json" in response.headers.get_content_type() else None,
        )

    def api(self, method, path, body=None, **headers):
        """Returns the body of a request that has to succeed."""
        status, _, answer = self.request(method, path, body, {"Authorization": f"Bearer {ADMIN_TOKEN}"} | headers)
        assert status < 300, (method, path, status, answer)
        return answer

    def metric(self, name):
        """Returns the sum of a metric's series."""
        lines = get(f"http://127.0.0.1:{self.ops_port}/metrics").splitlines()
        return sum(
            float(line.split()[-1]) for line in lines if line.startswith((f"recadero_{name} ", f"recadero_{name}{{"))
        )

    def publish(self, events):
        """Publishes events, each a workspace, a body and headers, and waits until the router has stored them."""

        def stored():
            return sum(self.metric(f"events_{fate}_total") for fate in ("routed", "duplicate", "unmatched"))

        before = stored()
        for workspace, body, headers in events:
            properties = pika.BasicProperties(
                message_id=body["event_id"], headers={"workspace_id": workspace} | headers
            )
            text = json.dumps(body, ensure_ascii=False)
            self.channel.basic_publish("recadero.events", body["event_type"], text, properties, mandatory=True)
        wait_for("the router", lambda: stored() >= before + len(events))

    def wait_until_empty(self, paths):
        for path in paths:
            wait_for(f"the events of {path}", lambda path=path: self.api("GET", path)["backlog"]["events"] == 0)

    def keys(self):
        """Returns the names of the partitions' keys, without those of format 1 that `migrate` has left."""
        keys = [key.decode() for client in self.store.primaries.values() for key in client("KEYS", "recadero:{p*")]
        new_key = r"recadero:\{p\d{4}}:(?!format1:)"
        return keys if self.store.format() == 1 else [key for key in keys if re.match(new_key, key)]

    def pending_notices(self):
        return sum(self.store.send("ZCARD", key) for key in self.keys() if key.endswith(":outbox"))


def event(workspace, event_id, event_type="message.sent", contact=None, headers=None, **fields):
    body = {"event_type": event_type, "event_id": event_id} | ({"contact": {"id": contact}} if contact else {}) | fields
    return workspace, body, headers or {}


def event_path(endpoint, event_id):
    return f"{endpoint['path']}/events/{urllib.parse.quote(event_id, safe='')}"


def describe(headers, body, secrets):
    """Describes a delivery. Its signatures are given as the indexes of the secrets that they are valid for."""

    def sign(key, text):
        return base64.b64encode(hmac.digest(key, text, "sha256")).decode()

    signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    standard = {f"v1,{sign(base64.b64decode(secret[6:]), signed)}": index for index, secret in enumerate(secrets)}
    simple = {sign(secret.encode(), body): index for index, secret in enumerate(secrets)}
    names = (
        "X-Webhook-Event",
        "X-Webhook-Attempt",
        "X-Webhook-Resend",
        "X-Webhook-Sequence",
        "X-Api-Key",
        "Authorization",
    )
    return {
        "id": headers["webhook-id"],
        "contact": json.loads(body).get("contact", {}).get("id"),
        "body": digest(body),
        "webhook-signature": [standard.get(part, part[:3]) for part in headers["webhook-signature"].split()],
        "X-Webhook-Signature": simple.get(headers["X-Webhook-Signature"]),
        # Only traces that a publisher has begun are the same each time.
        "traced": "0123456789abcdef" in headers.get("traceparent", ""),
    } | {name: ", ".join(headers.get_all(name)) for name in names if name in headers}


def read_api(site, facts):
    """Returns the status and the body for each path. Statistics lack their empty hours."""
    answers = {}
    for path in facts["paths"]:
        status, headers, body = site.request("GET", path)
        if path.endswith("/stats"):
            body["data"] = [hour for hour in body["data"] if hour["delivered"] or hour["failed"] or hour["dropped"]]
        answers[path] = {"status": status, "body": shortened(body) if status == 200 else body["code"]}
        if "ETag" in headers:
            answers[path]["etag"] = headers["ETag"]
    return answers


def use_credentials(site, facts):
    """Returns the status of each request with a token, a cookie or a one-time code."""
    return {name: site.request(*request)[0] for name, request in facts["credentials"].items()}


def resend(site, facts, answers):
    """Resends the kept and the dropped events. Returns what the API has answered."""
    results = {}
    for name, endpoint in facts["endpoints"].items():
        dropped = [row["event_id"] for row in answers[f"{endpoint['path']}/dropped"]["body"]["data"]]
        rows = reversed(answers[f"{endpoint['path']}/attempts"]["body"]["data"])
        for event_id in dict.fromkeys(row["event_id"] for row in rows if row["outcome"] == "delivered"):
            results[f"{name}: {event_id}"] = site.request("POST", f"{event_path(endpoint, event_id)}/resend")[0]
        if dropped and name != "replaying":
            results[f"{name}: {dropped[0]}"] = site.request("POST", f"{endpoint['path']}/dropped/{dropped[0]}/resend")[
                0
            ]
            results[f"{name}: recover"] = {"resent": resend_all_dropped(site, endpoint)}
    return results


def resend_all_dropped(site, endpoint):
    """Queues them at once, as `recover` did in the recorded releases. A replay would wait for a deliverer."""
    resent = 0
    while rows := site.api("GET", f"{endpoint['path']}/dropped")["data"]:
        for row in rows:
            resent += site.api("POST", f"{endpoint['path']}/dropped/{row['event_id']}/resend")["resent"]
    return resent


def read_outcomes(site):
    messages = iter(lambda: site.channel.basic_get("outcomes", auto_ack=True), (None, None, None))
    outcomes = [json.loads(body) | {"message_id": properties.message_id} for _, properties, body in messages]
    return [outcome for outcome in outcomes if not outcome["type"].startswith("audit.")]


def exhaust_quota(site, endpoint, name):
    """Returns how many attempts fail until the endpoint is disabled."""
    site.receiver.responses[name] = 500
    before = len(site.receiver.requests[name])
    site.publish([event(endpoint["workspace"], f"failing-{number}") for number in range(QUOTA_LIMIT)])
    wait_for(f"{name} to be disabled", lambda: site.api("GET", endpoint["path"])["disabled"])
    return len(site.receiver.requests[name]) - before


def observe(site, facts, meanwhile=lambda: None):
    """Uses all that a dump contains, and returns a record of what happens. `meanwhile` is called while events wait."""
    endpoints, seen = facts["endpoints"], {}
    requests = site.receiver.requests
    if "RECADERO_ARCHIVE_URL" in site.settings:
        done = finish(run(site.binary, site.store, site.settings, "archive", "export"))
        assert done.returncode == 0, done
        seen["exported"] = {str(at): shortened(json.loads(line)) for at, line in enumerate(done.stdout.splitlines())}
    with site.serving("api,router"):
        site.channel.queue_declare("outcomes")
        site.channel.queue_bind("outcomes", "recadero.outcomes", "#")
        seen["answers"] = read_api(site, facts)
        seen["credentials"] = use_credentials(site, facts)
        seen["created_again"] = site.api(*facts["creation"], **{"Idempotency-Key": "example-key"})["id"]
        seen["resent"] = resend(site, facts, seen["answers"])
        site.publish([event(workspace, event_id) for workspace, event_id in facts["ids_seen"]])
        seen["duplicates"] = site.metric("events_duplicate_total")
        # New events have to go behind the old ones of their contacts.
        site.publish(
            [event(workspace, f"new-{number}", *rest) for number, (workspace, *rest) in enumerate(facts["new"])]
        )

    with site.serving("api,router,deliverer,notifier"):
        waits = {name for name in endpoints if name in facts["retrying"] + facts["stopped"]}
        site.wait_until_empty(endpoint["path"] for name, endpoint in endpoints.items() if name not in waits)
        meanwhile()
        seen["too_early"] = sorted(name for name in waits if requests[name])
        site.store.clock.advance(RETRY_SECONDS)
        site.wait_until_empty(endpoints[name]["path"] for name in facts["retrying"])
        wait_for("the notices", lambda: site.pending_notices() == 0)
        seen["outcomes"] = sorted(read_outcomes(site), key=lambda outcome: outcome["message_id"])
        seen["mails"] = sorted(site.mailbox.mails, key=lambda mail: mail["id"])
        notices = [describe(*request, [facts["notice_secret"]]) for request in requests["notices"]]
        seen["notices_by_webhook"] = sorted(notices, key=lambda notice: notice["id"])

        for path, workspace in facts["plans"].items():
            site.api("PUT", path, workspace)
        for name in facts["stopped"]:
            if name == "unverified":
                site.api("DELETE", endpoints[name]["path"])
            else:
                site.api("POST", f"{endpoints[name]['path']}/enable", {})
        if "replaying" in endpoints:
            wait_for(
                "the replay", lambda: site.api("GET", f"{endpoints['replaying']['path']}/replay")["state"] == "done"
            )
        site.wait_until_empty(endpoint["path"] for name, endpoint in endpoints.items() if name != "unverified")
        seen["deliveries"] = {
            # Events are in order per contact. They are in order as a whole if there is one lane.
            name: sorted(
                (describe(*request, endpoint["secrets"]) for request in requests[name]),
                key=lambda delivery, endpoint=endpoint: endpoint["has_lanes"] and delivery["contact"] or "",
            )
            for name, endpoint in itertools.chain(endpoints.items(), facts["deleted"].items())
        }

        seen["failures_until_disabled"] = {name: exhaust_quota(site, endpoints[name], name) for name in facts["quota"]}
        wait_for("the notices", lambda: site.pending_notices() == 0)
        old_ids = {outcome["message_id"] for outcome in seen["outcomes"]}
        seen["later_outcomes"] = sorted(
            [outcome["type"], outcome["endpoint"], outcome["message_id"] in old_ids]
            for outcome in read_outcomes(site)
            # The releases do not warn of drops.
            if (outcome["type"], outcome.get("reason")) != ("endpoint.warning", "dropped")
        )
    return seen
