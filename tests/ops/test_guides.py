"""Pastes each guide to the API and the console into a shell of its own. None of them needs servers."""

import re
import shlex
import subprocess
import unittest

from project import TOP, read
from servers import BINARY, Process, Site, until
from test_first_event import blocks, prepare

END = "the end of the guide"


def commands_of(guide: str) -> str:
    return "".join(blocks(read(f"docs/guides/{guide}.md")))


def wait_for(text: str, times: int = 1) -> str:
    """Returns a command that waits until the listener has printed a text."""
    return f'until (($(grep -c "{text}" listener.log) >= {times})); do sleep 0.1; done'


class Guides(unittest.TestCase):
    def paste(self, commands: str, waits: dict[str, str]) -> tuple[str, str]:
        """Runs commands on other ports, and returns what the shell and the listener have printed.

        A command that contains a key of `waits` is followed by its value, so that a slow machine does not fail.
        """
        site = Site(watched=False)
        self.addCleanup(site.__exit__)
        (site.etc / "docs").symlink_to(TOP / "docs")
        (site.etc / "listener.log").touch()
        waits = waits | {"recadero listen": "until (: </dev/tcp/127.0.0.1/3000) 2>/dev/null; do sleep 0.1; done"}
        lines = []
        for command in commands.replace("\\\n", "").splitlines():
            lines.append(re.sub(r"^(recadero listen .*) &$", r"\1 >>listener.log &", command))
            lines.extend(wait for part, wait in waits.items() if part in command)
        ports = {"8080": site.ports["api"], "3000": site.ports["receiver"], "3001": site.ports["prometheus"]}
        script = re.sub(r"\b(8080|3000|3001)\b", lambda port: str(ports[port[0]]), "\n".join(lines))
        (site.etc / "commands.sh").write_text("\n".join([*prepare(site), script, f"echo {END}", "wait"]))
        environment = {"RECADERO_HTTP_ADDR": f"127.0.0.1:{site.ports['api']}"}
        # No host name of an example is looked up.
        environment["RECADERO_NAME_SERVERS"] = f"127.0.0.1:{site.ports['mail']}"
        shell = site.processes["shell"] = Process("shell", "bash", site.etc / "commands.sh", environment=environment)
        try:
            until(END, lambda: END in shell.printed())
        except BaseException:
            site.print_logs()
            raise
        return shell.printed(), (site.etc / "listener.log").read_text()

    def verified_ids(self, listened: str) -> list[str]:
        """Returns the ids of the listener's requests, all of which must have valid signatures."""
        requests = re.findall(r"(\S+)  \S+  attempt \d+  (.*)", listened)
        verdicts = {re.sub(r" \(secrets? [^)]*\)", "", verdict) for _, verdict in requests}
        self.assertEqual(verdicts, {"X-Webhook-Signature ok, webhook-signature ok"})
        return [event for event, _ in requests]

    def test_no_command_is_left_out(self) -> None:
        for guide in ("api", "resending"):
            fences = re.findall(r"^```(\w*)$", read(f"docs/guides/{guide}.md"), re.M)
            self.assertEqual(set(fences[::2]), {"sh"}, guide)

    def test_the_guide_to_the_api_delivers_before_and_after_a_rotation(self) -> None:
        waits = {'"event_id": "evt-1"': wait_for("evt-1  "), "revoke-all": wait_for("  attempt ", 3)}
        printed, listened = self.paste(commands_of("api"), waits)
        self.assertEqual([event[:5] for event in self.verified_ids(listened)], ["test-", "evt-1", "test-"])
        self.assertIn('"endpoints":1,"waiting_events":', printed, "the deletion comes last")

    def test_the_guide_to_resending_resends_replays_and_follows(self) -> None:
        waits = {
            '"event_id": "evt-1"': wait_for("evt-1  "),
            "dropped/evt-2/resend": wait_for("evt-2  "),
            '"since": "2026-01-27"': wait_for("evt-1  ", 3),
        }
        printed, listened = self.paste(commands_of("resending"), waits)
        self.assertEqual(self.verified_ids(listened)[:4], ["evt-1", "evt-1", "evt-2", "evt-1"])
        self.assertIn('"reason":"connect"', printed)
        self.assertIn('"text":"order-1234"}\n', printed, "following prints the payloads")

    def test_every_example_of_a_setting_is_accepted(self) -> None:
        commands = "".join(blocks(read("docs/guides/api.md").partition("\n## Change an endpoint")[0]))
        bodies = re.findall(r"^```json\n(.*?)^```", read("docs/guides/endpoint-settings.md"), re.M | re.S)
        self.assertTrue(bodies)
        for body in bodies:
            commands += f'call -X PATCH "$endpoint" -d {shlex.quote(body.replace("…", "secret"))}\n'
        printed, _ = self.paste(commands, {})
        self.assertNotIn('"warnings"', printed)

    def test_the_guide_to_embedding_serves_a_page_with_a_frame(self) -> None:
        commands = commands_of("embedding").replace(" node ", " setpriv --pdeathsig KILL node ")
        printed, _ = self.paste(commands + "curl -sf http://localhost:3000", {})
        self.assertRegex(printed, r'<iframe .*src="http://localhost:\d+/console/.*embed=true')

    def test_the_variables_for_embedding_are_valid_in_a_file_for_docker(self) -> None:
        (block,) = re.findall(r"^```ini\n(.*?)^```", read("docs/guides/embedding.md"), re.M | re.S)
        # Docker takes the rest of a line as it is, with quotes and comments.
        variables = dict(line.split("=", 1) for line in block.splitlines() if not line.startswith("#"))
        self.assertEqual([value for value in variables.values() if re.search("['\"]| #", value)], [])
        variables |= {"RECADERO_ADMIN_TOKENS": "0" * 32, "RECADERO_TOKEN_KEYS": "1" * 32}
        variables["RECADERO_RUN_WITHOUT"] = "archive,encryption,mail"
        done = subprocess.run([BINARY, "doctor", "--offline"], env=variables, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
