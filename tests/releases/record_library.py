"""Records the library of a release as Rust that uses each documented item. tests/releases/main.rs compiles it.

In a checkout of the release, run:

    RUSTC_BOOTSTRAP=1 RUSTDOCFLAGS='-Zunstable-options --output-format json' cargo doc --workspace --lib --no-deps

Then, in this checkout:

    python3 tests/releases/record_library.py RELEASE/target/doc > tests/releases/COMMIT/library.rs

The JSON is that of Rust 1.95. Only recording needs it.
"""

import json
import re
import sys
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Json = dict[str, Any]
# Where an item is defined, and its kind. It is the same in the JSON of every crate.
Key = tuple[tuple[str, ...], str]

FACADE = "recadero"
HEADER = "//! Written by tests/releases/record_library.py. Never edit it.\n\nuse recadero as r;\nuse super::any;\n"
STANDARD = {"std", "core", "alloc"}
# Traits that the compiler implements, and that no program names.
IGNORED_TRAITS = {"Freeze", "StructuralPartialEq", "Unpin", "UnsafeUnpin", "UnwindSafe", "RefUnwindSafe"}
# Public paths of other crates' items, by the beginning of their definitions' paths. The default is the crate's root.
FOREIGN_MODULES = {
    "amq_protocol": "lapin",
    "axum::extract": "axum::extract",
    "axum::routing": "axum",
    "axum_core::body": "axum::body",
    "axum_core::extract": "axum::extract",
    "axum_core::response": "axum::response",
    "clap_builder": "clap",
    "core::sync::atomic": "std::sync::atomic",
    "futures_core": "futures_util",
    "rustls::crypto::signer": "rustls::sign",
    "rustls_pki_types": "rustls::pki_types",
    "serde_core": "serde",
    "serde_core::de::DeserializeOwned": "serde::de",
    "tokio::net": "tokio::net",
    "tokio::sync": "tokio::sync",
    "tokio::sync::mpsc": "tokio::sync::mpsc",
    "tokio::time": "tokio::time",
    "tokio_util::sync": "tokio_util::sync",
    "tracing_subscriber::filter": "tracing_subscriber::filter",
    "tracing_subscriber::util": "tracing_subscriber::util",
    "utoipa::openapi": "utoipa::openapi",
}
# A name in a recorded line, before it is known whether it can be imported.
NAME = re.compile("«(.+?)»")
ITEM_ID = re.compile(r'"id": (\d+)')


class Library:
    """The crates of a release, and the paths under which the facade exports their items."""

    def __init__(self, directory: Path) -> None:
        self.crates: dict[str, Json] = {
            path.stem: json.loads(path.read_text(encoding="utf-8")) for path in directory.glob(f"{FACADE}*.json")
        }
        self.items: dict[Key, Json] = {}
        for name, crate in self.crates.items():
            for item_id, summary in crate["paths"].items():
                if summary["crate_id"] == 0 and item_id in crate["index"]:
                    self.items[self.key(name, item_id)] = crate["index"][item_id]
        self.paths: dict[Key, str] = {}
        self.modules: dict[str, set[str]] = {}
        pending: list[tuple[str, Key]] = [("r", ((FACADE,), "module"))]
        for path, module in pending:
            members = dict(self.members(module))
            pending += [(f"{path}::{name}", key) for (name, _), key in members.items() if key[1] == "module"]
            self.modules[path] = {name for name, kind in members if kind != "module"}
            for (name, _), key in members.items():
                self.paths.setdefault(key, f"{path}::{name}")

    def key(self, crate: str, item_id: int | str) -> Key:
        summary = self.crates[crate]["paths"].get(str(item_id), {"path": [crate], "kind": "hidden"})
        return tuple(summary["path"]), summary["kind"]

    def members(self, module: Key) -> Iterator[tuple[tuple[str, str], Key]]:
        """Lists the names and kinds of a module's documented items. Those of `*` come first, as others shadow them."""
        crate = module[0][0]
        index = self.crates[crate]["index"]
        children = [index[str(child)] for child in self.items[module]["inner"]["module"]["items"]]
        for child in sorted(children, key=lambda child: not child["inner"].get("use", {}).get("is_glob")):
            use = child["inner"].get("use")
            key = self.key(crate, use["id"] if use else child["id"])
            if key not in self.items and key[0][0] in self.crates:
                continue
            if use and use["is_glob"]:
                yield from self.members(key)
            else:
                yield ((use or child)["name"], key[1]), key

    def public_path(self, key: Key) -> str | None:
        path = key[0]
        if path[0] in self.crates:
            return self.paths.get(key)
        prefixes = ("::".join(path[:length]) for length in range(len(path), 0, -1))
        default = f"std::{path[1]}" if path[0] in STANDARD else path[0]
        module = next((FOREIGN_MODULES[prefix] for prefix in prefixes if prefix in FOREIGN_MODULES), default)
        return f"{module}::{path[-1]}"


