"""Follows docs/operations/production.md with its own commands and files, on real servers with restricted users.

The addresses in example.com become ports of 127.0.0.1, and the system's folders become private ones. `Reader` does
the work of systemd and cargo. Docker, kubectl and Helm only print their arguments; Helm's engine renders the values.
"""

import email
import email.policy
import getpass
import json
import re
import select
import shlex
import shutil
import ssl
import subprocess
import sys
import unittest
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

import yaml

from chart import GOOD, Loader, chart, environment, kind, one, pods, serving
from project import TOP, alerts, read
from servers import BINARY, PATIENCE_SECONDS, free_port, get, start_name_server, until
from test_first_event import blocks
from test_rabbitmq import Node

GUIDE = read("docs/operations/production.md")
SMTP_LOGIN = ("webhooks", "a p@ss$word")
STAND_INS = """
set -euo pipefail
sudo() { "$@"; }
cargo() { mkdir -p ~/.cargo/bin; ln -sf "$BINARY" ~/.cargo/bin/recadero; }
docker() { echo docker "${@@Q}"; }
kubectl() { echo kubectl "${@@Q}"; }
helm() { echo helm "${@@Q}"; }
"""
# It gives the command the variables and credentials of its properties, and none of the caller's.
SYSTEMD_RUN = """#!/usr/bin/env -S -i bash
set -ea
while [[ $1 == --* ]]; do
    case $1=$2 in
        --property=EnvironmentFile=*) file=${2#*=}; . "${file#-}" ;;
        --property=LoadCredential=*) RECADERO_ADMIN_TOKENS_FILE=${2#*:} ;;
    esac
    [[ $1 != --property && $1 != --unit ]] || shift
    shift
done
exec "$@"
"""
# The HTTPS proxy in front of Recadero, and the reader's site, which has no pages.
PROXY = """
defaults
    mode http
    timeout connect 5s
    timeout client 35s
    timeout server 35s
listen webhooks
    bind 127.0.0.1:{https} ssl crt {certificate}
    option forwardfor
    server recadero 127.0.0.1:{api}
listen www
    bind 127.0.0.1:{receiver} ssl crt {certificate}
    http-request return status 404
"""


def section(title: str) -> str:
    return re.search(rf"^#+ (?:\d\. )?{title}\n(.*?)(?=^#|\Z)", GUIDE, re.M | re.S)[1]


def variables_in(file: Path) -> dict[str, str]:
    """Reads a file of variables as systemd does."""
    lines = [line for line in file.read_text().splitlines() if line and not line.startswith("#")]
    return {name: "".join(shlex.split(value)) for name, _, value in (line.partition("=") for line in lines)}


