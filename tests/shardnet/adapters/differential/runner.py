"""Runs drawn calls on two worlds, and fails at the first difference that the guide does not list.

`DIFFERENTIAL_SEED` selects other calls. A shorter run is a prefix of a longer one with the same seed.
"""

import os
from collections import Counter, deque
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from dataclasses import dataclass, field, fields
from pathlib import Path
from random import Random
from typing import Any

from tests.shardnet.adapters.differential.world import Observation, World

_ROOT = Path(__file__).parents[4]
_SHOWN_CALLS_MAX = 8
_SHOWN_CHARACTERS_MAX = 1500


class WorldsDiffer(AssertionError):
    """Raised for a difference that is not listed."""


@dataclass(frozen=True)
class ListedDifference:
    """A known difference, which `page` describes with the words `phrase`."""

    page: str
    phrase: str
    explains: Callable[[Observation, Observation], bool]
    """Takes the observations of the published contracts and of the adapter, and returns whether they differ in just this way."""

    def is_documented(self) -> bool:
        return self.phrase in " ".join((_ROOT / self.page).read_text().split())


@dataclass(frozen=True)
class DrawnCall:
    """One call. `run` is called once with each world, and must draw nothing."""

    kind: str
    arguments: object
    """Shown in a failure."""
    run: Callable[[Any], Observation]
    on_success: Callable[[Observation], object] | None = None
    """Records the result for later draws. It is not called if the call is undone."""
    difference: ListedDifference | None = None
    """The difference that this call may show. Such a call is always undone, so that the worlds stay equal."""


@dataclass
class Tally:
    """The number of calls of each kind on which the worlds agreed, and of each listed difference."""

    succeeded: Counter[str] = field(default_factory=Counter)
    rejected: Counter[str] = field(default_factory=Counter)
    differences: Counter[str] = field(default_factory=Counter)
    reasons: Counter[bytes] = field(default_factory=Counter)
    """The revert data of the rejected calls."""

    def __str__(self) -> str:
        kinds = sorted(self.succeeded | self.rejected)
        lines = [f"{kind}: {self.succeeded[kind]} succeeded, {self.rejected[kind]} rejected" for kind in kinds]
        return "\n".join(lines + [f"listed, {count} times: {phrase}" for phrase, count in self.differences.items()])

    def require(self, least: int, *, succeeded: Iterable[str], rejected: Iterable[str], listed: Iterable[ListedDifference] = ()) -> None:
        """Assert that the named kinds had that outcome at least `least` times, and that each difference in `listed` occurred."""
        rare = [f"success of {kind}" for kind in succeeded if self.succeeded[kind] < least]
        rare += [f"rejection of {kind}" for kind in rejected if self.rejected[kind] < least]
        rare += [repr(each.phrase) for each in listed if not self.differences[each.phrase]]
        assert not rare, f"too rare: {', '.join(rare)}\n{self}"


def compare(draw: Callable[[Random], DrawnCall], published: World, adapter: World, *, calls: int) -> Tally:
    """Run `calls` results of `draw` on both worlds, and return their tally. Raise WorldsDiffer at the first unlisted difference."""
    seed = int(os.environ.get("DIFFERENTIAL_SEED", "0"))
    random = Random(seed)
    tally = Tally()
    recent: deque[str] = deque(maxlen=_SHOWN_CALLS_MAX)
    for number in range(1, calls + 1):
        call = draw(random)
        recent.append(f"  {number}. {call.kind} {_shown(call.arguments)[:_SHOWN_CHARACTERS_MAX]}")
        try:
            _compare_call(call, published, adapter, tally)
        except Exception as error:
            error.add_note("\n".join([f"This was call {number} of DIFFERENTIAL_SEED={seed}. The last calls:", *recent]))
            raise
    return tally


def _compare_call(call: DrawnCall, published: World, adapter: World, tally: Tally) -> None:
    listed = call.difference
    with ExitStack() as stack:
        if listed is not None:
            stack.enter_context(published.undone())
            stack.enter_context(adapter.undone())
        expected = call.run(published)
        actual = call.run(adapter)
    if expected != actual:
        if listed is None or not listed.explains(expected, actual):
            raise WorldsDiffer(_report(call.kind, expected, actual))
        if not listed.is_documented():
            raise WorldsDiffer(f"{listed.page} does not say {listed.phrase!r}: describe the difference there, or remove it")
        tally.differences[listed.phrase] += 1
    elif expected.is_success:
        tally.succeeded[call.kind] += 1
        if call.on_success is not None and listed is None:
            call.on_success(expected)
    else:
        tally.rejected[call.kind] += 1
        tally.reasons[expected.output] += 1


def _report(kind: str, expected: Observation, actual: Observation) -> str:
    lines = [f"the adapter differs from the published contracts in {kind}"]
    for name in (each.name for each in fields(Observation) if each.compare):
        theirs = getattr(expected, name)
        ours = getattr(actual, name)
        if theirs != ours:
            lines += [f"{name}:", f"  published: {_shown(theirs)}", f"  adapter:   {_shown(ours)}"]
    return "\n".join(lines)


def _shown(value: object) -> str:
    """Return a value as text, with bytes in hex and the reason of a `require` decoded."""
    if isinstance(value, bytes):
        return repr(value[68:].rstrip(b"\0").decode(errors="replace")) if value[:4].hex() == "08c379a0" else "0x" + value.hex()
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key}: {_shown(each)}" for key, each in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "(" + ", ".join(map(_shown, value)) + ")"
    return str(value)
