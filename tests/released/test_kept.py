"""The comparison reports what is missing, changed or narrower, but not what was added."""

from typing import Any

import pytest

from tests.released import kept
from tests.released.changes import CORRECTIONS, corrections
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


TEST = "tests/test_areas.py::test_every_listed_path_exists"


def test_correction_accepts_only_its_own_place_and_values(monkeypatch: pytest.MonkeyPatch, tmp_path: Any) -> None:
    changes = tmp_path / "old" / "changes.txt"
    changes.parent.mkdir()
    changes.write_text(f"errors > past: a reason\n{CORRECTIONS}errors > a > code: was 1 and is 2 | geth returns 2 | {TEST}\n")
    monkeypatch.setattr(kept, "RECORDS", tmp_path)
    corrected = Break("errors > a > code", "was 1 and is 2")
    require_kept("old", "errors", [corrected, Break("errors > past", "is missing")])
    require_kept("old", "commands", [])
    for other in (Break(corrected.place, "is missing"), Break(corrected.place, "was 1 and is 3"), Break("errors > b", corrected.problem)):
        with pytest.raises(AssertionError, match=str(other)):
            require_kept("old", "errors", [corrected, other])
    with pytest.raises(AssertionError, match="did not happen"):
        require_kept("old", "errors", [])


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("errors > a > code: it was wrong", "Only a changed value"),
        ("errors > a > code: was 1 and is 2 | no test", "Only a changed value"),
        (f"answers > eth_call: is missing | wrong | {TEST}", "Only a changed value"),
        (f'dev > methods: "evm_mine" is missing | wrong | {TEST}', "Only a changed value"),
        (f'artifacts > token.json > bytecode: was "a" and is "b" | wrong | {TEST}', "holds no results"),
        (f"commands > up > --nodes > default: was 4 and is 1 | wrong | {TEST}", "holds no results"),
        (f'errors > a: was {{"code": 1}} and is null | wrong | {TEST}', "removes something"),
        (f"answers > a > result.b: was bytes and is absent or bytes | wrong | {TEST}", "removes something"),
        (f"answers > a > result.state: was 'held' or 'sent' and is 'sent' | wrong | {TEST}", "removes something"),
        (f'dialects > a > data: was "bytes" and is "object" | wrong | {TEST}', "JSON type"),
        (f"errors > a > code: was 1 and is 2 | wrong | {TEST}_not", "no such test"),
        ("errors > a > code: was 1 and is 2 | wrong | tests/test_areas.py", "no such test"),
        ("errors > a: was 1 and is 2 | wrong | tests/released/test_kit.py::test_solidity_keeps_its_declarations", "name another test"),
    ],
)
def test_line_that_is_no_correction_is_rejected(line: str, problem: str) -> None:
    with pytest.raises(AssertionError, match=problem):
        corrections(CORRECTIONS + line)
