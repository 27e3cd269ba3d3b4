"""The sequencer behind `shardnet rollup start`: builds a rollup's blocks, serves JSON-RPC, and posts the blocks to the shard."""

from __future__ import annotations

import secrets
from collections.abc import Callable
from functools import partial
from importlib.metadata import version
from pathlib import Path

import trio

from node.executors.inline import InlineExecutor
from node.rpc.transport.server import serve
from primitives.errors import Busy, InvalidTransaction, UserError
from shard.database import LevelDatabase
from shard.deliveries import NONCE_BASE
from shard.engine.engines import ROLLUP_ENGINE
from shard.rollup.rules import ROLLUP, Output, PostedBlock
from shardnet.apps.rollup.backend import NullObserver, RollupBackend, RollupFeed
from shardnet.apps.rollup.chain import Chain
from shardnet.apps.rollup.contract import Settlement
from shardnet.apps.rollup.follower import BlockReplaced, Follower, follow
from shardnet.apps.rollup.ledger import Ledger

BLOCK_SECONDS = 0.5
"""When there are no transactions or deposits, the sequencer waits this long before it tries to build a block again."""
POST_SECONDS = 2.0
"""Interval at which the sequencer polls the shard and posts its new blocks."""
BLOCKS_MAX = 16
"""Maximum number of blocks in one batch, as in rollup.vy."""
BATCH_BYTES_MAX = 100_000
POST_GAS = 8_000_000
PAYMENTS_MAX = 4
"""Maximum number of transactions that the sequencer sends to pay out withdrawals between two batches."""
DEPOSITS_MIN = 16
"""While deposits are overdue, a rollup batch must include all of them or at least this many. rollup.vy enforces this."""
DEPOSIT_SECONDS = 600
"""Age at which a deposit into the rollup becomes overdue, which forces the sequencer to include it. rollup.vy has the same constant."""
HEARTBEAT_SECONDS = 3000.0
"""Idle time after which the sequencer posts an empty block. After an hour without posts, the contract lets anybody post blocks."""


class PostingAborted(UserError):
    """The sequencer must restart, because the blocks that it has built can no longer be posted to the shard."""


class UnverifiedBatch(UserError):
    """Another account posted the newest rollup batch, and its claimed execution result differs from the one computed locally."""


class Poster:
    """Posts a sequencer's blocks to the shard. Its methods do blocking I/O, so they run in a worker thread."""

    def __init__(self, settlement: Settlement, ledger: Ledger, key: str, lie_at: int | None, report: Callable[[str], None]) -> None:
        """Create a poster. If `lie_at` is a block number, that block is posted once with a wrong result, to demonstrate a challenge."""
        self._settlement, self._ledger, self._key, self._lie_at, self._report = settlement, ledger, key, lie_at, report
        self.follower = Follower(settlement, ledger, key)
        self.posted = 0
        self.is_silent = False
        """True if nothing was posted to the shard for so long that the sequencer must post a block, even an empty one."""

    def catch_up(self) -> list[bytes]:
        """Import the batches posted while we were down. If our unposted blocks must be rebuilt, drop them and return their transactions."""
        while self.follower.is_behind:
            follow(self.follower, self._ledger, self._report, challenges=False)
        try:
            previous = self._previous()
        except UnverifiedBatch:
            self.posted = self.follower.safe
            return []  # `step` reports it
        self.posted = previous.number
        first = self._ledger.entry(min(self._ledger.head, previous.number + BLOCKS_MAX))
        # The other half of the deposit's deadline is left for posting the blocks.
        if self._ledger.head == previous.number or not self._leaves_out(previous, first.output, DEPOSIT_SECONDS / 2):
            return []
        promised = range(previous.number + 1, self._ledger.head + 1)
        transactions = [raw for number in promised for raw in PostedBlock.decode(self._ledger.entry(number).data).transactions]
        self._ledger.truncate(previous.number)
        self._report(f"making {len(promised)} promised blocks again, because they leave out a deposit")
        return transactions

    def _previous(self) -> Output:
        """Return the execution result of the newest posted block. Our next batch builds on this result.

        Raise UnverifiedBatch if another account posted the result and we cannot confirm it. Building on a false result is dangerous: that
        account could challenge our batch and win half of our bond.
        """
        _, state = self._settlement.posted()
        if not state.batches:
            return self._ledger.entry(0).output
        batch = self._settlement.batch(state.batches - 1)
        is_true = batch.last.number <= self._ledger.head and self._ledger.entry(batch.last.number).id == batch.last.id
        if not is_true and batch.poster.lower() != "0x" + self._settlement.terms.sequencer.hex():
            found = f"{batch.poster} has posted an output for block {batch.last.number} that this sequencer cannot confirm"
            raise UnverifiedBatch(f"{found}: run rollup watch, which challenges it if it is false")
        return batch.last

    def _leaves_out(self, previous: Output, last: Output, seconds: float) -> bool:
        """Return whether a batch neglects deposits: it includes fewer than `DEPOSITS_MIN`, although one has been waiting for `seconds`.

        `previous` and `last` are the execution results just before and just after the batch.
        """
        waits = self._settlement.waits_since(last.taken)
        return waits is not None and waits >= seconds and last.taken < previous.taken + DEPOSITS_MIN

    def step(self) -> None:
        """Poll the shard, pay due withdrawals and post the next batch. Raise UserError if a call to the shard fails.

        Raise PostingAborted if another account has posted a conflicting block, or if our batch leaves out an overdue deposit.
        """
        try:
            for _ in range(PAYMENTS_MAX):
                for text in self.follower.poll(challenges=False):
                    self._report(text)
                if not self.follower.is_paying:
                    break
        except BlockReplaced as replaced:
            text = f"somebody else has posted block {replaced.number}: restart to continue from there; blocks promised since are void"
            raise PostingAborted(text) from replaced
        previous = self._previous()
        self.posted = previous.number
        if self._ledger.head > previous.number:
            self._post(previous)
        self.is_silent = self._settlement.silence() >= HEARTBEAT_SECONDS

    def _post(self, previous: Output) -> None:
        blocks: list[bytes] = []
        outputs: list[Output] = []
        is_full = self._ledger.head >= previous.number + BLOCKS_MAX
        for number in range(previous.number + 1, min(self._ledger.head, previous.number + BLOCKS_MAX) + 1):
            entry = self._ledger.entry(number)
            if sum(map(len, blocks)) + len(entry.data) > BATCH_BYTES_MAX:
                is_full = True
                break
            blocks.append(entry.data)
            outputs.append(entry.output)
        if self._leaves_out(previous, outputs[-1], DEPOSIT_SECONDS):
            if is_full:
                raise PostingAborted("the promised blocks leave out a deposit for too long: restart to rebuild them with it")
            return
        for place, output in enumerate(outputs):
            if output.number == self._lie_at:
                outputs[place] = output._replace(hash=secrets.token_bytes(32))
                self._lie_at = None
                self._report(f"posting a false output for block {output.number}")
        ids, bond = [output.id for output in outputs], self._settlement.terms.bond
        for _ in self._settlement.call(self._key, "post", tuple(previous), blocks, ids, tuple(outputs[-1]), value=bond, gas=POST_GAS):
            pass
        self.posted = outputs[-1].number
        self._report(f"posted blocks {previous.number + 1} to {self.posted}")


