"""Starts RabbitMQ and Redis with exactly the users in deploy/rabbitmq/users.json and deploy/redis/users.conf, and runs
every role, in a process of its own, and every command with them. deploy/production/prepare gives them passwords."""

import json
import re
import subprocess
import unittest

from servers import BINARY, PATIENCE_SECONDS, Site, free_port, get, prepare_production, start_name_server, until

# Commands that use neither server, or the HTTP API alone. test_names.py checks the list of all commands.
WITHOUT_SERVERS = {"dev", "listen", "openapi", "asyncapi", "completions", "man", "scripts"}


class Restricted(Site):
    def __init__(self, watched):
        super().__init__(watched)
        folder = prepare_production(self.etc / "production")
        self.passwords = {user["name"]: user["password"] for user in json.loads((folder / "users.json").read_text())["users"]}
        self.redis_passwords = dict(re.findall(r"^user (\w+) on >(\S+)", (folder / "redis.conf").read_text(), re.M))
        self.rabbitmq_files = Site.rabbitmq_files | {"definitions": folder / "users.json"}
        self.redis_options = ("--include", folder / "redis.conf")
        self.redis_login = ("--no-auth-warning", "--pass", self.redis_passwords["default"])

    def amqp(self, user):
        return f"amqp://{user}:{self.passwords[user]}@127.0.0.1:{self.ports['amqp']}/%2f"

    def environment(self):
        password = self.redis_passwords["recadero"]
        return super().environment() | {
            "RECADERO_AMQP_URL": self.amqp("recadero"),
            "RECADERO_REDIS_URL": f"redis://recadero:{password}@127.0.0.1:{self.ports['redis']}",
            "RECADERO_DECLARE": "false",
            "RECADERO_TOKEN_KEYS": "k" * 32,
            "RECADERO_ARCHIVE_URL": (self.etc / "archive").as_uri(),
            "RECADERO_ARCHIVE_INTERVAL": "1s",
            "RECADERO_ENCRYPTION_KEYS": f"a:{'A' * 43}=",
        }

    def start_recadero(self):
        """Declares the topology as its own user, and starts a process for each role."""
        self.command("topology", environment={"RECADERO_AMQP_URL": self.amqp("recadero-topology")})
        self.start_receiver()
        self.addresses = {}
        for role in ("router", "deliverer", "notifier", "api"):
            address = {"RECADERO_HTTP_ADDR": f"127.0.0.1:{free_port()}", "RECADERO_OPS_ADDR": f"127.0.0.1:{free_port()}"}
            variables = self.environment() | ({} if role == "api" else address) | {"RECADERO_ROLES": role}
            self.run(role, BINARY, "serve", environment=variables)
            self.addresses[role] = variables["RECADERO_OPS_ADDR"]
            until(role, lambda: get(f"http://{variables['RECADERO_OPS_ADDR']}/readyz"))


class Permissions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = cls.enterClassContext(Restricted(watched=False))
        cls.site.setup_demo()

    def test_every_role_and_command_works(self):
        site, ran = self.site, {"serve"}

        def run(*command, **environment):
            ran.add(command[0])
            return site.command(*command, environment=environment)

        publisher = {"RECADERO_AMQP_URL": site.amqp("publisher")}
        run("topology", "--check")
        run("publish", "--workspace", "demo", "--count", "3", **publisher)
        site.api("POST", "/v1/workspaces/demo/events", {"event_type": "message.sent", "event_id": "over-http"})
        until("the events", lambda: "over-http" in site.processes["receiver"].printed())

        # An unknown type is rejected, and again when it is replayed.
        file = site.etc / "event.ndjson"
        file.write_text('{"event_type": "message.unknown", "event_id": "rejected-one"}\n')
        run("publish", "--workspace", "demo", "--file", str(file), **publisher)
        until("the rejected message", lambda: "rejected-one" in run("rejected", "list"))
        self.assertIn("rejected-one", json.dumps(site.api("GET", "/v1/rejected")))
        run("rejected", "replay")

        (endpoint,) = site.api("GET", "/v1/workspaces/demo/endpoints")["data"]
        site.api("POST", f"/v1/workspaces/demo/endpoints/{endpoint['id']}/disable")
        sent = re.compile(r'^recadero_notices_total{channel="amqp",outcome="sent"} [1-9]', re.M)
        until("a message to recadero.outcomes", lambda: sent.search(get(f"http://{site.addresses['notifier']}/metrics")))

        api = {"RECADERO_API_URL": site.url("api"), "RECADERO_API_TOKEN": site.environment()["RECADERO_ADMIN_TOKENS"]}
        self.assertIn("ana@acme.test", run("workspaces", "set", "demo", "--notify", "ana@acme.test", **api))
        self.assertIn("rwt_", run("tokens", "create", "--workspace", "demo", **api))
        file.write_text(run("endpoints", "export", **api))
        run("endpoints", "apply", "--file", str(file), **api)
        until("the archive", lambda: "over-http" in run("archive", "export"))
        self.assertIn("over-http", run("events", "list", "--workspace", "demo", **api))
        self.assertIn("paused since", run("deliveries", "pause", **api))
        run("deliveries", "resume", **api)
        run("recalls", "list", **api)
        run("hosts", "list", **api)
        self.assertIn("nothing", run("contacts", "erase", "--workspace", "demo", "nobody", "--yes", **api))
        run("archive", "clean")
        run("health")
        run("doctor", "--management-url", site.url("management"), RECADERO_NAME_SERVERS=start_name_server())
        run("keys", "rotate")
        run("migrate")
        run("adopt")

        every = set(re.findall(r"^  (?!recadero )(\w+) ", site.command("--help"), re.M)) - {"help"}
        # `bench` creates exchanges and queues of its own, and is for servers without customers.
        self.assertEqual(ran | WITHOUT_SERVERS | {"bench"}, every)
        self.assert_nothing_was_refused()

    def assert_nothing_was_refused(self):
        self.assertEqual(self.site.redis("acl", "log").strip(), "")
        for role in self.site.addresses:
            self.assertNotRegex(self.site.processes[role].printed(), "ACCESS_REFUSED|NOPERM|lacks", role)

    def test_redis_refuses_what_the_service_does_not_need(self):
        for command in ("flushall", "config set maxmemory 1", "get other", "publish other 1", "shutdown", "acl list"):
            self.assertIn("no permissions", self.site.redis("acl", "dryrun", "recadero", *command.split()), command)
        # Commands for a Cluster, replicas and newer versions, which this test does not run.
        for command in ("cluster slots", "wait 1 0", "readonly", "asking"):
            self.assertEqual(self.site.redis("acl", "dryrun", "recadero", *command.split()).strip(), "OK", command)

    def test_publishers_can_only_publish(self):
        environment = self.site.environment() | {"RECADERO_AMQP_URL": self.site.amqp("publisher")}
        done = subprocess.run(
            [BINARY, "rejected", "list"], env=environment, capture_output=True, text=True, timeout=PATIENCE_SECONDS
        )
        self.assertEqual(done.returncode, 1)
        self.assertIn("refused", done.stderr)


if __name__ == "__main__":
    unittest.main()
