"""Checks the links between Markdown files, that every alert has a section in the runbook, and the table of lost events."""

import re
import subprocess
import unittest
from pathlib import PurePosixPath

from project import TOP, alerts, read


def documents():
    """Returns the text of all Markdown files that Git does not ignore, by path."""
    listed = subprocess.run(
        ["git", "-c", "safe.directory=*", "ls-files", "--cached", "--others", "--exclude-standard", "*.md"],
        cwd=TOP, check=True, capture_output=True, text=True,
    ).stdout.splitlines()
    return {path: read(path) for path in listed if (TOP / path).is_file()}


def prose(text):
    """Removes code, in which brackets and hashes have other meanings."""
    return re.sub(r"`[^`\n]*`", "code", re.sub(r"^(```|~~~).*?^\1", "", text, flags=re.M | re.S))


def anchors(text):
    """Returns the anchors that GitHub generates for the headings."""
    slugs = {}
    for heading in re.findall(r"^#{1,6} +(.+?) *#*$", re.sub(r"^```.*?^```", "", text, flags=re.M | re.S), re.M):
        heading = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading)
        slug = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
        slugs[slug] = slugs.get(slug, -1) + 1
        if slugs[slug]:
            slugs[f"{slug}-{slugs[slug]}"] = 0
    return set(slugs)


def broken_links(path, text, all_documents):
    """Yields a message for each broken link of a document."""
    for label, target in re.findall(r"\[([^\]]+)\]\(([^)\s]+)\)", prose(text)):
        if re.match(r"[a-z]+:", target):
            if not target.startswith("https://"):
                yield f"{path}: [{label}]({target}) is not https"
            continue
        file, _, anchor = target.partition("#")
        # Resolve `..` in the path.
        parts = []
        for part in (*PurePosixPath(path).parent.parts, *PurePosixPath(file).parts) if file else PurePosixPath(path).parts:
            parts.pop() if part == ".." and parts and parts[-1] != ".." else parts.append(part)
        linked = "/".join(parts)
        if ".." in parts:
            yield f"{path}: [{label}]({target}) leaves the repository"
        elif linked not in all_documents and not (TOP / linked).exists():
            yield f"{path}: [{label}]({target}): no such file"
        elif anchor and anchor not in anchors(all_documents.get(linked, "")):
            yield f"{path}: [{label}]({target}): no such heading"


class Documents(unittest.TestCase):
    def test_every_link_and_anchor_exists(self):
        all_documents = documents()
        self.assertIn("README.md", all_documents)
        broken = [line for path, text in all_documents.items() for line in broken_links(path, text, all_documents)]
        self.assertEqual(broken, [])

    def test_broken_links_are_found(self):
        all_documents = {"docs/a.md": "# One `x` & two\n[self](#one-x--two) [up](../README.md) `[no](nowhere)`"}
        self.assertEqual(list(broken_links("docs/a.md", all_documents["docs/a.md"], all_documents)), [])
        for wrong in ("[a](nowhere.md)", "[a](#three)", "[a](../../README.md)", "[a](http://example.com)"):
            self.assertEqual(len(list(broken_links("docs/a.md", wrong, all_documents))), 1, wrong)

    def test_the_index_lists_every_document(self):
        index = read("docs/SUMMARY.md")
        for path in documents():
            if path.startswith("docs/") and path not in ("docs/README.md", "docs/SUMMARY.md"):
                self.assertIn(f"]({path.removeprefix('docs/')})", index)

    def test_the_runbook_has_one_section_per_alert(self):
        sections = re.findall(r"^## (Recadero\w+)$", read("docs/runbook.md"), re.M)
        self.assertEqual(sections, [rule["alert"] for rule in alerts()])
        for rule in alerts():
            _, _, anchor = rule["annotations"]["runbook_url"].partition("docs/runbook.md#")
            self.assertIn(anchor, anchors(read("docs/runbook.md")))

    def test_the_table_of_lost_events_has_every_reason_for_a_drop_or_skip(self):
        table = "\n".join(re.findall(r"^\|.*", read("docs/operations/lost-events.md"), re.M))
        for metric in ("events_dropped_total", "events_skipped_total"):
            row = read("docs/reference/metrics.md").partition(f"| `recadero_{metric}` |")[2].partition("\n")[0]
            reasons = re.findall(r"`\w+`", row.partition("Label `reason`:")[2])
            self.assertTrue(reasons, metric)
            self.assertEqual([reason for reason in reasons if reason not in table], [], metric)

    def test_the_table_of_lost_events_names_only_existing_alerts_and_metrics(self):
        page = read("docs/operations/lost-events.md")
        self.assertEqual(set(re.findall(r"`(Recadero\w+)`", page)) - {rule["alert"] for rule in alerts()}, set())
        metrics = read("docs/reference/metrics.md")
        self.assertEqual([name for name in re.findall(r"`(\w+_total)`", page) if f"`recadero_{name}`" not in metrics], [])


if __name__ == "__main__":
    unittest.main()