class Unnameable(Exception):
    """A program cannot write this type or trait."""


class Writer:
    """Writes the checks of one item."""

    def __init__(self, library: Library, key: Key) -> None:
        self.library, self.key, self.crate = library, key, key[0][0]
        self.self_type = ""
        # Whether the check is in a generic function, which declares the lifetimes.
        self.is_generic = False
        # The bounds of the arguments that are `impl Trait`.
        self.anonymous: list[str] = []

    def item(self, item_id: int) -> Json:
        found: Json = self.library.crates[self.crate]["index"][str(item_id)]
        return found

    def lifetime(self, name: str | None) -> str:
        return name if name and (self.is_generic or name == "'static") else "'_"

    def path(self, path: Json, *bindings: str) -> str:
        name = self.library.public_path(self.library.key(self.crate, path["id"]))
        if not name:
            raise Unnameable
        arguments = path["args"] or {}
        if function := arguments.get("parenthesized"):
            return f"«{name}»{self.signature(function['inputs'], function['output'])}"
        angled = arguments.get("angle_bracketed", {"args": [], "constraints": []})
        parts = [self.type(a["type"]) if "type" in a else self.lifetime(a["lifetime"]) for a in angled["args"]]
        parts += [f"{c['name']} = {self.type(c['binding']['equality']['type'])}" for c in angled["constraints"]]
        return f"«{name}»{enclosed([*parts, *bindings])}"

    def signature(self, inputs: list[Json], output: Json | None) -> str:
        return f"({', '.join(map(self.type, inputs))})" + (f" -> {self.type(output)}" if output else "")

    def bounds(self, bounds: list[Json]) -> str:
        traits = [bound["trait_bound"] for bound in bounds if "trait_bound" in bound]
        parts = [("?" if trait["modifier"] == "maybe" else "") + self.path(trait["trait"]) for trait in traits]
        return " + ".join(parts + [bound["outlives"] for bound in bounds if bound.get("outlives") == "'static"])

    def type(self, of: Json) -> str:
        """Writes a type, with `_` for the parts that a program cannot write."""
        [(kind, value)] = of.items()
        try:
            match kind:
                case "resolved_path":
                    return self.path(value)
                case "primitive" | "generic":
                    return self.self_type if value == "Self" else str(value)
                case "tuple":
                    return f"({', '.join(map(self.type, value))}{',' if len(value) == 1 else ''})"
                case "slice":
                    return f"[{self.type(value)}]"
                case "array" if value["len"].isdigit():
                    return f"[{self.type(value['type'])}; {value['len']}]"
                case "borrowed_ref":
                    lifetime = f"{self.lifetime(value['lifetime'])} ".removeprefix("'_ ")
                    return f"&{lifetime}{'mut ' if value['is_mutable'] else ''}{self.type(value['type'])}"
                case "dyn_trait":
                    traits = [self.path(trait["trait"]) for trait in value["traits"]]
                    return f"dyn {traits[0]}" if len(traits) == 1 else f"(dyn {' + '.join(traits)})"
                case "function_pointer":
                    return "fn" + self.signature([of for _, of in value["sig"]["inputs"]], value["sig"]["output"])
                case "impl_trait":
                    self.anonymous.append(self.bounds(value))
                    return f"I{len(self.anonymous)}"
        except Unnameable:
            pass
        return "_"

    def scoped(self, check: str, *generics: Json) -> str:
        """Puts a check into a function that declares its generic parameters, if it has any."""
        if not self.is_generic:
            return check
        parameters = [p for one in generics for p in one["params"] if not p["name"].startswith("impl ")]
        types = {p["name"]: p["kind"]["type"]["bounds"] for p in parameters if "type" in p["kind"]}
        names = [p["name"] for p in parameters if "lifetime" in p["kind"]] + list(types)
        names += [f"I{number}: {bounds}" for number, bounds in enumerate(self.anonymous, 1)]
        clauses = [f"{name}: {self.bounds(bounds)}" for name, bounds in types.items() if bounds]
        conditions = [p for one in generics for p in one["where_predicates"]]
        predicates = [p["bound_predicate"] for p in conditions if "bound_predicate" in p]
        clauses += [f"{self.type(p['type'])}: {self.bounds(p['bounds'])}" for p in predicates]
        where = f" where {', '.join(clauses)}" if clauses else ""
        return f"{{ async fn f{enclosed(names)}(){where} {{ {check} }} }}"

    def enter(self, *generics: Json) -> None:
        self.is_generic = any("type" in parameter["kind"] for one in generics for parameter in one["params"])
        self.anonymous = []

    def call(self, callee: str, function: Json) -> str:
        arguments = ", ".join(self.type(of) for _, of in function["sig"]["inputs"])
        output, how = function["sig"]["output"], "awaits" if function["header"]["is_async"] else "call"
        if any(parameter["name"] == "'async_trait" for parameter in function["generics"]["params"]):
            future = first_argument(first_argument(output))["dyn_trait"]["traits"][0]["trait"]
            output, how = future["args"]["angle_bracketed"]["constraints"][0]["binding"]["equality"]["type"], "awaits"
        known = len(self.anonymous)
        if output and "impl_trait" in output:
            result = f"dyn {self.bounds(output['impl_trait'])}"
            how = "opaque" if how == "call" else how
        else:
            result = self.type(output) if output else "()"
        del self.anonymous[known:]
        result = re.sub(r"\bI\d\b", "_", result) if "impl_trait" in json.dumps(output) else result
        return f"{how}!({callee}, ({arguments}) -> {result});"

    def constant(self, name: str, of: Json) -> str:
        # A list of all values grows with them.
        if "array" in of:
            return f"let _: &[{self.type(of['array']['type'])}] = &{name};"
        return f"let _: {self.type(of)} = {name};"

    def fields(self, ids: list[int | None]) -> str:
        fields = [self.item(field) for field in ids if field is not None]
        return ", ".join(f"{identifier(f['name'])}: {self.type(f['inner']['struct_field'])}" for f in fields)

    def checks(self) -> Iterator[str]:
        item = self.library.items[self.key]
        [(kind, inner)] = item["inner"].items()
        name = f"«{self.library.paths[self.key]}»"
        if kind in ("constant", "static"):
            yield self.constant(name, inner["type"])
            return
        generics = inner["generics"]
        self.enter(generics)
        parameters = [p["name"] if "type" in p["kind"] else self.lifetime(p["name"]) for p in generics["params"]]
        self.self_type = name + enclosed(parameters)
        if kind == "function":
            yield self.scoped(self.call(name, inner), generics)
        elif kind == "type_alias":
            yield self.scoped(f"let _: {self.self_type} = any::<{self.type(inner['type'])}>();", generics)
        elif kind == "trait":
            yield from self.trait(name, inner)
        else:
            shape = self.structure(name, item) if kind == "struct" else self.variants(name, item)
            if text := " ".join(shape):
                yield self.scoped(text, generics)
            yield from self.implementations([self.item(one)["inner"]["impl"] for one in inner["impls"]])

    def structure(self, name: str, item: Json) -> Iterator[str]:
        kind = item["inner"]["struct"]["kind"]
        if kind == "unit":
            yield f"let _ = {name};"
            return
        ids = kind["tuple"] if "tuple" in kind else kind["plain"]["fields"]
        if fields := self.fields(ids):
            yield f"fields!({self.self_type} {{ {fields} }});"
        is_open = None not in ids and not kind.get("plain", {}).get("has_stripped_fields")
        if is_open and "non_exhaustive" not in item["attrs"]:
            yield f"let _: {self.self_type} = {self.literal(name, ids)};"

    def literal(self, name: str, ids: list[int]) -> str:
        """Builds a struct or a variant from all its fields. This stops compiling if it gains one."""
        return f"literal!({name} {{ {' '.join(identifier(self.item(field)['name']) for field in ids)} }})"

    def variants(self, name: str, item: Json) -> Iterator[str]:
        enum = item["inner"]["enum"]
        if not enum["has_stripped_variants"] and "non_exhaustive" not in item["attrs"]:
            names = " ".join(self.item(variant)["name"] for variant in enum["variants"])
            yield f"exhaustive!({self.self_type}, {name}: {names});"
        units = []
        for variant in map(self.item, enum["variants"]):
            kind = variant["inner"]["variant"]["kind"]
            if kind == "plain":
                units.append(variant["name"])
            elif "tuple" in kind:
                types = ", ".join(self.type(self.item(field)["inner"]["struct_field"]) for field in kind["tuple"])
                yield f"call!({name}::{variant['name']}, ({types}) -> {self.self_type});"
            else:
                yield f"variant!({name}::{variant['name']} {{ {self.fields(kind['struct']['fields'])} }});"
                if not kind["struct"]["has_stripped_fields"] and "non_exhaustive" not in variant["attrs"]:
                    literal = self.literal(f"{name}::{variant['name']}", kind["struct"]["fields"])
                    yield f"let _: {self.self_type} = {literal};"
        if units:
            yield f"units!({self.self_type}: {' '.join(units)});"

    def members(self, owner: str, ids: list[int], generics: Json) -> Iterator[str]:
        for member in map(self.item, ids):
            name = f"{owner}::{identifier(member['name'])}"
            if function := member["inner"].get("function"):
                self.enter(generics, function["generics"])
                yield self.scoped(self.call(name, function), generics, function["generics"])
            elif constant := member["inner"].get("assoc_const"):
                self.enter(generics)
                yield self.scoped(self.constant(name, constant["type"]), generics)

    def trait(self, name: str, trait: Json) -> Iterator[str]:
        bound = {"trait": {"id": self.library.items[self.key]["id"], "args": None}, "modifier": "none"}
        implementor = {"name": "This", "kind": {"type": {"bounds": [{"trait_bound": bound}]}}}
        is_object = trait["is_dyn_compatible"]
        generics = {"params": [] if is_object else [implementor], "where_predicates": []}
        self.self_type = f"dyn {name}" if is_object else "This"
        self.enter(generics)
        if trait["bounds"]:
            yield self.scoped(f"implements!({self.self_type}: {self.bounds(trait['bounds'])});", generics)
        yield from self.members(name, trait["items"], generics)
        # Implementations for the crate's own types are listed with the types.
        implementations = [self.item(one)["inner"]["impl"] for one in trait["implementations"]]
        yield from self.implementations([one for one in implementations if not self.is_own(one["for"])])

    def is_own(self, of: Json) -> bool:
        return "resolved_path" in of and self.library.key(self.crate, of["resolved_path"]["id"])[0][0] == self.crate

    def implementor(self, of: Json) -> str:
        """Writes a type. If a program cannot write all of it, an alias may name it."""
        written = self.type(of)
        if "<_>" not in written:
            return written
        for key, path in self.library.paths.items():
            if key[1] == "type_alias" and key[0][0] == self.crate:
                target = self.library.items[key]["inner"]["type_alias"]["type"]
                if ITEM_ID.findall(json.dumps(target)) == ITEM_ID.findall(json.dumps(of)):
                    return f"«{path}»"
        return written

    def implementations(self, implementations: list[Json]) -> Iterator[str]:
        traits = defaultdict(list)
        for one in implementations:
            if one["blanket_impl"] or one["is_negative"]:
                continue
            self.enter(one["generics"])
            self.self_type = self.implementor(one["for"])
            if "<_>" in self.self_type:
                continue
            if not one["trait"]:
                yield from self.members(f"<{self.self_type}>", one["items"], one["generics"])
            elif (bound := self.implemented(one)) and not re.search(r"\b_\b(?<!'_)", self.self_type + bound):
                if self.is_generic:
                    yield self.scoped(f"implements!({self.self_type}: {bound});", one["generics"])
                else:
                    traits[self.self_type].append(bound)
        for implementor, bounds in traits.items():
            yield f"implements!({implementor}: {' + '.join(sorted(bounds))});"

    def implemented(self, implementation: Json) -> str | None:
        """Writes the trait of an implementation as a bound."""
        path = self.library.key(self.crate, implementation["trait"]["id"])[0]
        if path[-1] in IGNORED_TRAITS or any(part.startswith("__") for part in path):
            return None
        members = map(self.item, implementation["items"])
        types = {one["name"]: one["inner"]["assoc_type"]["type"] for one in members if "assoc_type" in one["inner"]}
        try:
            bound = self.path(implementation["trait"], *(f"{name} = {self.type(of)}" for name, of in types.items()))
        except Unnameable:
            return None
        return re.sub(r"'\w+", "'static", re.sub(r"&(?!')", "&'static ", bound))


