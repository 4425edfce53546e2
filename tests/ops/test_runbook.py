"""Runs the commands of the runbook, and the steps of an upgrade, a move and a failover, on an installation that
docs/operations/production.md has made, with its restricted users. test_production.py explains the reader's machine."""

import re
import shutil
import unittest
from pathlib import Path

from project import TOP, read
from servers import BINARY, Process, free_port, get, until
from test_first_event import blocks
from test_production import Installing, Reader

RUNBOOK = read("docs/runbook.md")
SETUP, FOR_KUBERNETES, FOR_SYSTEMD, *_ = blocks(RUNBOOK)
STAND_INS = """
journalctl() { cat "$LOG"; }
systemctl() { test "$*" = daemon-reload; }
"""
# These need an incident, another user or a program that is interrupted. Other tests run them.
NOT_RUN = re.compile(r"recadero (serve|topology$|events skip|doctor --egress)")
# What programs print, often with the status 0, if they could not do their work.
REFUSAL = r"NOAUTH|WRONGPASS|NOPERM|AUTH failed|ERR |ACCESS_REFUSED|(?m:^(warning|problem))"


def commands(*programs: str) -> list[str]:
    """Returns the runbook's commands that call these programs, from its blocks of code and from its text."""
    text = RUNBOOK.split("\n## Stop a role\n")[1]
    lines = "".join(blocks(text)).splitlines() + re.findall(r"`([^`\n]+)`", text)
    return list(dict.fromkeys(line for line in lines if line.split(" ")[0] in programs and " " in line))


def steps(page: str, title: str) -> list[str]:
    return blocks(re.search(rf"^#+ {title}\n(.*?)^##", read(f"docs/operations/{page}.md"), re.M | re.S)[1])


