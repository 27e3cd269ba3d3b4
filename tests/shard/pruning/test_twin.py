"""A shard that prunes and crashes at random, compared with a twin that executes the same blocks and keeps everything."""

import random
from collections import Counter

import pytest

from primitives.headers import ShardHeader
from shard.edits import encode_edit
from shard.executor.store.schema import STAMP_TABLE, STATE_TABLE
from shard.operations import Operation, OperationKind
from shard.pruning import blocks, states
from tests.shard.executor.support import COINBASE, LOGGER, address, build, outbox_transfer, reference, transfer
from tests.shard.pruning.support import GENESIS, KEPT, Shard, missing_nodes

OWNERS = [bytes([0x50 + i]) * 20 for i in range(3)]


class Twins:
    def __init__(self, seed):
        self.rng, self.pruned, self.twin = random.Random(seed), Shard(), Shard()
        self.view, self.seen = 0, Counter()

    def _block(self):
        """Have both execute a new child of the head, and return its hash."""
        rng, twin = self.rng, self.twin
        self.view += 1
        user = rng.randrange(3)
        nonce = twin.nonce(address(user))
        kinds = (
            transfer(GENESIS, user, nonce),
            transfer(GENESIS, user, nonce, LOGGER, 0, 50_000),
            outbox_transfer(GENESIS, user, nonce, 7),
        )
        built = build(twin.executor, [rng.choice(kinds)], view=self.view, timestamp=1000 + self.view)
        self.pruned.executor.execute(built.block, reference(), COINBASE)
        return built.result.hash

    def extend(self):
        """Add a block that may have a rival. Few slots and values make storage tries recur and be shared."""
        rng = self.rng
        words = [Operation(OperationKind.STORAGE, rng.choice(OWNERS), rng.randrange(2), slot=rng.randrange(3)) for _ in range(3)]
        self.twin.executor.edit([encode_edit(word) for word in words])
        chosen = rng.choice([self._block() for _ in range(rng.choice((1, 1, 2)))])
        for shard in (self.pruned, self.twin):
            shard.executor.finalize(chosen)

    def crosslink(self):
        height = max(0, self.twin.height - self.rng.randrange(3))
        for shard in (self.pruned, self.twin):
            shard.executor.set_finalized(height)

    def roll_back(self):
        target = self.twin.store.canonical(self.rng.randint(self.twin.executor.chain.finalized_number, self.twin.height))
        self.seen["undone"] += len(self.twin.executor.truncate(target))
        self.pruned.executor.truncate(target)

    def step(self):
        for _ in range(self.rng.choice((1, 4, 12))):
            self.seen["rounds"] += self.pruned.pruner.step(KEPT).is_done

    def crash(self):
        database = self.pruned.database
        self.seen["lost"] += database.unsynced > 0
        database.crash(self.rng.randint(0, database.unsynced))
        self.pruned.open()

    def check(self):
        """Assert that every retained block is the twin's, and that its state is complete. Equal roots then mean equal states."""
        pruned, twin, seen = self.pruned, self.twin, set()
        for height in (0, *range(max(0, pruned.store.begins - 1), twin.height + 1)):
            block_hash = twin.store.canonical(height)
            assert pruned.store.canonical(height) == block_hash
            assert not missing_nodes(pruned.database, pruned.root(height), seen=seen), height
            if height >= pruned.store.begins:
                assert pruned.store.body(block_hash) == twin.store.body(block_hash)
                assert list(pruned.store.transactions(block_hash)) == list(twin.store.transactions(block_hash))
        assert pruned.keys(b"Q") == twin.keys(b"Q"), "undelivered receipts stay"


@pytest.fixture(autouse=True)
def _small_steps(monkeypatch):
    monkeypatch.setattr(states, "MARKED_PER_STEP_MAX", 48)
    monkeypatch.setattr(states, "SWEPT_PER_STEP_MAX", 48)
    monkeypatch.setattr(blocks, "HEADERS_KEPT", 10**6)  # BLOCKHASH can read every header of so short a chain


@pytest.mark.parametrize("seed", range(3))
def test_retained_states_stay_complete_and_all_other_trie_nodes_are_removed(seed):
    twins = Twins(seed)
    for _ in range(3 * seed):
        twins.extend()  # before the first round, and so without stamps
    actions = {twins.extend: 5, twins.crosslink: 3, twins.roll_back: 1, twins.step: 8, twins.crash: 1}
    for action in twins.rng.choices(list(actions), list(actions.values()), k=100):
        action()
        twins.check()
    assert min(twins.seen[event] for event in ("undone", "rounds", "lost")) > 0, twins.seen
    pruned = twins.pruned
    pruned.open()
    pruned.mine(max(0, pruned.store.stamps.highest - pruned.height) + 4, [])
    pruned.prune()
    needed = set()
    for height in (0, *range(pruned.height - 3, pruned.height + 1)):
        missing_nodes(pruned.database, pruned.root(height), seen=needed)
    missing_nodes(pruned.database, ShardHeader.decode(pruned.executor.head().genesis_header).state_root, seen=needed)
    extra = pruned.keys(STATE_TABLE) - {key for _, key in needed}
    assert {len(pruned.database.get(STATE_TABLE + key)) for key in extra} <= {20, 32}, "only preimages"
    assert pruned.keys(STAMP_TABLE) == pruned.keys(STATE_TABLE)
    assert not any(pruned.keys(table) for table in (b"I", b"P", b"X"))


def test_next_pruning_round_cleans_up_after_a_crash_at_any_batch():
    twins = Twins(0)
    for _ in range(6):
        twins.extend()
    pruned = twins.pruned
    pruned.executor.set_finalized(6)
    pruned.database.sync()
    pruned.prune()
    batches, after = pruned.database.unsynced, set(pruned.database.copy())
    assert pruned.store.begins == 5
    for kept in range(batches):
        pruned.database.crash(0)
        pruned.open()
        pruned.prune()
        pruned.database.crash(kept)
        pruned.open()
        twins.check()
        pruned.prune()
        twins.check()
        assert set(pruned.database.copy()) == after, kept