class Reader(Node):
    """A reader's shell and machine."""

    def __enter__(self) -> "Reader":
        super().__enter__()
        self.ports["https"] = free_port()
        self.root = self.etc / "root"
        self.folder = self.etc / "hooks"
        for name in ("etc/rabbitmq", "etc/redis", "etc/systemd/system", "usr/local/bin"):
            (self.root / name).mkdir(parents=True)
        for server in ("rabbitmq", "redis"):
            (self.root / "var/lib" / server).mkdir(parents=True)
        (self.root / "usr/local/bin/systemd-run").write_text(SYSTEMD_RUN)
        (self.root / "usr/local/bin/systemd-run").chmod(0o755)
        self.variables["PATH"] = f"{self.root}/usr/local/bin:{self.variables['PATH']}"
        (self.root / "etc/redis/redis.conf").write_text(
            f"bind 127.0.0.1\nport {self.ports['redis']}\ndir {self.root}/var/lib/redis\n"
        )
        variables = self.variables | {"BINARY": BINARY, "RECADERO_CA_FILE": str(self.etc / "ca.pem")}
        self.bash = subprocess.Popen(
            ["bash"], cwd=TOP, env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        self.make_certificate()
        self.type(STAND_INS)
        return self

    def __exit__(self, *_: object) -> None:
        self.bash.kill()
        self.bash.communicate()
        super().__exit__()

    def make_certificate(self) -> None:
        new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
        self.shell(
            f"{new} -subj /CN=ca -keyout ca.key -out ca.pem && "
            f"{new} -subj /CN=server -keyout key.pem -out cert.pem -CA ca.pem -CAkey ca.key "
            "-addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE && cat cert.pem key.pem >both.pem"
        )

    def local(self, text: str) -> str:
        """Puts this machine's addresses and folders in place of those of the guide."""
        servers = {
            "rabbitmq.example.com:5672": "amqp",
            "rabbitmq.example.com:15672": "management",
            "redis.example.com:6379": "redis",
            "mail.example.com:587": "mail",
            "webhooks.example.com": "https",
            "www.example.com": "receiver",
            "app.example.com": "receiver",
            "127.0.0.1:8080": "api",
            "127.0.0.1:9464": "ops",
        }
        for address, server in servers.items():
            text = text.replace(address, f"127.0.0.1:{self.ports[server]}")
        text = re.sub(r"(\w+)\.example\.com( -p | )6379", lambda it: f"127.0.0.1{it[2]}{self.ports[it[1]]}", text)
        text = re.sub(r"recadero(-exec)? doctor", rf"\g<0> --management-url {self.url('management')}", text)
        text = re.sub(r"install -o \w+", f"install -o {getpass.getuser()}", text)
        assert set(re.findall(r"(\w+)\.example\.com", text)) <= {"registry"}, text
        return re.sub(r"(?:(?<![\w/])|(?<=file://))/(etc|usr/local|var/lib)/", rf"{self.root}/\1/", text)

    def type(self, commands: str) -> str:
        """Runs commands in the reader's shell, and returns what they print."""
        (self.etc / "commands").write_text(commands)
        print(". ~/commands </dev/null >~/printed 2>&1; echo done", file=self.bash.stdin, flush=True)
        has_ended = select.select([self.bash.stdout], [], [], PATIENCE_SECONDS)[0]
        printed = (self.etc / "printed").read_text(errors="replace")
        assert has_ended and self.bash.stdout.readline() == "done\n", f"{commands}\n{printed}"
        return printed

    def follow(self, title: str) -> str:
        """Runs all commands of a section, and returns what they print."""
        return self.paste("".join(blocks(section(title))))

    def paste(self, script: str) -> str:
        """Runs commands of the manual, and returns what they print."""
        parts = re.split(r"^sudo systemctl (?:restart|enable --now) (.+)\n", script, flags=re.M)
        printed = self.type(self.local(parts[0]))
        for unit, commands in zip(parts[1::2], parts[2::2], strict=True):
            self.restart_unit(unit)
            printed += self.type(self.local(commands))
        return printed

    def restart_unit(self, unit: str) -> None:
        name = unit.removesuffix("-server")
        if name in self.processes:
            self.stop(name)
        {"rabbitmq": self.run_rabbitmq, "redis": self.run_redis, "recadero": self.run_recadero}[name]()

    def run_rabbitmq(self) -> None:
        self.rabbitmq_files = {path.name: path for path in (self.root / "etc/rabbitmq").iterdir()}
        self.start()

    def run_redis(self) -> None:
        self.type(self.local("./repair-aof /var/lib/redis"))
        self.run("redis", "redis-server", self.root / "etc/redis/redis.conf")
        until("Redis", lambda: "Ready to accept connections" in self.processes["redis"].printed())

    def run_recadero(self) -> None:
        unit = self.local((self.root / "etc/systemd/system/recadero.service").read_text())
        (self.root / "var/lib" / re.search(r"^StateDirectory=(.+)", unit, re.M)[1]).mkdir(exist_ok=True)
        credentials = self.root / "credentials"
        credentials.mkdir(exist_ok=True)
        for name, source in re.findall(r"^LoadCredential=(.+?):(.+)", unit, re.M):
            shutil.copy(source, credentials / name)
        unit = unit.replace("/run/credentials/%n", str(credentials))
        variables = dict(re.findall(r"^Environment=(\w+)=(.+)", unit, re.M))
        for file in re.findall(r"^EnvironmentFile=-?(.+)", unit, re.M):
            variables |= variables_in(Path(file))
        self.run("recadero", *re.search(r"^ExecStart=(.+)", unit, re.M)[1].split(), environment=variables)
        until("the four roles", self.is_the_only_process_working)

    def is_the_only_process_working(self) -> bool:
        """For a few seconds after a start, `doctor` sees roles that do not work yet, and the previous process."""
        metrics = get(self.url("ops", "/metrics"))
        states = re.findall(r'^recadero_role_processes{.*state="(\w+)".*} ([1-9]\d*)', metrics, re.M)
        return states == [("working", "1")] * 4

    def edit(self, name: str, addition: str = "") -> None:
        file = self.folder / name
        file.write_text(self.local(file.read_text()) + addition)

    def start_other_servers(self) -> None:
        login = ("--tls", "starttls", "--auth", *SMTP_LOGIN)
        self.run("mail", sys.executable, TOP / "tests/it/rig/smtp.py", self.etc, self.ports["mail"], *login)
        (self.etc / "haproxy.cfg").write_text(PROXY.format(certificate=self.etc / "both.pem", **self.ports))
        self.run("proxy", "haproxy", "-db", "-f", self.etc / "haproxy.cfg")
        until("the mail server", lambda: "ready" in self.processes["mail"].printed())


class Browser:
    """Keeps cookies, and follows redirects."""

    def __init__(self, reader: Reader) -> None:
        https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=reader.etc / "ca.pem"))
        self.opener = urllib.request.build_opener(https, urllib.request.HTTPCookieProcessor())
        self.url = ""

    def open(self, url: str, form: dict[str, str] | None = None) -> str:
        body = urllib.parse.urlencode(form).encode() if form else None
        request = urllib.request.Request(urllib.parse.urljoin(self.url, url), body)
        with self.opener.open(request, timeout=PATIENCE_SECONDS) as response:
            self.url = response.url
            return response.read().decode()


