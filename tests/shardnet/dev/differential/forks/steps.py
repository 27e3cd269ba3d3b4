"""Draws sequences for forks: the usual steps, mixed with reads of the inherited history and with resets."""

from random import Random
from typing import Any

from tests.shardnet.dev.differential.contracts import COINBASE, SENDERS, STORE, STRANGERS, word
from tests.shardnet.dev.differential.forks.source import FORKABLE, HASHES, HEADER, Source
from tests.shardnet.dev.differential.steps import Step, draw_steps

FORK_STEPS = 20
RESET_SHARE = 0.25
_INHERITED_SHARE = 0.65


class Inherited(Step):
    """A read of the source's own blocks. Its result is compared exactly, with all hashes, times and signatures."""


def draw_fork_steps(seed: int, source: Source) -> tuple[int, list[Step]]:
    """Return the number of the block to fork, and the sequence of a seed."""
    draw = _Draw(seed, source)
    first = draw.forked
    steps: list[Step | None] = [*draw_steps(seed)]
    for _ in range(FORK_STEPS):
        steps.insert(int(draw.random() ** 2 * len(steps)), None)  # Most come early, while the forked block is still the latest.
    reset = draw.randrange(len(steps)) if draw.random() < RESET_SHARE else None
    return first, [draw.reset() if index == reset else step or draw.step() for index, step in enumerate(steps)]


class _Draw(Random):
    def __init__(self, seed: int, source: Source) -> None:
        super().__init__(f"fork {seed}")
        self._source = source
        self.forked = self.choice(FORKABLE)

    def one(self, *choices: Any) -> Any:
        return self.choice(choices)

    def reset(self) -> Step:
        self.forked = self.randrange(self.forked, FORKABLE.stop)  # Later steps stay valid if shrinking removes this one.
        return Step("anvil_reset", [{"forking": {"blockNumber": self.forked}}])

    def step(self) -> Step:
        is_inherited = self.random() < _INHERITED_SHARE
        method, *params = self.inherited() if is_inherited else self.across()
        return (Inherited if is_inherited else Step)(method, params)

    def old(self) -> int:
        return self.one(self.forked, self.forked, self.forked - 1, self.randrange(2, self.forked))

    def inherited(self) -> list[Any]:
        height = self.old()
        number, block_hash = hex(height), self._source.blocks[height]["hash"]
        at, full, index = self.one(number, number, {"blockHash": block_hash}), self.one(True, False), hex(self.randrange(2))
        account, sent = self.one(*SENDERS, *STRANGERS, STORE, COINBASE), self.choice(self._source.transactions(self.forked))
        return self.one(
            [self.one("eth_getBalance", "eth_getTransactionCount", "eth_getCode"), account, at],
            ["eth_getStorageAt", STORE, hex(self.randrange(3)), at],
            *[["eth_call", {"to": HEADER, "data": word(height - self.one(0, 1, 2)), "gasPrice": hex(10**11), "from": SENDERS[0]}, at]] * 2,
            ["eth_call", {"to": STORE, "data": word(self.randrange(3))}, at],
            ["eth_getBlockByNumber", number, full],
            ["eth_getBlockByHash", block_hash, full],
            ["eth_getBlockTransactionCountByNumber", number],
            ["eth_getTransactionByBlockNumberAndIndex", number, index],
            ["eth_getBlockReceipts", number],
            [self.one("eth_getTransactionByHash", "eth_getTransactionReceipt"), sent],
            ["eth_getLogs", self.one({"fromBlock": hex(height - 2), "toBlock": number}, {"blockHash": block_hash})],
            ["debug_traceTransaction", sent, {"tracer": "callTracer"}],
        )

    def across(self) -> list[Any]:
        """Return a read that joins the inherited blocks with the fork's own."""
        criteria = self.one({}, {"address": STORE}, {"address": COINBASE}, {"topics": [word(1)]})
        hashes = {"from": SENDERS[0], "to": HASHES, "data": word(self.old()), "gasPrice": hex(10**11)}
        return self.one(
            ["eth_getLogs", {"fromBlock": hex(self.old()), "toBlock": "latest"} | criteria],
            ["eth_newFilter", {"fromBlock": hex(self.old())} | criteria],
            ["eth_feeHistory", hex(self.one(1, 3, 6)), self.one("latest", hex(self.forked)), self.one([], [25, 75])],
            ["eth_getBlockByNumber", self.one("pending", "latest"), False],
            ["eth_call", hashes, self.one("pending", "latest")],
            ["eth_simulateV1", {"blockStateCalls": [{"calls": [{"from": SENDERS[0], "to": STORE, "data": word(1) + word(2)[2:]}]}]}],
            ["evm_mine"],
        )
