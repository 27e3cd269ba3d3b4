"""The comparison reports what is missing, changed or narrower, but not what was added."""

from typing import Any

import pytest

from tests.released import changes
from tests.released.kept import Break, compare, kept, require_kept

OLD: dict[str, Any] = {"--shard": {"type": "integer", "maximum": 31, "default": "0"}, "--wait": {"enum": ["safe", "latest"]}}


@pytest.mark.parametrize(
    ("new", "found"),
    [
        (OLD, []),
        (OLD | {"--more": {"type": "text"}}, []),
        (OLD | {"--wait": {"enum": ["final", "latest", "safe"]}}, []),
        (OLD | {"--shard": {"type": "integer", "maximum": 63, "default": "0"}}, []),
        (OLD | {"--shard": {"type": "integer", "default": "0"}}, []),
        ({"--wait": OLD["--wait"]}, ["send > --shard: is missing"]),
        (OLD | {"--wait": {"enum": ["safe"]}}, ['send > --wait > enum: "latest" is missing']),
        (OLD | {"--shard": {"type": "integer", "maximum": 7, "default": "0"}}, ["send > --shard > maximum: was 31 and is 7"]),
        (OLD | {"--shard": {"type": "integer", "maximum": 31, "default": "1"}}, ['send > --shard > default: was "0" and is "1"']),
        (OLD | {"required": ["--key"]}, ["send > --key: is required, and was not"]),
        (OLD | {"--wait": OLD["--wait"] | {"minLength": 5}}, ["send > --wait > minLength: is 5, and there was no such limit"]),
    ],
)
def test_compatibility_check_reports_every_kind_of_breaking_interface_change(new: dict[str, Any], found: list[str]) -> None:
    assert [str(one) for one in compare(OLD, new, "send")] == found


@pytest.fixture
def list_changes(monkeypatch, tmp_path):
    monkeypatch.setattr(changes, "CHANGES", tmp_path / "changes.txt")
    return changes.CHANGES.write_text


def test_deliberate_break_accepts_only_its_own_failures(list_changes):
    list_changes(f"{changes.HEADER}errors > a[0] > code: was 1 and is 2 | Codes\nerrors > old/*: is missing | Files\n")
    listed = [Break("errors > a[0] > code", "was 1 and is 2"), Break("errors > old/x", "is missing")]
    require_kept("errors", listed)
    require_kept("commands", [])
    for other in (Break("errors > a[0] > code", "was 1 and is 3"), Break("errors > b", "is missing"), Break("errors > old/x", "is null")):
        with pytest.raises(AssertionError) as failure:
            require_kept("errors", [*listed, other])
        assert str(other) in str(failure.value)
    with pytest.raises(AssertionError, match="did not happen"):
        require_kept("errors", listed[:1])


def test_program_must_fail_exactly_if_it_is_listed(list_changes):
    list_changes("programs > shop: fails | Shop\n")
    with kept("programs > shop"):
        raise AssertionError
    with kept("programs > shopper"):
        pass
    with pytest.raises(AssertionError, match="did not happen"), kept("programs > shop"):
        pass
    with pytest.raises(AssertionError, match="programs > shopper: fails"), kept("programs > shopper"):
        raise AssertionError


@pytest.mark.parametrize("line", ["errors > a: is missing", "errors > a: is missing | ", "* | Everything", "errors > * | Every error"])
def test_line_without_a_place_or_a_changelog_entry_is_rejected(list_changes, line):
    list_changes(line)
    with pytest.raises(AssertionError, match="CHANGELOG ENTRY"):
        changes.listed()
