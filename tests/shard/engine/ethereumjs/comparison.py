"""Runs a block under Amsterdam on both engines and in ethereumjs, and explains each difference by the corrections that remove it."""

import collections
import contextlib
import itertools
import json
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from primitives.errors import InvalidTransaction
from shard.engine.native.host import Counts
from tests.e2e.clients import PACKAGES
from tests.shard.engine.state_tests import StateTestBlock, context_of

PACKAGE = PACKAGES / "@ethereumjs" / "vm"
SAME = "the same as in unmodified ethereumjs"
TOO_LONG = "left out, because they run too long"
STEPS_MAX = 20_000
"""Jumps and expensive instructions after which a block with `may_be_left_out` is given up."""


@dataclass(frozen=True)
class Case:
    """A block. `pre` and `env` have the format of the public state tests."""

    name: str
    pre: dict[str, Any]
    env: dict[str, str]
    chain_id: int
    transactions: list[tuple[bytes, bytes | None]]
    """Each encoded transaction, and its sender. If that is None, the signature decides."""
    may_be_left_out: bool = True
    """True if the block may loop until millions of gas are used."""


class _TooLong(Exception):
    pass


def _hex(value: bytes) -> str:
    return f"0x{value.hex()}"


def run_here(case: Case, counts: Counts | None, steps_max: int | None = None) -> dict[str, Any]:
    """Run a case on the reference engine, or on the fast one if `counts` is given. Return the result as oracle.mjs does."""
    block, steps, outcomes = StateTestBlock(case.pre, case.env, case.chain_id, "Amsterdam", counts), itertools.count(), []

    def meter() -> None:
        if next(steps) == steps_max:
            raise _TooLong

    for raw, sender in case.transactions:
        execution_gas, state_gas = block.counted_gas()
        try:
            outcome = block.apply(raw, meter, sender)
        except InvalidTransaction:
            outcomes.append(None)
            continue
        outcomes.append(
            {
                "status": outcome.status,
                "gas_paid": str(outcome.gas_used),
                "execution_gas": str(block.counted_gas()[0] - execution_gas),
                "state_gas": str(block.counted_gas()[1] - state_gas),
                "logs": [list(map(_hex, (log.address, *log.topics, log.data))) for log in outcome.logs],
            }
        )
    return {"outcomes": outcomes, "state_root": _hex(block.commit())}


class Oracle:
    """Compares blocks with one process of ethereumjs."""

    def __init__(self, process: subprocess.Popen) -> None:
        self._process = process
        self.corrections: list[str] = self._read()
        self.blocks: collections.Counter[str] = collections.Counter()
        """Number of blocks by verdict. A block that needs several corrections counts for each."""
        self.transactions: collections.Counter[str] = collections.Counter()
        self.unexplained: list[str] = []

    def _read(self) -> Any:
        line = self._process.stdout.readline()
        assert line, "ethereumjs has exited: see its error above"
        return json.loads(line)

    def _send(self, case: Case, corrections: list[str]) -> None:
        context = context_of(case.env)
        request = {
            "pre": case.pre,
            "env": case.env,
            "chain_id": case.chain_id,
            "block_hashes": {n: _hex(context.block_hash(n)) for n in range(max(context.number - 256, 0), context.number)},
            "transactions": [{"raw": _hex(raw), "sender": sender and _hex(sender)} for raw, sender in case.transactions],
            "corrections": corrections,
        }
        print(json.dumps(request), file=self._process.stdin, flush=True)

    def run(self, case: Case, corrections: list[str]) -> dict[str, Any]:
        """Return the result of ethereumjs with some corrections."""
        self._send(case, corrections)
        return self._read()["result"]

    def compare(self, case: Case) -> None:
        """Compare one block. Both engines must agree with ethereumjs once it has all corrections."""
        try:
            ours = run_here(case, None, STEPS_MAX if case.may_be_left_out else None)
        except _TooLong:
            self.blocks[TOO_LONG] += 1
            return
        self._send(case, self.corrections)
        fast = run_here(case, Counts())
        response = self._read()
        self.blocks["compared"] += 1
        for outcome in ours["outcomes"]:
            self.transactions["rejected" if outcome is None else "successful" if outcome["status"] else "failed"] += 1
        for other, theirs in (("the fast engine", fast), ("ethereumjs", response["result"])):
            if theirs != ours:
                self.unexplained.append(f"{case.name}: {_first_difference(ours, theirs)} in {other}")
                return
        self.blocks.update([f"differ until corrected: {name}" for name in self._needed(case, ours, response["used"])] or [SAME])

    def _needed(self, case: Case, ours: dict[str, Any], used: list[str]) -> list[str]:
        """Return the corrections without which ethereumjs differs. If none was `used`, the first run was an unmodified one."""
        if not used or self.run(case, []) == ours:
            return []
        needed = used
        for name in used:
            others = [other for other in needed if other != name]
            if others and self.run(case, others) == ours:
                needed = others
        return needed

    def report(self) -> str:
        """Return the counts and the unexplained differences."""
        lines = [f"{self.transactions.total()} transactions: {', '.join(f'{n} {kind}' for kind, n in self.transactions.most_common())}"]
        lines += [f"{number} blocks {verdict}" for verdict, number in self.blocks.most_common()]
        return "\n".join([*lines, f"{len(self.unexplained)} blocks differ without a reason", *self.unexplained[:20]])


def _first_difference(ours: dict[str, Any], theirs: dict[str, Any]) -> str:
    for index, (mine, other) in enumerate(zip(ours["outcomes"], theirs.get("outcomes", ()), strict=False)):
        if mine != other:
            fields = [name for name in mine if mine[name] != other[name]] if mine and other else ()
            shown = [{name: each[name] for name in fields} or each for each in (mine, other)]
            return f"transaction {index} has {shown[0]!s:.300}, but {shown[1]!s:.300}"
    return theirs.get("error") or "another state root"


@contextlib.contextmanager
def started_oracle() -> Iterator[Oracle]:
    """Start ethereumjs. It exits when its input is closed."""
    command = ["node", str(Path(__file__).with_name("oracle.mjs"))]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        yield Oracle(process)
