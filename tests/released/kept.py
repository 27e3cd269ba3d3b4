"""Compares what a release offered with what the product offers today. Additions are no breaks."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from tests.released import changes

ROOT = changes.ROOT
VERSIONS = {
    "a1b72c4": "0.1.0",
    "253bf59": "0.1.1",
    "7c36d0c": "0.2.0",
    "c632a9e": "0.3.0",
    "9f190d7": "0.4.0",
    "c7957ad": "0.5.0",
    "a73801b": "0.6.0",
    "ec18f11": "0.7.0",
    "54633cc": "0.8.0",
    "9587d5d": "0.9.0",
}
"""The number of each release by its commit, oldest first."""
LAST = list(VERSIONS)[-1]
RECORDS = Path(__file__).parent / "record"
"""Holds one folder per release, named after its commit."""
RELEASES = sorted(folder.name for folder in RECORDS.iterdir())
SINCE_0_2 = [release for release in RELEASES if release not in ("a1b72c4", "253bf59")]
SINCE_0_3 = [release for release in SINCE_0_2 if release != "7c36d0c"]
SINCE_0_4 = [release for release in SINCE_0_3 if release != "c632a9e"]
SINCE_0_5 = [release for release in SINCE_0_4 if release != "9f190d7"]
SINCE_0_6 = [release for release in SINCE_0_5 if release != "c7957ad"]
SINCE_0_7 = [release for release in SINCE_0_6 if release != "a73801b"]
SINCE_0_8 = [release for release in SINCE_0_7 if release != "ec18f11"]
SINCE_0_9 = [release for release in SINCE_0_8 if release != "54633cc"]
SAME_FORMATS = frozenset({"9587d5d"})
"""The releases that changed no stored format. Their archives in `DATA` hold only the folders that are new."""
WITH_PROVING_KEY = ("c632a9e", "9f190d7", "c7957ad", "a73801b", "ec18f11", "54633cc")
"""The releases whose archives hold a zk rollup. Its proving key has 5 MB, so a further release stores one only for a new circuit."""
DATA = Path(__file__).parent / "data"
"""Holds archives of the data that releases stored."""
CHANGES = "changes.txt"
"""The accepted differences from a release, in its folder. See `tests.released.changes`."""
STORAGE_DEFAULT = frozenset(
    f'commands > shardnet {command} > --storage > default: was "full" and is "compact for a new network of several nodes"'
    for command in ("genesis", "up")
)
"""The only default that has changed. It selects a format on disk, and no result (docs/decisions/earlier-behaviour.md)."""
LOWER_LIMITS = frozenset({"minimum", "exclusiveMinimum", "minLength", "minItems"})
UPPER_LIMITS = frozenset({"maximum", "exclusiveMaximum", "maxLength", "maxItems"})
RESTRICTIONS = LOWER_LIMITS | UPPER_LIMITS | {"required", "pattern"}
"""Members of a schema that refuse values, so that dropping one breaks nobody and adding one does."""


class Break(NamedTuple):
    """Something that a program could rely on and that is gone or different."""

    place: str
    problem: str

    def __str__(self) -> str:
        """Return the sentence that a failed test shows."""
        return f"{self.place}: {self.problem}"


def with_all_data(releases: Iterable[str]) -> list[str]:
    """Return the releases whose archives also hold the folders that earlier releases introduced."""
    return [release for release in releases if release not in SAME_FORMATS]


def released(release: str, kind: str) -> Any:
    """Return a release's record of one kind."""
    return json.loads((RECORDS / release / f"{kind}.json").read_text())


def differs(old: Any, new: Any) -> str:
    """Describe how a value has changed. Return an empty string if it has not."""
    is_same = old == new and isinstance(old, bool) is isinstance(new, bool)
    return "" if is_same else f"was {json.dumps(old)} and is {json.dumps(new)}"


def compare(old: Any, new: Any, place: str, judge: Callable[[Any, Any], str] = differs) -> Iterator[Break]:
    """Yield everything in `old` that no longer holds in `new`.

    Object members are compared by name. An array is a set, all of whose items must still be present. `judge` compares other values and
    describes the difference.
    """
    if isinstance(old, dict) and isinstance(new, dict):
        for name in sorted(old.keys() | (new.keys() & RESTRICTIONS)):
            if name in RESTRICTIONS:
                yield from _restriction(name, old.get(name), new.get(name), place)
            elif name not in new:
                yield Break(f"{place} > {name}", "is missing")
            else:
                yield from compare(old[name], new[name], f"{place} > {name}", judge)
    elif isinstance(old, list) and isinstance(new, list):
        for one in old:
            if not any(next(compare(one, other, place, judge), None) is None for other in new):
                yield Break(place, f"{json.dumps(one)} is missing")
    elif problem := judge(old, new):
        yield Break(place, problem)


def _restriction(name: str, old: Any, new: Any, place: str) -> Iterator[Break]:
    if new is None:
        return
    if name == "required":
        for one in sorted(set(new) - set(old or [])):
            yield Break(f"{place} > {one}", "is required, and was not")
    elif old is None:
        yield Break(f"{place} > {name}", f"is {json.dumps(new)}, and there was no such limit")
    elif (name in LOWER_LIMITS and new > old) or (name in UPPER_LIMITS and new < old) or (name == "pattern" and new != old):
        yield Break(f"{place} > {name}", f"was {json.dumps(old)} and is {json.dumps(new)}")


def require_kept(release: str, kind: str, breaks: Iterable[Break]) -> None:
    """Fail for each break that `CHANGES` does not list, and for each correction that did not happen."""
    found = list(breaks)
    text = (RECORDS / release / CHANGES).read_text()
    listed = changes.frozen_places(text) | changes.corrections(text) | STORAGE_DEFAULT
    problems = [str(one) for one in found if not listed & {one.place, str(one)}]
    unused = changes.corrections(text) - set(map(str, found))
    problems += [f"{line}: {CHANGES} lists this, but it did not happen" for line in sorted(unused) if line.startswith(f"{kind} > ")]
    assert not problems, "\n".join([f"programs written for release {release} rely on this:", *problems])
