"""Pastes the commands of the README and the guides into a shell, on private servers or without any."""

import re
import shlex
import sys
import unittest

from project import TOP, read
from servers import BINARY, Process, Site, until

# A reader waits until a program in the background is up, and takes longer than a second between two commands.
PATIENCE = """
curl() {
    for _ in {1..100}; do command curl "$@" && return; command sleep 0.2; done
    return 1
}
"""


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


class WithoutServers(unittest.TestCase):
    def paste(self, commands, *expected):
        """Runs the commands on other ports, until they have printed the expected patterns."""
        site = Site(watched=False)
        self.addCleanup(site.__exit__)
        for default, name in (("8080", "api"), ("3000", "receiver"), ("8000", "prometheus")):
            commands = commands.replace(f"127.0.0.1:{default}", f"127.0.0.1:{site.ports[name]}")
        (site.etc / "commands.sh").write_text("\n".join([*prepare(site), commands, "wait"]))
        environment = {"RECADERO_HTTP_ADDR": f"127.0.0.1:{site.ports['api']}"}
        # As in a slim image, there are no CA certificates.
        environment |= {"SSL_CERT_FILE": "/dev/null", "SSL_CERT_DIR": "/nonexistent"}
        shell = site.processes["shell"] = Process("shell", "bash", site.etc / "commands.sh", environment=environment)
        try:
            until("the output", lambda: all(re.search(pattern, shell.printed()) for pattern in expected))
        except BaseException:
            site.print_logs()
            raise

    def test_five_commands_of_the_readme_reach_a_delivery(self):
        commands = first_commands()
        self.assertEqual(len(commands), 5)
        commands.insert(3, "until (: </dev/tcp/127.0.0.1/$port) 2>/dev/null; do sleep 0.1; done")
        commands.insert(0, "address=127.0.0.1:3000; port=${address#*:}")
        expected = r'order.paid  attempt 1  X-Webhook-Signature ok, webhook-signature ok\n.*"id":1234'
        self.paste("\n".join(commands), expected)

    def test_the_first_event_uses_the_program_that_the_demo_has_built(self) -> None:
        [profile] = re.findall(r"^cargo run --profile (\w+) -- dev", read("README.md"), re.M)
        self.assertIn(f"\n[profile.{profile}]\n", read("Cargo.toml"))
        self.assertIn(f'PATH="$PWD/target/{profile}:$PATH"', first_commands()[0])

    def test_the_guide_to_development_works(self):
        commands = "".join(blocks(read("docs/guides/development.md")))
        self.paste(commands, "1 events published", r"acme +ep_\w+ +enabled", "listening to the events of acme")


class Guides(unittest.TestCase):
    def test_no_command_of_the_guides_is_left_out(self):
        for guide in ("api", "publishing"):
            fences = re.findall(r"^```(\w*)$", read(f"docs/guides/{guide}.md"), re.M)
            self.assertLessEqual(set(fences[::2]), {"sh", "yaml", "python"}, guide)

    def test_the_guides_are_one_path_with_verified_signatures(self):
        site = Site(watched=False)
        self.addCleanup(site.__exit__)
        site.start_rabbitmq()
        site.start_redis()
        until("RabbitMQ", lambda: "Server startup complete" in site.processes["rabbitmq"].printed())
        until("Redis", lambda: "PONG" in site.redis("ping"))

        # Only the addresses differ from a reader's machine.
        addresses = ("RECADERO_AMQP_URL", "RECADERO_REDIS_URL", "RECADERO_HTTP_ADDR", "RECADERO_OPS_ADDR")
        environment = {name: site.environment()[name] for name in addresses} | {"RECADERO_API_URL": site.url("api")}
        (site.etc / "docs").symlink_to(TOP / "docs")
        port, output = site.ports["receiver"], site.etc / "listener.log"
        wait = {
            "recadero dev": f"curl -sf {site.url('api', '/openapi.json')} >/dev/null",
            "%?--empty": f"while command curl -s {site.url('ops', '/healthz')} >/dev/null; do sleep 0.1; done",
            # The test event of the first guide has the same sample.
            "endpoints apply -f -": f"samples=$(grep -c firstName {output})",
            "recadero serve": f"curl -sf {site.url('ops', '/readyz')} >/dev/null",
            "recadero listen": f"until (: </dev/tcp/127.0.0.1/{port}) 2>/dev/null; do sleep 0.1; done",
            "recadero publish --workspace": f"until (($(grep -c firstName {output}) > samples)); do sleep 0.1; done",
            '"event_id": "evt-1"': f'until grep -q "evt-1  " {output}; do sleep 0.1; done',
            "evt-1/resend": f'until (($(grep -c "evt-1  " {output}) >= 2)); do sleep 0.1; done',
            "dropped/evt-2/resend": f'until grep -q "evt-2  " {output}; do sleep 0.1; done',
            "--file events.ndjson --workspace": f'until grep -q "file-1  " {output}; do sleep 0.1; done',
            "$publisher": f'until grep -q "http-1  " {output}; do sleep 0.1; done',
        }
        script = prepare(site)
        guides = blocks(read("docs/guides/api.md")) + blocks(read("docs/guides/publishing.md"))
        for command in "".join(guides).replace("\\\n", "").splitlines():
            command = command.replace("127.0.0.1:3000", f"127.0.0.1:{port}")
            command = command.replace("127.0.0.1:3001", f"127.0.0.1:{site.ports['prometheus']}")
            script.append(re.sub(r"^(recadero listen .*) &$", rf"\1 >>{output} &", command))
            script.extend(line for part, line in wait.items() if part in command)
        (site.etc / "commands.sh").write_text("\n".join([*script, "echo the end of the path", "wait"]))
        shell = site.processes["shell"] = Process("shell", "bash", site.etc / "commands.sh", environment=environment)
        try:
            until("the end of the path", lambda: "the end of the path" in shell.printed())
        except BaseException:
            site.print_logs()
            raise

        requests = re.findall(r"(\S+)  \S+  attempt \d+  (.*)", output.read_text())
        verdicts = {re.sub(r" \(secrets? [^)]*\)", "", verdict) for _, verdict in requests}
        self.assertEqual(verdicts, {"X-Webhook-Signature ok, webhook-signature ok"})
        ids = [event for event, _ in requests]
        self.assertLessEqual({"evt-1", "evt-2", "python-1", "python-3", "file-1", "http-1"}, set(ids))
        self.assertTrue(any(event.startswith("test-") for event in ids), ids)
        self.assertIn('"endpoints":1,"waiting_events":', shell.printed(), "the deletion comes last")


if __name__ == "__main__":
    unittest.main()