def enclosed(parts: list[str]) -> str:
    return f"<{', '.join(parts)}>" if parts else ""


def identifier(name: str) -> str:
    return f"r#{name}" if name in ("type", "match", "ref") else name


def first_argument(of: Json) -> Json:
    argument: Json = of["resolved_path"]["args"]["angle_bracketed"]["args"][0]["type"]
    return argument


def record(library: Library) -> str:
    checks: dict[str, list[str]] = defaultdict(list)
    for key, path in sorted(library.paths.items(), key=lambda pair: pair[1]):
        if key[1] != "module" and key in library.items:
            checks[split(path)[0]] += Writer(library, key).checks()

    # A name with only one meaning is imported for the whole file. Others are short only in their own module.
    used = {path for lines in checks.values() for line in lines for path in NAME.findall(line)}
    meanings = Counter(split(path)[1] for path in used | set(library.paths.values()))
    imported = {path for path in used if meanings[split(path)[1]] == 1}
    imports: dict[str, set[str]] = defaultdict(set)
    blocks = []
    for module, names in sorted(library.modules.items()):
        text = "".join(f"{line}\n" for line in checks[module])
        for path in set(NAME.findall(text)):
            parent, name = split(path)
            is_short = parent == module or (path in imported and name not in names)
            text = text.replace(f"«{path}»", name if is_short else path)
            if is_short and parent != module:
                imports[parent].add(name)
        blocks.append(f"{{ {use(module, names)}{text}}}\n")
    head = "".join(use(module, names) for module, names in sorted(imports.items()))
    return f"{HEADER}{head}\nasync fn library() {{\n{''.join(blocks)}}}\n"


def split(path: str) -> tuple[str, str]:
    module, _, name = path.rpartition("::")
    return module, name


def use(module: str, names: set[str]) -> str:
    return f"use {module}::{{{', '.join(sorted(names))}}};\n"


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print(record(Library(Path(sys.argv[1]))), end="")


if __name__ == "__main__":
    main()