class WithSystemd(Installing):
    def test_the_runbook_an_upgrade_a_move_and_a_failover_work_on_the_installation_of_the_guide(self) -> None:
        self.reader = self.enterContext(Reader())
        self.published = 0
        try:
            self.install()
            self.add_a_webhook()
            self.open_a_new_shell()
            self.run_the_runbook()
            self.upgrade()
            self.move_to_a_new_redis()
            self.add_a_replica_and_fail_over()
        except BaseException:
            self.reader.print_logs()
            raise

    def open_a_new_shell(self) -> None:
        reader = self.reader
        reader.type("unset REDISCLI_AUTH RECADERO_API_URL RECADERO_API_TOKEN RABBITMQ_ADMIN_PASSWORD; cd ~")
        reader.type(f"LOG={reader.processes['recadero'].log.name}{STAND_INS}")
        reader.paste(SETUP + FOR_SYSTEMD)

    def publish(self) -> None:
        """Publishes an event, and waits until the endpoint has it and all earlier ones."""
        self.published += 1
        self.reader.paste(
            f"""echo '{{"event_type": "order.paid", "event_id": "order-{self.published}"}}' | RECADERO_AMQP_URL="""
            '"amqp://publisher:$PUBLISHER_PASSWORD@rabbitmq.example.com:5672/%2f" '
            "command recadero publish --workspace trial --file -"
        )
        wanted = {f"order-{number + 1}" for number in range(self.published)}
        # The runbook's `adopt` leaves a gap in the archive, which the exit status reports.
        listing = "recadero events list --workspace trial || true"
        until("the events", lambda: set(re.findall(r"(order-\d+) +\S+ +1 ", self.reader.type(listing))) == wanted)

    def run_the_runbook(self) -> None:
        reader = self.reader
        self.publish()
        endpoint = re.search(r"ep_\w+", reader.type("recadero endpoints list --workspace trial"))[0]
        reader.type(f"workspace=trial endpoint={endpoint}")
        programs = ("recadero", "redis-cli", "logs", "rabbitmqctl", "rabbitmq-queues", "rabbitmq-diagnostics")
        script = "deploy/rabbitmq/move-aside"
        chosen = commands(*programs)
        self.assertGreater(len(chosen), 35)
        for command in (command for command in chosen if not NOT_RUN.match(command)):
            # The installation is healthy, so `grep` finds nothing. Nobody is there to confirm.
            command = re.sub(r"\| (grep ('[^']*'|[^|#])*)", r"| { \1 || test $? = 1; } ", command)
            command = re.sub(r"--disabled-since \w+", r"\g<0> --yes", command)
            command = command.replace("--type contact.updated", "--type order.paid")
            if "rcl_…" in command:
                command = command.replace("rcl_…", re.search(r"rcl_\w+", reader.type("recadero recalls list"))[0])
            if command.startswith("recadero endpoints replay"):
                self.cancel_a_running_replay()
            printed = reader.paste(command.replace("--workspace acme", "--workspace trial"))
            self.assertNotRegex(printed, REFUSAL, command)
        self.assertIn("maxmemory 8gb", (reader.root / "etc/redis/redis.conf").read_text())

        # The administrator gets far enough to see the router.
        (begin,) = commands(script)
        refusal = f"{TOP}/{begin} || true"
        until("the router's statistics", lambda: "A router is connected" in reader.paste(refusal))
        self.publish()

    def cancel_a_running_replay(self) -> None:
        """An endpoint has one replay at a time. `recalls undo` starts one if a retry of the event was due during the
        recall, and that replay does not end, because the guide's receiver only answers 404."""
        target = '--workspace trial "$endpoint"'
        if re.search(r"last replay +running", self.reader.type(f"recadero endpoints show {target}")):
            self.reader.type(f"recadero endpoints replay {target} --cancel")

    def upgrade(self) -> None:
        reader = self.reader
        # The reader's copy of the new release has this machine's folders.
        shutil.copytree(TOP / "deploy/systemd", reader.etc / "release/deploy/systemd")
        shutil.copy(reader.folder / "recadero-exec", reader.etc / "release/deploy/systemd")
        printed = reader.paste("cd ~/release\n" + "".join(steps("upgrades", "Upgrade under systemd")))
        self.assertNotRegex(printed, REFUSAL)
        self.assertEqual((reader.root / "usr/local/bin/recadero~").stat().st_size, Path(BINARY).stat().st_size)
        reader.paste("sudo recadero-exec migrate")
        self.publish()

    def start_another_redis(self, name: str) -> None:
        """Starts a server with the file of the guide's step 3."""
        reader = self.reader
        reader.ports[name] = free_port()
        folder = reader.etc / name
        folder.mkdir()
        defaults = f"bind 127.0.0.1\nport {reader.ports[name]}\ndir {folder}\n"
        (folder / "redis.conf").write_text(defaults + (reader.folder / "redis.conf").read_text())
        reader.run(name, "redis-server", folder / "redis.conf")
        until(name, lambda: "Ready to accept connections" in reader.processes[name].printed())

    def restart_with(self, url: str) -> None:
        self.reader.edit("recadero.env", f"RECADERO_REDIS_URL='{url}'\n")
        self.reader.paste("install -m 600 ~/hooks/{recadero,secrets}.env /etc/recadero/")
        self.reader.run_recadero()

    def move_to_a_new_redis(self) -> None:
        reader = self.reader
        copy, compare, switch = steps("upgrades", "Move to a new Redis")
        self.start_another_redis("new")
        self.assertNotRegex(reader.paste(copy), REFUSAL)
        until("the copy", lambda: re.search(r"(?s)progress:0.*status:up", reader.paste(copy.splitlines()[-1])))
        reader.stop("recadero")
        until("equal offsets", lambda: len(set(reader.paste(compare).split())) == 1)
        self.assertEqual(reader.paste(switch), "OK\n")
        reader.stop("redis")
        reader.ports["redis"] = reader.ports["new"]
        self.restart_with(f"redis://127.0.0.1:{reader.ports['new']}")
        self.publish()

    def add_a_replica_and_fail_over(self) -> None:
        reader = self.reader
        prepare, on_each_machine = steps("servers", "Add a replica and Sentinels")
        self.start_another_redis("replica")
        self.assertEqual(reader.paste(f"cd ~/hooks\n{prepare}").split(), ["OK"] * 5)
        reader.paste(on_each_machine.removesuffix("sudo systemctl restart redis-sentinel\n"))
        ports = [free_port() for _ in range(3)]
        sentinels: list[Process] = []
        for port in ports:
            file = shutil.copy(reader.root / "etc/redis/sentinel.conf", reader.etc / f"sentinel-{port}.conf")
            reader.run(f"sentinel-{port}", "redis-server", file, "--sentinel", "--bind", "127.0.0.1", "--port", port)
            sentinels.append(reader.processes[f"sentinel-{port}"])
        until("the Sentinels", lambda: all(
            sentinel.printed().count("+sentinel ") == 2 and "+slave " in sentinel.printed() for sentinel in sentinels
        ))
        until("the replica", lambda: "sync: Finished with success" in reader.processes["replica"].printed())
        reader.stop("recadero")
        self.restart_with(f"redis-sentinel://{';'.join(f'127.0.0.1:{port}' for port in ports)}/hooks/0")
        self.assertNotRegex(reader.paste("recadero doctor"), REFUSAL)
        self.publish()

        reader.stop("new")
        until("the failover", lambda: all("+switch-master" in sentinel.printed() for sentinel in sentinels))
        until("Recadero", lambda: get(reader.url("ops", "/readyz")))
        self.publish()


class OnKubernetes(unittest.TestCase):
    def test_every_command_names_the_namespace_of_the_guide(self) -> None:
        namespace = re.search(r"kubectl create namespace (\w+)", read("docs/operations/production.md"))[1]
        calls = commands("kubectl", "helm") + re.findall(r"kubectl .*", FOR_KUBERNETES)
        self.assertGreater(len(calls), 8)
        # The runbook only warns of these two.
        others = [call for call in calls if f" -n {namespace} " not in call]
        self.assertEqual(others, ["kubectl set env", "kubectl scale"])


if __name__ == "__main__":
    unittest.main()
