"""Turns what has happened in the model into an `Effect`."""

from __future__ import annotations

from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import OUTBOX
from shardnet.dev.exploring.merging.forgetting import Forgetting
from shardnet.dev.exploring.model.network import ModelNetwork
from shardnet.dev.exploring.states.arrivals import ArrivalWatch, Role
from shardnet.dev.exploring.states.records import Effect, Message, Verdict, World

MEMO_BYTES = 450
"""Memory of one remembered effect or response, with its key."""
MESSAGE_BYTES = 1000
"""Memory of a message besides its data."""


class KeyGrew(Exception):
    """Raised when something was read that the shards' keys lacked. States that differ in it may have merged.

    It is also raised when the time of an arrival could matter, although arrivals were no moves.
    """


class Stage:
    """Runs one action at a time on the model: call `enter`, act, and call `effect`."""

    def __init__(self, network: ModelNetwork, forgetting: Forgetting, arrivals: ArrivalWatch | None) -> None:
        """`arrivals` is given while immediate arrivals stand for all times of arrival."""
        self.network = network
        self.forgetting = forgetting
        self.arrivals = arrivals
        self._role: Role = "ordinary"
        self._key_size = self._current_key_size()
        self._messages: dict[CrossShardReceipt, Message] = {}
        self._entered = World((), 0, ())
        self._memo_bytes = 0

    @property
    def size_bytes(self) -> int:
        return self._memo_bytes + sum(shard.size_bytes for shard in self.network.shards)

    def count_memo(self, further_bytes: int = 0) -> None:
        """Count the memory of something that the search will keep."""
        self._memo_bytes += MEMO_BYTES + further_bytes

    def enter(self, world: World, *, is_scheduling: bool = False, role: Role = "ordinary") -> None:
        """Load a world. `is_scheduling` says that the search itself will list or run jobs."""
        self._role = role
        self._entered = world
        self.network.load(world.shards, world.clock, is_scheduling=is_scheduling)

    def require_same_keys(self) -> None:
        """Raise KeyGrew if the keys must have more than they had when this attempt began, or if arrivals must become moves."""
        if self.arrivals is not None:
            self.arrivals.review(self._role)
            if self.arrivals.reason is not None:
                raise KeyGrew
        if self._current_key_size() != self._key_size:
            raise KeyGrew

    def _current_key_size(self) -> int:
        return self.forgetting.revision + sum(shard.observed.size for shard in self.network.shards)

    def effect(self, verdict: Verdict) -> Effect:
        """Return the changes since `enter`. Raise KeyGrew."""
        self.require_same_keys()
        changed = []
        for number, (shard, before) in enumerate(zip(self.network.shards, self._entered.shards, strict=True)):
            if shard.version is not before and (after := shard.settled()) is not before:
                changed.append((number, after))
        self.count_memo()
        sent = tuple(map(self.message, self.network.sent))
        return Effect(tuple(changed), self.network.clock, sent, verdict, self.network.job_changes())

    def message(self, receipt: CrossShardReceipt) -> Message:
        """Return the one object for a receipt."""
        if receipt not in self._messages:
            self.count_memo(MESSAGE_BYTES + len(receipt.data))
            self._messages[receipt] = Message(
                receipt=receipt,
                channel=(receipt.source, receipt.destination),
                id=f"{receipt.source}>{receipt.destination}:{receipt.nonce}",
                kind=_kind(receipt),
                sender="0x" + receipt.sender.hex(),
                to="0x" + receipt.to.hex(),
                data=receipt.data,
            )
        return self._messages[receipt]


def _kind(receipt: CrossShardReceipt) -> str:
    if receipt.kind == ReceiptKind.CREDIT:
        return "refund" if receipt.sender == OUTBOX else "transfer"
    return "result" if receipt.kind == ReceiptKind.RESULT else "call"
