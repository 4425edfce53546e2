"""Lists the names that the manual, the references and the chart show to programs: the surface.

tests/releases/surface.txt has that of the previous release, and test_surface.py compares it with today's. After a
release, record it with the release's binary and source tree, and empty the exceptions in test_surface.py:

    RECADERO_BINARY=BINARY "$(sh tests/python.sh)" tests/ops/surface.py TREE >tests/releases/surface.txt

Each line is a subject, a colon, and what the subject has.
"""

import json
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

import yaml

from project import ALERTS, CHART
from servers import BINARY, Site, get, until

# Keys of an AsyncAPI document whose values are for people.
PROSE = {"description", "summary", "title", "examples", "bindingVersion"}
# The fields of log lines that the manual or a dashboard shows.
SHOWN_LOG_FIELDS = {
    "channel", "count", "detail", "endpoint", "event_id", "reason", "status", "step_ms", "trace_id", "witnesses",
    "workspace",
}
# It looks ahead, because the next call can come before the next semicolon.
LOG_CALL = re.compile(r'\b(?:trace|debug|info|warn|error)!\((?=((?:[^";]|"(?:[^"\\]|\\.)*")*))', re.S)


def printed(*arguments):
    return subprocess.run([BINARY, *arguments], check=True, capture_output=True, text=True).stdout


class Schemas:
    """Lists the fields of the schemas of a document.

    What must not vanish depends on the direction. A client may leave out an `optional` field and send `other-fields`.
    It can rely on a `required` field of a response, and on one that is `not-null`.
    """

    def __init__(self, name, document):
        self.name, self.document, self.seen = name, document, set()

    def resolve(self, schema):
        while "$ref" in schema:
            path, schema = schema["$ref"], self.document
            for key in path.split("/")[1:]:
                schema = schema[key]
        return schema

    def variants(self, schema, name=None):
        """Returns a schema and those that it combines, each with the name of the component that it is part of."""
        name, schema = schema.get("$ref", "").rpartition("/")[2] or name, self.resolve(schema)
        parts = [part for key in ("anyOf", "oneOf", "allOf") for part in schema.get(key, [])]
        return [(name, schema), *(variant for part in parts for variant in self.variants(part, name))]

    def facts(self, subject, schema, is_input):
        types = set()
        for name, variant in self.variants(schema):
            kinds = variant.get("type", [])
            types |= {kinds} if isinstance(kinds, str) else set(kinds)
            for value in [*variant.get("enum", []), *([variant["const"]] if "const" in variant else [])]:
                yield subject, f"={value}"
            if not name:
                yield from self.parts(subject, variant, is_input)
                continue
            # Generated clients have a type with this name.
            yield subject, f"#{name}"
            if (id(variant), is_input) not in self.seen:
                self.seen.add((id(variant), is_input))
                yield from self.parts(f"{self.name} {'input' if is_input else 'output'} {name}", variant, is_input)
        yield from ((subject, kind) for kind in types if is_input or kind != "null")
        if types and "null" not in types and not is_input:
            yield subject, "not-null"

    def parts(self, subject, schema, is_input):
        for field, of_field in schema.get("properties", {}).items():
            yield from self.facts(f"{subject}.{field}", of_field, is_input)
            yield f"{subject}.{field}", "field"
            if (field in schema.get("required", [])) != is_input:
                yield f"{subject}.{field}", "optional" if is_input else "required"
        if is_input and "properties" in schema and schema.get("additionalProperties") is not False:
            yield subject, "other-fields"
        for key in ("items", "additionalProperties"):
            if isinstance(schema.get(key), dict):
                yield from self.facts(f"{subject}[]", schema[key], is_input)


def openapi():
    document = json.loads(printed("openapi"))
    schemas = Schemas("openapi", document)
    # The bodies of events are the publishers'. Recadero passes them on unchanged.
    event_types = json.loads(printed("asyncapi"))["channels"]["events"]["messages"]
    for path, item in (document["paths"] | document.get("webhooks", {})).items():
        # Recadero sends the request of a webhook.
        is_route = path.startswith("/")
        for method, operation in item.items():
            subject = f"openapi {method.upper()} {path}"
            yield subject, operation.get("operationId", "operation")
            for parameter in map(schemas.resolve, operation.get("parameters", [])):
                yield subject, f"{parameter['in']}={parameter['name']}"
                if is_route and parameter["in"] == "query":
                    yield from schemas.facts(f"{subject} ?{parameter['name']}", parameter["schema"], True)
            if path not in event_types:
                for content in operation.get("requestBody", {}).get("content", {}).values():
                    yield from schemas.facts(f"{subject} body", content.get("schema", {}), is_route)
            if is_route and not operation.get("requestBody", {}).get("required"):
                yield subject, "without-body"
            for status, response in operation["responses"].items():
                yield subject, status
                yield from ((subject, f"{status}={header}") for header in response.get("headers", {}))
                for media_type, content in response.get("content", {}).items():
                    of = "openapi errors" if "problem" in media_type else f"{subject} {status}"
                    yield from schemas.facts(of, content.get("schema", {}), False)


def leaves(subject, value):
    """Lists the values in a part of a document, except its prose."""
    for key, part in value.items():
        if key in PROSE:
            continue
        if isinstance(part, dict):
            yield subject, key
            if "$ref" not in part:
                yield from leaves(f"{subject}.{key}", part)
        else:
            yield from ((subject, f"{key}={one}") for one in (part if isinstance(part, list) else [part]))