class Installing(unittest.TestCase):
    reader: Reader

    def install(self) -> None:
        reader = self.reader
        reader.start_other_servers()
        reader.follow("Create your files")
        # Only a test needs these: a private CA, a receiver on this machine, and seconds in place of minutes.
        reader.edit("recadero.env", (
            f"RECADERO_CA_FILE={reader.etc}/ca.pem\nRECADERO_SMTP_CA_FILE={reader.etc}/ca.pem\n"
            f"RECADERO_ALLOW_NETS=127.0.0.1/32\nRECADERO_NAME_SERVERS={start_name_server()}\n"
            "RECADERO_RETRY_DELAYS=1s,1s,1s\nRECADERO_ARCHIVE_INTERVAL=1s\n"
        ))
        reader.edit("secrets.env", "RECADERO_SMTP_USERNAME={}\nRECADERO_SMTP_PASSWORD='{}'\n".format(*SMTP_LOGIN))
        reader.edit("recadero-exec")
        reader.follow("Set up the servers")
        findings = reader.follow("With systemd")
        self.assertNotRegex(findings, r"(?m)^(warning|problem)(?!.* the store has no workspace)")

    def add_a_webhook(self) -> Browser:
        title = "Give a customer a link"
        (link,) = re.findall(r"^https://\S+", self.reader.follow(title), re.M)
        browser = Browser(self.reader)
        form = browser.open(re.search(r'href="([^"]+/new)"', browser.open(link))[1])
        action, inputs = re.search(r'<form[^>]*webhook-form[^>]* action="([^"]+)"(.*?)</form>', form, re.S).groups()
        tags = [tag for tag in re.findall(r"<input [^>]+>", inputs) if re.search(r'type="hidden"| checked', tag)]
        defaults = dict(re.search(r'name="([^"]+)".*?value="([^"]*)"', tag).groups() for tag in tags)
        self.missing_page = self.reader.local(re.search(r"`(https://www\.[^`]+)`", section(title))[1])
        browser.open(action, defaults | {"url": self.missing_page, "events": "*"})

        command = re.search(r"`(recadero tokens create [^`]+)`", section(title))[1]
        listed = self.reader.type(f"RECADERO_API_TOKEN=$({command}) recadero endpoints list --workspace trial")
        self.assertRegex(listed, r"ep_\w+ +enabled")
        return browser


