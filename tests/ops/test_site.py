"""Builds the manual with mdBook, and checks the links and the search of the site."""

import os
import subprocess
import tempfile
import unittest
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

from project import TOP

MDBOOK = TOP / "target/ops/bin/mdbook"
SOURCE_URL = "https://source.example/tree"


class Page(HTMLParser):
    def __init__(self, html):
        super().__init__()
        self.ids, self.links = set(), []
        self.feed(html)

    def handle_starttag(self, tag, attrs):
        attributes = dict(attrs)
        self.ids.add(attributes.get("id"))
        self.links += [attributes[name] for name in ("href", "src") if attributes.get(name)]


def broken_links(site):
    pages = {path: Page(path.read_text()) for path in site.rglob("*.html") if path.name != "404.html"}
    for path, page in pages.items():
        for link in page.links:
            url = urlsplit(link)
            if link.startswith(SOURCE_URL):
                is_found = (TOP / url.path.removeprefix("/tree/")).exists()
            else:
                target = (path.parent / unquote(url.path)).resolve() if url.path else path
                has_anchor = not url.fragment or target in pages and unquote(url.fragment) in pages[target].ids
                is_found = url.scheme or target.is_relative_to(site) and target.is_file() and has_anchor
            if not is_found:
                yield f"{path.relative_to(site)}: {link}"


@unittest.skipUnless(MDBOOK.exists(), "mdbook is missing")
class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        environment = os.environ | {"SOURCE_URL": SOURCE_URL}
        command = [MDBOOK, "build", "docs", "--dest-dir", cls.site]
        cls.log = subprocess.run(command, cwd=TOP, env=environment, check=True, capture_output=True, text=True).stderr

    def test_it_has_every_page_and_builds_without_warnings(self):
        self.assertNotIn("WARN", self.log)
        for path in (TOP / "docs").rglob("*.md"):
            page = path.relative_to(TOP / "docs").with_suffix(".html")
            if path.name not in ("README.md", "SUMMARY.md"):
                self.assertTrue((self.site / page).is_file(), f"add {path} to docs/SUMMARY.md")

    def test_every_link_and_anchor_exists(self):
        self.assertEqual(list(broken_links(self.site)), [])

    def test_broken_links_are_found(self):
        with tempfile.TemporaryDirectory() as folder:
            site = Path(folder).resolve()
            wrong = ["b.html", "#two", "a.html#two", "../a.html", f"{SOURCE_URL}/nothing.md"]
            links = "".join(f'<a href="{link}"></a>' for link in ["a.html#one", f"{SOURCE_URL}/README.md", *wrong])
            (site / "a.html").write_text(f'<h1 id="one"></h1>{links}')
            self.assertEqual(list(broken_links(site)), [f"a.html: {link}" for link in wrong])

    def test_the_search_knows_the_sections(self):
        (index,) = self.site.glob("searchindex*.js")
        self.assertIn("guides/failures.html#automatic-recovery", index.read_text())


if __name__ == "__main__":
    unittest.main()
