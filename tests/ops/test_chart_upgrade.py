"""Upgrades of the chart: reused values, and the Jobs that check the options and migrate the data."""

import re
import shutil
import tempfile
import unittest
from pathlib import Path

import helm_python as helm
import yaml

from chart import GOOD, Loader, chart, environment, kind, one, pods, values_of
from project import CHART, TOP, load, read

MINIMAL = values_of("good-minimal")


def upgrade(values, of=chart, check="never"):
    """Returns the objects and the notes of an upgrade."""
    values = values | ({"configCheck": {"when": check}} if check else {})
    rendered = of.render(values, name="demo", namespace="prod", is_upgrade=True)
    texts = [text for path, text in sorted(rendered.items()) if not path.endswith("NOTES.txt")]
    notes = rendered["recadero/templates/NOTES.txt"]
    return [item for text in texts for item in yaml.load_all(text, Loader) if item], notes


class Values(unittest.TestCase):
    def test_the_defaults_of_another_version_are_refused_with_the_flag_to_use(self):
        # `helm upgrade --reuse-values` renders the chart with the values.yaml of the installed one.
        directory = Path(self.enterContext(tempfile.TemporaryDirectory())) / "recadero"
        shutil.copytree(TOP / CHART, directory)
        defaults = load(f"{CHART}/values.yaml")
        del defaults["defaultsVersion"]
        (directory / "values.yaml").write_text(yaml.safe_dump(defaults))
        with self.assertRaisesRegex(helm.HelmError, "upgrade with --reset-then-reuse-values"):
            upgrade(MINIMAL, helm.Chart.load(str(directory)))

    def test_the_preset_sets_what_nobody_has_set(self):
        def variables(config):
            objects, _ = upgrade(MINIMAL | {"config": MINIMAL["config"] | config})
            data = one(objects, "ConfigMap")["data"]
            names = ("PRESET", "SUCCESS", "QUOTA_SCOPE", "ENTITLED_PLANS", "ON_EXHAUSTED", "UNKNOWN_EVENT_TYPES")
            return [data.get(f"RECADERO_{name}") for name in names]

        preset = {"preset": "general"}
        self.assertEqual(variables({}), [None] * 6)
        self.assertEqual(variables(preset), ["general", None, None, None, None, None])
        chosen = {"success": 200, "quota-scope": "workspace", "on-exhausted": "drop", "unknown-event-types": "reject"}
        self.assertEqual(variables(preset | chosen), ["general", "200", "workspace", None, "drop", "reject"])

    def test_a_value_that_was_removed_with_null_stays_removed(self):
        objects, _ = upgrade(MINIMAL | {"livenessProbe": None})
        self.assertNotIn("livenessProbe", one(objects, "Deployment")["spec"]["template"]["spec"]["containers"][0])


class Check(unittest.TestCase):
    def test_each_deployment_is_checked_with_its_new_options_before_other_hooks(self):
        for name in GOOD:
            with self.subTest(values=name):
                objects, _ = upgrade(values_of(name), check=None)
                hooks = [item for item in objects if "-check" in item["metadata"]["name"]]
                for deployment in (it for it in kind(objects, "Deployment") if "-trial-" not in it["metadata"]["name"]):
                    job = one(objects, "Job", f"{deployment['metadata']['name']}-check")
                    self.assertLess(int(job["metadata"]["annotations"]["helm.sh/hook-weight"]), -5)
                    of_job = environment(hooks, job["spec"]["template"])
                    of_pod = environment(objects, deployment["spec"]["template"])
                    for variables in (of_job, of_pod):
                        # The Job does not listen, and a trial's token is random.
                        variables.update(RECADERO_HTTP_ADDR="", RECADERO_OPS_ADDR="")
                        variables["RECADERO_ADMIN_TOKENS"] = bool(variables.get("RECADERO_ADMIN_TOKENS"))
                    self.assertEqual(of_job, of_pod)

    def test_an_installation_is_checked_only_on_request(self):
        self.assertEqual(kind(GOOD["good-minimal"][0], "Job"), [])
        rendered = chart.render(MINIMAL | {"configCheck": {"when": "always"}}, name="demo", is_install=True)
        self.assertIn("helm.sh/hook: pre-install,pre-upgrade", rendered["recadero/templates/check.yaml"])


class StoppedRoles(unittest.TestCase):
    def roles(self, values):
        objects, notes = upgrade(MINIMAL | values | {"stoppedRoles": ["deliverer"]})
        self.assertIn("these roles are stopped: deliverer", notes)
        roles = [environment(objects, it["spec"]["template"])["RECADERO_ROLES"] for it in kind(objects, "Deployment")]
        return roles, len(kind(objects, "HorizontalPodAutoscaler") + kind(objects, "ScaledObject"))

    def test_no_pod_has_a_stopped_role_and_no_autoscaler_brings_it_back(self):
        for scaling in ({"autoscaling": {"kind": "hpa"}}, {"autoscaling": {"kind": "keda"}}):
            self.assertEqual(self.roles(scaling), (["router,api,notifier"], 1))
            self.assertEqual(self.roles(scaling | {"layout": "roles"}), (["api", "notifier", "router"], 0))

    def test_roles_in_extra_env_are_not_overridden_in_silence(self):
        with self.assertRaisesRegex(helm.HelmError, "stoppedRoles has no effect"):
            self.roles({"extraEnv": [{"name": "RECADERO_ROLES", "value": "deliverer"}]})