class WithSystemd(Installing):
    def test_the_guide_leads_to_a_link_an_email_the_alerts_and_a_backup(self) -> None:
        self.reader = self.enterContext(Reader())
        try:
            self.install()
            browser = self.add_a_webhook()
            self.restart_everything()
            self.follow_the_email(browser)
            self.load_the_alerts()
            self.back_up()
        except BaseException:
            self.reader.print_logs()
            raise

    def restart_everything(self) -> None:
        reader = self.reader
        # As Sentinel does at a failover.
        self.assertEqual(reader.type(reader.local("redis-cli -h redis.example.com -p 6379 config rewrite")), "OK\n")
        for unit in ("rabbitmq-server", "redis-server", "recadero"):
            reader.restart_unit(unit)

        tags = {user["user"]: user["tags"] for user in reader.listed("list_users")}
        restricted = {"recadero": ["management"], "recadero-topology": [], "publisher": []}
        self.assertEqual(tags, restricted | {"recadero-admin": ["administrator"]})
        reader.type('rabbitmqctl authenticate_user recadero-admin "$RABBITMQ_ADMIN_PASSWORD"')
        self.assertIn("NOAUTH", reader.redis("ping"))
        # RabbitMQ shows the policies of a queue once it has statistics of it.
        doctor = reader.local(blocks(section("With systemd"))[-1])
        until("the policies", lambda: "no policy makes the queues lose messages" in reader.type(doctor))
        self.assertNotRegex(reader.type(doctor), r"(?m)^(warning|problem)")

    def follow_the_email(self, browser: Browser) -> None:
        reader = self.reader
        reader.follow("Get the e-mail")
        (file,) = until("the e-mail", lambda: list(reader.etc.glob("mail-*.json")))
        self.assertRegex(reader.type(blocks(section("Get the e-mail"))[0].splitlines()[-1]), r"ep_\w+ +disabled")
        mail = json.loads(file.read_text())
        self.assertEqual((mail["to"], mail["tls"], mail["user"]), (["you@example.com"], True, SMTP_LOGIN[0]))
        message = email.message_from_string(mail["message"], policy=email.policy.default)
        link = re.search(r"https://\S+/console/\S+/ep_\w+", message.get_body(("plain",)).get_content())[0]
        self.assertRegex(browser.open(link), r"(?s)Disabled.*404")

        # A visitor without a session reaches the sign-in page of the reader's product, which then asks for a link.
        stranger = Browser(reader)
        with self.assertRaises(urllib.error.HTTPError) as missing:
            stranger.open(link)
        sign_in, _, query = missing.exception.url.partition("?")
        self.assertEqual(sign_in, reader.local("https://app.example.com/webhooks"))
        asked = dict(urllib.parse.parse_qsl(query))
        printed = reader.type(f"recadero workspaces link {asked['workspace']} --page {shlex.quote(asked['page'])}")
        self.assertRegex(stranger.open(re.search(r"^https://\S+", printed, re.M)[0]), r"(?s)Disabled.*404")
        self.assertEqual(stranger.url, browser.url)

    def load_the_alerts(self) -> None:
        reader = self.reader
        shutil.copy(reader.folder / "alerts.yml", reader.etc)
        config = yaml.safe_load(reader.local(re.search(r"```yaml\n(.*?)```", section("Load the alerts"), re.S)[1]))
        reader.run_prometheus(config | {"global": {"scrape_interval": "1s"}})
        until("the metrics", lambda: reader.query('recadero_build_info{job="recadero"}'))
        groups = reader.prometheus("/api/v1/rules?type=alert")["groups"]
        loaded = {rule["name"] for group in groups for rule in group["rules"]}
        self.assertEqual(loaded, {rule["alert"] for rule in alerts()})

    def back_up(self) -> None:
        reader = self.reader
        # A daily job has none of this shell's variables.
        reader.type("unset REDISCLI_AUTH RECADERO_API_URL RECADERO_API_TOKEN")
        until("the archive", lambda: list(reader.root.glob("var/lib/recadero/archive/**/*.rca")))
        reader.follow("Back up")
        (backup,) = (reader.etc / "backups").iterdir()
        self.assertRegex(reader.type(f"tar -tf {backup}/archive.tar"), r"(?s)(?=.*archive/identity\.json).*\.rca")
        (workspace,) = yaml.safe_load((backup / "endpoints.yaml").read_text())["workspaces"]
        (endpoint,) = workspace["endpoints"]
        self.assertEqual((workspace["notify"], endpoint["url"]), (["you@example.com"], self.missing_page))

        reader.ports["copy"] = free_port()
        address = ("--bind", "127.0.0.1", "--port", reader.ports["copy"])
        reader.run("copy", "redis-server", *address, "--dir", backup)
        until("the copy", lambda: "PONG" in reader.redis("ping", port="copy"))
        self.assertIn(endpoint["id"], reader.redis("keys", "*", port="copy"))


