"""Produces a network's blocks as fast as one core can, into a real data folder.

It drives the daemon's own core, executors and stores in one thread, on a clock that jumps to the core's next deadline. The blocks have
the timestamps and signatures of a network that ran at its ordinary pace. Nothing is synced to disk, so a crash spoils the folder.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from node import wiring
from node.config import load_config
from node.core import effects as fx
from node.core.core import Core
from node.core.history.checkpoints import final_state
from node.driver.block_work import BlockWork, complete
from node.driver.store import NodeStore
from node.executors.gate import CALL_DEADLINE_MS
from node.executors.requests import reads, work
from node.executors.requests.base import Request, Result
from node.executors.service import Service
from node.hosting.names import STORE, store_of
from p2p.messages import STATE_BYTES_MAX
from primitives.errors import InvalidTransaction
from primitives.types import Address
from shard.database import Item, LevelDatabase
from shard.results import RequiredStorage
from shard.transactions import decode_transaction
from shard.views import AccountView, small


class _Unsynced(LevelDatabase):
    def write_batch(self, items: Iterable[Item], sync: bool) -> None:
        super().write_batch(items, sync=False)


class _Executor:
    """A shard's executor that runs each request in the calling thread."""

    def __init__(self, service: Service) -> None:
        self._service = service

    def perform(self, request: Request[Result]) -> Result:
        return self._service.perform(request, 0)

    async def request(self, request: Request[Result]) -> Result:
        return self.perform(request)


class Producer:
    """The only node of a network, on simulated time."""

    def __init__(self, core: Core, database: LevelDatabase, executors: dict[int, _Executor], now_ms: int) -> None:
        self._core = core
        self._database = database
        self.executors = executors
        self._work = BlockWork(executors, lambda name, labels, value: None)
        self._events: list[fx.Event] = []
        self._now_ms = now_ms
        self.parameters = core.context.parameters
        self._perform(core.start())

    @property
    def blocks(self) -> int:
        """Height of the shortest chain."""
        return min(chain.tree.head.info.height for chain in self._core.chains)

    def run_until(self, blocks: int) -> None:
        """Produce blocks until every chain has `blocks`, and no job is pending."""
        core = self._core
        while self._events or self.blocks < blocks:
            events = self._events
            self._events = []
            if not events:
                deadline_ms = core.deadline_ms
                assert deadline_ms is not None, "a network's next block is always due at some time"
                self._now_ms = max(self._now_ms + 1, deadline_ms)
                events.append(fx.Tick())
            self._perform(core.handle_all(events, fx.Now(self._now_ms, self._now_ms)))

    def account(self, shard: int, address: bytes) -> AccountView:
        """Return an account at a shard's newest block."""
        account = self.executors[shard].perform(reads.Account(self._core.shards[shard].tree.head.info.root, address))
        assert account is not None, "the newest block has a state"
        return account

    def submit(self, shard: int, sender: bytes, raw: bytes) -> None:
        """Add a signed transaction to a shard's pool. Raise `InvalidTransaction` if the pool refuses it."""
        root = self._core.shards[shard].tree.head.info.root
        account = self.account(shard, sender)
        submission = fx.Submission(decode_transaction(raw), Address(sender), account.nonce, small(account.balance), is_local=False)
        (result,), effects = self._core.submit(shard, root, [submission], fx.Now(self._now_ms, self._now_ms))
        if isinstance(result, InvalidTransaction):
            raise result
        self._perform(effects)

    def copy_storage(self, shard: int, wanted: RequiredStorage) -> None:
        """Copy a moving contract's code and storage to `shard`."""
        target = self.executors[shard]
        step = target.perform(work.CopyStorage(wanted, (), b"", 1, True))
        while not step.is_done:
            parts = step.wanted[0] if step.wanted else ()
            nodes = self.executors[wanted.source].perform(work.StateParts(parts, STATE_BYTES_MAX)) if parts else b""
            step = target.perform(work.CopyStorage(wanted, parts, nodes, 1, False))

    def _perform(self, effects: list[fx.Effect]) -> None:
        if records := [(effect.key, effect.value) for effect in effects if isinstance(effect, fx.Persist)]:
            self._database.write_batch(records, sync=False)
        for effect in effects:
            match effect:
                case fx.Build() | fx.Execute() | fx.Finalize() | fx.Truncate() | fx.ReadOutgoing():
                    self._events.append(complete(self._work.event_of(effect)))
                case fx.MarkCrosslinked():
                    complete(self._work.mark_crosslinked(effect))
                case fx.Persist() | fx.Observe() | fx.Withdraw() | fx.Admit():
                    pass
                case fx.Publish() | fx.Notify() | fx.SendRequest() | fx.CancelRequest() | fx.Penalize():
                    pass  # There are no peers.


@contextmanager
def producing(config_file: Path) -> Iterator[Producer]:
    """Open the folder of a node that has all validators, and set its clock to just after the newest blocks."""
    config = load_config(config_file, {})
    identity = wiring.load_identity(config)
    genesis = identity.genesis
    with ExitStack() as stack:
        database = stack.enter_context(closing(_Unsynced(config.data_dir / STORE)))
        executors = {}
        for shard in identity.shards:
            service = Service(genesis, shard, _Unsynced(config.data_dir / store_of(shard), grows=True), CALL_DEADLINE_MS, config.engine)
            executors[shard] = _Executor(stack.enter_context(closing(service)))
        heads = {shard: executor.perform(work.Head()) for shard, executor in executors.items()}
        store = NodeStore(database, genesis.root, str(config.data_dir))
        now_ms = 1000 * (final_state(store, genesis.parameters) or genesis).timestamp + genesis.parameters.idle_block_time_ms
        yield Producer(wiring.make_core(config, identity, heads, store, fx.Now(now_ms, now_ms)), database, executors, now_ms)
