"""A Redis Cluster for benchmarks."""

import contextlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

from ports import free_port

SLOTS = 16_384


def ask(port: int, *command: object) -> str:
    return subprocess.run(["redis-cli", "-p", str(port), *map(str, command)], capture_output=True, text=True).stdout


def wait(port: int, command: str, expected: str) -> None:
    deadline = time.monotonic() + 60
    while expected not in ask(port, *command.split()):
        if time.monotonic() > deadline:
            sys.exit("the Cluster has not started")
        time.sleep(0.2)


@contextlib.contextmanager
def redis_cluster(shards: int) -> Iterator[str]:
    """Runs a Cluster without replicas, and yields the URLs of its nodes."""
    with contextlib.ExitStack() as stack:
        nodes = [(free_port(), free_port()) for _ in range(shards)]
        for index, (port, bus) in enumerate(nodes):
            command = f"redis-server --bind 127.0.0.1 --port {port} --cluster-enabled yes --cluster-port {bus}".split()
            command += ["--appendonly", "yes", "--save", ""]
            folder = stack.enter_context(tempfile.TemporaryDirectory())
            server = subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL)
            stack.callback(stack.enter_context(server).terminate)
            wait(port, "PING", "PONG")
            ask(port, "CLUSTER", "ADDSLOTSRANGE", SLOTS * index // shards, SLOTS * (index + 1) // shards - 1)
            ask(port, "CLUSTER", "MEET", "127.0.0.1", *nodes[0])
        for port, _ in nodes:
            wait(port, "CLUSTER INFO", "cluster_state:ok")
        yield ",".join(f"redis://127.0.0.1:{port}" for port, _ in nodes)
