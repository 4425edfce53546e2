"""Starts the processes of docker-compose.yml without containers, from the same files, on free ports of 127.0.0.1.

Each process runs under tests/it/rig/guard.sh. The guard stops it and removes its directory when this process ends, even
if this process is killed.
"""

import base64
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

import yaml

from project import ALERTS, TOP, load

PATIENCE_SECONDS = 180
BINARY = os.environ.get("RECADERO_BINARY", str(TOP / "target/debug/recadero"))
COMPOSE = load("docker-compose.yml")["services"]
# Sockets that reserve ports for as long as this process runs.
RESERVED = []


def free_port():
    """Reserves a free port. As in tests/it/rig/ports.rs, an abstract socket with the port's name reserves it."""
    for port in range(20_000 + os.getpid() * 7919 % 11_000, 32_000):
        reservation = socket.socket(socket.AF_UNIX)
        try:
            reservation.bind(f"\0recadero-test-port-{port}")
            with socket.socket() as probe:
                probe.bind(("127.0.0.1", port))
        except OSError:
            reservation.close()
            continue
        RESERVED.append(reservation)
        return port
    raise RuntimeError("no free port")


def mounted(service, directory):
    """Returns what the Compose file mounts in a directory of a service, by its path in that directory."""
    volumes = (volume.split(":") for volume in COMPOSE[service]["volumes"])
    return {target.removeprefix(directory): TOP / source for source, target, *_ in volumes if target.startswith(directory)}


def get(url, **headers):
    """Returns the body of a response. Raises the exceptions of urllib."""
    with urllib.request.urlopen(urllib.request.Request(url, headers=headers), timeout=10) as response:
        return response.read().decode()


def start_name_server() -> str:
    """Starts a name server that knows no name, for `recadero doctor`, and returns its address."""
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 0))

    def answer() -> None:
        while True:
            query, client = server.recvfrom(512)
            # The query with the flags of a response and the code NXDOMAIN.
            server.sendto(query[:2] + b"\x81\x83" + query[4:], client)

    threading.Thread(target=answer, daemon=True).start()
    return f"127.0.0.1:{server.getsockname()[1]}"


def prepare_production(folder: Path) -> Path:
    """Creates the files of docs/operations/production.md, with new passwords, in a new folder."""
    subprocess.run([TOP / "deploy/production/prepare", folder], check=True, capture_output=True)
    return folder


def until(what, condition):
    """Waits until `condition` returns a true value, and returns it. Gives up after PATIENCE_SECONDS."""
    end = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < end:
        try:
            if result := condition():
                return result
        except (OSError, urllib.error.URLError, subprocess.CalledProcessError):
            pass
        time.sleep(0.2)
    raise TimeoutError(f"waited {PATIENCE_SECONDS} s for {what}")


