"""All shards of the model, with their clock and the developer controls that steps may use."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import cast

import trio
from msgspec import structs

from node.admission.impersonated import Impersonated
from node.backend import interface
from node.backend.controls_interface import UnsignedTransaction
from node.controls.controls import encode_without_key
from node.controls.runner import check_time
from primitives.blocks import ShardReference
from primitives.errors import Interrupted
from primitives.hashing import keccak256
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.engine.interface import TransactionOutcome
from shard.operations import Operation
from shardnet.dev.exploring.blind_spots import BlindSpots
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.merging.forgetting import Forgetting
from shardnet.dev.exploring.merging.jobs import JobChange
from shardnet.dev.exploring.merging.ledger import open_ledger
from shardnet.dev.exploring.model.backend import ShardBackend
from shardnet.dev.exploring.model.keys import Observed
from shardnet.dev.exploring.model.reads import ReadWatch
from shardnet.dev.exploring.model.shard import Content, ModelShard, Origin, Version
from shardnet.dev.network import DevNetwork
from shardnet.dev.rules import with_constant_base_fee

MINED_BLOCKS_MAX = 256
"""Maximum number of empty blocks that one request of a step may mine."""


def origins_of(network: DevNetwork) -> list[Origin]:
    """Return the present state of each real shard. Every shard's Outbox will quote the constant base fees of the others."""
    shards = {number: shard for number, shard in ((each, network.backend.shard(each)) for each in network.executors) if shard is not None}
    fees = {number: shard.heads().next_base_fee for number, shard in shards.items()}
    origins = []
    for number, shard in shards.items():
        next_block = shard.next_block()
        reference = ShardReference.decode(next_block.reference)
        terms = tuple(replace(each, base_fee=fees.get(chain, each.base_fee)) for chain, each in enumerate(reference.terms))
        next_block = structs.replace(next_block, reference=replace(reference, terms=terms).encode())
        genesis = with_constant_base_fee(network.genesis, fees[number])
        origins.append(Origin(number, genesis, network.databases[number], shard.heads().latest.number, next_block))
    return origins


def require_supported(receipt: CrossShardReceipt, shard_count: int) -> None:
    """Raise Unsupported for a message that the model cannot deliver."""
    if receipt.kind == ReceiptKind.MOVE:
        raise Unsupported("a contract moves to another shard")
    if receipt.destination == shard_count:
        raise Unsupported("the scenario sends a message to the beacon chain, as staking does")


class ModelNetwork:
    """Takes the place of the node's backend, and of its developer controls, for the methods that steps and checks may call."""

    def __init__(
        self,
        origins: Sequence[Origin],
        observed: Sequence[Observed],
        spots: BlindSpots,
        impersonated: Impersonated,
        *,
        advances_clock: bool,
    ) -> None:
        self._advances_clock = advances_clock
        self.genesis = origins[0].genesis
        self.controls = self
        self.impersonated = impersonated
        self.shards = [
            ModelShard(origin, each, spots, is_recorded=not advances_clock) for origin, each in zip(origins, observed, strict=True)
        ]
        self._backends = [ShardBackend(self, shard) for shard in self.shards]
        self._first_clock = max(origin.next_block.timestamp for origin in origins)
        self.clock = self._first_clock
        """The earliest timestamp of any new block."""
        self.sent: list[CrossShardReceipt] = []
        """The messages that were sent since the last `load`."""
        self.reverted: list[tuple[int, bytes]] = []
        """The shard and hash of each transaction that was mined since then, but has reverted."""

    def forget_history(self, adapters: Collection[str], forgetting: Forgetting) -> None:
        """Let the shards' keys forget the history of `adapters`, if that is possible. Call this before any other operation."""
        ledgers = [
            open_ledger(number, len(self.shards), adapters, shard.accounts(), shard.origin.next_block.coinbase, forgetting)
            for number, shard in enumerate(self.shards)
        ]
        if forgetting.exact_reason is None:
            for shard, ledger in zip(self.shards, ledgers, strict=True):
                shard.merge_by(ledger)

    def job_changes(self) -> tuple[JobChange, ...]:
        """Return the changes of jobs since the last `load`, or before that the pending jobs. There are none with exact keys."""
        return tuple(change for shard in self.shards for change in shard.job_changes)

    def load(self, versions: Sequence[Version], clock: int, *, is_scheduling: bool = False) -> None:
        """Put all shards and the clock into a state. `is_scheduling` says that the search itself will list or run jobs."""
        self.clock = clock
        self.sent = []
        self.reverted = []
        for shard, backend, version in zip(self.shards, self._backends, versions, strict=True):
            shard.load(version, is_scheduling=is_scheduling)
            backend.watch = ReadWatch(shard)

    def next_timestamp(self, shard: int) -> int:
        """Return the timestamp of a shard's next block. With an advancing clock, it is later than that of its parent, as in `dev`."""
        return max(self.clock, self.shards[shard].version.header.timestamp + 1) if self._advances_clock else self.clock

    async def append(self, shard: int, content: Content) -> TransactionOutcome | None:
        """Mine a block on a shard, and return the outcome of its content."""
        timestamp = self.next_timestamp(shard)
        try:
            outcome, sent = await self.shards[shard].mine(content, timestamp)
        except Interrupted as error:
            raise Unsupported("a transaction or delivery runs for several seconds") from error
        for receipt in sent:
            require_supported(receipt, len(self.shards))
        if isinstance(content, tuple) and outcome is not None and not outcome.status:
            self.reverted.append((shard, outcome.hash))
        self.sent += sent
        self.clock = timestamp
        return outcome

    # -- the backend

    def shard(self, number: int) -> interface.ShardBackend:
        return cast(interface.ShardBackend, self._backends[number])

    def serves(self, number: int) -> bool:
        return True

    # -- the controls

    async def send(self, shard: int, wanted: UnsignedTransaction, *, impersonates: bool = False) -> bytes:
        (self.impersonated.require_unprotected if impersonates else self.impersonated.require)(wanted.sender)
        backend = self._backends[shard]
        nonce = await backend.pending_nonce(wanted.sender) if wanted.nonce is None else wanted.nonce
        raw = encode_without_key(wanted, self.genesis.parameters.chain_id(shard), nonce)
        with self.impersonated.permitting({keccak256(raw)}):
            return await backend.submit(raw)

    async def operate(self, shard: int, operation: Operation) -> None:
        self.shards[shard].edit(operation)

    async def increase_time(self, seconds: int) -> int:
        check_time(self.clock + seconds)
        self.clock += seconds
        return self.clock - self._first_clock

    async def mine(self, chain: int, count: int, interval_s: int, *, spaces_first: bool = False) -> int:
        if interval_s > 1:
            raise Unsupported("a step mines blocks at an interval, instead of calling evm_increaseTime")
        if count > MINED_BLOCKS_MAX:
            raise Unsupported(f"a step mines more than {MINED_BLOCKS_MAX} blocks at once")
        for _ in range(count):
            await self.append(chain, None)
            await trio.lowlevel.checkpoint()
        return self.shards[chain].version.header.number

    def check_mining(self, chain: int, count: int, interval_s: int, timestamp: int) -> None:
        raise Unsupported("a step mines a block at a timestamp, instead of calling evm_increaseTime")
