"""Redis servers that run at a chosen date, a client and a proxy for them, and dumps of their data.

A dump has one line of JSON per key: `key`, `type`, `value` and, if the key expires, `expires_at_ms`. Bytes that are not
text are written as `{"base64": …}`. Unlike an RDB file, it loads into every version of Redis and Valkey, and into a
Cluster.
"""

import base64
import contextlib
import functools
import json
import os
import re
import socket
import struct
import subprocess
import tempfile
import threading
import time
from pathlib import Path

from servers import Process, free_port

REDIS_SERVER = os.environ.get("RECADERO_TEST_REDIS_SERVER", "redis-server")
PATIENCE_SECONDS = 60
CLUSTER_SLOTS = 16_384


def wait_for(what, condition):
    """Waits until `condition` returns a true value, and returns it. It looks more often than `servers.until`."""
    end = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < end:
        with contextlib.suppress(OSError):
            if result := condition():
                return result
        time.sleep(0.03)
    raise TimeoutError(f"waited {PATIENCE_SECONDS} s for {what}")


@functools.cache
def clock_library():
    """Compiles clock.c with the compiler that Rust links with. The file is deleted when this process ends."""
    directory = tempfile.TemporaryDirectory(prefix="recadero-ops-clock-")
    source = Path(__file__).with_name("clock.c")
    subprocess.run(["cc", "-shared", "-fPIC", "-O", "-o", f"{directory.name}/clock.so", source, "-ldl"], check=True)
    return directory


class Clock:
    """The date of the processes that are started with `environment`."""

    def __init__(self, unix_seconds):
        self.file = tempfile.NamedTemporaryFile(prefix="recadero-ops-shift-")
        self.set(unix_seconds)
        preload = f"{clock_library().name}/clock.so {os.environ.get('LD_PRELOAD', '')}"
        self.environment = {"LD_PRELOAD": preload, "CLOCK_SHIFT_FILE": self.file.name}

    def now(self):
        return self.stopped_at or time.time() + self.shift

    def set(self, unix_seconds, stopped=False):
        """Sets the date. It runs on from there, unless the clock is `stopped`."""
        self.shift, self.stopped_at = int(unix_seconds) - int(time.time()), int(unix_seconds) if stopped else 0
        os.pwrite(self.file.fileno(), struct.pack("qq", self.shift, self.stopped_at), 0)

    def advance(self, seconds):
        self.set(self.now() + seconds, bool(self.stopped_at))


class RedisError(Exception):
    """An error that Redis has replied with."""


def encode(words):
    words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def decode(stream):
    """Reads a reply or a command."""
    line = stream.readline()
    if not line.endswith(b"\r\n"):
        raise ConnectionError("the connection was closed")
    kind, rest = line[:1], line[1:-2]
    if kind == b"-":
        return RedisError(rest.decode())
    if kind == b"+":
        return rest
    number = int(rest)
    if kind == b":":
        return number
    if number < 0:
        return None
    return stream.read(number + 2)[:-2] if kind == b"$" else [decode(stream) for _ in range(number)]


