"""A compact shard against a twin of the full format. Both execute the same drawn history, and must give the same responses."""

import random
from collections import Counter

import pytest

from node.executors.requests import calls, reads, work
from primitives.headers import ShardHeader
from shard.contracts import BEACON_ROOTS, BLOCK_HASHES, RINGS
from shard.executor.store.rings import log, rebuild, recent, words, writer
from shard.pruning import states
from shard.simulations import BlockToSimulate
from shard.views import CallRequest, TraceConfig, big
from shardnet.simulator.storage import CrashingDatabase
from tests.shard.compact.support import COPIER, GENESIS, SLOTS, Shard, shorten_memory, shorten_rings
from tests.shard.executor.support import COINBASE, LOGGER, address, build, outbox_transfer, reference, transfer


def _call(to, number):
    return CallRequest(address(0), to, 100_000, big(0), big(0), number.to_bytes(32, "big"))


def _requests(block):
    """Return a request of each kind that reads a block or its state."""
    height = block.number
    slots = tuple(big(slot) for slot in (*range(2 * SLOTS), block.timestamp % 8191, 8191 + block.timestamp % 8191))
    found = [
        reads.Account(height, address(0)),
        reads.AccountsPage(height, None, 100),
        reads.Code(height, BLOCK_HASHES),
        calls.Proof(height, address(1), ()),
        calls.Call(height, _call(BEACON_ROOTS, block.timestamp)),
        calls.Call(height, _call(BLOCK_HASHES, max(0, height - 2))),
        calls.Simulate(height, tuple(BlockToSimulate(height + i, block.timestamp + i) for i in (1, 2)), False, False),
    ]
    for account in (*RINGS, COPIER):
        found += [reads.Storage(height, account, big(height % SLOTS)), calls.StorageWords(height, account, slots)]
        found.append(calls.Proof(height, account, slots))
    return found


def _requests_of_content(block):
    tracers = (TraceConfig(tracer="prestateTracer"), TraceConfig())
    found = [work.Body(block.hash), work.Blocks(block.number, 3), reads.Block(block.number), reads.BlockReceipts(block.number)]
    return found + [calls.TraceBlock(block.number, tracer) for tracer in tracers]


