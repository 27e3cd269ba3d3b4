"""Code shared by the optimistic rollup and the zk rollup: calls to a rollup's contract on its shard, and progress reports."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from primitives.errors import UserError
from shard.contracts.artefacts import DEPLOYER, artefact
from shardnet.client.blocks import Block, final_block
from shardnet.client.clock import ChainClock
from shardnet.client.outbox import SourceTransaction
from shardnet.client.rpc import Client, ShardClient, suppress_pruned
from shardnet.client.sender import NotCompleted
from shardnet.client.submitter import Submitter
from shardnet.client.tracker import Step, TransactionRequest, TransactionTracker

TRANSACTION_TIMEOUT_SECONDS = 120.0
"""Time to wait for a transaction to be included in a block."""
POST_TIP_WEI = 10**7
"""Initial tip, in wei per gas, for posting or settling a batch. It is low because the rollup's users pay it, and is raised if needed."""
SUBMIT_TIMEOUT_SECONDS = 20.0
"""Time to wait for a transaction that posts or settles a batch. It is short, because the shard is not polled meanwhile."""
REJECTION_GAS = 30_000
"""Extra gas per payout in case the receiver rejects it. Estimates can miss this, because a receiver can detect a simulation."""
PROGRESS_SECONDS = 30.0
"""Maximum time between two progress messages."""


class NoRollup(UserError):
    """Raised when the shard has no contract at the rollup's address."""


class Lookalike(UserError):
    """Raised when a contract is not a rollup that a `start` command has created."""


class NodeBehind(UserError):
    """Raised when the node is still syncing, so a block that it lacks may still exist on the network."""


class RollupContract:
    """Reads and calls one rollup's contract through a node."""

    artefact_name: str
    start_command: str

    def __init__(self, client: Client, shard: int, address: str) -> None:
        self.client = client
        self.shard = shard
        self.address = address
        self.rpc = ShardClient(client, shard)
        self.clock = ChainClock(self.rpc)
        self._last_receipt: dict[str, Any] | None = None
        """The receipt that was seen last. It is kept because the node may prune its block."""
        self.journal: Path | None = None
        """The file that records pending posts and settlements, so that a restart does not send them twice."""
        self.report: Callable[[str], None] = lambda _: None
        """Receives a sentence whenever the fees of a stuck transaction are raised."""
        self._submitter: Submitter | None = None

    def create(self, key: str, salt: bytes, creation: bytes) -> Iterator[Step]:
        """Deploy the contract unless it already exists."""
        if self.rpc.call("eth_getCode", self.address, "latest") == "0x":
            yield from self.send(key, DEPLOYER, 0, salt + creation)

    def _no_rollup(self) -> NoRollup:
        advice = f"copy its address from `{self.start_command}`, which also creates it again after a reset of the chain"
        return NoRollup(f"there is no rollup at {self.address} on shard {self.shard}: give its shard with --on, or {advice}")

    def _lookalike(self) -> Lookalike:
        problem = f"the contract at {self.address} on shard {self.shard} is not a rollup that `{self.start_command}` created"
        return Lookalike(f"{problem}, and could keep your coins: use the address that the command prints, or upgrade shardnet")

    def read(self, name: str, *arguments: object, at: str = "latest") -> str:
        """Call a view function of the contract at a block, and return the raw result as hex. Raise NoRollup if there is no contract."""
        data = artefact(self.artefact_name).call(name, arguments)
        result = str(self.rpc.call("eth_call", {"to": self.address, "data": "0x" + data.hex()}, at))
        if result == "0x":
            raise self._no_rollup()
        return result

    def coins(self) -> int:
        """Return the contract's balance in wei."""
        return int(self.rpc.call("eth_getBalance", self.address, "latest"), 16)

    def head(self) -> Block:
        """Return the shard's newest block."""
        return final_block(self.rpc, 0)

    def now(self) -> int:
        """Return the shard's time, which is the timestamp that its next block would have."""
        return self.clock.now()

    def require_synced(self) -> None:
        """Raise NodeBehind if the node is still syncing. Call this before concluding that something is missing from the chain."""
        if self.rpc.call("eth_syncing"):
            raise NodeBehind("the node is catching up with its network: wait for it, or use another node")

    def send(self, key: str, to: str, value: int, data: bytes) -> Iterator[Step]:
        """Send a transaction to the shard and yield progress reports until a block includes it."""
        through = SourceTransaction(bytes.fromhex(to[2:]), value, data)
        request = TransactionRequest(
            key=key, to=to, value=value, shard=self.shard, to_shard=self.shard, data=b"", wait="included", through=through
        )
        tracker = TransactionTracker(self.client, request, TRANSACTION_TIMEOUT_SECONDS)
        yield from tracker.steps()
        self._last_receipt = tracker.receipt

    def call(self, key: str, method: str, *arguments: object, value: int = 0) -> Generator[Step, None, str]:
        """Send a transaction that calls the contract, and yield its progress until it is mined. Return its hash."""
        hash = ""
        for step in self.send(key, self.address, value, artefact(self.artefact_name).call(method, arguments)):
            hash = str(step.details.get("hash", hash))
            yield step
        return hash

    def receipt(self, hash: str) -> dict[str, Any] | None:
        """Return a transaction's receipt, or None if a reorg made it pending again. Raise NotCompleted if the node has dropped it."""
        receipt: dict[str, Any] | None = self.rpc.call("eth_getTransactionReceipt", hash)
        if receipt is not None:
            self._last_receipt = receipt
        elif self.rpc.call("eth_getTransactionByHash", hash) is None:
            last = self._last_receipt
            if last is not None and last["transactionHash"] == hash and self._still_holds(last):
                return last
            raise NotCompleted(f"a reorg of the shard has undone transaction {hash}, so no coins were moved: send it again")
        return receipt

    def _still_holds(self, receipt: dict[str, Any]) -> bool:
        """Return whether the block of a receipt is still part of the chain."""
        with suppress_pruned():
            block = self.rpc.call("eth_getBlockByNumber", receipt["blockNumber"], False)
            return block is not None and block["hash"] == receipt["blockHash"]
        return True  # Only final blocks are pruned.

    def retry_payout(self, key: str, receiver: str, method: str, *arguments: object) -> Iterator[Step]:
        """Retry a failed payout in a transaction of its own. The receiver may need more gas than a batched payout provides."""
        try:
            yield from self.call(key, method, *arguments)
        except NotCompleted as refused:
            sentence = f"{receiver} does not accept coins: it can take them by calling withdraw of the contract {self.address}"
            raise NotCompleted(sentence) from refused

    def mine(self, key: str, method: str, *arguments: object, value: int = 0, gas: int | None = None, payouts: int = 0) -> dict[str, Any]:
        """Send a transaction to the contract and return its receipt. Increase the fees until it is mined. Raise NotCompleted on timeout.

        An earlier pending transaction is reused if it is identical, and replaced otherwise.
        If `gas` is omitted, it is estimated, and a call that would fail is not sent.
        The estimate gets extra gas for each of the `payouts` payments that the contract will make.
        """
        if self._submitter is None:
            self._submitter = Submitter(self.rpc, key, self.journal, tip_wei=POST_TIP_WEI, report=self.report)
        data = artefact(self.artefact_name).call(method, arguments)
        action = f"the call of {method}"
        return self._submitter.send(
            self.address,
            data,
            value,
            gas=gas,
            job="rollup",
            timeout=SUBMIT_TIMEOUT_SECONDS,
            action=action,
            spare_gas=payouts * REJECTION_GAS,
        )

    def submit(self, key: str, method: str, *arguments: object, value: int = 0, payouts: int = 0) -> dict[str, Any]:
        """Send a transaction that calls `method`, and return its receipt when mined. Raise NotCompleted if it fails."""
        receipt = self.mine(key, method, *arguments, value=value, payouts=payouts)
        if int(receipt["status"], 16) != 1:
            raise NotCompleted(
                f"the call of {method} failed in transaction {receipt['transactionHash']}: the contract's state changed before it was mined"
            )
        return receipt


