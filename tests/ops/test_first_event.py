"""Pastes the commands of the README and the guides into a shell, on private servers or without any."""

import collections
import re
import shlex
import sys
import unittest

from project import read
from servers import BINARY, COMPOSE, Process, Site, free_port, until

# A reader waits until a program in the background is up, and takes longer than a second between two commands.
PATIENCE = """
curl() {
    for _ in {1..100}; do command curl "$@" && return; command sleep 0.2; done
    return 1
}
await_port() {
    until (: <"/dev/tcp/${1/://}") 2>/dev/null; do command sleep 0.1; done
}
"""
VERIFIED = r"  attempt 1  X-Webhook-Signature ok, webhook-signature ok\n"


def blocks(text: str) -> list[str]:
    return re.findall(r"^```sh\n(.*?)^```", text, re.M | re.S)


def first_commands() -> list[str]:
    return blocks(read("README.md").split("\n## Deliver your first event\n")[1])[0].splitlines()


def prepare(site: Site) -> list[str]:
    """Returns the first lines of a script. Its programs in the background end with the shell, even if it is killed."""
    for name, program in {"recadero": BINARY, "python3": sys.executable}.items():
        (site.etc / name).write_text(f'#!/bin/sh\nexec setpriv --pdeathsig KILL {shlex.quote(program)} "$@"\n')
        (site.etc / name).chmod(0o755)
    return ["set -euo pipefail", f"cd {shlex.quote(str(site.etc))}", "PATH=$PWD:$PATH", PATIENCE]


def readme_script() -> str:
    commands = first_commands()
    commands.insert(3, "await_port 127.0.0.1:3000")
    return "\n".join([*commands, ""])


class Pasting(unittest.TestCase):
    def paste(self, site: Site, commands: str, *expected: str, **environment: str) -> None:
        """Runs the commands on other ports, until all have succeeded and have printed the expected patterns."""
        ports = collections.defaultdict(free_port)
        commands = re.sub(r"(?<=127\.0\.0\.1:)\d{4}\b", lambda port: str(ports[port[0]]), commands)
        (site.etc / "commands.sh").write_text("\n".join([*prepare(site), commands, "echo the end", "wait"]))
        environment["RECADERO_HTTP_ADDR"] = f"127.0.0.1:{ports['8080']}"
        # As in a slim image, there are no CA certificates.
        environment |= {"SSL_CERT_FILE": "/dev/null", "SSL_CERT_DIR": "/nonexistent"}
        shell = site.processes["shell"] = Process("shell", "bash", site.etc / "commands.sh", environment=environment)
        try:
            until("the output", lambda: all(re.search(pattern, shell.printed()) for pattern in (*expected, "the end")))
        except BaseException:
            site.print_logs()
            raise

    def site(self) -> Site:
        site = Site(watched=False)
        self.addCleanup(site.__exit__)
        return site


class WithoutServers(Pasting):
    def test_five_commands_of_the_readme_reach_a_delivery(self) -> None:
        self.assertEqual(len(first_commands()), 5)
        self.paste(self.site(), readme_script(), rf'order.paid{VERIFIED}.*"id":1234')

    def test_the_first_event_uses_the_program_that_the_demo_has_built(self) -> None:
        [profile] = re.findall(r"^cargo run --profile (\w+) -- dev", read("README.md"), re.M)
        self.assertIn(f"\n[profile.{profile}]\n", read("Cargo.toml"))
        self.assertIn(f'PATH="$PWD/target/{profile}:$PATH"', first_commands()[0])

    def test_the_guide_to_development_works_in_a_fresh_shell_and_in_that_of_the_readme(self) -> None:
        commands = "await_port 127.0.0.1:3001\n".join(blocks(read("docs/guides/development.md")))
        expected = (rf"order.paid{VERIFIED}.*19\.90", r"acme +ep_\w+ +enabled", "listening to the events of acme")
        for before in ("", readme_script()):
            self.paste(self.site(), before + commands, *expected)

    def test_the_guide_to_history_works(self) -> None:
        self.paste(self.site(), "".join(blocks(read("docs/guides/history.md"))), r"order\.paid")


class Publishing(Pasting):
    GUIDE = read("docs/guides/publishing.md")

    def test_no_command_of_the_guide_is_left_out(self) -> None:
        self.assertLessEqual(set(re.findall(r"^```(\w*)$", self.GUIDE, re.M)[::2]), {"sh", "python"})

    def test_five_commands_reach_a_delivery_in_a_fresh_shell_and_in_that_of_the_readme(self) -> None:
        first, _, *later = blocks(self.GUIDE)
        commands = first.splitlines()
        self.assertLessEqual(len(commands), 5)
        commands.insert(3, "await_port 127.0.0.1:3002")
        expected = (rf'order.paid{VERIFIED}.*"id":5678', rf"file-1  \S+{VERIFIED}", rf"http-1  \S+{VERIFIED}")
        for before in ("", readme_script()):
            site = self.site()
            site.start_rabbitmq()
            site.start_redis()
            until("RabbitMQ", lambda site=site: "Server startup complete" in site.processes["rabbitmq"].printed())
            # Only the addresses differ from a reader's machine.
            names = ("RECADERO_AMQP_URL", "RECADERO_REDIS_URL", "RECADERO_OPS_ADDR")
            addresses = [f"export {name}={site.environment()[name]}" for name in names]
            self.paste(site, "\n".join([before, *addresses, *commands, *later]), *expected)

    def test_the_commands_for_compose_reach_a_delivery_with_its_processes(self) -> None:
        """Docker is not used: the site runs what the Compose file would."""
        _, start, publish, show = blocks(self.GUIDE)[1].splitlines()
        self.assertEqual([start.split()[-1], show.split()[-1]], ["demo", "receiver"])
        self.assertEqual(set(COMPOSE["demo"]["depends_on"]), {"recadero", "receiver"})
        with Site(watched=False) as site:
            site.start_receiver()
            site.setup_demo()
            self.paste(site, publish.replace("docker compose exec -T recadero ", ""), **site.environment())
            until("the delivery", lambda: "My first event" in site.processes["receiver"].printed())


if __name__ == "__main__":
    unittest.main()
