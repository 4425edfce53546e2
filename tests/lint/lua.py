"""Runs luacheck on the Lua files that are named as arguments. `tests/lint/run lua` calls it.

A file is only a part of a script: its directives define further names (see crates/redis/src/scripts.rs). Each directive
is replaced by a comment that declares these names to luacheck, so the line numbers stay as they are.
"""

import re
import subprocess
import sys
from pathlib import Path

SOURCE = Path("crates/redis/src")
SCHEMA = "".join(path.read_text() for path in [SOURCE / "schema.rs", *sorted(SOURCE.glob("schema/*.rs"))])

# How the environment of a script differs from Lua 5.1, on all supported servers.
ADDED_BY_REDIS = """
    bit cjson cmsgpack struct.pack struct.size struct.unpack
    redis.call redis.pcall redis.error_reply redis.status_reply redis.sha1hex redis.setresp redis.acl_check_cmd
    redis.log redis.LOG_DEBUG redis.LOG_VERBOSE redis.LOG_NOTICE redis.LOG_WARNING
""".split()
REMOVED_BY_REDIS = "arg debug dofile getfenv io loadfile module newproxy os package print require setfenv".split()

DECLARATIONS = "".join(path.read_text() for path in sorted(SOURCE.glob("*/scripts.rs")))
INCLUDES = re.findall(r'^    "(\w+/\w+)",$', (SOURCE / "scripts/assembly.rs").read_text(), re.MULTILINE)

KEY_FUNCTIONS = ["new_partition", "new_workspace", "new_endpoint", "new_lane"]


def top_level_locals(text):
    functions = re.findall(r"^local function (\w+)", text, re.MULTILINE)
    lists = re.findall(r"^local (?!function )(\w+(?:, \w+)*)", text, re.MULTILINE)
    return functions + [name for names in lists for name in names.split(", ")]


def constants_of_enum(name, variants):
    return [(name + re.sub("([A-Z])", r"_\1", variant)).upper() for variant in re.findall(r"(\w+) =", variants)]


def generated_names():
    """The names that any file can use. `recadero scripts` fails if a script uses one that its declaration lacks."""
    structs = re.findall(r"struct (\w+Reply)", DECLARATIONS)
    replies = [re.sub(r"(?<=.)([A-Z])", r"_\1", name).lower() for name in structs]
    enums = re.findall(r'enum \w+ as "(\w+)" {(.*?)}', DECLARATIONS, re.DOTALL)
    codes = [name for enum in enums for name in constants_of_enum(*enum)]
    return ["context", "used_fields_of_policy", *KEY_FUNCTIONS, *replies, *codes]


def names_of_record(record):
    """The names that `schema::lua_definition` or `schema::lua_codes` defines."""
    enum = re.search(rf'enum \w+ as "{record}" {{(.*?)}}', SCHEMA, re.DOTALL)
    if enum:
        return constants_of_enum(record, enum[1])
    struct = re.search(rf'struct (\w+)\S* as "{record}"', SCHEMA)
    if not struct:
        sys.exit(f"tests/lint/lua.py: the schema has no record {record}")
    inline = [f"fields_of_{record}", f"with_{record}"]
    own = "whole" if f"stored::<{struct[1]}>" in SCHEMA else "make"
    return [f"read_{record}", f"pack_{record}", f"{own}_{record}", *inline]


def names_of_directive(line, included):
    """The names that a line provides, if it is a directive. `included` has the files that were inserted already."""
    directive, *words = line.split(" ")
    if directive == "--@constants":
        return words
    if directive == "--@keys":
        return [f"{words[0]}_{key}".upper() for key in words[1:]]
    if directive == "--@records":
        return [name for record in words for name in names_of_record(record)]
    if directive == "--@include":
        return [name for include in words for name in names_of_include(include, included)]
    return []


def names_of_include(include, included):
    if include in included:
        return []
    included.add(include)
    text = (SOURCE / f"{include}.lua").read_text()
    inherited = [name for line in text.splitlines() for name in names_of_directive(line, included)]
    return inherited + top_level_locals(text)


def text_for_luacheck(path):
    text = path.read_text()
    included = set()
    lines = []
    for line in text.splitlines():
        names = names_of_directive(line, included)
        lines.append(f"-- luacheck: globals {' '.join(names)}" if names else line)
    if f"{path.parent.name}/{path.stem}" in INCLUDES and top_level_locals(text):
        # Other files use them.
        lines.append(f"return {', '.join(top_level_locals(text))}")
    return "\n".join(lines) + "\n"


def passes(path):
    command = ["luacheck", "-", "--filename", str(path), "--no-config", "--formatter", "plain", "--codes"]
    command += ["--no-max-line-length", "--std", "lua51", "--globals", "KEYS", "ARGV", "args"]
    command += ["--read-globals", *ADDED_BY_REDIS, *generated_names(), "--not-globals", *REMOVED_BY_REDIS]
    return subprocess.run(command, input=text_for_luacheck(path), text=True).returncode == 0


if __name__ == "__main__":
    results = [passes(Path(argument)) for argument in sys.argv[1:]]
    sys.exit(0 if all(results) else 1)