class Twins:
    def __init__(self, seed):
        self.rng = random.Random(seed)
        self.full = Shard()
        self.compact = Shard()
        self.view = 0
        self.seen = Counter()
        self.executed = []
        """The blocks above the head that both have executed."""

    def _candidates(self, parent):
        rng = self.rng
        if rng.random() < 0.6:
            return []
        user = rng.randrange(3)
        root = self.full.executor.edits.state_root(parent)
        nonce = self.full.executor.engine.account(root, address(user)).nonce
        kinds = (
            transfer(GENESIS, user, nonce, rng.randbytes(20)),
            transfer(GENESIS, user, nonce, LOGGER, 0, 50_000),
            transfer(GENESIS, user, nonce, COPIER, 0, 400_000),
            transfer(GENESIS, user, nonce, BLOCK_HASHES, 1, 50_000, max(0, parent.number - 3).to_bytes(32, "big")),
            transfer(GENESIS, user, nonce, BEACON_ROOTS, 0, 50_000, parent.timestamp.to_bytes(32, "big")),
            outbox_transfer(GENESIS, user, nonce, 7),
        )
        return [rng.choice(kinds)]

    def propose(self):
        """Have both execute a child of the head or of another proposal. Few timestamps and beacon roots make states and nodes recur."""
        rng = self.rng
        self.view += 1
        parent = rng.choice([self.full.executor.latest.result, *self.executed])
        root = bytes([rng.randrange(3)]) * 32
        timestamp = parent.timestamp + rng.choice((0, 1, 1, SLOTS))
        builder, importer = rng.sample((self.full, self.compact), 2)
        built = build(builder.executor, self._candidates(parent), parent.hash, view=self.view, timestamp=timestamp, root=root)
        assert importer.executor.execute(built.block, reference(root), COINBASE).hash == built.result.hash
        self.executed.append(built.result)

    def extend(self):
        self.propose()
        chosen = self.rng.choice(self.executed).hash
        self.executed = []
        for shard in (self.compact, self.full):
            shard.executor.finalize(chosen)

    def crosslink(self):
        height = max(0, self.full.height - self.rng.randrange(4))
        for shard in (self.compact, self.full):
            shard.executor.set_finalized(height)

    def roll_back(self):
        target = self.full.store.canonical(self.rng.randint(self.full.executor.chain.finalized_number, self.full.height))
        self.seen["undone"] += len(self.full.executor.truncate(target))
        self.compact.executor.truncate(target)
        self.executed = []

    def prune(self):
        for _ in range(self.rng.choice((1, 6, 60))):
            if self.compact.request(work.Prune(0, 12, None, 0.0)).is_done:
                self.seen["rounds"] += self.compact.store.begins > 0
                return

    def _reopen(self):
        self.seen["rebuilds"] += self.compact.rebuilds
        self.compact.open()
        self.compact.executor.set_finalized(self.full.executor.chain.finalized_number)
        self.executed = [block for block in self.executed if self.compact.executor.result(block.hash) is not None]

    def crash(self):
        database = self.compact.database
        self.seen["lost"] += database.unsynced > 0
        database.crash(self.rng.randint(0, database.unsynced))
        self._reopen()

    def restart(self):
        self.compact.executor.close()
        self._reopen()

    def restore(self):
        """Continue on a copy of the database, as a backup of the stopped or killed node holds it."""
        if self.rng.random() < 0.5:
            self.compact.executor.close()
        copy = CrashingDatabase()
        copy.write_batch(self.compact.database.copy().items(), sync=True)
        self.compact.database = copy
        self._reopen()

    def sync(self):
        """Have a new shard download a crosslinked state of any age from the compact one. Sometimes it replaces that one."""
        full = self.full
        heights = range(max(1, self.compact.store.begins), full.executor.chain.finalized_number)
        if not heights:
            return
        height = self.rng.choice(heights)
        joiner = Shard(is_compact=True)
        joiner.sync_from(self.compact, height)
        for number in range(height + 1, full.height + 1):
            block = full.executor.result(full.store.canonical(number))
            beacon_root = ShardHeader.decode(block.header).parent_beacon_block_root
            joiner.executor.execute(full.store.body(block.hash), reference(beacon_root), COINBASE)
            joiner.executor.finalize(block.hash)
        joiner.executor.set_finalized(full.executor.chain.finalized_number)
        self.seen["syncs"] += 1
        if self.rng.random() < 0.15:
            self.compact = joiner
            self.executed = []

    def compare(self, count=None):
        """Compare the responses about `count` random blocks, or about all, in random order."""
        begins = self.compact.store.begins
        heights = [0, *range(max(1, begins - 1), self.full.height + 1)]
        for height in self.rng.sample(heights, min(count or len(heights), len(heights))):
            block = self.full.executor.result(self.full.store.canonical(height))
            for request in _requests(block) + (_requests_of_content(block) if height >= max(1, begins) else []):
                rebuilds = self.compact.rebuilds
                assert self.compact.request(request) == self.full.request(request), request
                assert self.compact.rebuilds == rebuilds or isinstance(request, calls.Proof | calls.Simulate), request

    def run(self, steps):
        weights = {
            self.extend: 16,
            self.propose: 5,
            self.crosslink: 6,
            self.roll_back: 1,
            self.prune: 4,
            self.crash: 2,
            self.restart: 1,
            self.restore: 1,
            self.sync: 1,
            lambda: self.compare(2): 2,
        }
        for _ in range(self.rng.randrange(12)):  # The folder exists before the format is turned on.
            self.rng.choice((self.extend, self.propose, self.crosslink))()
        self.compact.open(is_compact=True)
        for action in self.rng.choices(list(weights), list(weights.values()), k=steps):
            action()
        self.compare()
        return self.seen


@pytest.fixture(autouse=True)
def _small_steps(monkeypatch):
    shorten_memory(monkeypatch)
    monkeypatch.setattr(states, "MARKED_PER_STEP_MAX", 48)
    monkeypatch.setattr(states, "SWEPT_PER_STEP_MAX", 48)
    monkeypatch.setattr(log, "KEYS_PER_STEP_MAX", 16)
    monkeypatch.setattr(words, "ENTRIES_PER_STEP_MAX", 3)
    monkeypatch.setattr(rebuild, "REUSED_NODES_MAX", 120)


def _run(monkeypatch, seed, steps):
    """Run one history. Every fourth has the real rings, and every third so little memory that blocks need rebuilds too."""
    if seed % 4 != 3:
        shorten_rings(monkeypatch)
    if seed % 3 == 1:
        monkeypatch.setattr(recent, "RECENT_STATES_MAX", 2)
        monkeypatch.setattr(writer, "RECENT_STATES_MAX", 2)
        monkeypatch.setattr(writer, "REAPPLIED_ENTRIES_MAX", 2)
    return Twins(seed).run(steps)


@pytest.mark.long
@pytest.mark.parametrize("seed", [0, 1, 3])
def test_both_formats_give_the_same_responses_at_every_block(monkeypatch, seed):
    seen = _run(monkeypatch, seed, 220)
    assert min(seen[event] for event in ("undone", "rounds", "lost", "syncs", "rebuilds")) > 0, seen


@pytest.mark.release
@pytest.mark.parametrize("seed", range(4, 40))
def test_both_formats_give_the_same_responses_in_more_histories(monkeypatch, seed):
    assert _run(monkeypatch, seed, 400)["rebuilds"]
