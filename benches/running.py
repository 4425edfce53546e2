"""What the benchmarks of single customers share: private servers, processes, a receiver, and requests."""

import argparse
import http.client
import importlib
import itertools
import json
import os
import random
import re
import socket
import socketserver
import subprocess
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from ports import free_port

TOP = Path(__file__).resolve().parent.parent
BINARY = os.path.abspath(os.environ.get("RECADERO", TOP / "target/dist/recadero"))
TOKEN = "example-admin-token-of-the-benchmark"
EVENT_BYTES = 1024
CONTACTS = 50_000
WAIT_SECONDS_MAX = 1800
SLOW_SECONDS = 0.1
# The ports of the processes that have the API.
PORTS: list[int] = []
NUMBERS = itertools.count()
# The seconds that requests took, by their kind and status.
ANSWERS: dict[tuple[str, int], list[float]] = defaultdict(list)


class Receiver(socketserver.StreamRequestHandler):
    """Accepts every request, and counts them by the path. It takes SLOW_SECONDS for the workspace `slow`.

    The path `/down` gets the status 500.
    """

    counts: dict[bytes, int] = defaultdict(int)  # noqa: RUF012
    # When each event arrived whose id begins with `timed-`.
    arrivals: dict[str, float] = {}  # noqa: RUF012

    # Each gets the path and the body of every request.
    watchers: list[Callable[[bytes, bytes], None]] = []  # noqa: RUF012

    def handle(self) -> None:
        while first := self.rfile.readline():
            length = 0
            while line := self.rfile.readline().strip():
                if line.lower().startswith(b"content-length:"):
                    length = int(line.split(b":")[1])
            body = self.rfile.read(length)
            for event_id in re.findall(rb"timed-\d+", body):
                self.arrivals.setdefault(event_id.decode(), time.monotonic())
            path = first.split()[1]
            self.counts[path] += 1
            for watch in self.watchers:
                watch(path, body)
            if path == b"/slow":
                time.sleep(SLOW_SECONDS)
            status = b"500 Internal Server Error" if path == b"/down" else b"200 OK"
            self.wfile.write(b"HTTP/1.1 " + status + b"\r\ncontent-length: 0\r\n\r\n")


