"""The sequencer behind `shardnet rollup start`: builds a rollup's blocks, serves JSON-RPC, and posts the blocks to the shard."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from importlib.metadata import version
from pathlib import Path

import trio

from node.executors.inline import InlineExecutor
from node.rpc.transport.server import serve
from primitives.errors import Busy, InvalidTransaction, UserError
from primitives.settings.origins import DEFAULT_ORIGINS
from shard.deliveries import NONCE_BASE
from shard.engines import ROLLUP_ENGINE
from shard.pool import PoolLimits
from shard.pool.dropped import DroppedTransactions
from shard.rollup.rules import ROLLUP
from shardnet.apps.rollup.backend import NullObserver, RollupBackend, RollupFeed
from shardnet.apps.rollup.chain import RollupChain
from shardnet.apps.rollup.contract import Settlement
from shardnet.apps.rollup.poster import Poster, PostingAborted
from shardnet.apps.rollup.storage import Storage, open_storage
from shardnet.apps.settling import NoRollup, without_repeats
from shardnet.client.binding import OtherChain

BLOCK_SECONDS = 0.5
"""When there are no transactions or deposits, the sequencer waits this long before it tries to build a block again."""
POST_SECONDS = 2.0
"""Interval at which the sequencer polls the shard and posts its new blocks."""


@dataclass(frozen=True, slots=True)
class Settings:
    """The options of a sequencer."""

    folder: Path
    key: str
    coinbase: bytes
    host: str
    port: int
    allowed_hosts: Sequence[str] = ()
    """Host names that clients may use, besides `host`, localhost and IP addresses."""
    allow_origin: tuple[str, ...] = DEFAULT_ORIGINS
    """The web pages that may call JSON-RPC, as `parse_origins` returns them."""
    lie_at: int | None = None


async def run(settlement: Settlement, settings: Settings, report: Callable[[str], None], started: Callable[[int, int], None]) -> None:
    """Run a sequencer until it is cancelled. Call `started` with the port and the chain id once wallets can connect.

    Raise NoRollup if a reset of the shard removes the rollup's contract.
    """
    await _Sequencer(settlement, settings, without_repeats(report), started).run()


class _Sequencer:
    """Runs the rollup sequencer, and restarts it when its blocks must be rebuilt. A restart disconnects all clients."""

    def __init__(
        self, settlement: Settlement, settings: Settings, report: Callable[[str], None], started: Callable[[int, int], None]
    ) -> None:
        self._settlement = settlement
        self._settings = settings
        self._report = report
        self._started = started
        self._port: int | None = None
        """The JSON-RPC port that was opened at the first start. Restarts reuse it."""
        self._resubmit: list[bytes] = []
        """Accepted transactions that are in neither a block nor the pool, oldest first."""
        self._dropped = DroppedTransactions(PoolLimits().dropped_records_max)

    async def run(self) -> None:
        while True:
            try:
                storage = await trio.to_thread.run_sync(open_storage, self._settlement, self._settings.folder, self._report)
                with closing(storage.database):
                    await self._round(storage)
            except UserError as error:
                if self._port is None or isinstance(error, NoRollup):
                    raise
                self._report(f"cannot restart now: {error}")
                await trio.sleep(POST_SECONDS)

    async def _round(self, storage: Storage) -> None:
        settings = self._settings
        ledger = storage.ledger
        poster = Poster(self._settlement, ledger, settings.key, settings.lie_at if self._port is None else None, self._report)
        await trio.to_thread.run_sync(poster.catch_up, self._resubmit)
        executor = InlineExecutor(ledger.genesis, ROLLUP, storage.database, engine=ROLLUP_ENGINE)
        feed = RollupFeed()
        chain = RollupChain(ledger, executor, settings.coinbase, feed.publish, self._settlement.clock.estimate)
        chain.posted = poster.posted
        chain.pool.dropped = self._dropped
        self._resubmit = list(dict.fromkeys(self._resubmit + await trio.to_thread.run_sync(ledger.accepted)))
        await trio.to_thread.run_sync(self._read_shard, chain, ledger.entry(ledger.head).output.taken)
        serving = partial(
            serve,
            RollupBackend(ledger.genesis, chain, executor, feed),
            [(settings.host, self._port or settings.port, f"/shard/{ROLLUP}")],
            version=f"shardnet/v{version('shardnet')}",
            allowed_hosts=(settings.host, *settings.allowed_hosts),
            allow_origin=settings.allow_origin,
            observe=NullObserver(),
            nonce_base=NONCE_BASE,
            hosts_option="--allowed-hosts",
            port_option="--port",
        )
        async with trio.open_nursery() as nursery:
            head = await executor.start(nursery)
            try:
                await chain.open(head.result)
                # All these tasks finish before the executor closes the database.
                async with trio.open_nursery() as tasks:
                    ports = await tasks.start(serving)
                    if self._port is None:
                        self._port = ports[0]
                        self._started(ports[0], self._settlement.terms.chain_id)
                    tasks.start_soon(self._build, chain)
                    await self._post(storage, poster, chain)
                    tasks.cancel_scope.cancel()
            finally:
                with trio.CancelScope(shield=True):
                    await executor.stop()

    def _read_shard(self, chain: RollupChain, taken: int) -> None:
        self._settlement.clock.now()  # New blocks count on from this reading.
        chain.posting_price = self._settlement.posting_price()
        chain.deposits = self._settlement.deposits(taken)

    async def _build(self, chain: RollupChain) -> None:
        while True:
            # Some transactions need the coins of a deposit that the next block includes.
            self._resubmit = [raw for raw in self._resubmit if not await _try_submit(chain, raw)]
            is_built = await chain.make_block()
            await chain.prune()
            if not is_built:
                while self._resubmit and not chain.is_full:
                    await chain.submit_or_drop(self._resubmit[0])
                    del self._resubmit[0]
                await trio.sleep(BLOCK_SECONDS)

    async def _post(self, storage: Storage, poster: Poster, chain: RollupChain) -> None:
        """Post rollup blocks to the shard in a loop. Return only if the sequencer has to restart and rebuild its chain."""
        while True:
            try:
                await trio.to_thread.run_sync(self._step, storage, poster, chain)
            except (PostingAborted, OtherChain, NoRollup):
                return
            except UserError as error:
                self._report(f"cannot post now: {error}")
            chain.posted = poster.posted
            chain.is_due = poster.is_silent
            chain.batch_gas = poster.batch_gas
            await chain.settle(poster.follower.safe, poster.follower.finalized)
            await trio.sleep(POST_SECONDS)

    def _step(self, storage: Storage, poster: Poster, chain: RollupChain) -> None:
        try:
            storage.binding.check()
            self._read_shard(chain, chain.taken)
            poster.step()
        except (OtherChain, NoRollup):
            self._settlement.require_synced()
            raise


async def _try_submit(chain: RollupChain, raw: bytes) -> bool:
    try:
        await chain.submit(raw, was_accepted=True)
    except (InvalidTransaction, Busy):
        return False
    return True