def event_number(receipt: dict[str, Any], topic: bytes, place: int) -> int:
    """Return `topics[place]` of the receipt's first event with signature `topic`, as an integer. Raise NotCompleted if there is none."""
    for log in receipt["logs"]:
        if log["topics"][:1] == ["0x" + topic.hex()]:
            return int(log["topics"][place], 16)
    raise NotCompleted(f"transaction {receipt['transactionHash']} failed when it was executed again after a reorg: no coins were moved")


@contextmanager
def awaiting_credit(deposit: str) -> Iterator[None]:
    """Wrap the wait for the credit of a mined deposit. If reading fails, say that the deposit must not be repeated."""
    try:
        yield
    except (NotCompleted, NoRollup):
        raise
    except UserError as error:
        problem = f"deposit {deposit} was made, but its credit could not be read ({error})"
        raise NotCompleted(f"{problem}: check your balance on the rollup, and do not deposit again") from error


def show_duration(seconds: int) -> str:
    """Format a waiting time, rounded up to minutes if it is long."""
    return f"{seconds} s" if seconds < 120 else f"{math.ceil(seconds / 60)} minutes"


class Progress:
    """Limits progress messages to one per interval. The first message of each new stage of an operation is allowed at once."""

    def __init__(self, seconds: float | None = None) -> None:
        self._seconds = PROGRESS_SECONDS if seconds is None else seconds
        self._stage = ""
        self._at = time.monotonic()

    def is_due(self, stage: str) -> bool:
        if stage == self._stage and time.monotonic() < self._at + self._seconds:
            return False
        self._stage = stage
        self._at = time.monotonic()
        return True


def without_repeats(report: Callable[[str], None]) -> Callable[[str], None]:
    """Wrap the callback `report` so that it skips a message that is identical to the previous one."""
    last = ""

    def tell(sentence: str) -> None:
        nonlocal last
        if sentence != last:
            report(last := sentence)

    return tell
