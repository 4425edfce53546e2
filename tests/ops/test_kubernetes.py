"""A real Kubernetes API server must accept every object of the chart, also in place of the objects of other values.

There are no nodes, so the cluster starts nothing. Without the server, which tests/ops/run installs, the tests are skipped.
"""

import base64
import functools
import http.client
import json
import ssl
import subprocess
import tempfile
import unittest
from pathlib import Path

import helm_python as helm

from chart import GOOD, chart, pods
from project import PROGRAMS, TOP
from servers import Process, free_port, until

NAMESPACE = "prod"
# The values whose objects exist in the cluster, as before `helm upgrade`: a single Deployment, and one for each role.
INSTALLED = ("good-minimal", "good-roles")
# What the chart's values refer to, and an operator of the cluster creates.
PREREQUISITES = [
    # Kubernetes refuses pods that violate its strictest standard.
    {
        "apiVersion": "v1", "kind": "Namespace",
        "metadata": {"name": NAMESPACE, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}},
    },
    {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 1000},
    {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": "gvisor"}, "handler": "runsc"},
]


def definition(api_version, kind):
    """Returns a definition for a kind of an operator. It accepts any fields: test_chart.py checks those."""
    group, version = api_version.split("/")
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {
            "name": f"{kind.lower()}s.{group}",
            "annotations": {"api-approved.kubernetes.io": "unapproved, only for tests"},
        },
        "spec": {
            "group": group,
            "scope": "Namespaced",
            "names": {"plural": f"{kind.lower()}s", "singular": kind.lower(), "kind": kind},
            "versions": [{"name": version, "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}],
        },
    }


@unittest.skipUnless((PROGRAMS / "kube-apiserver").exists(), "kube-apiserver is not installed")
class ApiServer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="recadero-ops-kubernetes-")))
        (directory / "tokens.csv").write_text("secret,test,1,system:masters\n")
        key = directory / "accounts.key"
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        clients, peers, port = free_port(), free_port(), free_port()
        store, peer = f"http://127.0.0.1:{clients}", f"http://127.0.0.1:{peers}"
        etcd = Process(
            "etcd", PROGRAMS / "etcd", "--data-dir", "DIR", "--listen-client-urls", store, "--advertise-client-urls", store,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}",
        )
        cls.addClassCleanup(etcd.end)
        server = Process(
            "kube-apiserver", PROGRAMS / "kube-apiserver", "--etcd-servers", store, "--cert-dir", "DIR",
            "--bind-address", "127.0.0.1", "--secure-port", port, "--service-cluster-ip-range", "10.0.0.0/24",
            "--token-auth-file", directory / "tokens.csv", "--authorization-mode", "AlwaysAllow",
            "--service-account-issuer", "https://localhost", "--service-account-key-file", key,
            "--service-account-signing-key-file", key, "--disable-admission-plugins", "ServiceAccount",
        )
        cls.addClassCleanup(server.end)
        cls.url = f"https://127.0.0.1:{port}"
        # The server makes its certificate at the start.
        cls.connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=30, context=ssl._create_unverified_context())
        cls.addClassCleanup(cls.connection.close)
        until("the API server", lambda: cls.request("GET", "/readyz")[0] == 200)
        for item in PREREQUISITES:
            cls.apply(item, create=True)
        kinds = {(item["apiVersion"], item["kind"]) for objects, _ in GOOD.values() for item in objects}
        known = {group["name"] for group in cls.request("GET", "/apis")[1]["groups"]} | {"v1"}
        for api_version, kind in sorted(kinds):
            if api_version.split("/")[0] not in known:
                cls.apply(definition(api_version, kind), create=True)
                until(kind, lambda: cls.request("GET", f"/apis/{api_version}")[0] == 200)
        for values in INSTALLED:
            for item in GOOD[values][0]:
                # Helm deletes hooks before it creates them again.
                if "helm.sh/hook" not in item["metadata"].get("annotations", {}):
                    cls.apply(item, create=True)

    @classmethod
    def request(cls, method, path, body=None):
        """Returns the status, the object, and the warnings of a response."""
        headers = {"Authorization": "Bearer secret"} | ({"Content-Type": "application/apply-patch+yaml"} if body else {})
        try:
            cls.connection.request(method, path, body and json.dumps(body), headers)
            response = cls.connection.getresponse()
        except OSError:
            cls.connection.close()
            raise
        text = response.read().decode()
        return response.status, json.loads(text) if text.startswith("{") else text, response.headers.get_all("Warning", [])

    @classmethod
    @functools.cache
    def resources(cls, api_version):
        """Returns the resources of an API by kind."""
        path = f"/api/{api_version}" if api_version == "v1" else f"/apis/{api_version}"
        _, found, _ = cls.request("GET", path)
        return {one["kind"]: (path, one) for one in found["resources"] if "/" not in one["name"]}

    @classmethod
    def apply(cls, item, create=False):
        """Creates or changes an object, or only lets the server check it."""
        path, resource = cls.resources(item["apiVersion"])[item["kind"]]
        scope = f"/namespaces/{NAMESPACE}" if resource["namespaced"] else ""
        options = "fieldManager=helm&force=true&fieldValidation=Strict" + ("" if create else "&dryRun=All")
        status, content, warnings = cls.request("PATCH", f"{path}{scope}/{resource['name']}/{item['metadata']['name']}?{options}", item)
        if status >= 300 or warnings:
            raise AssertionError(f"{item['kind']} {item['metadata']['name']}: {content.get('message')} {warnings}")

    def test_every_object_is_accepted_also_instead_of_an_existing_one(self):
        for values, (objects, _) in GOOD.items():
            for item in objects:
                with self.subTest(values=values, kind=item["kind"]):
                    self.apply(item)

    def test_pods_meet_the_restricted_security_standard(self):
        for values, (objects, _) in GOOD.items():
            for name, template in pods(objects):
                with self.subTest(values=values, pod=name):
                    metadata = template["metadata"] | {"name": f"{name}-pod"}
                    self.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]})

    def helm(self):
        cluster = {"name": "test", "cluster": {"server": self.url, "insecure-skip-tls-verify": True}}
        return helm.Config(namespace=NAMESPACE, kubeconfig_content=json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test", "clusters": [cluster],
            "users": [{"name": "test", "user": {"token": "secret"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": NAMESPACE}}],
        }))

    def admin_token(self, release):
        secret = self.request("GET", f"/api/v1/namespaces/{NAMESPACE}/secrets/{release}-recadero")[1]
        return base64.b64decode(secret["data"]["RECADERO_ADMIN_TOKENS"]).decode()

    def test_each_trial_has_a_random_token_that_upgrades_keep(self):
        trial, client = {"trial": {"enabled": True}}, self.helm()
        for release in ("one", "two"):
            client.install(chart, release, trial)
        token = self.admin_token("one")
        self.assertRegex(token, "^[A-Za-z0-9]{48}$")
        self.assertNotEqual(token, self.admin_token("two"))
        client.upgrade(chart, "one", trial | {"ingress": {"enabled": True, "host": "hooks.example.com"}})
        self.assertEqual(self.admin_token("one"), token)

    def test_a_trial_with_the_second_releases_token_cannot_be_made_public(self):
        trial, client = {"trial": {"enabled": True}}, self.helm()
        client.install(chart, "known", trial | {"secrets": {"admin-tokens": "trial-token-that-everyone-knows-0000"}})
        with self.assertRaisesRegex(helm.HelmError, "this trial has a public admin token: set secrets.admin-tokens"):
            client.upgrade(chart, "known", trial | {"ingress": {"enabled": True, "host": "hooks.example.com"}})

    def test_helm_reuses_the_values_of_every_release(self):
        releases, client = list(TOP.glob("tests/releases/*/surface-values.json")), self.helm()
        self.assertGreaterEqual(len(releases), 2)
        for path in releases:
            # Of the installed chart, only its values matter.
            old = Path(self.enterContext(tempfile.TemporaryDirectory()))
            (old / "Chart.yaml").write_text("{apiVersion: v2, name: recadero, version: 0.1.0}")
            (old / "values.yaml").write_bytes(path.read_bytes())
            release = f"from-{path.parent.name}"
            client.install(str(old), release, {"trial": {"enabled": True}, "replicas": 3})
            client.upgrade(chart, release, reuse_values=True)
            spec = self.request("GET", f"/apis/apps/v1/namespaces/{NAMESPACE}/deployments/{release}-recadero")[1]["spec"]
            self.assertEqual((spec["replicas"], spec["template"]["spec"]["securityContext"]["runAsUser"]), (3, 10001))


if __name__ == "__main__":
    unittest.main()
