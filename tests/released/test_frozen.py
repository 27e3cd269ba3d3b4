"""A failed comparison cannot be waived by editing a record, by a skip, or by moving the test out of the gate."""

import re
import subprocess
import tomllib

import pytest

from tests.released import changes, frozen
from tests.released.kept import CHANGES, RECORDS, RELEASES, ROOT, SINCE_0_2, SINCE_0_3, SINCE_0_5, SINCE_0_8, VERSIONS

GATE = (
    "test_frozen.py",
    "test_kept.py",
    "test_kinds.py",
    "test_kit.py",
    "test_messages.py",
    "test_network.py",
    "results/test_commands.py",
    "results/test_methods.py",
    "programs/test_catalog.py",
    "programs/test_last.py",
)


def test_records_archives_and_past_changes_are_unedited():
    differing = sorted({line.split()[0] for line in set(frozen.current()) ^ set(frozen.listed())})
    assert not differing, "restore these files and mend the product; the recording tool lists new files"


def test_no_committed_hash_was_replaced_or_removed():
    """A shallow clone checks the commits that it has."""
    command = ["git", "-c", f"safe.directory={ROOT}", "log", "--patch", "--no-color", "--format=", "--", frozen.HASHES]
    history = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout
    assert not set(re.findall(r"^\+(\S+ [0-9a-f]{64})$", history, re.MULTILINE)) - set(frozen.listed())


@pytest.mark.parametrize("release", RELEASES)
def test_every_new_change_is_a_correction_with_a_test(release):
    text = (RECORDS / release / CHANGES).read_text()
    changes.corrections(text)
    assert release not in SINCE_0_5 or not changes.frozen_places(text)


def test_every_earlier_version_of_the_changelog_is_recorded():
    newest, *earlier = re.findall(r"^## (\d+\.\d+\.\d+)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)
    assert [version for version in reversed(VERSIONS.values()) if version != newest] == earlier
    assert sorted(VERSIONS) == RELEASES


@pytest.mark.parametrize(
    ("kind", "releases"),
    [
        ("exports", SINCE_0_2),
        ("dev", SINCE_0_3),
        ("dialects", SINCE_0_5),
        *((kind, SINCE_0_8) for kind in ("results", "printed", "operations")),
    ],
)
def test_no_release_is_left_out_of_a_comparison(kind, releases):
    assert sorted(path.parent.name for path in RECORDS.glob(f"*/{kind}.json")) == releases


@pytest.mark.parametrize("file", GATE)
def test_comparisons_stay_in_the_gate(file):
    path = f"tests/released/{file}"
    names = re.findall(r"^def (test_\w+)", (ROOT / path).read_text(), re.MULTILINE)
    assert names
    assert not [name for name in names if not changes.is_gate_test(f"{path}::{name}")]


def test_no_comparison_is_skipped_or_expected_to_fail():
    assert "tests/released" not in str(tomllib.loads((ROOT / "tests/skips.toml").read_text()))
    waiver = re.compile(r"\b(pytest|mark)\.(skip|xfail|importorskip)")
    assert not [path.name for path in RECORDS.parent.rglob("*.py") if waiver.search(path.read_text())]
