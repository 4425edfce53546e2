"""Takes each role away in every way, in both layouts, and waits for Prometheus to fire the alert.

Several installations share the servers and one Prometheus, whose rules have shorter times. The faults meet an idle
installation, because an alert must not depend on traffic.
"""

import concurrent.futures
import contextlib
import json
import os
import re
import signal
import socket
import threading
import time
import unittest

from project import ALERTS, alerts, read
from servers import BINARY, Process, Site, free_port, get, until

# The times in the rules are divided by this.
SCALE = 15
ALERTED_WITHIN_SECONDS = 600
ROLES = ["router", "deliverer", "api", "notifier"]
LAYOUTS = {"roles": ROLES, "single": ["all"]}
# The words for each fault in the runbook.
CAUSES = {
    "absent": "No process", "left out": "No process", "frozen": "hangs", "redis": "Redis", "amqp": "RabbitMQ",
}
# Each list has its own installation: its layout, and rows of a component or role, a fault and an alert.
TABLE = [
    ("roles", [("router", fault, "RecaderoNoRouter") for fault in ("absent", "frozen", "redis", "amqp")]),
    ("roles", [("notifier", fault, "RecaderoNoNotifier") for fault in ("absent", "frozen", "redis", "amqp")]),
    ("roles", [("deliverer", fault, "RecaderoNoDeliverer") for fault in ("absent", "frozen", "redis")]),
    ("roles", [
        *(("api", fault, "RecaderoNoApi") for fault in ("absent", "frozen", "redis")),
        # The API connects to RabbitMQ only to publish.
        ("api", "amqp", "RecaderoApiFailing"),
    ]),
    ("single", [
        ("all", "absent", "RecaderoMetricsMissing"),
        ("all", "frozen", "RecaderoMetricsMissing"),
        ("all", "redis", "RecaderoStoreUnreachable"),
        ("all", "amqp", "RecaderoBrokerUnreachable"),
    ]),
    ("single", [(role, "left out", f"RecaderoNo{role.title()}") for role in ROLES]),
]


def seconds(duration):
    return int(duration[:-1]) * {"m": 60, "h": 3600, "d": 86400}[duration[-1]]


