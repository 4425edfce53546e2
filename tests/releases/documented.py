"""Checks that the library documents exactly the items in documented.txt. Each of them is a promise.

    cargo doc --workspace --no-deps --features testing
    python3 tests/releases/documented.py target/doc

The facade exports whole modules, so an item that is public only for another crate would become a promise by accident.
This reads the names of rustdoc's pages and anchors. Links depend on them, so they are stable, unlike its JSON.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

LIST = Path(__file__).with_name("documented.txt")
# An entry on a module's page: an item of its own, or one that is documented elsewhere.
ENTRY = re.compile(r'<dt(?: id="reexport\.(\w+)")?>(.*?)</dt>')
LINK = re.compile(r'href="([^"]+)"')
# A whole crate has a link only if it was documented first.
CRATE = re.compile(r"pub use (recadero_\w+)[ ;]")
MEMBER = re.compile(r'id="(?:method|tymethod|variant|structfield|associatedconstant|associatedtype)\.([\w.]+)')
# From here on, a page lists what other types and traits define.
INHERITED = re.compile(r'id="(?:deref-methods|(?:trait|synthetic|blanket)-implementations|foreign-impls|implementors)')


def documented(path: str, page: Path, top: Path) -> Iterator[str]:
    """Lists the item of a page, with its members or the items in it."""
    yield path
    if not page.is_file():
        return
    html = page.read_text(encoding="utf-8")
    if page.name != "index.html":
        members = MEMBER.findall(INHERITED.split(html)[0])
        yield from (f"{path} {member.replace('.field.', '.')}" for member in members)
        return
    for exported_as, entry in ENTRY.findall(html):
        crate = CRATE.search(entry)
        target = top / crate[1] / "index.html" if crate else page.parent / LINK.findall(entry)[0]
        own_name = target.parent.name if target.name == "index.html" else target.stem.partition(".")[2]
        yield from documented(f"{path}::{exported_as or own_name}", target, top)


def listed() -> Iterator[str]:
    for line in LIST.read_text(encoding="utf-8").splitlines():
        if line and not line.startswith("#"):
            path, *members = line.split()
            yield from (path, *(f"{path} {member}" for member in members))


def main() -> None:
    if len(sys.argv) != 2 or not (index := Path(sys.argv[1], "recadero/index.html")).is_file():
        sys.exit(__doc__)
    found = set(documented("recadero", index, Path(sys.argv[1])))
    promised = set(listed())
    for item in sorted(found - promised):
        print(f"{item}: new. Make it pub(crate) or #[doc(hidden)], or promise it in tests/releases/{LIST.name}")
    for item in sorted(promised - found):
        print(f"{item}: promised, but not documented. Restore it, or export it at this path")
    sys.exit(found != promised)


if __name__ == "__main__":
    main()
