"""Every release is recorded, and a failed comparison is waived only by an entry of the changelog."""

import re
import tomllib

import pytest

from tests.released import changes
from tests.released.gate import is_gate_test
from tests.released.history import DATA, LAST, RECORDS, RELEASES, ROOT, VERSIONS
from tests.released.kinds import KEPT_FOREVER
from tests.test_changelog import ACTIONS, bullets, sections
from tests.test_changelog import RELEASES as CHANGELOG

GATE = (
    "test_kept.py",
    "test_kinds.py",
    "test_kit.py",
    "test_messages.py",
    "test_network.py",
    "test_records.py",
    "test_stored.py",
    "results/test_commands.py",
    "results/test_methods.py",
    "programs/test_catalog.py",
    "programs/test_last.py",
)


def test_every_deliberate_break_names_an_action_in_the_changelog():
    newest = next(iter(CHANGELOG.values()))
    actions = [" ".join(bullet.split()) for bullet in bullets(dict(sections(newest, "###"))[ACTIONS])]
    unnamed = [change for change in changes.listed() if not any(action.startswith(f"- **{change.entry}") for action in actions)]
    assert unnamed == []


def test_every_earlier_version_of_the_changelog_is_recorded():
    _, *earlier = CHANGELOG
    assert list(reversed(VERSIONS.values())) == earlier
    assert sorted(folder.name for folder in RECORDS.iterdir()) == sorted(RELEASES)


def test_earlier_releases_keep_only_what_they_stored():
    for release in RELEASES[:-1]:
        assert {path.stem for path in (RECORDS / release).iterdir()} == KEPT_FOREVER
    assert [path.name for path in DATA.glob("*-programs.*")] == [f"{LAST}-programs.tar.xz"]


@pytest.mark.parametrize("file", GATE)
def test_comparisons_stay_in_the_gate(file):
    path = f"tests/released/{file}"
    names = re.findall(r"^def (test_\w+)", (ROOT / path).read_text(), re.MULTILINE)
    assert names
    assert not [name for name in names if not is_gate_test(f"{path}::{name}")]


def test_no_comparison_is_skipped_or_expected_to_fail():
    assert "tests/released" not in str(tomllib.loads((ROOT / "tests/skips.toml").read_text()))
    waiver = re.compile(r"\b(pytest|mark)\.(skip|xfail|importorskip)")
    assert not [path.name for path in RECORDS.parent.rglob("*.py") if waiver.search(path.read_text())]