class Process:
    """A guarded process and its output."""

    def __init__(self, name, *command, environment=None):
        self.directory = tempfile.mkdtemp(prefix=f"recadero-ops-{name}-")
        self.log = tempfile.NamedTemporaryFile("w+", prefix=f"recadero-ops-{name}-", suffix=".log")
        self.guard = subprocess.Popen(
            ["sh", TOP / "tests/it/rig/guard.sh", self.directory, *(str(part).replace("DIR", self.directory) for part in command)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self.log,
            env={**os.environ, **(environment or {})},
            start_new_session=True,
        )
        self.pid = int(self.guard.stdout.readline())

    def printed(self):
        return Path(self.log.name).read_text(encoding="utf-8", errors="replace")

    def stop(self):
        """Sends SIGTERM and waits for the process to exit. Its directory remains until `end`."""
        os.kill(self.pid, signal.SIGTERM)
        self.guard.wait(PATIENCE_SECONDS)

    def end(self):
        self.guard.stdin.close()
        self.guard.stdout.close()
        self.guard.wait(PATIENCE_SECONDS)
        shutil.rmtree(self.directory, ignore_errors=True)


class Site:
    """All processes of the Compose file; without the receiver and Prometheus if not `watched`.

    They stop when the context ends.
    """

    # Files of rules and scrape configurations for Prometheus, in addition to those of the Compose file.
    more_rules = ()
    more_jobs = ()
    # RabbitMQ's files by their paths in /etc/rabbitmq, more options of Redis, and those of redis-cli.
    rabbitmq_files = mounted("rabbitmq", "/etc/rabbitmq/")
    redis_options = ()
    redis_login = ()

    def __init__(self, watched=True):
        self.watched = watched
        names = ("amqp", "management", "queue_metrics", "redis", "api", "ops", "receiver", "prometheus", "mail")
        self.ports = {name: free_port() for name in names}
        self.processes = {}
        self.changed = {}
        self.etc = Path(tempfile.mkdtemp(prefix="recadero-ops-etc-"))

    def __enter__(self):
        try:
            self.start_rabbitmq()
            self.start_redis()
            self.start_mail()
            if self.watched:
                self.start_receiver()
                self.start_prometheus()
            until("RabbitMQ", lambda: "Server startup complete" in self.processes["rabbitmq"].printed())
            until("Redis", lambda: "PONG" in self.redis("ping"))
            self.start_recadero()
            if self.watched:
                until("Prometheus", lambda: get(self.url("prometheus", "/-/ready")))
        except BaseException:
            self.print_logs()
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.end()
        shutil.rmtree(self.etc)

    def print_logs(self):
        for name, process in self.processes.items():
            print(f"--- {name}\n{process.printed()[-3000:]}")

    def url(self, server, path=""):
        return f"http://127.0.0.1:{self.ports[server]}{path}"

    def run(self, name, *command, environment=None):
        if name in self.processes:
            self.processes.pop(name).end()
        self.processes[name] = Process(name, *command, environment=environment)

    def start_rabbitmq(self, *variables):
        """Starts RabbitMQ. `variables`, as NAME=VALUE, override those of its environment."""
        # As in tests/it/rig/rabbit.sh.
        if prefix := os.environ.get("RECADERO_TEST_RABBITMQ"):
            server, path = f"{prefix}/lib/rabbitmq/sbin/rabbitmq-server", f"{prefix}/lib/erlang/bin:{os.environ['PATH']}"
        else:
            server, path = "/usr/lib/rabbitmq/bin/rabbitmq-server", os.environ["PATH"]
            server = server if os.access(server, os.X_OK) else shutil.which("rabbitmq-server")
        directory = self.etc / "rabbitmq"
        shutil.rmtree(directory, ignore_errors=True)
        (directory / "conf.d").mkdir(parents=True)
        for name, source in self.rabbitmq_files.items():
            if source.is_dir():
                shutil.copytree(source, directory / name)
            else:
                (directory / name).write_text(source.read_text().replace("/etc/rabbitmq", str(directory)))
        if not prefix:
            # Debian's RabbitMQ can be older than the Compose file's, and 3.10 does not start with this setting.
            (directory / "conf.d/30-timestamps.conf").unlink(missing_ok=True)
        (directory / "conf.d/90-ports.conf").write_text(
            f"listeners.tcp.1 = 127.0.0.1:{self.ports['amqp']}\n"
            + f"management.tcp.ip = 127.0.0.1\nmanagement.tcp.port = {self.ports['management']}\n"
            + f"prometheus.tcp.ip = 127.0.0.1\nprometheus.tcp.port = {self.ports['queue_metrics']}\n"
        )
        (directory / "env.conf").touch()
        self.run(
            "rabbitmq", "env", "-i", f"PATH={path}", "HOME=DIR", "LANG=C.UTF-8", "ERL_FLAGS=-start_epmd false",
            "RABBITMQ_NODENAME=ops@localhost",
            f"RABBITMQ_CONF_ENV_FILE={directory}/env.conf",
            f"RABBITMQ_CONFIG_FILE={directory}/rabbitmq.conf",
            f"RABBITMQ_CONFIG_FILES={directory}/conf.d/*.conf",
            f"RABBITMQ_ENABLED_PLUGINS_FILE={directory}/enabled_plugins",
            "RABBITMQ_ADVANCED_CONFIG_FILE=DIR/advanced.config", "RABBITMQ_GENERATED_CONFIG_DIR=DIR/generated",
            "RABBITMQ_MNESIA_BASE=DIR/data", "RABBITMQ_LOG_BASE=DIR/logs", "RABBITMQ_PID_FILE=DIR/pid",
            "RABBITMQ_ALLOW_INPUT=1",
            # No Erlang distribution port and no epmd, as in tests/it/rig/rabbit.sh.
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=+S 1:1 -sname ops@localhost -dist_listen false -start_epmd false -erl_epmd_port 1",
            *variables, server, "-noinput",
        )

    def start_redis(self, name="redis", directory="DIR", *more):
        program, file, *options = COMPOSE["redis"]["command"]
        assert file == "/etc/redis.conf"
        self.run(
            name, program, TOP / "deploy/redis/redis.conf", *options,
            "--bind", "127.0.0.1", "--port", self.ports[name], "--dir", directory, *self.redis_options, *more,
        )

    def environment(self):
        """Returns the environment of Recadero in the Compose file, with the addresses of this site."""
        variables = dict(COMPOSE["recadero"]["environment"])
        variables["RECADERO_AMQP_URL"] = variables["RECADERO_AMQP_URL"].replace("rabbitmq:5672", f"127.0.0.1:{self.ports['amqp']}")
        variables["RECADERO_REDIS_URL"] = variables["RECADERO_REDIS_URL"].replace("redis:6379", f"127.0.0.1:{self.ports['redis']}")
        variables["RECADERO_SMTP_URL"] = variables["RECADERO_SMTP_URL"].replace("mail:1025", f"127.0.0.1:{self.ports['mail']}")
        variables["RECADERO_ALLOW_NETS"] += ",127.0.0.0/8"
        variables["RECADERO_HTTP_ADDR"] = f"127.0.0.1:{self.ports['api']}"
        variables["RECADERO_OPS_ADDR"] = f"127.0.0.1:{self.ports['ops']}"
        variables["RECADERO_ARCHIVE_URL"] = (self.etc / "archive").as_uri()
        return variables | self.changed

    def start_recadero(self, **changed):
        """Starts Recadero. The options in `changed` also apply to later starts."""
        self.changed.update(changed)
        self.run("recadero", BINARY, "serve", environment=self.environment())
        until("Recadero", lambda: get(self.url("ops", "/readyz")))

    def stop(self, name):
        """Sends SIGTERM, as `docker compose stop` does, and waits for the process to exit."""
        self.processes[name].stop()

    def start_mail(self):
        """Starts an SMTP server that prints all mail."""
        handler = ["-c", "aiosmtpd.handlers.Debugging", "stdout"]
        address = f"127.0.0.1:{self.ports['mail']}"
        self.run("mail", sys.executable, "-u", "-m", "aiosmtpd", "-n", "-l", address, *handler)

    def start_receiver(self):
        command = [part.replace("0.0.0.0:3000", f"127.0.0.1:{self.ports['receiver']}") for part in COMPOSE["receiver"]["command"]]
        self.run("receiver", BINARY, *command)

    def start_prometheus(self):
        config = load("deploy/prometheus/prometheus.yml")
        assert config["rule_files"] == ["/etc/prometheus/alerts.yml"]
        config["rule_files"] = [str(TOP / ALERTS), *map(str, self.more_rules)]
        config["global"] = {"scrape_interval": "1s", "evaluation_interval": "1s"}
        for job in config["scrape_configs"]:
            port = "ops" if job["job_name"] == "recadero" else "queue_metrics"
            job.pop("dns_sd_configs", None)
            job["static_configs"] = [{"targets": [f"127.0.0.1:{self.ports[port]}"]}]
        config["scrape_configs"] += self.more_jobs
        self.run_prometheus(config)

    def run_prometheus(self, config):
        file = self.etc / "prometheus.yml"
        file.write_text(yaml.safe_dump(config))
        self.run(
            "prometheus", "prometheus", f"--config.file={file}", "--storage.tsdb.path=DIR/data",
            f"--web.listen-address=127.0.0.1:{self.ports['prometheus']}",
        )

    def command(self, *arguments, environment=None):
        """Runs a command of the binary and returns its output."""
        done = subprocess.run(
            [BINARY, *arguments], env={**os.environ, **self.environment(), **(environment or {})},
            capture_output=True, text=True, timeout=PATIENCE_SECONDS,
        )
        assert done.returncode == 0, (arguments, done.stdout, done.stderr)
        return done.stdout

    def redis(self, *words, port="redis"):
        """Runs redis-cli and returns its output."""
        command = ["redis-cli", "-p", str(self.ports[port]), *self.redis_login, *words]
        return subprocess.run(command, check=True, capture_output=True, text=True, timeout=PATIENCE_SECONDS).stdout

    def setup_demo(self, api="api"):
        """Does what the Compose file's service `demo` does."""
        token = COMPOSE["demo"]["environment"]["DEMO_TOKEN"]
        environment = {
            "DEMO_TOKEN": token,
            "DEMO_API": self.url(api),
            "DEMO_TO": self.url("receiver", "/"),
        }
        subprocess.run(
            ["sh", TOP / "deploy/demo/setup.sh"], env={**os.environ, **environment},
            check=True, capture_output=True, timeout=PATIENCE_SECONDS,
        )

    def api(self, method, path, body=None, port="api"):
        request = urllib.request.Request(
            self.url(port, path), method=method, data=None if body is None else json.dumps(body).encode(),
            headers={
                "Authorization": f"Bearer {COMPOSE['demo']['environment']['DEMO_TOKEN']}",
                "Content-Type": "application/json",
            },
        )
        with urllib.request.urlopen(request, timeout=10) as response:
            return json.loads(response.read() or "null")

    def manage(self, method, path, body=None):
        """Calls the API of RabbitMQ's management plugin."""
        user, password = re.match(r"amqp://(\w+):(\w+)@", self.environment()["RECADERO_AMQP_URL"]).groups()
        basic = base64.b64encode(f"{user}:{password}".encode()).decode()
        request = urllib.request.Request(
            self.url("management", path), method=method, data=None if body is None else json.dumps(body).encode(),
            headers={"Authorization": f"Basic {basic}", "Content-Type": "application/json"},
        )
        with urllib.request.urlopen(request, timeout=10) as response:
            return json.loads(response.read() or "null")

    def prometheus(self, path):
        return json.loads(get(self.url("prometheus", path)))["data"]

    def query(self, expression):
        """Runs an instant query and returns the samples."""
        return self.prometheus(f"/api/v1/query?query={urllib.parse.quote(expression)}")["result"]
