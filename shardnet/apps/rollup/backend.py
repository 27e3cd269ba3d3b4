"""Implements `node/backend/interface.py` for a sequencer, so that the node's JSON-RPC server can serve a rollup as a single shard."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NoReturn, cast

from msgspec.structs import replace

from node.backend.controls_interface import ControlsBackend
from node.backend.shard_reads import ShardReads
from node.backend.values import BeaconHead, BlockRef, CrosslinkView, FeedEvent, FeedListener, Heads, ReceiptProgress, Replay, SupplyTerms
from node.executors.executor import Executor
from node.executors.requests.base import ClientRequest, Result
from node.executors.requests.calls import EstimateGas
from node.executors.requests.reads import Account
from primitives.blocks import Evidence, ShardReference
from primitives.errors import Busy, ControlReason, InvalidControl, InvalidQuery, QueryReason
from primitives.forks import GENESIS_VERSION
from primitives.genesis import Genesis
from primitives.instructions import Instruction
from primitives.types import ZERO_ROOT, Address
from shard.pool import Dropped
from shard.results import BlockResult
from shard.rollup.rules import ROLLUP, reference_of
from shard.time_limits import CPU_LIMIT_MS
from shard.views import BlockSelector, OutgoingReceipt
from shardnet.apps.rollup.admission import signed_size
from shardnet.apps.rollup.chain import RollupChain

_NO_BEACON = "a rollup has no beacon chain: ask a node of the network that it settles on"


class RollupFeed:
    """Notifies listeners of new rollup blocks and pending transactions."""

    def __init__(self) -> None:
        self._listeners: list[FeedListener] = []

    def listen(self, listener: FeedListener) -> None:
        self._listeners.append(listener)

    def publish(self, event: FeedEvent) -> None:
        for listener in self._listeners:
            listener(event)


class RollupReads(ShardReads):
    """Reads a rollup's blocks and pool. A block is `safe` when posted, and `finalized` when its challenge window has ended."""

    def __init__(self, chain: RollupChain, executor: Executor) -> None:
        self._rollup = chain

        async def submit(_: int, raws: Sequence[bytes]) -> list[bytes | Exception]:
            outcomes: list[bytes | Exception] = []
            for raw in raws:
                try:
                    outcomes.append(await chain.submit(raw))
                except Exception as error:
                    outcomes.append(error)
            return outcomes

        # ShardReads uses only the chain's pool.
        super().__init__(cast(Any, _Pooled(chain)), executor, submit, lambda: chain.now() * 1000)

    def heads(self) -> Heads:
        return self._rollup.heads

    async def request(self, request: ClientRequest[Result]) -> Result:
        """Run a client's request. Reject a gas estimate with InvalidTransaction if the transaction cannot fit in any block."""
        if isinstance(request, EstimateGas):
            call = request.request
            await self._rollup.require_fit(replace(call, gas=None, gas_price=b""), signed_size(call))
        return await super().request(request)

    def _next_header(self, clock: int) -> tuple[BlockResult, int, bytes, ShardReference]:
        parent = self._rollup.latest
        return parent, max(clock, parent.timestamp), self._rollup.coinbase, reference_of(parent.hash)

    def _next_version(self) -> int:
        """Return the version of every rollup block. An upgrade of the shard does not change a rollup's rules."""
        return GENESIS_VERSION

    def _resolve(self, selector: BlockSelector) -> BlockSelector:
        return self.heads().safe.number if selector == "safe" else super()._resolve(selector)

    def _cpu_limit_ms(self) -> int:
        return CPU_LIMIT_MS

    def _head_height(self) -> int:
        return self._rollup.latest.number

    def _head_identity(self) -> object:
        return self._rollup.latest

    def _is_waiting(self, hash: bytes) -> bool:
        """Return False, because a rollup's pool and its head do not change in one step."""
        return False

    def dropped_transaction(self, hash: bytes) -> Dropped | None:
        return self._rollup.pool.why_dropped(hash)

    def builds_blocks(self) -> bool:
        return True

    async def pending_nonce(self, address: bytes) -> int:
        while True:
            head = self.heads().latest
            account = await self._link.request(Account(head.hash, address))
            if account is None:
                raise Busy("head_reads_max")
            if self.heads().latest == head:
                return self._rollup.pool.pending_nonce(Address(address), account.nonce)


