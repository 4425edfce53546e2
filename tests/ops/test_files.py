"""Checks that the Compose file, the Dockerfile, the systemd unit and the dashboards are valid and consistent."""

import json
import re
import shutil
import subprocess
import sys
import tomllib
import unittest
from pathlib import Path

from project import PROGRAMS, TOP, dashboards, load, read
from servers import BINARY, Process, free_port, until

COMPOSE = load("docker-compose.yml")["services"]


def seconds(text):
    amount, unit = re.fullmatch(r"(\d+)([smh])", text).groups()
    return int(amount) * {"s": 1, "m": 60, "h": 3600}[unit]


class Compose(unittest.TestCase):
    def test_docker_compose_accepts_it(self):
        done = subprocess.run(["docker-compose", "-f", TOP / "docker-compose.yml", "config", "-q"], capture_output=True, text=True)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_every_mounted_file_exists(self):
        for name, service in COMPOSE.items():
            for volume in service.get("volumes", []):
                source = volume.split(":")[0]
                if source.startswith("."):
                    self.assertTrue((TOP / source).exists(), (name, source))
                    self.assertTrue(volume.endswith(":ro"), (name, volume))

    def test_every_image_has_a_version(self):
        for name, service in COMPOSE.items():
            self.assertRegex(service["image"], r":(v?\d+\.\d+|local)", name)

    def test_recadero_waits_for_healthy_servers_and_has_a_health_check(self):
        recadero = COMPOSE["recadero"]
        for server in ("rabbitmq", "redis"):
            self.assertEqual(recadero["depends_on"][server], {"condition": "service_healthy"})
            self.assertIn("test", COMPOSE[server]["healthcheck"])
        self.assertEqual(recadero["healthcheck"]["test"], ["CMD", "recadero", "health"])

    def test_the_stop_grace_period_is_longer_than_the_shutdown_grace(self):
        recadero = COMPOSE["recadero"]
        grace = seconds(recadero["environment"]["RECADERO_SHUTDOWN_GRACE"])
        self.assertGreater(seconds(recadero["stop_grace_period"]), grace + 5)

    def test_every_profile_is_complete_and_starts_by_default(self):
        # A service without a profile always starts. Without .env, Compose selects the empty profile.
        every = {"", "core", "demo", "observability"}
        profiles = {name: set(service.get("profiles", every)) for name, service in COMPOSE.items()}
        (default,) = re.findall(r"^COMPOSE_PROFILES=(.+)$", read(".env"), re.M)
        self.assertEqual(set(default.split(",")), {"core", "demo", "observability"})
        self.assertEqual(set().union(*profiles.values()), every)
        for name, service in COMPOSE.items():
            self.assertIn("", profiles[name], f"{name} starts without .env")
            for needed in service.get("depends_on", {}):
                self.assertLessEqual(profiles[name], profiles[needed], (name, needed))
            # The service `demo` creates an endpoint and exits.
            self.assertEqual(service.get("restart"), None if name == "demo" else "unless-stopped", name)

    def test_up_with_wait_expects_the_end_of_the_demo(self):
        waiting = COMPOSE["demo-ready"]
        self.assertEqual(waiting["depends_on"], {"demo": {"condition": "service_completed_successfully"}})
        self.assertEqual(waiting["profiles"], COMPOSE["demo"]["profiles"])

    def test_recadero_can_be_scaled_behind_one_port(self):
        self.assertNotIn("ports", COMPOSE["recadero"])
        self.assertEqual(COMPOSE["gateway"]["ports"], ["127.0.0.1:8080:8080"])
        done = subprocess.run(["haproxy", "-c", "-f", TOP / "deploy/haproxy/haproxy.cfg"], capture_output=True, text=True)
        self.assertEqual((done.returncode, "WARNING" in done.stderr), (0, False), done.stderr)

    def test_ports_are_published_on_localhost_only(self):
        for name, service in COMPOSE.items():
            for port in service.get("ports", []):
                self.assertTrue(port.startswith("127.0.0.1:"), (name, port))
        published = [port.split(":")[1] for service in COMPOSE.values() for port in service.get("ports", [])]
        self.assertEqual(len(published), len(set(published)))

    def test_grafana_finds_its_dashboards_and_data_source(self):
        mounted = dict(volume.split(":")[1::-1] for volume in COMPOSE["grafana"]["volumes"])
        (provider,) = load("deploy/grafana/provisioning/dashboards/recadero.yml")["providers"]
        self.assertEqual(mounted[provider["options"]["path"]], "./helm/recadero/files/dashboards")
        (source,) = load("deploy/grafana/provisioning/datasources/prometheus.yml")["datasources"]
        self.assertEqual(source["url"], "http://prometheus:9090")

    def test_prometheus_accepts_its_configuration(self):
        text = read("deploy/prometheus/prometheus.yml").replace("/etc/prometheus/", f"{TOP}/deploy/prometheus/")
        done = subprocess.run(["promtool", "check", "config", "/dev/stdin"], input=text, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class Image(unittest.TestCase):
    def test_hadolint_reports_nothing(self):
        hadolint = Path(sys.executable).parent / "hadolint"
        done = subprocess.run([hadolint, TOP / "deploy/Dockerfile"], capture_output=True, text=True)
        self.assertEqual((done.returncode, done.stdout), (0, ""))

    def test_the_build_context_has_exactly_what_is_copied(self):
        allowed = {line[1:] for line in read(".dockerignore").splitlines() if line.startswith("!")}
        self.assertEqual(copied(), allowed)
        for source in copied():
            self.assertTrue((TOP / source).exists(), source)

    def test_it_does_not_run_as_root_and_builds_with_the_lock_file(self):
        text = read("deploy/Dockerfile")
        self.assertIn("\nUSER 10001:10001\n", text)
        self.assertEqual(re.findall(r"cargo (?:auditable )?build (.*?--locked)", text), ["--profile dist --locked"])

    def test_base_images_are_pinned_and_nothing_is_emulated(self):
        stages = re.findall(r"^FROM (.+)$", read("deploy/Dockerfile"), re.M)
        images = [stage for stage in stages if ":" in stage]
        self.assertEqual(len(images), 2)
        for image in images:
            self.assertRegex(image, r"@sha256:[0-9a-f]{64}\b")
        self.assertIn("--platform=$BUILDPLATFORM", images[0])
        self.assertNotRegex(last_stage(), r"(?m)^RUN ")

    def test_it_has_the_program_that_recadero_bench_runs(self):
        self.assertIn("COPY --from=build /recadero /recadero-bench /usr/local/bin/\n", last_stage())
        self.assertRegex(read("deploy/Dockerfile"), r'--package recadero \\\n +&& cp .*/dist/recadero-bench" /\n')

    def test_the_health_check_is_for_liveness(self):
        self.assertIn('CMD ["recadero", "health", "--live"]', last_stage())

    @unittest.skipUnless((PROGRAMS / "bwrap").exists(), "bwrap is not installed")
    def test_it_runs_on_a_read_only_file_system_as_its_user_and_passes_its_health_check(self):
        user, group = re.search(r"\nUSER (\d+):(\d+)\n", last_stage()).groups()
        start, arguments, check = (
            json.loads(re.search(rf"\n{word}.* ?(\[.*\])\n", last_stage())[1]) for word in ("ENTRYPOINT", "CMD", "HEALTHCHECK")
        )
        # The container has no home directory, no user database and no variables. RabbitMQ and Redis are unavailable.
        container = [
            PROGRAMS / "bwrap", "--unshare-all", "--share-net", "--die-with-parent", "--uid", user, "--gid", group,
            *("--clearenv", "--setenv", "PATH", "/usr/local/bin", "--proc", "/proc", "--dev", "/dev"),
            *("--ro-bind", "/lib", "/lib", "--ro-bind", "/usr/lib", "/usr/lib", "--ro-bind-try", "/lib64", "/lib64"),
            *("--ro-bind", BINARY, "/usr/local/bin/recadero", "--remount-ro", "/"),
        ]
        nothing = free_port()
        for name, value in {
            "ADMIN_TOKENS": "0" * 32, "HTTP_ADDR": f"127.0.0.1:{free_port()}", "OPS_ADDR": f"127.0.0.1:{free_port()}",
            "AMQP_URL": f"amqp://127.0.0.1:{nothing}/%2f", "REDIS_URL": f"redis://127.0.0.1:{nothing}",
            "RUN_WITHOUT": "archive,encryption,mail",
        }.items():
            container += ["--setenv", f"RECADERO_{name}", value]
        service = Process("image", *container, *start, *arguments)
        self.addCleanup(service.end)
        until("the health check", lambda: subprocess.check_output([*container, *check], stderr=subprocess.PIPE) == b"alive\n")

    def test_its_labels_name_version_and_licence(self):
        for label in ("title", "description", "documentation", "licenses", "version", "revision"):
            self.assertRegex(last_stage(), rf'org\.opencontainers\.image\.{label}="[^"]+"')

    def test_all_files_that_the_code_includes_are_copied(self):
        files = [*(TOP / "src").rglob("*.rs"), *(TOP / "crates").rglob("*.rs")]
        included = {
            (file.parent / path).resolve().relative_to(TOP.resolve()).parts[0]
            for file in files
            if "tests" not in file.parts and file.name != "tests.rs"
            for path in re.findall(r'include_(?:str|bytes)!\((?:concat!\()?"([\w./-]+)"', without_tests(file))
        }
        self.assertTrue(included)
        self.assertLessEqual(included, copied())


def last_stage():
    return read("deploy/Dockerfile").split("\nFROM ")[-1]


def copied():
    """Returns the files and directories in the top directory that the Dockerfile copies, also partly."""
    lines = re.findall(r"^COPY (?!--from)(.+)$", read("deploy/Dockerfile"), re.M)
    return {source.split("/")[0] for line in lines for source in line.split()[:-1]}


def without_tests(file):
    """Returns the source without its unit tests, which are not part of the image."""
    return file.read_text(encoding="utf-8").split("#[cfg(test)]\nmod tests {")[0]


class Package(unittest.TestCase):
    def test_it_contains_all_sources_and_no_deployment_files(self):
        command = ["cargo", "package", "--package=recadero", "--locked", "--allow-dirty", "--list"]
        listed = subprocess.run(command, cwd=TOP, capture_output=True, text=True)
        self.assertEqual((listed.returncode, "warning" in listed.stderr), (0, False), listed.stderr)
        files = listed.stdout.split()
        self.assertLessEqual({"Cargo.lock", "LICENSE", "README.md", "CHANGELOG.md", "src/main.rs"}, set(files))
        # Alerts link to the runbook on docs.rs, which shows the files of the package.
        self.assertIn("docs/runbook.md", files)
        tops = {file.split("/")[0] for file in files}
        self.assertLessEqual(copied() - {"crates"}, tops)
        self.assertEqual(tops & {".ci", ".env", "deploy", "helm", "docker-compose.yml"}, set())


class Manifest(unittest.TestCase):
    def test_cargo_run_starts_recadero(self):
        self.assertEqual(tomllib.loads(read("Cargo.toml"))["package"]["default-run"], "recadero")
        self.assertEqual([*TOP.glob("crates/*/src/main.rs"), *TOP.glob("crates/*/src/bin")], [])

    def test_crates_binary_and_chart_have_one_version_which_the_changelog_describes(self):
        version = tomllib.loads(read("Cargo.toml"))["workspace"]["package"]["version"]
        chart = load("helm/recadero/Chart.yaml")
        self.assertEqual((chart["version"], chart["appVersion"]), (version, version))
        self.assertEqual(subprocess.check_output([BINARY, "--version"], text=True), f"recadero {version}\n")
        self.assertRegex(read("CHANGELOG.md"), rf"(?m)^## {re.escape(version)}( |$)")


class Run(unittest.TestCase):
    def test_every_file_of_tests_is_run(self):
        named = re.findall(r"\btest_\w+\b", read("tests/ops/run").split("# Two groups")[1])
        self.assertEqual(sorted(named), sorted(path.stem for path in (TOP / "tests/ops").glob("test_*.py")))


class Unit(unittest.TestCase):
    @unittest.skipUnless(shutil.which("systemd-analyze"), "systemd-analyze is not installed")
    def test_systemd_accepts_it(self):
        done = subprocess.run(
            ["systemd-analyze", "verify", TOP / "deploy/systemd/recadero.service"], capture_output=True, text=True
        )
        # The binary is not installed on the test machine.
        complaints = [line for line in done.stderr.splitlines() if "is not executable" not in line]
        self.assertEqual(complaints, [])

    def test_it_has_no_specifier_that_systemd_247_lacks(self):
        # systemd ignores a line with an unknown one, such as %d before version 251.
        settings = re.sub(r"(?m)^#.*", "", read("deploy/systemd/recadero.service"))
        self.assertLessEqual(set(re.findall(r"%(.)", settings)), set("abBCEfgGhHiIjJlLmnNopPsStTuUvVwW%"))

    def test_commands_get_the_options_the_folder_and_the_user_of_the_service(self):
        names = "Environment|EnvironmentFile|LoadCredential|StateDirectory|DynamicUser|User|LimitNOFILE|UMask"
        of_unit = re.findall(rf"(?m)^(?:{names})=.+", read("deploy/systemd/recadero.service").replace("%n", "$unit"))
        of_script = re.findall(r"--property (\S+)", read("deploy/systemd/recadero-exec").replace('"', ""))
        self.assertEqual(sorted(of_script), sorted(of_unit))

    def test_the_stop_timeout_is_longer_than_the_shutdown_grace(self):
        (stop,) = re.findall(r"^TimeoutStopSec=(\d+)$", read("deploy/systemd/recadero.service"), re.M)
        self.assertGreater(int(stop), 20 + 5)


class Dashboards(unittest.TestCase):
    def test_panels_have_descriptions_and_do_not_overlap(self):
        self.assertEqual(set(dashboards()), {"oncall.json", "capacity.json"})
        for name, dashboard in dashboards().items():
            taken = set()
            self.assertEqual(len({panel["id"] for panel in dashboard["panels"]}), len(dashboard["panels"]))
            for panel in dashboard["panels"]:
                at = panel["gridPos"]
                cells = {(x, y) for x in range(at["x"], at["x"] + at["w"]) for y in range(at["y"], at["y"] + at["h"])}
                self.assertFalse(cells & taken, (name, panel["title"]))
                self.assertLessEqual(at["x"] + at["w"], 24, (name, panel["title"]))
                taken |= cells
                if panel["type"] != "row":
                    self.assertTrue(panel["description"], (name, panel["title"]))
                    self.assertTrue(panel["targets"], (name, panel["title"]))


if __name__ == "__main__":
    unittest.main()
