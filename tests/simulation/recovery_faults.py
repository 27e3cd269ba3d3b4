"""Recovery bugs of earlier releases, as patches. `mutations` looks for them in random networks."""

import contextlib
from unittest import mock

from node.core.backfill import Backfill
from node.core.chains.instances import Instances
from node.core.history import pruning as history
from node.core.history.bounds import beacon_begins
from node.core.history.checkpoints import checkpoint_of_head, final_state
from node.core.records import CHECKPOINT_KEYS, instance_key
from node.core.sync import sources
from node.core.sync.needs import RangeNeed
from node.driver import pruning, state_sync


@contextlib.contextmanager
def pruning_too_far():
    """Prune below any checkpoint, and let `shardnet prune` offer only the head."""

    def head_only(store, parameters, genesis_state):
        state = final_state(store, parameters)
        if state is not None and (head := checkpoint_of_head(store, state)) is not None:
            yield state.height, list(zip(CHECKPOINT_KEYS, (None, head.encode()), strict=True))

    with mock.patch.object(history, "is_ripe", return_value=True), mock.patch.object(pruning, "replay_checkpoint", head_only):
        yield


@contextlib.contextmanager
def pruning_kills_shards():
    """Prune too far, and never download the state of a crosslinked block itself."""
    with pruning_too_far(), mock.patch.object(state_sync, "CROSSLINK_WAIT_SECONDS", float("inf")):
        yield


def highest_claim_wins():
    """Request every range from the peer that claims the greatest height."""

    def choose(self, candidates, now_ms, *, is_slow):
        peer = max(candidates, key=self.claims().__getitem__)
        return peer if self._fetcher.sent_ms(RangeNeed(self._chain, peer)) is None and self.of(peer).retry_ms <= now_ms else None

    return mock.patch.object(sources.Sources, "choose", choose)


def skips_only_pruned_blocks():
    """Skip ahead only if peers say that they have pruned the next range."""
    return mock.patch.object(sources.Source, "is_refusing", property(lambda source: source.has_pruned))


def skipped_for_good():
    """Never fetch the beacon blocks that a checkpoint has skipped."""
    return mock.patch.object(Backfill, "_needed", return_value=[])


def store_knows_every_committee():
    """Assume that a node's store has the committee of each shard's head, unless it is pruned."""
    opening = Instances._opening

    def asserting(self, epoch, first):
        read = self._context.read
        assert not epoch or read(instance_key(self._chain, epoch)) or beacon_begins(read), "an instance is on record before it is entered"
        return opening(self, epoch, first)

    return mock.patch.object(Instances, "_opening", asserting)
