"""Compares `dev` with Hardhat 2's node, which sends and fails differently from Hardhat 3's."""

from collections.abc import Iterator
from contextlib import contextmanager

from tests.shardnet.dev.differential.comparison import Comparison
from tests.shardnet.dev.differential.contracts import REVERTS, SENDERS, STORE
from tests.shardnet.dev.differential.intended import INTENDED, Difference, Intended, is_estimated
from tests.shardnet.dev.differential.nodes import HARDHAT, Node, running_hardhat_2
from tests.shardnet.dev.differential.session import Outcome, Session
from tests.shardnet.dev.differential.steps import Step, draw_steps

AGENT = "hardhat 2.26.3"


def _is_newer_error(d: Difference) -> bool:
    """Return whether an error differs only as Hardhat 3's does: in a revert's code, and in `data` that is no object."""
    if d.step.method == "eth_estimateGas" and d.path in ("code", "data") and d.refuses("^gas required exceeds allowance"):
        return d.peer_refuses("ran out of gas|invalid opcode")
    if d.path == "code":
        return d.got == 3 and (d.expected == -32603 or d.peer_refuses("ran out of gas"))
    if d.path != "data" or not isinstance(d.expected, dict) or "txHash" in d.expected:
        return False
    inner = d.expected.get("data")
    return d.got == (inner if isinstance(inner, str) else None)


def _is_fixed_gas(d: Difference) -> bool:
    """Return whether a difference comes from the fixed gas of a send, which can also exceed what a block or its sender has left."""
    if not any(map(is_estimated, d.steps)):
        return False
    if is_estimated(d.step) and d.peer_refuses("exceeds block gas limit|enough funds"):
        return True
    if d.path.startswith(("chain", "pooled")) or "pending" in d.step.params:
        return d.after("evm_setAutomine")
    return d.field == "gas"


INTENDED_FOR_HARDHAT_2 = [
    Intended(
        "default gas",
        "A send without `gas` gets an estimate. Only if that fails does it get the most gas allowed.",
        "A block holds many such transactions, and their senders need not afford a whole block.",
        "With automine off, a block would hold fewer transactions than on a network.",
        _is_fixed_gas,
        [Step("eth_sendTransaction", [{"from": SENDERS[0], "to": STORE}]), Step("eth_getTransactionByHash", ["$transaction 0"])],
    ),
    Intended(
        "errors",
        "Errors are Hardhat 3's: a revert or halt has code 3, and `data` is its bytes. "
        "Only a send that is mined and fails has Hardhat 2's object, with `message`, `txHash` and `data`. "
        "An estimate that uses up its `gas` gets geth's `gas required exceeds allowance`.",
        "Hardhat 2's libraries take both forms.",
        "A second form of errors, for Hardhat 2 alone.",
        _is_newer_error,
        [Step("eth_call", [{"to": REVERTS}])],
    ),
]


class Hardhat2Comparison(Comparison):
    """Compares the sends, calls, controls and reads of a sequence. Traces are left out: Hardhat 2 runs Prague, and has no tracers."""

    def __init__(self, peer: Node, dev: Node) -> None:
        super().__init__({HARDHAT: peer}, {HARDHAT: dev})

    def draw(self, seed: int) -> list[Step]:
        return [step for step in draw_steps(seed) if not step.method.startswith(("debug_", "trace_", "anvil_", "eth_sendUnsigned"))]

    def _run(self, node: Node, dialect: str, steps: list[Step], *, is_peer: bool) -> list[Outcome]:
        return Session(node, dialect, is_peer=is_peer, hardhat_agent=AGENT).run(steps)

    def _intended(self) -> list[Intended]:
        return [*INTENDED_FOR_HARDHAT_2, *INTENDED]


@contextmanager
def comparing_hardhat_2(dev: Node) -> Iterator[Hardhat2Comparison]:
    """Start Hardhat 2's node, and yield its comparison with `dev`."""
    with running_hardhat_2() as peer:
        yield Hardhat2Comparison(peer, dev)
