"""Runs the second story, and describes the results of its calls."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path
from typing import Any, NamedTuple

from tests.released.devnet import Network
from tests.released.results import ethereum, messages, placement, staking
from tests.released.results.session import Result, Session, running_dev
from tests.released.shapes import shape_of

WORDS = ("kind", "limit", "parameter", "reason", "result", "skipped")
"""Fields whose text programs compare, so that the record holds the text itself."""


class Transcript(NamedTuple):
    """The responses of one network to the story."""

    discovered: dict[str, Any]
    """The result of `rpc.discover` on shard 0."""
    results: list[Result]


def run(network: Network) -> Transcript:
    """Run the story on an unused `dev` or network of one node."""
    session = Session(network)
    session.call("evm_setAutomine", True)
    for chapter in (placement, messages, ethereum, staking):
        chapter.tell(session)
    return Transcript(session.call("rpc.discover"), session.results)


def run_on_dev(folder: Path) -> Transcript:
    """Run the story on `dev`, where its results do not depend on timing. A limit on code adds a field to `shard_getNetwork`."""
    with running_dev(folder, "--rules", "3", "--code-size-limit", "50000") as chain:
        return run(chain)


def describe(results: Iterable[Result]) -> dict[str, dict[str, str]]:
    """Return the fields of the results, by method and situation."""
    examples = defaultdict(list)
    for each in results:
        examples[each.name].append(each.result)
    return {name: shape_of(values, name, WORDS) for name, values in examples.items()}
