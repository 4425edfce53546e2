"""Restarts a RabbitMQ that was set up as the manual says, and the one of the Compose file."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from project import TOP
from servers import PATIENCE_SECONDS, Site, free_port, prepare_production, until


class Node(Site):
    """Only RabbitMQ. It keeps its data across restarts, and rabbitmqctl reaches it."""

    def __enter__(self):
        self.ports |= {"epmd": free_port(), "distribution": free_port()}
        self.variables = {
            "ERL_EPMD_PORT": str(self.ports["epmd"]),
            "ERL_FLAGS": "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
            "HOME": str(self.etc),
            "LANG": "C.UTF-8",
            "PATH": f"/usr/lib/rabbitmq/bin:{os.environ['PATH']}",
            "RABBITMQ_CONF_ENV_FILE": "/dev/null",
            "RABBITMQ_DIST_PORT": str(self.ports["distribution"]),
            "RABBITMQ_MNESIA_BASE": str(self.etc / "data"),
            "RABBITMQ_NODENAME": "ops@localhost",
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "+S 1:1",
        }
        if prefix := os.environ.get("RECADERO_TEST_RABBITMQ"):
            self.variables["PATH"] = f"{prefix}/lib/rabbitmq/sbin:{prefix}/lib/erlang/bin:{os.environ['PATH']}"
        self.run("epmd", "epmd", "-address", "127.0.0.1", "-port", self.ports["epmd"])
        return self

    def start(self):
        self.start_rabbitmq(*(f"{name}={value}" for name, value in self.variables.items()))
        try:
            until("RabbitMQ", lambda: "Server startup complete" in self.processes["rabbitmq"].printed())
        except TimeoutError:
            self.print_logs()
            raise

    def restart(self):
        self.stop("rabbitmq")
        self.start()

    def shell(self, commands):
        done = subprocess.run(
            ["sh", "-c", commands],
            cwd=self.etc, env=self.variables, capture_output=True, text=True, timeout=PATIENCE_SECONDS,
        )
        assert done.returncode == 0, (commands, done.stdout, done.stderr)
        return done.stdout

    def listed(self, what):
        return json.loads(self.shell(f"rabbitmqctl --quiet --formatter json {what}"))

    def login(self, user, password):
        return {"RECADERO_AMQP_URL": f"amqp://{user}:{password}@127.0.0.1:{self.ports['amqp']}/%2f"}


class Restarts(unittest.TestCase):
    def test_a_server_from_the_manual_keeps_its_users_and_its_number_of_queues(self):
        node = self.enterContext(Node())
        # An operator may copy the whole folder.
        node.rabbitmq_files = {path.name: path for path in (TOP / "deploy/rabbitmq").iterdir()}
        node.start()
        folder = prepare_production(node.etc / "production")
        users = json.loads((folder / "users.json").read_text())["users"]
        passwords = {user["name"]: user["password"] for user in users}

        def import_users(file: Path) -> None:
            node.shell(f"rabbitmqctl import_definitions {file}")
            # The import continues after its command has ended.
            until("the import", lambda: {it["user"] for it in node.listed("list_permissions")} >= set(passwords))

        # Whoever imports the file as it is shipped lets nobody in.
        import_users(TOP / "deploy/rabbitmq/users.json")
        with self.assertRaisesRegex(AssertionError, "refused"):
            node.command("topology", environment=node.login("recadero-topology", ""))
        import_users(folder / "users.json")
        node.shell("rabbitmqctl delete_user guest")
        node.restart()

        tags = {user["user"]: user["tags"] for user in node.listed("list_users")}
        self.assertEqual(tags, {user["name"]: user["tags"].split() for user in users})
        queues = {"RECADERO_AMQP_QUEUES": "3"}
        node.command("topology", environment=queues | node.login("recadero-topology", passwords["recadero-topology"]))
        node.command("topology", "--check", environment=queues | node.login("recadero", passwords["recadero"]))

    def test_the_server_of_compose_starts_on_a_new_volume_and_on_a_used_one(self):
        node = self.enterContext(Node())
        node.start()
        node.command("publish", "--workspace", "demo", "--count", "3")
        node.restart()

        self.assertEqual(node.listed("list_users"), [{"user": "recadero", "tags": ["administrator"]}])
        node.command("topology", "--check")
        waiting = {"name": "recadero.events.0", "messages": 3}
        until("the events", lambda: waiting in node.listed("list_queues name messages"))


if __name__ == "__main__":
    unittest.main()
