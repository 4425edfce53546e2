"""Renders the chart with Helm's engine, for each file in tests/ops/values, and finds objects in the result."""

import base64

import helm_python as helm
import yaml

from project import CHART, TOP, load

VALUES = sorted((TOP / "tests/ops/values").glob("*.yml"))
WAIVERS = {"run-without": ["archive", "encryption", "mail"]}

chart = helm.Chart.load(str(TOP / CHART))


class Loader(yaml.CSafeLoader):
    """Refuses a key that appears twice, as Kubernetes does."""

    def construct_mapping(self, node, deep=False):
        keys = [key.value for key, _ in node.value]
        assert len(keys) == len(set(keys)), f"a key appears twice: {sorted(keys)}"
        return super().construct_mapping(node, deep)


def values_of(name):
    """Returns a file of values. Unless it says what to run without, it runs without all that the chart would ask for."""
    values = load(f"tests/ops/values/{name}.yml")
    return values | {"config": WAIVERS | values.get("config", {})}


def render(name):
    """Returns the rendered objects and the notes for a file of values."""
    rendered = chart.render(values_of(name), name="demo", namespace="prod", is_install=True)
    notes = "".join(text for path, text in rendered.items() if path.endswith("NOTES.txt"))
    texts = [text for path, text in rendered.items() if not path.endswith("NOTES.txt")]
    return [item for text in texts for item in yaml.load_all(text, Loader) if item], notes


# The objects and the notes for each valid file of values.
GOOD = {path.stem: render(path.stem) for path in VALUES if path.stem.startswith("good-")}


def kind(objects, name):
    return [item for item in objects if item["kind"] == name]


def one(objects, kind_name, name=None):
    """Returns the only object of a kind, or the one with this name."""
    items = [item for item in kind(objects, kind_name) if name in (None, item["metadata"]["name"])]
    assert len(items) == 1, (kind_name, name, [item["metadata"]["name"] for item in items])
    return items[0]


def pods(objects):
    """Returns the pods of all Deployments and Jobs and the pod of `helm test`, as (name, template)."""
    templates = [
        (item["metadata"]["name"], item["spec"]["template"])
        for item in objects
        if item["kind"] in ("Deployment", "Job")
    ]
    return templates + [(item["metadata"]["name"], item) for item in kind(objects, "Pod")]


def serving(objects):
    """Returns the pods that run `recadero serve`."""
    return [(name, template) for name, template in pods(objects) if template["spec"]["containers"][0].get("args") == ["serve"]]


def content(item):
    """Returns the texts of a ConfigMap or Secret."""
    if item["kind"] == "ConfigMap":
        return item["data"]
    return item.get("stringData") or {key: base64.b64decode(value).decode() for key, value in item["data"].items()}


def environment(objects, template):
    """Returns the environment of a pod's first container, without variables from Secrets of the cluster. A reference to
    such a Secret is {name, key}."""
    container, variables = template["spec"]["containers"][0], {}
    for source in container.get("envFrom", []):
        (name,) = (reference["name"] for reference in source.values())
        for item in objects:
            if item["kind"] in ("ConfigMap", "Secret") and item["metadata"]["name"] == name:
                variables |= content(item)
    for variable in container.get("env", []):
        variables[variable["name"]] = variable["value"] if "value" in variable else variable["valueFrom"]["secretKeyRef"]
    return variables
