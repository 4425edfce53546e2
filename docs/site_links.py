"""A preprocessor of mdBook: makes the manual's links work on its site.

The pages are written to be read in the repository. A link to a file outside of docs leads to that file under
SOURCE_URL, and a link to README.md leads to the site's first page.
"""

import json
import os
import posixpath
import re
import sys
from typing import Any

SOURCE_URL = os.environ.get("SOURCE_URL", "https://docs.rs/crate/recadero/latest/source").rstrip("/")
LINK = re.compile(r"(?<=\]\()(?![a-z]+:|#)([^)\s#]+)")


def on_site(page: str, target: str) -> str:
    """Returns the target of a link on a page, which is given by its path in docs."""
    path = posixpath.normpath(posixpath.join("docs", posixpath.dirname(page), target))
    if not path.startswith("docs/"):
        return f"{SOURCE_URL}/{path}"
    return re.sub(r"README\.md$", "index.md", target)


def rewrite(items: list[Any]) -> None:
    for chapter in (item["Chapter"] for item in items if "Chapter" in item):
        pieces = LINK.split(chapter["content"])
        pieces[1::2] = [on_site(chapter["source_path"], target) for target in pieces[1::2]]
        chapter["content"] = "".join(pieces)
        rewrite(chapter["sub_items"])


def main() -> None:
    # mdBook first asks, with arguments, whether its renderer is supported.
    if len(sys.argv) == 1:
        _, book = json.load(sys.stdin)
        rewrite(book["items"])
        json.dump(book, sys.stdout)


if __name__ == "__main__":
    main()
