"""Runs waiting jobs after each block in which an adapter has queued or completed one."""

from __future__ import annotations

import logging
from collections.abc import Callable, Coroutine
from dataclasses import replace
from typing import TYPE_CHECKING, Any, TypeVar

import trio

from node.backend.values import FeedEvent, HeadMoved, Reverted, TransactionPooled
from node.rpc.context import Context, Method
from primitives.errors import ShardnetError
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.support.log_events import LogEvent
from shard.engine.encoding import bloom_bits
from shardnet.dev import sending
from shardnet.dev.network import DevNetwork
from shardnet.dev.settings import Settings

if TYPE_CHECKING:
    from shardnet.client.abis import Abis
    from shardnet.client.adapters.placements import Placement
    from shardnet.dev.adapters.shard import AdapterShard

_EVENTS = (b"JobQueued(bytes32,address,bytes4)", b"JobDone(bytes32)")
_MASKS = [bloom_bits(keccak256(signature)) for signature in _EVENTS]
_NONCE_EVENTS = (
    b"PacketVerified((uint32,bytes32,uint64),address,bytes32)",
    b"InboundNonceSkipped(uint32,bytes32,address,uint64)",
    b"PacketNilified(uint32,bytes32,address,uint64,bytes32)",
)
"""The events with which the strict endpoint fills a missing nonce. That can unblock a job although no other job ends."""
_NONCE_MASKS = [bloom_bits(keccak256(signature)) for signature in _NONCE_EVENTS]
_NO_LOGS = b"\xb9\x01\x00" + bytes(256)
"""An empty bloom filter in an encoded header. Searching for it is faster than decoding."""
_DELIVERING = ("dev_settle", "dev_deliverMessage", "dev_failMessage", "dev_holdMessages", "dev_mineRound")
_BASIC_KEPT = (
    "the stored chain keeps its basic {standard} adapter, which accepts messages that fail in production: "
    "start a new chain to get the strict one, or add :no-strict to --adapter"
)
_LOG = logging.getLogger("shardnet.dev")

Arguments = TypeVar("Arguments")
Result = TypeVar("Result")


