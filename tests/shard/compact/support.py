"""A shard with the handlers of its executor, over a disk that loses unsynced batches, and rings that are short enough to wrap around."""

import time

from node.executors.gate import Gate
from node.executors.handlers import Handlers, add_block_work, add_reads
from node.executors.requests import calls, work
from primitives.errors import Busy
from primitives.genesis import GenesisAccount
from primitives.headers import ShardHeader
from primitives.rules import NEWEST, VERSIONS
from shard import system
from shard.engines import make_engine
from shard.executor.executor import ShardExecutor
from shard.executor.store.rings import tries, writer
from shard.executor.store.schema import StateReader
from shard.executor.store.store import state_root_of
from shardnet.simulator.storage import CrashingDatabase
from tests.shard.executor.support import Clock, build, make_genesis

SLOTS = 7
COPIER = b"\x4e" * 20
COPIER_CODE = bytes.fromhex("5f5b600101804303804090600790065580600711814311166001570000")
"""Stores the last seven block hashes as the ring of EIP-2935 does. With short rings, both then have the same trie."""
_PLAIN = make_genesis(rules_version=NEWEST, rules_draft=VERSIONS[NEWEST].draft)
GENESIS = _PLAIN.model_copy(update={"accounts": (*_PLAIN.accounts, GenesisAccount(address=COPIER, nonce=1, code=COPIER_CODE))})
NO_DEADLINE_MS = 10**9


def shorten_rings(monkeypatch):
    """Give new chains rings of `SLOTS` positions. Their contracts' code changes too, so that the EVM really uses them."""
    for name in ("BEACON_ROOTS_CODE", "BLOCK_HASHES_CODE"):
        monkeypatch.setattr(system, name, getattr(system, name).replace(b"\x1f\xff", SLOTS.to_bytes(2, "big")))
    monkeypatch.setattr(tries, "HISTORY_SLOTS", SLOTS)
    monkeypatch.setattr(tries, "WORDS_PER_STEP_MAX", 4)


def shorten_memory(monkeypatch):
    """Keep hardly any state in memory below the crosslinked one."""
    monkeypatch.setattr(writer, "RECENT_BLOCKS", 1)
    monkeypatch.setattr(writer, "DOWNLOAD_IDLE_BLOCKS", 2)


class Shard:
    def __init__(self, is_compact=False, database=None, genesis=GENESIS):
        self.database = CrashingDatabase() if database is None else database
        self.genesis = genesis
        self.open(is_compact)

    def open(self, is_compact=False):
        engine = make_engine("fast", self.genesis.parameters, 0, StateReader(self.database))
        self.executor = ShardExecutor(self.database, self.genesis, 0, engine, Clock(), is_compact=is_compact)
        self.store = self.executor.store
        handlers = Handlers()
        gate = Gate(NO_DEADLINE_MS, time.monotonic)
        add_block_work(handlers, self.executor, gate)
        add_reads(handlers, self.executor, gate)
        self.request = handlers.answer

    @property
    def height(self):
        return self.executor.latest.result.number

    @property
    def timestamp(self):
        return self.executor.latest.result.timestamp

    @property
    def rebuilds(self):
        return self.store.rings.reader.rebuilder.rebuilds

    def root(self, height):
        return state_root_of(self.store.block(self.store.canonical(height)))

    def nonce(self, sender):
        return self.executor.engine.account(self.root(self.height), sender).nonce

    def mine(self, blocks=1, candidates=()):
        """Add crosslinked blocks, each with another beacon root."""
        for _ in range(blocks):
            number = self.height + 1
            built = build(self.executor, candidates, view=number, timestamp=self.timestamp + 1, root=number.to_bytes(32, "little"))
            self.executor.finalize(built.result.hash)
            self.executor.set_finalized(self.height)

    def keys(self, table):
        return {key[1:] for key in self.database.copy() if key[:1] == table}

    def serve(self, wanted, bytes_max=2000):
        """Respond to a peer's request for trie nodes, as the node does."""
        try:
            return self.request(work.StateParts(wanted, bytes_max))
        except Busy:
            self.request(calls.RebuildState(wanted[0][1]))
            return self.request(work.StateParts(wanted, bytes_max))

    def sync_from(self, source, height):
        """Download the state at `height` from the shard `source`, and make that block the head."""
        child = source.store.canonical(height + 1)
        headers, summary = source.executor.ancestry(child, 300)
        assert ShardHeader.decode(headers[1]).number == height
        self.request(work.BeginJoining(child, headers, summary, False))
        step = self.request(work.Join((), b"", 1))
        while not step.is_done:
            (asked,) = step.wanted
            nodes = source.serve(asked)
            assert nodes, "the source has the state"
            step = self.request(work.Join(asked, nodes, 1))
        while self.request(work.EndJoining()) is None:
            pass
