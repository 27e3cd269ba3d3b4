"""The comparison reports what is missing, changed or narrower, but not what was added."""

from typing import Any

import pytest

from tests.released import kept
from tests.released.kept import Break, compare, require_kept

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


def test_compatibility_check_fails_on_unlisted_or_wrongly_listed_breaking_changes(monkeypatch: pytest.MonkeyPatch, tmp_path: Any) -> None:
    changes = tmp_path / "old" / "changes.txt"
    changes.parent.mkdir()
    changes.write_text("# a comment\nrpc > a: it was wrong\n")
    monkeypatch.setattr(kept, "RECORDS", tmp_path)
    require_kept("old", "rpc", [Break("rpc > a", "is missing")])
    require_kept("old", "commands", [])
    with pytest.raises(AssertionError, match="rpc > b: is missing"):
        require_kept("old", "rpc", [Break("rpc > a", "is missing"), Break("rpc > b", "is missing")])
    with pytest.raises(AssertionError, match=r"rpc > a: changes\.txt names it as changed, and it holds"):
        require_kept("old", "rpc", [])
