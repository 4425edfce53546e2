"""Runs the commands of the README's section "Deliver your first event" on private servers."""

import json
import re
import shlex
import unittest

from project import read
from servers import BINARY, Process, Site, get, until


def commands() -> list[str]:
    section = read("README.md").split("\n## Deliver your first event\n")[1]
    return section.split("```sh\n")[1].split("```")[0].splitlines()


class FirstEvent(unittest.TestCase):
    def test_five_commands_reach_a_delivery(self):
        self.assertEqual(len(commands()), 5)
        site = Site(watched=False)
        self.addCleanup(site.__exit__)
        site.start_rabbitmq()
        site.start_redis()
        until("RabbitMQ", lambda: "Server startup complete" in site.processes["rabbitmq"].printed())
        until("Redis", lambda: "PONG" in site.redis("ping"))

        # Only the addresses differ from a reader's machine.
        addresses = ("RECADERO_AMQP_URL", "RECADERO_REDIS_URL", "RECADERO_HTTP_ADDR", "RECADERO_OPS_ADDR")
        environment = {name: site.environment()[name] for name in addresses} | {"RECADERO_API_URL": site.url("api")}
        # Programs in the background end with the shell, even if it is killed.
        program = site.etc / "recadero"
        program.write_text(f'#!/bin/sh\nexec setpriv --pdeathsig KILL {shlex.quote(BINARY)} "$@"\n')
        program.chmod(0o755)
        # A reader types one command at a time, so a program in the background is up before the next command.
        port = site.ports["receiver"]
        wait = {
            "recadero serve": f"until curl -sf {site.url('ops', '/readyz')} >/dev/null; do sleep 0.1; done",
            "recadero listen": f"until (: </dev/tcp/127.0.0.1/{port}) 2>/dev/null; do sleep 0.1; done",
        }
        script = ["set -euo pipefail", f"PATH={shlex.quote(str(site.etc))}:$PATH"]
        for command in commands():
            script.append(command.replace("127.0.0.1:3000", f"127.0.0.1:{port}"))
            script.extend(line for start, line in wait.items() if start in command)
        (site.etc / "commands.sh").write_text("\n".join([*script, "wait"]))
        shell = site.processes["shell"] = Process("shell", "bash", site.etc / "commands.sh", environment=environment)

        def last_attempt():
            token = re.search(r"admin token: (\w+)", shell.printed())
            if not token:
                return None
            path = "/v1/workspaces/acme/endpoints"
            for endpoint in json.loads(get(site.url("api", path), Authorization=f"Bearer {token[1]}"))["data"]:
                return endpoint["last_attempt"]
            return None

        try:
            self.assertEqual(until("an attempt", last_attempt)["outcome"], "delivered")
            # The receiver prints the body.
            until("the receiver's output", lambda: '"firstName"' in shell.printed())
        except BaseException:
            site.print_logs()
            raise


if __name__ == "__main__":
    unittest.main()
