"""A shard that prunes, over a disk that loses unsynced batches, and a check that a state is complete."""

from primitives.headers import EMPTY_TRIE_ROOT
from primitives.rules import NEWEST, VERSIONS
from primitives.settings.retention import Retention
from shard.engines import make_engine
from shard.executor.executor import ShardExecutor
from shard.executor.store.schema import STATE_TABLE, StateReader
from shard.pruning.pruner import Pruner
from shard.sync.moving import StorageCopies
from shard.sync.nodes import Kind, parts_below
from shardnet.simulator.storage import CrashingDatabase
from tests.shard.executor.support import Clock, build, make_genesis, transfer

KEPT = Retention(seconds=0, blocks=2)
GENESIS = make_genesis(developer_controls=True, rules_version=NEWEST, rules_draft=VERSIONS[NEWEST].draft)


class Shard:
    def __init__(self):
        self.database = CrashingDatabase()
        self.open()

    def open(self):
        engine = make_engine("fast", GENESIS.parameters, 0, StateReader(self.database))
        self.executor = ShardExecutor(self.database, GENESIS, 0, engine, Clock())
        self.store, self.copies = self.executor.store, StorageCopies(self.executor)
        self.pruner = Pruner(self.executor, self.copies)

    @property
    def height(self):
        return self.executor.latest.result.number

    def root(self, height):
        return self.executor.edits.state_root(self.executor.result(self.store.canonical(height)))

    def nonce(self, sender):
        return self.executor.engine.account(self.root(self.height), sender).nonce

    def mine(self, blocks=1, candidates=None):
        """Add crosslinked blocks. Without `candidates`, each has one transfer."""
        for _ in range(blocks):
            sent = [transfer(GENESIS, 0, self.nonce(transfer(GENESIS, 0, 0)[1]))] if candidates is None else candidates
            built = build(self.executor, sent, view=self.height + 1, timestamp=1001 + self.height)
            self.executor.finalize(built.result.hash)
            self.executor.set_finalized(self.height)

    def prune(self, retention=KEPT, fetched=None):
        while not (step := self.pruner.step(retention, fetched)).is_done:
            pass
        return step

    def keys(self, table):
        return {key[1:] for key in self.database.copy() if key[:1] == table}


def missing_nodes(database, root, kind=Kind.ACCOUNTS, seen=None):
    """Return the hashes of the trie nodes and code under `root` that are not stored. Skip and extend the parts in `seen`."""
    waiting, seen, missing = [(int(kind), root)], set() if seen is None else seen, []
    while waiting:
        part = waiting.pop()
        if part not in seen and part[1] != EMPTY_TRIE_ROOT:
            seen.add(part)
            data = database.get(STATE_TABLE + part[1])
            if data is None:
                missing.append(part[1])
            else:
                waiting += _below(part[0], data)
    return missing


_BELOW = {}


def _below(kind, data):
    if (kind, data) not in _BELOW:
        _BELOW[kind, data] = parts_below(kind, data)
    return _BELOW[kind, data]
