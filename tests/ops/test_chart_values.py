"""Checks what each value of the chart is for. There is a test for every valid file in tests/ops/values."""

import json
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import helm_python as helm
import yaml

from chart import GOOD, WAIVERS, chart, environment, kind, one, pods, serving, values_of
from project import CHART, TOP, load, read
from servers import BINARY

# The values of Secrets that only the cluster has.
SECRETS = {
    "RECADERO_AMQP_URL": "amqp://rabbitmq",
    "RECADERO_REDIS_URL": "redis://redis",
    "RECADERO_ADMIN_TOKENS": "0" * 32,
    "RECADERO_TOKEN_KEYS": "0" * 32,
    "RECADERO_ENCRYPTION_KEYS": f"a:{'A' * 43}=",
}
# Volumes that the SCC restricted-v2 of OpenShift allows.
RESTRICTED_V2_VOLUMES = {"configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "persistentVolumeClaim", "projected", "secret"}


def service(objects):
    """Returns the environment of the only Deployment."""
    ((_, template),) = serving(objects)
    return environment(objects, template)


def job(objects):
    """Returns the environment of the topology Job."""
    return environment(objects, one(objects, "Job")["spec"]["template"])


def egress(objects):
    """Returns the egress rules between those for name servers and those for endpoints, as {(destination, port)}."""
    rules = one(objects, "NetworkPolicy")["spec"]["egress"][1:-1]
    destinations = set()
    for rule in rules:
        for to in rule.get("to", ["any"]):
            name = to if to == "any" else to["ipBlock"]["cidr"] if "ipBlock" in to else "cluster"
            destinations |= {(name, port["port"]) for port in rule["ports"]}
    return destinations


class Secrets(unittest.TestCase):
    def test_extra_env_provides_required_secrets_to_the_service_and_the_topology_job(self):
        objects, _ = GOOD["good-extra-env"]
        for variables in (service(objects), job(objects)):
            self.assertEqual(variables["RECADERO_REDIS_URL"], {"name": "redis", "key": "url"})
            self.assertEqual(variables["RECADERO_AMQP_URL"], {"name": "rabbitmq", "key": "url"})
        self.assertEqual(kind(objects, "Secret"), [], "there is nothing to store")

    def test_secrets_can_be_files(self):
        objects, _ = GOOD["good-secret-files"]
        self.assertEqual(service(objects)["RECADERO_ADMIN_TOKENS_FILE"], "/secrets/tokens")
        self.assertEqual(job(objects)["RECADERO_AMQP_URL_FILE"], "/secrets/amqp")
        for name, template in pods(objects):
            self.assertEqual(template["spec"]["initContainers"][0]["name"], "secrets", name)
            self.assertEqual(template["spec"]["containers"][0]["volumeMounts"][0]["mountPath"], "/secrets", name)

    def test_each_server_can_have_a_secret_with_user_and_password(self):
        objects, _ = GOOD["good-secret-per-server"]
        variables = service(objects)
        credentials = {
            "RECADERO_AMQP_USERNAME": {"name": "rabbitmq-default-user", "key": "username"},
            "RECADERO_AMQP_PASSWORD": {"name": "rabbitmq-default-user", "key": "password"},
        }
        expected = {
            **credentials,
            "RECADERO_REDIS_URL": {"name": "redis", "key": "url"},
            "RECADERO_ADMIN_TOKENS": {"name": "tokens", "key": "admin"},
            "RECADERO_TOKEN_KEYS": {"name": "tokens", "key": "signing"},
            "RECADERO_ENCRYPTION_KEYS": {"name": "recadero-keys", "key": "ring"},
            "RECADERO_SMTP_USERNAME": {"name": "relay", "key": "user"},
            "RECADERO_SMTP_PASSWORD": {"name": "relay", "key": "password"},
        }
        self.assertEqual({name: value for name, value in variables.items() if isinstance(value, dict)}, expected)
        self.assertEqual(variables["RECADERO_AMQP_URL"], "amqps://rabbitmq.mq.svc:5671/%2f")
        self.assertEqual({name: value for name, value in job(objects).items() if isinstance(value, dict)}, credentials)
        self.assertEqual(job(objects)["RECADERO_AMQP_URL"], variables["RECADERO_AMQP_URL"])

    def test_the_secrets_of_servers_can_be_mounted(self):
        objects, _ = GOOD["good-mounted-secrets"]
        ((_, template),) = serving(objects)
        (mount,), (volume,) = template["spec"]["containers"][0]["volumeMounts"], template["spec"]["volumes"]
        secrets = [source["secret"] for source in volume["projected"]["sources"]]
        files = {f"{mount['mountPath']}/{it['items'][0]['path']}": (it["name"], it["items"][0]["key"]) for it in secrets}
        variables = service(objects)
        self.assertEqual({name: files[path] for name, path in variables.items() if name.endswith("_FILE")}, {
            "RECADERO_AMQP_USERNAME_FILE": ("rabbitmq", "username"),
            "RECADERO_AMQP_PASSWORD_FILE": ("rabbitmq", "password"),
            "RECADERO_REDIS_URL_FILE": ("redis", "url"),
        })
        references = [name for name, value in variables.items() if isinstance(value, dict)]
        self.assertEqual(references, ["RECADERO_ADMIN_TOKENS"])
        self.assertEqual(job(objects)["RECADERO_AMQP_PASSWORD"], {"name": "rabbitmq", "key": "password"})
        self.assertLessEqual({("any", 5672), ("10.1.2.3/32", 5673)}, egress(objects), "both nodes of RabbitMQ")

    def test_extra_env_replaces_the_variables_of_the_chart(self):
        variables = service(GOOD["good-ipv6"][0])
        self.assertEqual((variables["RECADERO_HTTP_ADDR"], variables["RECADERO_OPS_ADDR"]), ("[::]:8080", "[::]:9464"))

    def test_one_existing_secret_can_contain_all_variables(self):
        objects, _ = GOOD["good-existing-secret"]
        ((_, template),) = serving(objects)
        self.assertIn({"secretRef": {"name": "recadero-secrets"}}, template["spec"]["containers"][0]["envFrom"])

    def test_the_job_with_a_user_of_its_own_does_not_get_that_of_the_service(self):
        objects, _ = GOOD["good-topology-user"]
        amqp = {name: value for name, value in job(objects).items() if re.match("RECADERO_AMQP_(URL|USER|PASS)", name)}
        self.assertEqual(amqp, {"RECADERO_AMQP_URL": {"name": "rabbitmq-admin", "key": "RECADERO_AMQP_URL"}})
        self.assertEqual(service(objects)["RECADERO_AMQP_PASSWORD"], {"name": "rabbitmq", "key": "password"})

    def test_certificates_are_mounted_from_their_secrets(self):
        objects, _ = GOOD["good-tls-blocks"]
        for name, template in pods(objects):
            volumes = {volume["name"]: volume["secret"]["secretName"] for volume in template["spec"]["volumes"]}
            self.assertEqual(volumes, {"tls-amqp": "rabbitmq-client", "tls-redis": "redis-ca"}, name)
            mounts = {mount["mountPath"]: mount["name"] for mount in template["spec"]["containers"][0]["volumeMounts"]}
            files = {key: path for key, path in environment(objects, template).items() if key.endswith("_FILE")}
            expected = {
                "RECADERO_AMQP_CA_FILE": "/etc/recadero/tls/amqp/ca.crt",
                "RECADERO_AMQP_CLIENT_CERT_FILE": "/etc/recadero/tls/amqp/tls.crt",
                "RECADERO_AMQP_CLIENT_KEY_FILE": "/etc/recadero/tls/amqp/tls.key",
            }
            if not name.endswith("-topology"):
                expected["RECADERO_REDIS_CA_FILE"] = "/etc/recadero/tls/redis/ca.crt"
            self.assertEqual(files, expected, name)
            for path in files.values():
                self.assertEqual(mounts[path.rsplit("/", 1)[0]], f"tls-{path.split('/')[4]}", name)

    def test_the_mail_relay_and_the_storage_can_have_private_cas(self):
        objects, _ = GOOD["good-private-cas"]
        for name, template in pods(objects):
            volumes = {volume["name"]: volume["secret"]["secretName"] for volume in template["spec"]["volumes"]}
            self.assertEqual(volumes, {"tls-smtp": "relay-ca", "tls-s3": "storage-ca"}, name)
            variables = environment(objects, template)
            self.assertEqual(variables["RECADERO_SMTP_CA_FILE"], "/etc/recadero/tls/smtp/ca.crt", name)
            self.assertEqual(variables["AWS_CA_BUNDLE"], "/etc/recadero/tls/s3/root.pem", name)


class Pods(unittest.TestCase):
    def test_the_image_can_be_pinned_in_another_registry(self):
        for name, template in pods(GOOD["good-image"][0]):
            digest = "sha256:" + "0123456789abcdef" * 4
            image = template["spec"]["containers"][0]["image"]
            self.assertEqual(image, f"registry.example.com:5000/mirror/recadero@{digest}", name)
            self.assertEqual(template["spec"]["imagePullSecrets"], [{"name": "mirror"}, {"name": "other"}], name)

    def test_pods_meet_the_security_constraints_of_openshift(self):
        for values in ("good-openshift", "good-openshift-trial"):
            for name, template in pods(GOOD[values][0]):
                spec = template["spec"]
                self.assertEqual(spec["securityContext"], {
                    "runAsNonRoot": True,
                    "seccompProfile": {"type": "RuntimeDefault"},
                }, "OpenShift chooses the ids")
                for container in spec["containers"]:
                    self.assertIs(container["securityContext"]["allowPrivilegeEscalation"], False, name)
                    self.assertEqual(container["securityContext"]["capabilities"], {"drop": ["ALL"]}, name)
                kinds = {key for volume in spec.get("volumes", []) for key in volume if key != "name"}
                self.assertLessEqual(kinds, RESTRICTED_V2_VOLUMES, name)

    def test_all_pods_have_the_pod_settings(self):
        objects, _ = GOOD["good-pod-settings"]
        values = values_of("good-pod-settings")
        self.assertEqual(len(pods(objects)), 3)
        for name, template in pods(objects):
            spec = template["spec"]
            for field in (
                "nodeSelector", "tolerations", "affinity", "priorityClassName", "runtimeClassName", "schedulerName",
                "hostAliases", "dnsPolicy", "dnsConfig", "automountServiceAccountToken", "initContainers",
            ):
                self.assertEqual(spec[field], values[field], (name, field))
            self.assertEqual(spec["serviceAccountName"], "webhooks", name)
            self.assertLessEqual(values["podAnnotations"].items(), template["metadata"]["annotations"].items(), name)
            self.assertEqual(template["metadata"]["labels"]["team"], "webhooks", "podLabels take precedence")

    def test_deployments_have_strategy_probes_and_sidecars(self):
        objects, _ = GOOD["good-pod-settings"]
        deployment = one(objects, "Deployment")
        self.assertEqual(deployment["metadata"]["annotations"], {"reloader.stakater.com/auto": "true"})
        self.assertEqual(deployment["spec"]["strategy"], {"type": "Recreate"}, "without the default's rollingUpdate")
        self.assertEqual(deployment["spec"]["revisionHistoryLimit"], 3)
        spec = deployment["spec"]["template"]["spec"]
        (constraint,) = spec["topologySpreadConstraints"]
        selected = constraint["labelSelector"]["matchLabels"]
        self.assertEqual((constraint["maxSkew"], selected), (2, deployment["spec"]["selector"]["matchLabels"]))
        container, sidecar = spec["containers"]
        self.assertEqual(sidecar["name"], "proxy")
        self.assertEqual(container["livenessProbe"]["failureThreshold"], 3)
        self.assertEqual(container["livenessProbe"]["httpGet"]["path"], "/healthz")
        self.assertEqual(container["readinessProbe"]["exec"], {"command": ["recadero", "health"]})
        self.assertNotIn("httpGet", container["readinessProbe"])
        self.assertNotIn("startupProbe", container)
        # Requests go through the sidecar.
        self.assertEqual(one(objects, "Service", "demo-recadero")["spec"]["ports"][0]["targetPort"], "proxy")
        self.assertEqual(one(objects, "NetworkPolicy")["spec"]["ingress"][0]["ports"], [{"port": "proxy"}])

    def test_all_objects_have_the_common_labels(self):
        objects, _ = GOOD["good-pod-settings"]
        for item in objects:
            if "extra" not in item["metadata"]["name"] and "text" not in item["metadata"]["name"]:
                self.assertEqual(item["metadata"]["labels"]["app.kubernetes.io/part-of"], "messaging", item["kind"])
        for item in kind(objects, "Deployment"):
            self.assertNotIn("team", item["spec"]["selector"]["matchLabels"], "selectors can't be changed")

    def test_extra_objects_can_contain_templates(self):
        objects, _ = GOOD["good-pod-settings"]
        self.assertEqual(one(objects, "ConfigMap", "demo-extra")["data"], {"a": "b"})
        one(objects, "ConfigMap", "demo-recadero-text")

    def test_each_role_can_have_a_deployment(self):
        objects, _ = GOOD["good-roles"]
        roles = {name: environment(objects, template)["RECADERO_ROLES"] for name, template in serving(objects)}
        expected = {f"demo-recadero-{role}": role for role in ("router", "deliverer", "api", "notifier")}
        self.assertEqual(roles, expected)
        selector = one(objects, "Service", "demo-recadero")["spec"]["selector"]
        self.assertEqual(selector["app.kubernetes.io/component"], "api")

    def test_a_role_overrides_the_settings_for_all_pods(self):
        objects, _ = GOOD["good-role-overrides"]
        of_role = {name.removeprefix("demo-recadero-"): template["spec"] for name, template in serving(objects)}
        deliverer, router = of_role["deliverer"], of_role["router"]
        self.assertEqual(deliverer["nodeSelector"], {"kubernetes.io/arch": "amd64", "pool": "egress"}, "maps are merged")
        self.assertEqual(router["nodeSelector"], {"kubernetes.io/arch": "amd64"})
        names = [variable["name"] for variable in deliverer["containers"][0]["env"]]
        self.assertTrue("RECADERO_MAX_INFLIGHT" in names and "TZ" not in names, "lists are replaced")
        self.assertTrue("tolerations" in router and "tolerations" not in deliverer)
        self.assertTrue("affinity" in router and "affinity" not in deliverer, "null removes a map")
        self.assertEqual(deliverer["terminationGracePeriodSeconds"] + 5, router["terminationGracePeriodSeconds"])
        self.assertEqual((deliverer.get("priorityClassName"), router.get("priorityClassName")), ("high", None))
        periods = [spec["containers"][0]["livenessProbe"]["periodSeconds"] for spec in (deliverer, router)]
        self.assertEqual(periods, [30, 10])
        self.assertIsNone(of_role["api"]["securityContext"]["fsGroup"])

    def test_the_test_pod_has_the_options_of_the_service(self):
        for values in ("good-minimal", "good-some-roles", "good-secret-per-server"):
            objects, _ = GOOD[values]
            pod = one(objects, "Pod")
            self.assertEqual(pod["metadata"]["annotations"]["helm.sh/hook"], "test")
            self.assertEqual(pod["spec"]["containers"][0]["args"], ["doctor"])
            addresses = {"RECADERO_HTTP_ADDR", "RECADERO_OPS_ADDR"}
            expected = {name: value for name, value in service(objects).items() if name not in addresses}
            self.assertEqual(environment(objects, pod), expected)


class Access(unittest.TestCase):
    def test_the_service_can_have_a_load_balancer(self):
        item = one(GOOD["good-load-balancer"][0], "Service", "demo-recadero")
        values = values_of("good-load-balancer")["service"]
        for field in ("type", "loadBalancerClass", "loadBalancerSourceRanges", "externalTrafficPolicy", "ipFamilyPolicy"):
            self.assertEqual(item["spec"][field], values[field])
        port = {"name": "http", "port": 443, "targetPort": "http", "nodePort": 30443}
        self.assertEqual(item["spec"]["ports"], [port])
        self.assertEqual(item["metadata"]["annotations"], values["annotations"])
        self.assertEqual(item["metadata"]["labels"]["exposed"], "true")

    def test_an_ingress_can_have_several_hosts_paths_and_certificates(self):
        objects, notes = GOOD["good-ingress-hosts"]
        spec = one(objects, "Ingress")["spec"]
        paths = {rule["host"]: [(p["path"], p["pathType"]) for p in rule["http"]["paths"]] for rule in spec["rules"]}
        self.assertEqual(paths, {
            "*.hooks.example.com": [("/", "Prefix")],
            "hooks.example.com": [("/console", "Prefix"), ("/v1", "Exact")],
        })
        self.assertEqual(spec["tls"], [{"secretName": "hooks-tls", "hosts": ["hooks.example.com"]}])
        self.assertEqual(service(objects)["RECADERO_TRUSTED_PROXIES"], "10.20.0.0/16,10.21.0.0/16")
        self.assertIn("https://hooks.example.com/console", notes)

    def test_the_public_url_follows_from_ingress_and_route(self):
        for values, url in {
            "good-ingress-hosts": "https://hooks.example.com",
            "good-ingress-http": "http://hooks.example.com",
            "good-http-route": "https://hooks.example.com",
            "good-ingress": "https://webhooks.example.com/base",
            "good-minimal": None,
        }.items():
            self.assertEqual(service(GOOD[values][0]).get("RECADERO_PUBLIC_URL"), url, values)

    def test_a_route_of_the_gateway_api_leads_to_the_service(self):
        objects, _ = GOOD["good-http-route"]
        spec, values = one(objects, "HTTPRoute")["spec"], values_of("good-http-route")["httpRoute"]
        self.assertEqual(set(spec), {"parentRefs", "hostnames", "rules"})
        self.assertEqual((spec["parentRefs"], spec["hostnames"]), (values["parentRefs"], values["hostnames"]))
        (rule,) = spec["rules"]
        self.assertEqual(rule["filters"], values["filters"])
        (backend,) = rule["backendRefs"]
        ports = [port["port"] for port in one(objects, "Service", backend["name"])["spec"]["ports"]]
        self.assertEqual(ports, [backend["port"]])


class NetworkPolicy(unittest.TestCase):
    def test_egress_follows_from_the_urls(self):
        self.assertEqual(egress(GOOD["good-egress"][0]), {
            ("10.1.2.3/32", 5671),
            ("fd00::1/128", 26379),
            ("any", 26380),  # A Sentinel.
            ("any", 6379),  # The primary, whose address the Sentinels report.
            ("any", 587),  # SMTP
            ("any", 443),  # OpenTelemetry
            ("cluster", 3128),  # The proxy, from extraEnv.
            ("10.9.0.0/16", 9000),  # extraEgress
        })
        self.assertEqual(egress(GOOD["good-minimal"][0]), {("any", 5672), ("any", 6379)})
        self.assertEqual(egress(GOOD["good-trial"][0]), {("cluster", 5672), ("cluster", 6379)})
        self.assertIn(("any", 465), egress(GOOD["good-ingress"][0]), "the default port of smtps://")
        self.assertIn(("any", 587), egress(GOOD["good-secret-per-server"][0]), "the default port of STARTTLS")

    def test_the_archive_gets_its_server_its_credentials_and_its_way_out(self):
        objects, _ = GOOD["good-archive"]
        variables = service(objects)
        self.assertEqual({name: value for name, value in variables.items() if re.match("AWS_|RECADERO_ARCHIVE", name)}, {
            "RECADERO_ARCHIVE_URL": "s3://hooks/history",
            "RECADERO_ARCHIVE_RETENTION": "90d",
            "RECADERO_ARCHIVE_BUFFER_BYTES": "256MiB",
            "RECADERO_ARCHIVE_EVENTS": "routed",
            "RECADERO_ARCHIVE_INTERVAL": "60s",
            "AWS_REGION": "local",
            "AWS_ENDPOINT_URL": "http://10.7.0.1:8333",
            "AWS_ACCESS_KEY_ID": {"name": "s3", "key": "id"},
            "AWS_SECRET_ACCESS_KEY": {"name": "s3", "key": "secret"},
        })
        self.assertIn(("10.7.0.1/32", 8333), egress(objects))

    def test_the_other_nodes_of_a_redis_cluster_are_allowed(self):
        self.assertEqual(egress(GOOD["good-redis-cluster"][0]), {("cluster", 5672), ("10.4.0.1/32", 7000), ("any", 7000)})

    def test_the_addresses_and_ports_of_redis_servers_can_be_given(self):
        objects, _ = GOOD["good-redis-nodes"]
        primaries = {("10.4.0.0/24", port) for port in (6379, 6380, 8500)}
        self.assertEqual(egress(objects), {("cluster", 5672), ("10.5.0.1/32", 26379)} | primaries)
        self.assertEqual(one(objects, "NetworkPolicy")["spec"]["egress"][-2]["ports"], [{"port": 8500, "endPort": 8599}])

    def test_the_usual_ports_are_allowed_if_the_urls_are_unknown(self):
        servers = {("any", port) for port in (5671, 5672, 6379, 26379)}
        self.assertEqual(egress(GOOD["good-existing-secret"][0]), servers)

    def test_given_rules_replace_those_for_the_urls(self):
        self.assertEqual(egress(GOOD["good-network"][0]), {("10.1.2.0/24", 5671), ("10.1.2.0/24", 6380)})

    def test_name_servers_can_be_reached_on_the_ports_of_all_distributions(self):
        rule = one(GOOD["good-minimal"][0], "NetworkPolicy")["spec"]["egress"][0]
        ports = {(port["port"], port["protocol"]) for port in rule["ports"]}
        self.assertEqual(ports, {(53, "UDP"), (53, "TCP"), (5353, "UDP"), (5353, "TCP")})


class Drains(unittest.TestCase):
    def policy(self, version=None, **budget):
        """Returns the eviction policy in a cluster of this version, or without a cluster."""
        with tempfile.TemporaryDirectory() as directory:
            path = Path(shutil.copytree(TOP / CHART, Path(directory, "recadero")), "templates/scaling.yaml")
            if version:
                # The engine has no option for what Helm learns from a cluster.
                text = path.read_text().replace('"policy/v1/PodDisruptionBudget"', '"policy/v1"')
                path.write_text(text.replace("$cluster.KubeVersion.Version", f'"{version}"'))
            values = values_of("good-minimal") | {"podDisruptionBudget": budget}
            rendered = helm.Chart.load(str(path.parents[1])).render(values, name="demo")
        (item,) = filter(None, yaml.safe_load_all(rendered["recadero/templates/scaling.yaml"]))
        return item["spec"].get("unhealthyPodEvictionPolicy")

    def test_pods_that_are_not_ready_can_be_evicted_where_kubernetes_supports_it(self):
        self.assertEqual([self.policy(version) for version in ("v1.27.3-eks-1", "v1.26.0", None)], ["AlwaysAllow", None, None])
        self.assertEqual(self.policy(unhealthyPodEvictionPolicy="AlwaysAllow"), "AlwaysAllow")


class MonitoringAndScaling(unittest.TestCase):
    def test_a_pod_monitor_gives_the_metrics_the_same_job(self):
        objects, _ = GOOD["good-pod-monitor"]
        item, values = one(objects, "PodMonitor"), values_of("good-pod-monitor")["serviceMonitor"]
        self.assertEqual(kind(objects, "ServiceMonitor"), [])
        self.assertEqual(item["metadata"]["labels"]["release"], "prometheus")
        (endpoint,) = item["spec"]["podMetricsEndpoints"]
        for field in ("interval", "scrapeTimeout", "scheme", "tlsConfig", "metricRelabelings"):
            self.assertEqual(endpoint[field], values[field])
        job_label = {"targetLabel": "job", "replacement": "demo-recadero-ops"}
        self.assertEqual(endpoint["relabelings"], [job_label, *values["relabelings"]])
        one(objects, "Service", job_label["replacement"])

    def test_an_autoscaler_can_use_memory_and_another_speed(self):
        objects, _ = GOOD["good-memory-scaling"]
        spec = one(objects, "HorizontalPodAutoscaler")["spec"]
        (metric,) = spec["metrics"]
        self.assertEqual(metric["resource"]["name"], "memory")
        self.assertEqual(metric["resource"]["target"], {"type": "Utilization", "averageUtilization": 80})
        self.assertEqual(spec["behavior"]["scaleDown"]["stabilizationWindowSeconds"], 60)
        self.assertEqual(spec["behavior"]["scaleUp"], {"selectPolicy": "Min"})
        budget = one(objects, "PodDisruptionBudget")["spec"]
        self.assertEqual((budget["minAvailable"], "maxUnavailable" in budget), (1, False))
        cpu = one(GOOD["good-hpa"][0], "HorizontalPodAutoscaler")["spec"]["metrics"]
        self.assertEqual([metric["resource"]["name"] for metric in cpu], ["cpu"])

    def test_keda_counts_only_events_that_can_be_delivered(self):
        for values in ("good-keda", "good-keda-authentication"):
            queries = [
                trigger["metadata"]["query"]
                for trigger in one(GOOD[values][0], "ScaledObject")["spec"]["triggers"]
            ]
            mine = 'namespace="prod",job="demo-recadero-ops"'
            self.assertEqual(queries, [
                f'sum(recadero_backlog_events{{{mine},status="enabled"}})',
                f'sum(recadero_deliveries_inflight{{{mine},pool="healthy"}})',
            ])

    def test_keda_can_authenticate(self):
        objects, _ = GOOD["good-keda-authentication"]
        authentication = one(objects, "TriggerAuthentication")
        for trigger in one(objects, "ScaledObject")["spec"]["triggers"]:
            self.assertEqual(trigger["authenticationRef"], {"name": authentication["metadata"]["name"]})
            self.assertEqual(trigger["metadata"]["authModes"], "bearer")


class Options(unittest.TestCase):
    def test_lists_and_numbers_are_accepted(self):
        objects, _ = GOOD["good-lists"]
        expected = {
            "RECADERO_RETRY_DELAYS": "10s,20s",
            "RECADERO_ALLOW_NETS": "10.20.0.0/16",
            "RECADERO_ALLOW_PORTS": "443,8443",
            "RECADERO_ENTITLED_PLANS": "advanced,pro",
            "RECADERO_SUCCESS": "200",
        }
        self.assertLessEqual(expected.items(), service(objects).items())
        endpoints = one(objects, "NetworkPolicy")["spec"]["egress"][-1]
        self.assertEqual(endpoints["ports"], [{"port": 443}, {"port": 8443}])
        self.assertIn({"ipBlock": {"cidr": "10.20.0.0/16"}}, endpoints["to"])

    def test_a_platform_can_bring_its_own_signature_and_event_types(self):
        objects, _ = GOOD["good-foreign-platform"]
        ((_, template),) = serving(objects)
        self.assertEqual(json.loads(environment(objects, template)["RECADERO_SIGNATURE"])["signed"], "{time}.{body}")
        self.assertEqual(environment(objects, template)["RECADERO_UNKNOWN_EVENT_TYPES"], "accept")
        (file,) = one(objects, "ConfigMap", "demo-recadero-event-types")["data"].values()
        self.assertIs(json.loads(file)["built_in"], False)

    def test_event_types_are_a_file_that_the_binary_accepts(self):
        objects, _ = GOOD["good-event-types"]
        ((name, file),) = one(objects, "ConfigMap", "demo-recadero-event-types")["data"].items()
        for pod, template in pods(objects):
            has_file = not pod.endswith("-topology")
            mounts = template["spec"]["containers"][0].get("volumeMounts", [])
            self.assertEqual([mount["name"] for mount in mounts], ["event-types"] * has_file, pod)
            self.assertEqual([volume["name"] for volume in template["spec"].get("volumes", [])], ["event-types"] * has_file, pod)
            if has_file:
                path = environment(objects, template)["RECADERO_EVENT_TYPES_FILE"]
                self.assertEqual(path, f"{mounts[0]['mountPath']}/{name}", pod)
        ((_, template),) = serving(objects)
        self.assertIn("checksum/event-types", template["metadata"]["annotations"])
        with tempfile.TemporaryDirectory() as directory:
            path = Path(directory) / name
            path.write_text(file, encoding="utf-8")
            done = subprocess.run([BINARY, "openapi", "--event-types-file", path], capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("order.placed", json.loads(done.stdout)["webhooks"])

    def test_sources_are_a_file_that_the_service_and_the_hook_read(self):
        objects, _ = GOOD["good-sources"]
        own, of_hook = (one(objects, "ConfigMap", f"demo-recadero-{name}") for name in ("sources", "topology"))
        self.assertEqual((of_hook["data"], of_hook["metadata"]["annotations"]["helm.sh/hook"]), (own["data"], "pre-install,pre-upgrade"))
        ((name, file),) = own["data"].items()
        for pod, template in pods(objects):
            (mount,), (volume,) = template["spec"]["containers"][0]["volumeMounts"], template["spec"]["volumes"]
            self.assertEqual(volume["configMap"]["name"], (of_hook if pod.endswith("-topology") else own)["metadata"]["name"])
            self.assertEqual(environment(objects, template)["RECADERO_SOURCES_FILE"], f"{mount['mountPath']}/{name}", pod)
        ((_, template),) = serving(objects)
        self.assertIn("checksum/sources", template["metadata"]["annotations"])
        message = json.dumps({"routing_key": "message.sent.acme", "body": {"type": "message.sent", "data": {}}})
        with tempfile.TemporaryDirectory() as directory:
            path = Path(directory) / name
            path.write_text(file, encoding="utf-8")
            command = [BINARY, "publish", "--check", "--file", "-", "--sources-file", path]
            done = subprocess.run(command, input=message, capture_output=True, text=True, timeout=60)
        self.assertRegex(done.stdout, r"workspace +acme", done.stderr)

    def test_the_binary_accepts_the_options(self):
        # Both listeners have the same address. The binary checks that last, so its complaint means that all else is valid.
        complaint = "--ops-addr (RECADERO_OPS_ADDR): must not be the same as --http-addr"
        for values, (objects, _) in GOOD.items():
            for name, template in serving(objects):
                variables = environment(objects, template)
                given = {key: SECRETS.get(key, "secret") if isinstance(value, dict) else value for key, value in variables.items()}
                # The files exist only in the container.
                given = {key: value for key, value in given.items() if not key.endswith("_FILE")}
                given |= {key: value for key, value in SECRETS.items() if key not in given}
                given["RECADERO_OPS_ADDR"] = given["RECADERO_HTTP_ADDR"]
                if "api" in given["RECADERO_ROLES"]:
                    done = subprocess.run([BINARY, "serve"], env=given, capture_output=True, text=True, timeout=60)
                    self.assertEqual((done.returncode, complaint in done.stderr), (2, True), (values, name, done.stderr))


class Safety(unittest.TestCase):
    REQUIRED = load("tests/ops/values/good-minimal.yml")

    def refusal(self, values: dict[str, object]) -> str:
        try:
            chart.render(self.REQUIRED | values, name="demo", is_install=True)
        except Exception as error:
            return str(error)
        return ""

    def missing(self, values: dict[str, object]) -> list[str]:
        refusal = self.refusal(values)
        self.assertRegex(refusal, "^$|keeps its data safe")
        return re.findall(r"^- ([\w-]+): Without .+\. Set ", refusal, re.M)

    def test_one_message_lists_all_that_is_missing_and_its_waiver_keeps_the_others(self):
        self.assertEqual(self.missing({}), ["archive", "encryption", "mail"])
        some = {"config": {"run-without": "memory-limit, mail"}}
        self.assertEqual(self.missing(some), ["archive", "encryption"])
        waivers = re.search(r"--set 'config.run-without={(.+)}'", self.refusal(some))[1].split(",")
        self.assertEqual(waivers, ["memory-limit", "mail", "archive", "encryption"])
        self.assertEqual(self.missing({"config": {"run-without": waivers}}), [])

    def test_the_pods_get_the_waivers_and_a_misspelt_one_is_refused(self):
        self.assertEqual(service(GOOD["good-minimal"][0])["RECADERO_RUN_WITHOUT"], "archive,encryption,mail")
        for wrong in ("archive,encrypton", ["archives"]):
            self.assertIn("run-without", self.refusal({"config": {"run-without": wrong}}).split("keeps its data")[0])

    def test_only_what_the_values_prove_is_missing(self):
        key = {"name": "keys", "key": "keys"}
        for values, missing in (
            ({"config": {"archive-url": "s3://a/b", "smtp-url": "smtp://mail", "mail-from": "a@b.c"}}, ["encryption"]),
            ({"existingSecrets": {"encryption": key, "smtp": key}}, ["archive"]),
            ({"extraEnv": [{"name": "RECADERO_ENCRYPTION_KEYS_FILE", "value": "/keys"}]}, ["archive", "mail"]),
            ({"extraEnv": [{"name": "RECADERO_RUN_WITHOUT", "valueFrom": {"secretKeyRef": key}}]}, []),
            ({"extraEnvFrom": [{"secretRef": {"name": "mine"}}]}, []),
            ({"existingSecret": "mine", "secrets": {}}, []),
        ):
            self.assertEqual(self.missing(values), missing, values)

    def test_only_a_notifier_needs_the_mail_server(self):
        for values in (
            {"stoppedRoles": ["notifier"]},
            {"layout": "roles", "roles": {"notifier": {"enabled": False}}},
            {"layout": "roles", "roles": {"notifier": {"extraEnvFrom": [{"secretRef": {"name": "mail"}}]}}},
        ):
            self.assertEqual(self.missing(values), ["archive", "encryption"], values)

    def test_an_archive_in_a_folder_needs_a_volume(self):
        config = {"archive-url": "file:///data/archive", "run-without": "encryption,mail"}
        for path, is_refused in ((None, True), ("/dat", True), ("/data", False), ("/data/archive/", False)):
            mounts = [{"name": "archive", "mountPath": path}] if path else []
            refusal = self.refusal({"config": config, "extraVolumeMounts": mounts})
            self.assertEqual("on no volume" in refusal, is_refused, (path, refusal))

    def test_a_trial_waives_what_it_lacks(self):
        rendered = chart.render({"trial": {"enabled": True}}, name="demo", is_install=True)
        variables = yaml.safe_load(rendered["recadero/templates/config.yaml"])["data"]
        self.assertEqual(variables["RECADERO_RUN_WITHOUT"], "archive,encryption,mail")
        self.assertEqual(variables["RECADERO_DURABILITY"], "memory")


class Readme(unittest.TestCase):
    TEXT = read(f"{CHART}/README.md")

    def render(self, values):
        rendered = chart.render(values, name="hooks", namespace="hooks", is_install=True)
        texts = [text for path, text in rendered.items() if not path.endswith("NOTES.txt")]
        return [item for text in texts for item in yaml.safe_load_all(text) if item]

    def test_the_commands_of_a_trial_name_its_token_and_its_console(self):
        (block,) = re.findall(r"```sh\n(.*?)```", self.TEXT.split("\n## ")[1], re.S)
        install, secret, forward = map(shlex.split, block.splitlines())
        values = {}
        for setting in install[install.index("--set") + 1].split(","):
            group, name, value = re.split("[.=]", setting, maxsplit=2)
            values.setdefault(group, {})[name] = yaml.safe_load(value)
        objects = self.render(values)
        self.assertIn("RECADERO_ADMIN_TOKENS", one(objects, "Secret", secret[secret.index("secret") + 1])["data"])
        ports = one(objects, "Service", forward[-2].removeprefix("service/"))["spec"]["ports"]
        self.assertIn(forward[-1], [f"8080:{port['port']}" for port in ports])

    def test_the_example_of_existing_secrets_has_the_key_for_links_to_the_console(self):
        example = yaml.safe_load(self.TEXT.split("## Provide the secrets")[1].split("```")[1].removeprefix("yaml"))
        self.assertIn("RECADERO_TOKEN_KEYS", service(self.render(example)))

    def test_a_large_catalogue_reaches_every_pod_in_a_volume(self):
        example = yaml.safe_load(self.TEXT.split("## Mount a large catalogue")[1].split("```")[1].removeprefix("yaml"))
        example["config"] |= WAIVERS
        objects = self.render(values_of("good-minimal") | example | {"layout": "roles", "configCheck": {"when": "always"}})
        for name, template in pods(objects):
            container = template["spec"]["containers"][0]
            folder = str(Path(environment(objects, template)["RECADERO_EVENT_TYPES_FILE"]).parent)
            self.assertIn(folder, [mount["mountPath"] for mount in container["volumeMounts"]], name)
            self.assertIn(container["resources"]["limits"]["memory"], ("256Mi", "512Mi", "1Gi"), name)
        with self.assertRaisesRegex(Exception, "mount the file with extraVolumes"):
            self.render(values_of("good-minimal") | {"eventTypes": [{"event_type": "a", "sample": {"a": "x" * 2**20}}]})


class Coverage(unittest.TestCase):
    def test_there_is_a_test_for_every_file_of_values(self):
        tests = "".join(read(f"tests/ops/{name}.py") for name in ("test_chart", "test_chart_upgrade", "test_chart_values"))
        self.assertEqual([values for values in GOOD if f'"{values}"' not in tests], [])

    def test_the_image_has_a_numeric_user(self):
        # runAsNonRoot requires one if runAsUser is not set.
        self.assertRegex(read("deploy/Dockerfile"), r"\nUSER \d+")
        self.assertEqual(load("helm/recadero/values.yaml")["podSecurityContext"]["runAsUser"], 10001)


if __name__ == "__main__":
    unittest.main()