def request(method: str, path: str, body: object = None, kind: str = "") -> Any:
    """Calls the API. With a kind, it records the status instead of requiring success."""
    start = time.monotonic()
    with closing(http.client.HTTPConnection("127.0.0.1", random.choice(PORTS))) as connection:
        headers = {"authorization": f"Bearer {TOKEN}", "content-type": "application/json"}
        connection.request(method, f"/v1/workspaces/{path}", None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        answer = json.load(response)
    if kind:
        ANSWERS[kind, response.status].append(time.monotonic() - start)
    elif response.status >= http.client.BAD_REQUEST:
        raise SystemExit(f"{method} {path}: {answer}")
    return answer


def redis(*command: str) -> str:
    return subprocess.check_output(["redis-cli", "-u", os.environ["RECADERO_REDIS_URL"], *command]).decode("latin-1")


def redis_seconds() -> float:
    return sum(map(float, re.findall(r"used_cpu_(?:sys|user)_main_thread:(\S+)", redis("INFO", "cpu"))))


def slow_scripts() -> list[tuple[str, float]]:
    """The names and milliseconds of the scripts in Redis's slow log."""
    names = dict(line.split() for line in subprocess.check_output([BINARY, "scripts"], text=True).splitlines())
    calls = re.findall(r"(\d+)\nEVALSHA\n(\w+)", redis("SLOWLOG", "GET", "-1"))
    return [(names[digest], int(micros) / 1000) for micros, digest in calls]


def until(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while not condition():
        if time.monotonic() > deadline:
            raise SystemExit(f"gave up waiting until {what}")
        time.sleep(0.1)


@contextmanager
def service(roles: str, binary: str = BINARY) -> Iterator[int]:
    """Yields the id of the process."""
    port = free_port()
    env = {**os.environ, "RECADERO_HTTP_ADDR": f"127.0.0.1:{port}", "RECADERO_OPS_ADDR": f"127.0.0.1:{free_port()}"}
    with subprocess.Popen([binary, "serve", "--roles", roles, "--log", "error"], env=env) as process:
        try:
            while subprocess.run([binary, "health"], capture_output=True, env=env).returncode != 0:
                if process.poll() is not None:
                    raise SystemExit("recadero serve has ended")
                time.sleep(0.1)
            if "api" in roles:
                PORTS.append(port)
            yield process.pid
        finally:
            if port in PORTS:
                PORTS.remove(port)
            process.terminate()


def create(workspace: str, port: int, lanes: int) -> str:
    request("PUT", workspace, {"plan": "advanced"})
    settings = {"url": f"http://127.0.0.1:{port}/{workspace}", "events": ["contact.updated"], "lanes": lanes}
    return f"{workspace}/endpoints/{request('POST', f'{workspace}/endpoints', settings)['id']}"


def waiting(endpoint: str) -> int:
    return int(request("GET", endpoint)["backlog"]["events"])


def send(workspace: str, count: int, prefix: str = "evt", event_type: str = "contact.updated") -> str:
    """Publishes events to RabbitMQ. Returns the id of the last one."""
    return send_each([workspace] * count, prefix, event_type)


def send_each(workspaces: list[str], prefix: str = "evt", event_type: str = "contact.updated") -> str:
    """Publishes one event for each of the workspaces. Returns the id of the last one."""
    pika = importlib.import_module("pika")
    event_id = ""
    with pika.BlockingConnection(pika.URLParameters(os.environ["RECADERO_AMQP_URL"])) as connection:
        channel = connection.channel()
        for position, workspace in enumerate(workspaces, 1):
            if position == len(workspaces):
                # RabbitMQ can lose the last messages of a channel that closes before they are confirmed.
                channel.confirm_delivery()
            properties = pika.BasicProperties(content_type="application/json", headers={"workspace_id": workspace})
            event_id = f"{prefix}-{next(NUMBERS)}"
            contact = {"id": random.randrange(CONTACTS)}
            event = {"event_type": event_type, "event_id": event_id, "contact": contact}
            body = json.dumps({**event, "note": random.randbytes(150).hex() * 4})[: EVENT_BYTES - 2] + '"}'
            channel.basic_publish("recadero.events", event_type, body, properties)
    return event_id


def publish(endpoint: str, count: int) -> None:
    """Publishes events for an endpoint that does not send, and waits until it has them."""
    expected = waiting(endpoint) + count
    send(endpoint.split("/")[0], count)
    until("the events wait", lambda: waiting(endpoint) >= expected)


def arrival_of(event_id: str) -> float:
    """Waits for an event with the prefix `timed`, and returns when it arrived."""
    until(f"{event_id} arrives", lambda: event_id in Receiver.arrivals)
    return Receiver.arrivals[event_id]


def arguments_with_servers(parser: argparse.ArgumentParser) -> argparse.Namespace:
    """Parses the arguments. If the servers do not run yet, it starts them and runs this program again."""
    parser.add_argument("--servers-started", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if not os.access(BINARY, os.X_OK):
        parser.error(f"{BINARY} is not a program; set RECADERO")
    if not arguments.servers_started:
        python = subprocess.check_output(["sh", TOP / "tests/python.sh"], text=True).strip()
        script = os.path.abspath(sys.argv[0])
        command = [str(TOP / "benches/servers"), python, script, *sys.argv[1:], "--servers-started"]
        os.execve(command[0], command, {**os.environ, "RECADERO": BINARY})

    os.environ.pop("RECADERO", None)
    os.environ.update(
        RECADERO_ADMIN_TOKENS=TOKEN, RECADERO_ALLOW_HTTP="true", RECADERO_ALLOW_NETS="127.0.0.1/32",
        RECADERO_GENTLE_ENABLE="false",
    )  # fmt: skip
    return arguments


def start_receiver() -> int:
    """Returns its port."""
    receiver = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Receiver)
    # By default, only five connections can wait to be accepted.
    receiver.socket.listen(socket.SOMAXCONN)
    receiver.daemon_threads = True
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    return receiver.server_address[1]