def asyncapi():
    document = json.loads(printed("asyncapi"))
    schemas = Schemas("asyncapi", document)
    for part in ("channels", "operations"):
        yield from leaves(f"asyncapi {part}", document[part])
    for name, message in document["components"]["messages"].items():
        is_input = name in document["channels"]["events"]["messages"]
        yield from ((f"asyncapi {name}", key) for key in message.get("x-amqp-properties", {}))
        for part in ("headers",) if is_input else ("headers", "payload"):
            yield from schemas.facts(f"asyncapi {name} {part}", message.get(part, {}), is_input)


def commands(*command):
    text, subject = printed(*command, "--help"), " ".join(("recadero", *command))
    yield subject, "command"
    if "`recadero serve --help` lists" in text:
        of_serve = printed("serve", "--help")
        # This fails if the command does not know one of the flags.
        printed(*command, *(f"{flag}=x" for flag in re.findall(r"^ {6}(--[\w-]+) ", of_serve, re.M)), "--help")
        text += of_serve[of_serve.index("\nOptions:") :]
    for block in re.split(r"\n(?= +(?:-\w, )?--[\w-]+)", text)[1:]:
        short, flag = re.match(r" +(?:(-\w), )?(--[\w-]+)", block).groups()
        words = " ".join(block.split())
        yield from ((subject, name) for name in (short, flag) if name)
        yield from ((subject, name) for name in re.findall(r"\[(?:env|or from a file): (\w+)", words))
        yield from ((subject, name) for name in re.findall(r"\[alias: (--[\w-]+)", words))
        for values in re.findall(r"\[possible values: ([^\]]+)\]", words):
            yield from ((subject, f"{flag}={value}") for value in values.split(", "))
    if "<COMMAND>" in text:
        listed = text.partition("\nUsage:")[2].partition("\nOptions:")[0]
        for name in set(re.findall(r"^  ([a-z]+) ", listed, re.M)) - {"help"}:
            yield from commands(*command, name)


def metrics(tree):
    """Runs the service until it reports every metric of its contract."""
    documents = "".join(path.read_text(encoding="utf-8") for path in tree.glob("docs/**/*.md"))
    # The table's second column depends on the release.
    table = "".join(re.findall(r"^\| metric \| (?:labels|type) \|.*\n((?:\|.*\n)+)", documents, re.M))
    names = [name for cell in re.findall(r"^\| ([^|]+)", table, re.M) for name in re.findall(r"`(\w+)`", cell)]
    assert names, f"{tree} has no table of metrics"

    def complete():
        text = get(site.url("ops", "/metrics"))
        return all(re.search(rf"^# TYPE (recadero_)?{name} ", text, re.M) for name in names) and text

    with Site(watched=False) as site:
        site.api("GET", "/v1/workspaces")
        text = until("all metrics", complete)
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", text, re.M):
        yield f"metric {name}", kind
    for name, labels in re.findall(r"^(\w+?)(?:_bucket|_sum|_count)?\{(.*)\} ", text, re.M):
        for label, value in re.findall(r'(\w+)="([^"]*)"', labels):
            yield f"metric {name}", label
            if label not in ("version", "le"):
                yield f"metric {name} {label}", value or '""'


def log_fields(tree):
    """Finds the fields in the source, because most lines are written only if something fails."""
    for path in [*tree.glob("src/**/*.rs"), *tree.glob("crates/*/src/**/*.rs")]:
        if "tests" in path.relative_to(tree).with_suffix("").parts:
            continue
        for call in LOG_CALL.findall(path.read_text(encoding="utf-8").partition("#[cfg(test)]\nmod tests {")[0]):
            call = re.sub(r'"(?:[^"\\]|\\.)*"', '""', call, flags=re.S)
            while (flat := re.sub(r"\([^()]*\)", "", call)) != call:
                call = flat
            for field in re.findall(r"(?:^|,)\s*[%?]?(\w+)\s*(?=[,=])", call.partition(")")[0]):
                if field in SHOWN_LOG_FIELDS:
                    yield "log fields", field


def chart_values(tree):
    return yaml.safe_load((tree / CHART / "values.yaml").read_text(encoding="utf-8"))


def keys(subject, values):
    for key, value in values.items():
        yield subject, key
        if isinstance(value, dict):
            yield from keys(f"{subject}.{key}", value)


def alerts(tree):
    groups = yaml.safe_load((tree / ALERTS).read_text(encoding="utf-8"))["groups"]
    for rule in (rule for group in groups for rule in group["rules"]):
        yield ("alerts", rule["alert"]) if "alert" in rule else ("recorded series", rule["record"])


def surface(tree):
    """Returns the surface of the binary and its source tree, as a set of (subject, item)."""
    of_chart = keys("chart values", chart_values(tree))
    return {*openapi(), *asyncapi(), *commands(), *metrics(tree), *log_fields(tree), *alerts(tree), *of_chart}


def to_text(facts):
    items = defaultdict(list)
    for subject, item in sorted(facts):
        assert " " not in item, (subject, item)
        items[subject].append(item)
    return "".join(f"{subject}: {' '.join(of_subject)}\n" for subject, of_subject in items.items())


def from_text(text):
    """Parses what `to_text` writes."""
    lines = [line.split(": ") for line in text.splitlines()]
    return {(subject, item) for subject, items in lines for item in items.split()}


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print(to_text(surface(Path(sys.argv[1]))), end="")


if __name__ == "__main__":
    main()
