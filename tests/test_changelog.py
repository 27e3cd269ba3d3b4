"""Keeps each release of the changelog in the same shape."""

import re
import tomllib
from pathlib import Path

import pytest

ROOT = Path(__file__).parent.parent
ACTIONS = "Changes that need action"
CHECKLIST = "Upgrading from "
"""The start of the heading of an optional first part, which ends with the preceding release."""
PARTS = ["Highlights", ACTIONS, "Added", "Fixed"]


def sections(text: str, marker: str) -> list[tuple[str, str]]:
    """Return the title and body of each heading that starts with `marker`."""
    pieces = re.split(rf"^{marker} (.+)\n", text, flags=re.MULTILINE)
    return list(zip(pieces[1::2], pieces[2::2], strict=True))


def bullets(text: str) -> list[str]:
    return re.findall(r"^- .*(?:\n +.*)*", text, re.MULTILINE)


RELEASES = {title.split()[0]: body for title, body in sections((ROOT / "CHANGELOG.md").read_text(), "##")}


def test_changelog_and_versions_page_list_the_same_releases_from_the_current_one() -> None:
    listed = re.findall(r"^\|(\d+\.\d+\.\d+)[,|]", (ROOT / "docs/reference/versions.md").read_text().partition("\n## ")[0], re.MULTILINE)
    assert list(RELEASES) == listed
    assert listed[0] == tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]


@pytest.mark.parametrize("release", RELEASES)
def test_release_has_the_same_parts_in_order(release: str) -> None:
    parts = sections(RELEASES[release], "###")
    if parts[0][0].startswith(CHECKLIST):
        title, steps = parts.pop(0)
        releases = list(RELEASES)
        assert title == CHECKLIST + releases[releases.index(release) + 1]
        assert "\n1. " in steps, "number the steps"
    assert [title for title, _ in parts] == PARTS
    assert [title for title, body in parts if body.strip() != ("\n".join(bullets(body)) or "None.")] == [], "write bullets, or `None.`"


@pytest.mark.parametrize("release", RELEASES)
def test_each_change_that_needs_action_names_the_action(release: str) -> None:
    changes = bullets(dict(sections(RELEASES[release], "###"))[ACTIONS])
    assert [change for change in changes if not re.search(r"\*\*Action:\*\*\s+\S", change)] == []