class Migration(unittest.TestCase):
    def test_it_is_off_by_default_and_the_notes_of_an_upgrade_say_how_to_run_it(self):
        objects, notes = upgrade(MINIMAL)
        self.assertEqual(kind(objects, "Job"), [])
        self.assertRegex(notes, r"(?s)second upgrade.*helm -n prod upgrade demo CHART .*--set migration.enabled=true")
        self.assertNotIn("migration", GOOD["good-minimal"][1], "an installation has nothing to migrate")

    def test_the_second_upgrade_runs_the_job_first_and_changes_nothing_else(self):
        objects, notes = upgrade(MINIMAL | {"migration": {"enabled": True}})
        job = one(objects, "Job")
        self.assertEqual(job["metadata"]["annotations"]["helm.sh/hook"], "pre-upgrade")
        self.assertEqual([item for item in objects if item is not job], upgrade(MINIMAL)[0])
        self.assertIn(f"logs job/{job['metadata']['name']}", notes)

    def test_the_values_select_the_flags(self):
        for value, flags in (
            ("enabled", []),
            ("dryRun", ["--dry-run"]),
            ("clean", ["--clean"]),
            ("noOldProcesses", ["--no-old-processes"]),
        ):
            objects, _ = upgrade(MINIMAL | {"migration": {"enabled": True, value: True}})
            (container,) = one(objects, "Job")["spec"]["template"]["spec"]["containers"]
            self.assertEqual(container["args"], ["migrate", *flags])

    def test_with_one_deployment_per_role_it_has_the_settings_of_the_deliverers(self):
        objects, _ = GOOD["good-migration"]
        variables = environment(objects, one(objects, "Job")["spec"]["template"])
        self.assertEqual(variables["RECADERO_REDIS_PASSWORD_FILE"], "/run/redis/password")
        self.assertEqual(variables["RECADERO_ENCRYPTION_KEYS"], {"name": "recadero-keys", "key": "keys"})

    def test_it_has_the_configuration_secrets_and_restrictions_of_the_pods(self):
        for name in GOOD:
            with self.subTest(values=name):
                objects, _ = upgrade(values_of(name) | {"migration": {"enabled": True}})
                (job,) = (template for name, template in pods(objects) if name.endswith("-migration"))
                by_component = {
                    item["metadata"]["labels"].get("app.kubernetes.io/component"): item["spec"]["template"]
                    for item in kind(objects, "Deployment")
                }
                pod = next(by_component[role] for role in ("all", "deliverer", "router") if role in by_component)
                of_job, of_pod = (environment(objects, template) for template in (job, pod))
                for variables in (of_job, of_pod):
                    # The Job does not listen.
                    variables.update(RECADERO_HTTP_ADDR="", RECADERO_OPS_ADDR="")
                self.assertEqual(of_job, of_pod)
                for field in ("image", "envFrom", "securityContext", "volumeMounts", "resources"):
                    self.assertEqual(*(it["spec"]["containers"][0].get(field) for it in (job, pod)), field)
                for field in ("serviceAccountName", "securityContext", "volumes", "imagePullSecrets", "nodeSelector"):
                    self.assertEqual(job["spec"].get(field), pod["spec"].get(field), field)
                selector = one(objects, "NetworkPolicy")["spec"]["podSelector"]["matchLabels"]
                self.assertLessEqual(selector.items(), job["metadata"]["labels"].items())


class InACluster(unittest.TestCase):
    def test_every_job_is_deleted_some_time_after_its_end(self):
        objects, _ = upgrade(values_of("good-topology-user") | {"migration": {"enabled": True}}, check="upgrade")
        self.assertEqual([job["spec"].get("ttlSecondsAfterFinished") for job in kind(objects, "Job")], [3600] * 3)

    def test_the_pod_of_a_test_that_passes_is_deleted_after_its_log_is_printed(self):
        objects, notes = GOOD["good-minimal"]
        annotations = one(objects, "Pod")["metadata"]["annotations"]
        self.assertEqual(annotations["helm.sh/hook-delete-policy"], "before-hook-creation,hook-succeeded")
        self.assertEqual(annotations["helm.sh/hook-output-log-policy"], "hook-succeeded,hook-failed")
        self.assertNotIn("--logs", notes)

    def test_the_readme_allows_the_pods_of_a_receiver(self):
        readme = read("helm/recadero/README.md")
        values = yaml.safe_load(re.search(r"```yaml\n(networkPolicy:\n  extraEgress:.*?)```", readme, re.S)[1])
        objects, _ = upgrade(MINIMAL | values)
        rules = [rule for policy in kind(objects, "NetworkPolicy") for rule in policy["spec"].get("egress", [])]
        self.assertIn(values["networkPolicy"]["extraEgress"][0], rules)


if __name__ == "__main__":
    unittest.main()