async def run(
    settlement: Settlement, folder: Path, key: str, coinbase: bytes, host: str, port: int, lie_at: int | None,
    report: Callable[[str], None], started: Callable[[int, int], None],
) -> None:  # fmt: skip
    """Run a sequencer until it is cancelled. Call `started` with the port and the chain id once wallets can connect."""
    database = LevelDatabase(folder, "remove it, and the sequencer reads the posted blocks again")
    terms = settlement.terms
    ledger = await trio.to_thread.run_sync(Ledger, database, terms.chain_id, settlement.gas_limit)
    executor, feed = InlineExecutor(ledger.genesis, ROLLUP, database, engine=ROLLUP_ENGINE), RollupFeed()
    poster = Poster(settlement, ledger, key, lie_at, report)
    resubmit = await trio.to_thread.run_sync(poster.catch_up)
    chain = Chain(ledger, executor, coinbase, feed.publish)
    async with trio.open_nursery() as nursery:
        head = await executor.start(nursery)
        try:
            await chain.open(head.result)
            chain.deposits = await trio.to_thread.run_sync(settlement.deposits, chain.taken)
            chain.posted = poster.posted
            backend = RollupBackend(ledger.genesis, chain, executor, feed)
            listeners = [(host, port, f"/shard/{ROLLUP}")]
            name = f"shardnet/v{version('shardnet')}"
            serving = partial(serve, backend, listeners, nonce_base=NONCE_BASE, port_option="--port")
            # All these tasks finish before the executor closes the database.
            async with trio.open_nursery() as tasks:
                ports = await tasks.start(partial(serving, version=name, allowed_hosts=(), observe=NullObserver()))
                started(ports[0], terms.chain_id)
                tasks.start_soon(_post_forever, settlement, poster, chain, report)
                while True:
                    # Some transactions need the coins of a deposit that the next block includes.
                    resubmit = [raw for raw in resubmit if not await _try_submit(chain, raw)]
                    if not await chain.make_block():
                        resubmit = resubmit if chain.is_full else []
                        await trio.sleep(BLOCK_SECONDS)
        finally:
            with trio.CancelScope(shield=True):
                await executor.stop()


async def _try_submit(chain: Chain, raw: bytes) -> bool:
    try:
        await chain.submit(raw)
    except (InvalidTransaction, Busy):
        return False
    return True


async def _post_forever(settlement: Settlement, poster: Poster, chain: Chain, report: Callable[[str], None]) -> None:
    while True:
        try:
            chain.deposits = await trio.to_thread.run_sync(settlement.deposits, chain.taken)
            await trio.to_thread.run_sync(poster.step)
        except PostingAborted:
            raise
        except UserError as error:
            report(f"cannot post now: {error}")
        chain.posted, chain.is_due = poster.posted, poster.is_silent
        await chain.settle(poster.follower.safe, poster.follower.finalized)
        await trio.sleep(POST_SECONDS)