class OnKubernetes(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.reader = cls.enterClassContext(Reader())
        cls.reader.follow("Create your files")
        # None of these commands connects to a server, so they keep the guide's addresses.
        printed = cls.reader.type("".join(blocks(section("On Kubernetes"))))
        cls.commands = [shlex.split(line) for line in printed.splitlines()]
        (install,) = (command for command in cls.commands if "install" in command)
        _, _, namespace, _, release, path, _, file, *_ = install
        assert Path(path) == TOP / "helm/recadero", path
        values = yaml.safe_load((cls.reader.folder / file).read_text())
        rendered = chart.render(values, name=release, namespace=namespace, is_install=True)
        texts = [text for path, text in rendered.items() if not path.endswith("NOTES.txt")]
        cls.objects = [item for text in texts for item in yaml.load_all(text, Loader) if item]
        cls.objects += [cls.secret(command) for command in cls.commands if "secret" in command]

    @classmethod
    def secret(cls, command: list[str]) -> dict[str, object]:
        """Returns the Secret that a command of kubectl creates."""
        name, *options = command[command.index("generic") + 1:]
        data = {}
        for flag, value in zip(options[::2], options[1::2], strict=True):
            if flag == "--from-env-file":
                data |= variables_in(cls.reader.folder / value)
            else:
                assert flag == "--from-file", "everyone can see the arguments of a process"
                data[value] = (cls.reader.folder / value).read_text()
        return {"kind": "Secret", "metadata": {"name": name}, "stringData": data}

    def variables_of(self, template: dict[str, object]) -> dict[str, str]:
        variables = environment(self.objects, template)
        for name, value in variables.items():
            if isinstance(value, dict):
                variables[name] = one(self.objects, "Secret", value["name"])["stringData"][value["key"]]
        return variables

    def test_the_pods_have_the_settings_of_the_file_of_variables(self) -> None:
        folder = self.reader.folder
        ((_, pod),) = serving(self.objects)
        ((_, default_pod),) = serving(GOOD["good-minimal"][0])
        defaults = environment(GOOD["good-minimal"][0], default_pod)
        chosen = variables_in(folder / "recadero.env") | variables_in(folder / "secrets.env")
        chosen["RECADERO_ADMIN_TOKENS"] = (folder / "admin-tokens").read_text()
        del defaults["RECADERO_RUN_WITHOUT"]
        # Several pods need the bucket, which the file has in comments.
        bucket = re.findall(r"^#(\w+)=(.+)", (folder / "recadero.env").read_text(), re.M)
        expected = defaults | chosen | dict(bucket)
        actual = self.variables_of(pod)
        for name in ("HTTP_ADDR", "OPS_ADDR", "TRUSTED_PROXIES"):
            expected.pop(f"RECADERO_{name}")
            actual.pop(f"RECADERO_{name}", None)
        self.assertEqual(actual, expected)

    def test_the_program_accepts_the_options_of_the_pods_without_a_warning(self) -> None:
        ((_, pod),) = serving(self.objects)
        variables = self.variables_of(pod)
        done = subprocess.run([BINARY, "doctor", "--offline"], env=variables, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertNotIn("warning", done.stdout)

    def test_the_job_declares_the_same_queues_as_its_own_user(self) -> None:
        variables = self.variables_of(one(self.objects, "Job")["spec"]["template"])
        url = urllib.parse.urlsplit(variables["RECADERO_AMQP_URL"])
        users = json.loads((self.reader.folder / "users.json").read_text())["users"]
        self.assertIn({"name": "recadero-topology", "password": url.password, "tags": ""}, users)
        self.assertEqual((url.username, variables.get("RECADERO_AMQP_USERNAME")), ("recadero-topology", None))
        queues = variables_in(self.reader.folder / "recadero.env")["RECADERO_AMQP_QUEUES"]
        self.assertEqual(variables["RECADERO_AMQP_QUEUES"], queues)

    def test_the_chart_installs_the_image_that_was_pushed_with_alerts_and_an_ingress(self) -> None:
        build, push, *_ = self.commands
        images = {template["spec"]["containers"][0]["image"] for _, template in pods(self.objects)}
        self.assertEqual((images, push[-1]), ({push[-1]}, build[build.index("-t") + 1]))
        self.assertIn(f"logs {one(self.objects, 'Pod')['metadata']['name']}`", section("On Kubernetes"))
        for name in ("Ingress", "ServiceMonitor", "PrometheusRule"):
            self.assertEqual(len(kind(self.objects, name)), 1, name)


class Guide(unittest.TestCase):
    def test_every_command_is_run_and_none_is_curl(self) -> None:
        titles = re.findall(r'(?:follow\(|section\(|title = )"([^"]+)"', Path(__file__).read_text())
        self.assertEqual({block for title in titles for block in blocks(section(title))}, set(blocks(GUIDE)))
        self.assertNotIn("curl", GUIDE)


if __name__ == "__main__":
    unittest.main()