def scaled_rules(job):
    text = read(ALERTS).replace('job="recadero"', f'job="{job}"')
    text = re.sub(r"(?<=[*<] )300\b", str(300 // SCALE), text)
    return re.sub(r"(?<=\[)\d+[mhd](?=\])|(?<=for: )\d+[mhd]", lambda found: f"{seconds(found[0]) // SCALE}s", text)


class Link:
    """Forwards connections to a port. While it is cut, it swallows what they send, like a network that drops it."""

    def __init__(self, target):
        self.target, self.is_cut, self.sockets = target, False, []
        self.port = free_port()
        self.listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                pair = self.listener.accept()[0], socket.create_connection(("127.0.0.1", self.target))
                self.sockets += pair
                for ends in (pair, pair[::-1]):
                    threading.Thread(target=self.forward, args=ends, daemon=True).start()

    def forward(self, source, destination):
        with contextlib.suppress(OSError):
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(65536):
                if not self.is_cut:
                    destination.sendall(data)
            if not self.is_cut:
                destination.shutdown(socket.SHUT_WR)

    def mend(self):
        """Ends the connections, whose streams have gaps."""
        ended, self.sockets, self.is_cut = self.sockets, [], False
        for end in ended:
            with contextlib.suppress(OSError), end:
                end.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.mend()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


class Installation(contextlib.ExitStack):
    """One process for each component, with a virtual host, a prefix and a job of their own."""

    def __init__(self, site, job, layout):
        super().__init__()
        self.site, self.job, self.components = site, job, LAYOUTS[layout]
        self.targets_file = site.etc / f"{job}-targets.json"
        # The processes by component, and the ports that Prometheus scrapes by process.
        self.processes, self.targets = {}, {}
        self.links = {(name, to): Link(site.ports[to]) for name in self.components for to in ("amqp", "redis")}
        for link in self.links.values():
            self.callback(link.close)
        site.manage("PUT", f"/api/vhosts/{job}", {})
        site.manage("PUT", f"/api/permissions/{job}/recadero", {"configure": ".*", "write": ".*", "read": ".*"})

    def start(self, component, roles=None):
        environment, api, ops = self.site.environment(), free_port(), free_port()
        for server in ("amqp", "redis"):
            name = f"RECADERO_{server.upper()}_URL"
            port = self.links[component, server].port
            environment[name] = environment[name].replace(str(self.site.ports[server]), str(port))
        roles = roles or (ROLES if component == "all" else [component])
        process = Process("recadero", BINARY, "serve", environment=environment | {
            "RECADERO_AMQP_URL": environment["RECADERO_AMQP_URL"].replace("%2f", self.job),
            "RECADERO_REDIS_PREFIX": self.job,
            "RECADERO_ARCHIVE_URL": f"{environment['RECADERO_ARCHIVE_URL']}-{self.job}",
            "RECADERO_ROLES": ",".join(roles),
            "RECADERO_HTTP_ADDR": f"127.0.0.1:{api}",
            "RECADERO_OPS_ADDR": f"127.0.0.1:{ops}",
        })
        self.callback(process.end)
        until("Recadero", lambda: get(f"http://127.0.0.1:{ops}/readyz"))
        if "api" in roles:
            self.site.ports[self.job] = api
        self.processes[component], self.targets[process] = process, ops
        self.announce()

    def announce(self):
        new = self.targets_file.with_suffix(".new")
        new.write_text(json.dumps([{"targets": [f"127.0.0.1:{port}" for port in self.targets.values()]}]))
        new.replace(self.targets_file)

    def until_scraped(self):
        expected = {f"127.0.0.1:{port}" for port in self.targets.values()}
        query = f'up{{job="{self.job}"}} == 1'
        until("the targets", lambda: {sample["metric"]["instance"] for sample in self.site.query(query)} == expected)

    def remove(self, process):
        del self.targets[process]
        self.announce()
        self.until_scraped()
        process.stop()

    def replace(self, component, roles=None):
        """Starts the new process before it stops the old one, as the chart does."""
        old = self.processes[component]
        self.start(component, roles)
        self.remove(old)

    def publish(self):
        self.site.api("POST", "/v1/workspaces/demo/events", {"event_type": "message.sent"}, port=self.job)

    @contextlib.contextmanager
    def traffic(self):
        stop = threading.Event()

        def publish():
            while not stop.wait(0.5):
                with contextlib.suppress(OSError):
                    self.publish()

        thread = threading.Thread(target=publish)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()

    @contextlib.contextmanager
    def fault(self, component, fault):
        if fault == "left out":
            self.replace("all", [role for role in ROLES if role != component])
            yield
            self.replace("all")
        elif fault == "absent":
            self.remove(self.processes[component])
            yield
            self.start(component)
        elif fault == "frozen":
            os.kill(self.processes[component].pid, signal.SIGSTOP)
            try:
                yield
            finally:
                os.kill(self.processes[component].pid, signal.SIGCONT)
        else:
            self.links[component, fault].is_cut = True
            with self.traffic() if (component, fault) == ("api", "amqp") else contextlib.nullcontext():
                yield
            self.links[component, fault].mend()

    def states(self, alert):
        samples = self.site.query(f'ALERTS{{job="{self.job}",alertname="{alert}"}}')
        return {sample["metric"]["alertstate"] for sample in samples}

    def fired(self):
        """Returns the alerts that have fired so far."""
        samples = self.site.query(f'last_over_time(ALERTS{{job="{self.job}",alertstate="firing"}}[1h])')
        return {sample["metric"]["alertname"] for sample in samples}


class AlertTable(unittest.TestCase):
    def test_a_healthy_installation_is_quiet_and_each_fault_has_its_alert(self):
        site = self.enterContext(Site(watched=False))
        site.stop("recadero")
        site.start_receiver()
        installations = [
            self.enterContext(Installation(site, f"site{number}", layout)) for number, (layout, _) in enumerate(TABLE)
        ]
        for installation in installations:
            for component in installation.components:
                installation.start(component)
            site.setup_demo(installation.job)
        self.start_prometheus(site, installations)
        with concurrent.futures.ThreadPoolExecutor(len(TABLE)) as pool:
            list(pool.map(self.stay_healthy, installations))
            list(pool.map(self.cause_faults, installations, TABLE))

    def start_prometheus(self, site, installations):
        intervals = {"scrape_interval": "1s", "evaluation_interval": "1s"}
        config = {"global": intervals, "rule_files": [], "scrape_configs": []}
        for installation in installations:
            rules = site.etc / f"{installation.job}-rules.yml"
            rules.write_text(scaled_rules(installation.job))
            config["rule_files"].append(str(rules))
            discovery = [{"files": [str(installation.targets_file)]}]
            config["scrape_configs"].append({"job_name": installation.job, "file_sd_configs": discovery})
        site.run_prometheus(config)

    def stay_healthy(self, installation):
        installation.until_scraped()
        with installation.traffic():
            for component in installation.components:
                installation.replace(component)
        # Longer than any alert about a role waits.
        time.sleep(400 / SCALE)
        delivered = f'sum(max_over_time(recadero_delivery_attempts_total{{job="{installation.job}"}}[1h])) > 0'
        self.assertTrue(installation.site.query(delivered))
        self.assertEqual(installation.fired(), set(), installation.components)

    def cause_faults(self, installation, part):
        layout, rows = part
        waits = {rule["alert"]: seconds(rule.get("for", "0m")) for rule in alerts()}
        for component, fault, alert in rows:
            row = f"{layout}, {component}, {fault}: {alert}"
            until(f"a quiet start for {row}", lambda alert=alert: not installation.states(alert))
            start = time.monotonic()
            with installation.fault(component, fault):
                until(row, lambda alert=alert: "firing" in installation.states(alert))
                real_seconds = time.monotonic() - start + waits[alert] - waits[alert] // SCALE
            print(f"{row} after {real_seconds:.0f} s of real time", flush=True)
            self.assertLess(real_seconds, ALERTED_WITHIN_SECONDS, row)
            entry = read("docs/runbook.md").split(f"\n## {alert}\n")[1].split("\n## ")[0]
            self.assertIn(CAUSES[fault], entry, row)
        until(f"the end of {alert}", lambda: not installation.states(alert))


if __name__ == "__main__":
    unittest.main()