class JobRunner:
    """Gives each job its first attempt, unless jobs are held. It never retries a failed job."""

    def __init__(self, network: DevNetwork, settings: Settings, abis: Callable[[], Abis]) -> None:
        """`abis` returns the project's ABIs, and is called in a thread."""
        self._network = network
        self._abis = abis
        self._settings = settings
        self._placements = list(settings.adapters)
        self._used: set[int] = set()
        """The shards that may have jobs."""
        self._due: set[int] = set()
        self._postponed: set[int] = set()
        """The shards that are due after their next block, because a transaction for a job has yet to be mined."""
        self._wakeup = trio.Event()
        self._lock = trio.Lock()

    async def start(self, nursery: trio.Nursery, *, has_history: bool) -> dict[str, Any]:
        """Place the adapters, and start running jobs. Return the entry for the network's description, if there are adapters."""
        network = self._network
        network.feed.listen(self._on_event)
        # Looking for jobs on a fork would cost a request to its provider.
        self._used = {shard for shard in network.executors if has_history and shard not in network.forks.remotes}
        self._check(self._used)
        nursery.start_soon(self._run)
        if not self._settings.adapters:
            return {}
        if has_history:
            self._placements = [await self._as_stored(placement) for placement in self._placements]
        await self._place()
        return {"adapters": [await self._shard(0).describe(placement) for placement in self._placements]}

    def adapt(self, methods: dict[str, Method]) -> dict[str, Method]:
        """Wrap the JSON-RPC methods, so that those that wait for messages also wait for jobs, and a reset places the adapters again."""
        wrapped = dict(methods)
        for name, method in methods.items():
            if name in _DELIVERING or (name.startswith("eth_send") and self._settings.settles):
                after = self._settle if name == "dev_settle" else self._finish
            elif name.endswith("_reset") and self._settings.adapters:
                after = self._place
            else:
                continue
            wrapped[name] = replace(method, handler=_then(method.handler, after), many=method.many and _then(method.many, after))
        return wrapped

    def _on_event(self, event: FeedEvent) -> None:
        match event:
            case Reverted():
                self._check(self._used)
            case HeadMoved() if event.chain in self._postponed:
                self._postponed.remove(event.chain)
                self._check({event.chain})
            case HeadMoved() if event.header and _NO_LOGS not in event.header:
                bloom = int.from_bytes(ShardHeader.decode(event.header).logs_bloom, "big")
                if any(bloom & mask == mask for mask in _MASKS):
                    self._used.add(event.chain)
                    self._check({event.chain})
                elif event.chain in self._used and any(bloom & mask == mask for mask in _NONCE_MASKS):
                    self._check({event.chain})
            case HeadMoved() | TransactionPooled():
                pass

    def _check(self, shards: set[int]) -> None:
        self._due |= shards
        if shards:
            self._wakeup.set()

    async def _run(self) -> None:
        while True:
            await self._wakeup.wait()
            self._wakeup = trio.Event()
            await self._network.driver.until(lambda: not self._network.driver.is_paused)
            await self._guarded(self._run_due_in_gate)

    async def _run_due_in_gate(self) -> None:
        async with self._network.call_gate.passed():
            await self._run_due()

    async def _settle(self) -> None:
        """Also look for jobs that a developer has released, which mines no block."""
        self._check(self._used)
        await self._finish()

    async def _finish(self) -> None:
        """Wait until no job waits. Applications can send each other messages without end, so the wait has the limit of a send."""
        if self._due or self._lock.locked():
            with trio.move_on_after(sending.SEND_TIMEOUT_SECONDS) as scope:
                await self._guarded(self._run_due)
            if scope.cancelled_caught:
                self._network.metrics.observe("limit_hits", {"limit": "send_seconds_max"}, 1)

    async def _run_due(self) -> None:
        async with self._lock:
            # A revert pauses the driver, and then waits for this task.
            while self._due and not self._network.driver.is_paused:
                shard = min(self._due)
                self._due.remove(shard)
                try:
                    await self._run_shard(shard)
                except trio.Cancelled:  # A client has disconnected, or its wait has expired. The background task continues.
                    self._check({shard})
                    raise

    async def _run_shard(self, number: int) -> None:
        shard = self._shard(number)
        if await shard.has_pooled_jobs():
            self._postponed.add(number)
        else:
            await shard.run_waiting_jobs(self._abis)

    async def _guarded(self, run: Callable[[], Coroutine[Any, Any, None]]) -> None:
        try:
            await run()
        except ShardnetError as error:
            _LOG.warning(LogEvent("job_not_run", "{reason}: run it with `shardnet jobs --retry`", reason=error))

    async def _as_stored(self, placement: Placement) -> Placement:
        """Return the basic form of a placement that names no kind, if the stored chain has only that adapter. Else return the placement."""
        shard = self._shard(0)
        if not placement.keeps_basic or await shard.has_adapter(placement):
            return placement
        basic = replace(placement, is_strict=False)
        if not await shard.has_adapter(basic):
            return placement
        _LOG.warning(LogEvent("basic_adapter_kept", _BASIC_KEPT, standard=placement.standard))
        return basic

    async def _place(self) -> None:
        for placement in self._placements:
            shards = [self._shard(shard) for shard in self._network.executors]
            planned = [await shard.plan(placement) for shard in shards]
            for shard, edits in zip(shards, planned, strict=True):
                await shard.edit(edits)

    def _shard(self, shard: int) -> AdapterShard:
        from shardnet.dev.adapters.shard import AdapterShard

        return AdapterShard(self._network, shard)


def _then(
    handler: Callable[[Context, Arguments], Coroutine[Any, Any, Result]], after: Callable[[], Coroutine[Any, Any, None]]
) -> Callable[[Context, Arguments], Coroutine[Any, Any, Result]]:
    async def handle(context: Context, arguments: Arguments) -> Result:
        result = await handler(context, arguments)
        await after()
        return result

    return handle
