"""Compares the transcripts of `dev` with its peers', and shrinks a sequence that shows an unlisted difference."""

import copy
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from tests.shardnet.dev.differential.intended import ABSENT, INTENDED, Difference, Intended
from tests.shardnet.dev.differential.nodes import ANVIL, HARDHAT, OTHER, Node
from tests.shardnet.dev.differential.session import Outcome, Session
from tests.shardnet.dev.differential.steps import Step, draw_steps, places

Finding = tuple[Difference, Intended | None]
"""A difference, and the row of the table that allows it."""
_REMOVALS = ("*_dropTransaction", "evm_revert")
"""Methods whose result tells whether they changed the pool or the chain."""


class Comparison:
    """Runs sequences on all nodes."""

    def __init__(self, peers: dict[str, Node], devs: dict[str, Node]) -> None:
        self._peers, self._devs = peers, devs
        self.compared_steps = 0

    def draw(self, seed: int) -> list[Step]:
        """Return the sequence of a seed."""
        return draw_steps(seed)

    def _run(self, node: Node, dialect: str, steps: list[Step], *, is_peer: bool) -> list[Outcome]:
        return Session(node, dialect, is_peer=is_peer).run(steps)

    def _intended(self) -> list[Intended]:
        return INTENDED

    def findings(self, steps: list[Step], dialects: tuple[str, ...] = ()) -> list[Finding]:
        """Return the differences that a sequence shows, by default in all dialects."""
        dialects = dialects or tuple(self._devs)
        peers = {name: self._run(node, name, steps, is_peer=True) for name, node in self._peers.items() if {name, OTHER} & set(dialects)}
        found: list[Finding] = []
        for dialect in dialects:
            differences, count = compare(dialect, steps, peers, self._run(self._devs[dialect], dialect, steps, is_peer=False))
            found += [(each, next((row for row in self._intended() if row.covers(each)), None)) for each in differences]
            self.compared_steps += count
        return found

    def first_unlisted(self, steps: list[Step]) -> Difference | None:
        """Return a sequence's first unlisted difference. Ignore one that a race in the peer has caused."""
        for difference in (each for each, row in self.findings(steps) if row is None):
            if not self._is_race_of_peer(difference):
                return difference
        return None

    def _is_race_of_peer(self, difference: Difference) -> bool:
        """Return whether the peer agrees with `dev` in another run. anvil mines in the background, so its results can vary."""
        if difference.dialect != ANVIL:
            return False
        reruns = (self._run(self._peers[ANVIL], ANVIL, difference.steps, is_peer=True)[-1:] for _ in range(2))
        return any(all(path != difference.path for each in last for path, _, _ in _unequal(each, difference.ours)) for last in reruns)

    def shrink(self, difference: Difference) -> Difference:
        """Remove steps, and then fields of arguments, as long as the same kind of unlisted difference remains."""
        while smaller := next(filter(None, (self.reproduce(difference, steps) for steps in _smaller(difference.steps))), None):
            difference = smaller
        return difference

    def reproduce(self, difference: Difference, steps: list[Step]) -> Difference | None:
        """Return an unlisted difference of the same kind that `steps` show, or None."""
        found = self.findings(steps, (difference.dialect,))
        return next((each for each, row in found if row is None and each.kind == difference.kind), None)


def _smaller(steps: list[Step]) -> Iterator[list[Step]]:
    size = len(steps) - 1
    while size:
        yield from (steps[:start] + steps[min(start + size, len(steps) - 1) :] for start in range(0, len(steps) - 1, size))
        size //= 2
    for index, step in enumerate(steps):
        for place, (container, _) in enumerate(places(step.params)):
            if isinstance(container, dict) and any(container is argument for argument in step.params) and "sign" not in step.method:
                params = copy.deepcopy(step.params)
                copied, key = list(places(params))[place]
                if key not in ("from", "to", "forking"):
                    del copied[key]
                    yield [*steps[:index], replace(step, params=params), *steps[index + 1 :]]


def compare(dialect: str, steps: list[Step], peers: dict[str, list[Outcome]], dev: list[Outcome]) -> tuple[list[Difference], int]:
    """Return the differences between transcripts and the number of steps compared. Stop once the chains have different states.

    A dialect is compared with its peer. For other clients, `dev` is compared only where both peers agree.
    """
    found: list[Difference] = []
    count = min(len(transcript) for transcript in peers.values())
    for index, ours in enumerate(dev[:count]):
        outcomes = {name: transcript[index] for name, transcript in peers.items()}
        theirs = outcomes[HARDHAT if dialect == OTHER else dialect]
        disputed = [path for path, _, _ in _unequal(outcomes[ANVIL], theirs)] if dialect == OTHER else []
        has_diverged = "chain" in ours and any(_changes_state(path) for path in disputed)
        if has_diverged and "result" not in theirs:  # Hardhat also returns an error for a transaction that it has mined.
            disputed.append("accepted")
        for path, expected, got in _unequal(theirs, ours):
            if not any(
                each in ("accepted", "nonce") or f"{path}.".startswith(f"{each}.") or each.startswith(f"{path}.") for each in disputed
            ):
                found.append(Difference(dialect, steps[: index + 1], path, expected, got, theirs, ours))
            has_diverged |= "chain" in ours and _changes_state(path)
        if has_diverged or (steps[index].method in _REMOVALS and theirs.get("result") != ours.get("result")):
            return found, index + 1
    return found, count


def _changes_state(path: str) -> bool:
    return path in ("accepted", "nonce", "pooled") or (path.startswith("chain.") and path not in ("chain.isLater", "chain.hasNewRandom"))


def _unequal(theirs: Outcome, ours: Outcome) -> Iterator[tuple[str, Any, Any]]:
    """Yield the path and both values of each place where two outcomes differ. Error messages are not compared."""
    if theirs.get("nonce") != ours.get("nonce"):
        yield "nonce", theirs["nonce"], ours["nonce"]
    elif ("result" in theirs) != ("result" in ours):
        yield "accepted", "result" in theirs, "result" in ours
    else:
        yield from _walk("", theirs | {"message": ""}, ours | {"message": ""})


def _walk(path: str, theirs: Any, ours: Any) -> Iterator[tuple[str, Any, Any]]:
    if isinstance(theirs, dict) and isinstance(ours, dict):
        for name in theirs | ours:
            yield from _walk(f"{path}.{name}".lstrip("."), theirs.get(name, ABSENT), ours.get(name, ABSENT))
    elif isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
        for index, pair in enumerate(zip(theirs, ours, strict=True)):
            yield from _walk(f"{path}.{index}", *pair)
    elif theirs != ours or isinstance(theirs, bool) != isinstance(ours, bool):
        yield path, theirs, ours