class _Pooled:
    number = ROLLUP

    def __init__(self, chain: RollupChain) -> None:
        self.pool = chain.pool


class RollupBackend:
    """Lets the node's JSON-RPC server serve a rollup, by presenting it as a network with no beacon chain, validators or peers."""

    def __init__(self, genesis: Genesis, chain: RollupChain, executor: Executor, feed: RollupFeed) -> None:
        self.genesis = genesis
        self.feed = feed
        self._reads = RollupReads(chain, executor)

    def shard(self, shard: int) -> RollupReads | None:
        return self._reads if shard == ROLLUP else None

    def beacon_head(self) -> BeaconHead:
        """Return the newest finalized rollup block in place of a beacon head, because a rollup has no beacon chain."""
        heads = self._reads.heads()
        crosslinks = (CrosslinkView(BlockRef(0, ZERO_ROOT), 0), CrosslinkView(heads.finalized, heads.base_fee))
        return BeaconHead(
            block=heads.finalized,
            epoch=0,
            view=0,
            timestamp=0,
            proposer=0,
            parent_root=ZERO_ROOT,
            state_root=ZERO_ROOT,
            crosslinks=crosslinks,
        )

    @property
    def beacon(self) -> NoReturn:
        raise InvalidQuery(QueryReason.NOT_TRACEABLE, _NO_BEACON)

    channels = beacon

    @property
    def controls(self) -> ControlsBackend:
        raise InvalidControl(ControlReason.NOT_GRANTED, "rollups have no development controls: use shardnet dev to change time or balances")

    def instruct(self, instruction: Instruction) -> None:
        raise InvalidQuery(QueryReason.NOT_TRACEABLE, _NO_BEACON)

    def accuse(self, evidence: Evidence) -> None:
        raise InvalidQuery(QueryReason.NOT_TRACEABLE, _NO_BEACON)

    def serves(self, shard: int) -> bool:
        return shard == ROLLUP

    def runs_all_validators(self) -> bool:
        return True

    def always_hosts(self, shard: int) -> bool:
        return shard == ROLLUP

    def committee(self, chain: int) -> tuple[int, ...]:
        return ()

    def replays(self) -> list[Replay]:
        return []

    def claimed_height(self, shard: int) -> int:
        return 0

    def joining(self, shard: int) -> None:
        return

    def versions(self) -> None:
        return

    def peers(self) -> int:
        return 0

    def supply(self) -> SupplyTerms:
        """Raise InvalidQuery, because a rollup does not track a coin supply. `shardnet rollup status` shows the coins in its contract."""
        raise InvalidQuery(QueryReason.NOT_TRACEABLE, _NO_BEACON)

    def final_at(self, chain: int, height: int) -> None:
        return

    def arrived_at(self, source: int, destination: int, nonce: int) -> None:
        return

    def queued_at(self, transaction: bytes) -> None:
        return

    async def finality(self, shard: int, epoch: int | None) -> None:
        return

    async def receipt_proof(self, receipt: OutgoingReceipt) -> None:
        """Return None: a rollup withdrawal needs no proof, because the rollup's contract on the shard pays it out directly."""
        return

    async def receipt_progress(self, receipt: OutgoingReceipt) -> ReceiptProgress:
        return ReceiptProgress(None, None, None)

    def is_ready(self) -> bool:
        return True

    def health(self) -> list[str]:
        return []


class NullObserver:
    """Discards the JSON-RPC server's measurements, because a sequencer exports no metrics."""

    def request(self, method: str, outcome: str) -> None: ...

    def limit_hit(self, limit: str) -> None: ...

    def connections(self, open_now: int) -> None: ...