class Client:
    """A connection to Redis. Calling it sends a command."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)
        self.stream = self.socket.makefile("rb")

    def __call__(self, *words):
        self.socket.sendall(encode(words))
        reply = decode(self.stream)
        if isinstance(reply, RedisError):
            raise reply
        return reply

    def close(self):
        self.stream.close()
        self.socket.close()


def pairs(items):
    return list(zip(items[::2], items[1::2], strict=True))


def to_json(value):
    if isinstance(value, list | tuple):
        return [to_json(item) for item in value]
    with contextlib.suppress(UnicodeDecodeError):
        if not re.search(rb"[\x00-\x08\x0b-\x1f]", value):
            return value.decode()
    return {"base64": base64.b64encode(value).decode()}


def to_words(value):
    """Flattens the `value` of a key."""
    if isinstance(value, list):
        return [word for item in value for word in to_words(item)]
    return [base64.b64decode(value["base64"]) if isinstance(value, dict) else value.encode()]


def read_key(client, key):
    """Returns a key in the form of a dump, or None if it has just expired."""
    kind = client("TYPE", key).decode()
    if kind == "none":
        return None
    value = {
        "string": lambda: client("GET", key),
        "list": lambda: client("LRANGE", key, 0, -1),
        "set": lambda: sorted(client("SMEMBERS", key)),
        "hash": lambda: sorted(pairs(client("HGETALL", key))),
        "zset": lambda: [(score, member) for member, score in pairs(client("ZRANGE", key, 0, -1, "WITHSCORES"))],
    }[kind]()
    expiry = client("PEXPIRETIME", key)
    return {"key": key.decode(), "type": kind, "value": to_json(value)} | (
        {"expires_at_ms": expiry} if expiry > 0 else {}
    )


def read_lines(path):
    return [json.loads(line) for line in path.read_bytes().splitlines()]


def write_lines(path, values):
    path.write_text("".join(json.dumps(value, separators=(",", ":")) + "\n" for value in values))


class Store(contextlib.ExitStack):
    """A single server. It stops when the context ends. `redis` is a connection to it."""

    def __init__(self, clock):
        super().__init__()
        self.clock = clock
        self.primaries = {}

    def __enter__(self):
        self.start()
        self.redis = next(iter(self.primaries.values()))
        return self

    def start(self):
        self.port = self.start_primary()
        self.url = f"redis://127.0.0.1:{self.port}"

    def start_server(self, *arguments):
        port = free_port()
        # The allocator's thread would compare the shifted date with the kernel's, and never sleep.
        process = Process(
            "redis",
            REDIS_SERVER,
            *arguments,
            "--bind",
            "127.0.0.1",
            "--port",
            port,
            "--dir",
            "DIR",
            "--jemalloc-bg-thread",
            "no",
            environment=self.clock.environment,
        )
        self.callback(process.log.close)
        self.callback(process.end)
        return port, self.enter_context(contextlib.closing(wait_for("Redis", lambda: Client(port))))

    def start_primary(self, *arguments):
        port, self.primaries[port] = self.start_server("--save", "", *arguments)
        assert abs(int(self.primaries[port]("TIME")[0]) - self.clock.now()) < PATIENCE_SECONDS, (
            "the date is not shifted"
        )
        return port

    def send(self, *words):
        """Sends a command to the primary that has its key."""
        try:
            return self.redis(*words)
        except RedisError as error:
            if moved := re.fullmatch(r"MOVED \d+ .*:(\d+)", str(error)):
                return self.primaries[int(moved[1])](*words)
            raise

    def load(self, keys):
        """Replaces all data with those of a dump."""
        for client in self.primaries.values():
            client("FLUSHALL")
        commands = {"string": "SET", "list": "RPUSH", "set": "SADD", "hash": "HSET", "zset": "ZADD"}
        for key in keys:
            self.send(commands[key["type"]], key["key"], *to_words(key["value"]))
            if "expires_at_ms" in key:
                self.send("PEXPIREAT", key["key"], key["expires_at_ms"])

    def dump(self):
        keys = [read_key(client, key) for client in self.primaries.values() for key in client("KEYS", "*")]
        return sorted(filter(None, keys), key=lambda key: key["key"])

    def format(self):
        return int(self.send("HGET", "recadero:meta", "schema") or 0)


class Cluster(Store):
    """A Cluster of three primaries."""

    def start(self):
        buses = [free_port() for _ in range(3)]
        ports = [self.start_primary("--cluster-enabled", "yes", "--cluster-port", bus) for bus in buses]
        for index, client in enumerate(self.primaries.values()):
            client("CLUSTER", "ADDSLOTSRANGE", index * CLUSTER_SLOTS // 3, (index + 1) * CLUSTER_SLOTS // 3 - 1)
            for port, bus in list(zip(ports, buses, strict=True))[:index]:
                client("CLUSTER", "MEET", "127.0.0.1", port, bus)
        clients = self.primaries.values()
        wait_for("the Cluster", lambda: all(b"cluster_state:ok" in client("CLUSTER", "INFO") for client in clients))
        self.url = ",".join(f"redis://127.0.0.1:{port}" for port in ports)


class Sentinel(Store):
    """A server that is found through a Sentinel."""

    def start(self):
        directory = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="recadero-ops-sentinel-")))
        (directory / "sentinel.conf").write_text(f"sentinel monitor main 127.0.0.1 {self.start_primary()} 1\n")
        port, _ = self.start_server(directory / "sentinel.conf", "--sentinel")
        self.url = f"redis-sentinel://127.0.0.1:{port}/main/0"


class Proxy:
    """Passes commands to a single server until `stop_at(command)` is true. Then `stopped` is set, and nothing passes.

    With `lose_reply`, that command is still carried out, but the client does not learn of it.
    """

    def __init__(self, store, stop_at, lose_reply=False):
        self.store, self.stop_at, self.lose_reply = store, stop_at, lose_reply
        self.stopped = threading.Event()
        self.lock = threading.Lock()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"redis://127.0.0.1:{self.listener.getsockname()[1]}"
        self.threads = [threading.Thread(target=self.accept, daemon=True)]

    def __enter__(self):
        self.threads[0].start()
        return self

    def __exit__(self, *_):
        """Waits until Redis has carried out all that was passed to it. The clients must have ended."""
        self.listener.shutdown(socket.SHUT_RDWR)
        for thread in self.threads:
            thread.join(PATIENCE_SECONDS)
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                self.threads.append(threading.Thread(target=self.pass_commands, args=[client], daemon=True))
                self.threads[-1].start()

    def pass_commands(self, client):
        with (
            client,
            client.makefile("rb") as stream,
            socket.create_connection(("127.0.0.1", self.store.port)) as server,
        ):
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            replies = threading.Thread(target=self.pass_replies, args=[server, client], daemon=True)
            replies.start()
            with contextlib.suppress(OSError):
                while True:
                    command = decode(stream)
                    with self.lock:
                        if self.stopped.is_set():
                            continue
                        if self.stop_at(command):
                            self.stopped.set()
                            if not self.lose_reply:
                                continue
                        server.sendall(encode(command))
            server.shutdown(socket.SHUT_WR)
            replies.join()

    def pass_replies(self, server, client):
        while data := server.recv(65_536):
            if not self.stopped.is_set():
                with contextlib.suppress(OSError):
                    client.sendall(data)
