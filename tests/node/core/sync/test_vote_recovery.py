"""Validators that lost their vote log, and peers that overstate the network's progress."""

from types import SimpleNamespace

import pytest

from node.core.records import careful_key, head_key
from node.core.sync.fetch import PEERS_MAX, Fetcher
from node.core.sync.vote_recovery import (
    CAREFUL_VIEWS,
    CLAIM_TIMEOUT_MS,
    CLAIMED_VIEWS_MAX,
    EPOCH_KEY,
    MORE_PEERS_WAIT_MS,
    STATUS_TIMEOUT_MS,
    ChainProgress,
    VoteRecovery,
)
from p2p.messages import CHAINS_MAX, ChainStatus
from primitives.types import ZERO_ROOT
from primitives.votes import Instance

HUGE = 2**64 - 1
BEACON = Instance(2, 0)


class Node:
    """A node with an empty store that runs one of four validators."""

    def __init__(self, *peers):
        self.written = {}
        self.fetcher, self.beacon = Fetcher(), ChainProgress(BEACON, view=1, height=0, is_behind=False)
        genesis = SimpleNamespace(parameters=SimpleNamespace(beacon=2), validators=[SimpleNamespace(stake=1)] * 4)
        self.recovery = VoteRecovery(genesis, (0,), self.written.get, self.written.__setitem__, self.fetcher.peers)
        for peer in peers:
            self.fetcher.connect(peer)

    def on_peer_status(self, peer, height, view=1):
        self.recovery.on_peer_status(peer, [ChainStatus(2, 0, view, height, ZERO_ROOT)])

    def votes(self, now_ms=0):
        self.recovery.update([self.beacon], SimpleNamespace(epoch=0), now_ms)
        return not self.recovery.is_silent(BEACON)


@pytest.mark.parametrize("claims", [True, False])
def test_peer_that_reports_a_false_height_delays_voting_only_until_a_timeout(claims):
    node = Node("new", "liar")
    node.on_peer_status("new", 0)
    if claims:
        node.on_peer_status("liar", 5)
    most_ms = CLAIM_TIMEOUT_MS if claims else STATUS_TIMEOUT_MS
    assert not node.votes()
    assert not node.votes(most_ms - 1)
    node.fetcher.disconnect("liar")
    node.fetcher.connect("liar with another name")
    if claims:
        node.on_peer_status("liar with another name", 7)
    assert node.votes(most_ms)


def test_validator_abstains_while_no_peer_has_sent_a_status():
    node = Node("mute", "deaf")
    assert not node.votes()
    assert not node.votes(CLAIM_TIMEOUT_MS - 1), "the network may be old"


@pytest.mark.parametrize("view", [60, HUGE])
def test_peer_that_reports_a_false_view_delays_voting_only_temporarily(view):
    node = Node("honest", "liar")
    node.beacon = node.beacon._replace(height=40, view=50)
    node.on_peer_status("honest", 40, 51)
    node.on_peer_status("liar", 40, view)
    assert not node.votes()
    assert node.votes(CLAIM_TIMEOUT_MS)
    careful = node.recovery.careful_below(BEACON)
    assert careful == min(view, 50 + CLAIMED_VIEWS_MAX) + CAREFUL_VIEWS
    assert node.written[careful_key(2, 0)] == careful.to_bytes(8, "big")
    assert node.written[EPOCH_KEY] == (1).to_bytes(8, "big")


def test_stored_peer_statuses_are_bounded():
    node = Node(*map(str, range(PEERS_MAX)))
    node.beacon = node.beacon._replace(height=1)
    node.on_peer_status("0", 1)
    for epoch in range(100):
        rows = [ChainStatus(chain, epoch, 1, 1, ZERO_ROOT) for chain in range(CHAINS_MAX)]
        node.recovery.on_peer_status("1", rows)
        node.recovery.on_peer_status(f"gone {epoch}", rows)
    assert sum(map(len, node.recovery._statuses.values())) == 1 + CHAINS_MAX


@pytest.mark.parametrize(("told", "recorded", "votes"), [(0, 0, True), (9, 0, False), (0, 9, False)])
def test_validator_votes_on_an_empty_shard_only_if_peers_have_no_blocks_either(told, recorded, votes):
    node = Node("peer")
    node.beacon = node.beacon._replace(height=3)
    shard = ChainProgress(Instance(0, 0), view=1, height=0, is_behind=False)
    node.recovery.on_peer_status("peer", [ChainStatus(0, 0, told + 1, told, ZERO_ROOT), ChainStatus(2, 0, 4, 3, ZERO_ROOT)])
    node.recovery.update([shard, node.beacon], SimpleNamespace(epoch=0, shards=[SimpleNamespace(height=recorded)]), 0)
    assert node.recovery.is_silent(shard.instance) != votes
    assert node.recovery.careful_below(shard.instance) == (1 + CAREFUL_VIEWS if votes else 0)


def restart(node):
    genesis = SimpleNamespace(parameters=SimpleNamespace(beacon=2), validators=[SimpleNamespace(stake=1)] * 4)
    node.recovery = VoteRecovery(genesis, (0,), node.written.get, node.written.__setitem__, node.fetcher.peers)


def test_validator_restarted_while_catching_up_still_abstains():
    node = Node("honest")
    node.written[head_key(2)] = b"a synced block or a checkpoint"
    node.beacon = node.beacon._replace(height=40, view=50)
    restart(node)
    assert not node.votes()
    node.on_peer_status("honest", 40, 51)
    assert not node.votes(), "it may have voted to finalize view 50"
    node.beacon = node.beacon._replace(view=51)
    assert node.votes()
    assert node.recovery.careful_below(BEACON) == 51 + CAREFUL_VIEWS


def test_known_loss_voids_an_earlier_recovery_and_survives_a_restart():
    node = Node("honest")
    node.beacon = node.beacon._replace(height=40, view=50)
    node.on_peer_status("honest", 40, 50)
    assert node.votes()
    node.written[head_key(2)] = b"a block"
    node.recovery.on_loss([careful_key(2, 0)])
    assert not node.votes()
    restart(node)
    assert not node.votes()
    node.beacon = node.beacon._replace(height=60, view=70)
    node.on_peer_status("honest", 60, 70)
    assert node.votes()
    assert node.recovery.careful_below(BEACON) == 70 + CAREFUL_VIEWS


@pytest.mark.parametrize("height", [0, 40])
def test_first_peer_of_a_chain_that_does_not_grow_is_believed_only_after_a_wait(height):
    node = Node("stale")
    node.recovery.on_loss([])
    node.beacon = node.beacon._replace(height=height, is_confirmed=False)
    node.on_peer_status("stale", height)
    assert not node.votes()
    assert not node.votes(MORE_PEERS_WAIT_MS - 1)
    assert node.votes(MORE_PEERS_WAIT_MS)
    assert node.recovery.careful_below(BEACON) == 1 + CAREFUL_VIEWS


def test_validator_votes_immediately_if_its_store_has_blocks_from_an_earlier_release():
    node = Node("honest")
    node.written = {head_key(2): b"a block"}
    restart(node)
    assert node.votes()


def test_a_lagging_peer_does_not_make_the_node_look_caught_up():
    node = Node("honest", "lagging")
    node.beacon = node.beacon._replace(height=40, view=50)
    node.on_peer_status("honest", 400, 50)
    node.on_peer_status("lagging", 40, 50)
    assert not node.votes()
    assert EPOCH_KEY not in node.written
    assert node.votes(CLAIM_TIMEOUT_MS), "the claim was never proven"


def test_node_that_lost_its_vote_log_votes_for_no_block_in_the_first_views_after_a_handover():
    node, following = Node("honest"), Instance(2, 1)
    node.recovery.on_peer_status("honest", [ChainStatus(2, 1, 1, 8, ZERO_ROOT)])
    progress = ChainProgress(following, view=1, height=8, is_behind=False)
    assert node.recovery.update([progress], SimpleNamespace(epoch=0), 0) == [2], "its silent engine must be restarted"
    assert node.recovery.careful_below(following) == 1 + CAREFUL_VIEWS


def test_validator_without_a_vote_log_still_abstains_after_a_long_disconnection():
    node = Node("honest")
    assert not node.votes()
    node.fetcher.disconnect("honest")
    assert not node.votes(1000)
    node.fetcher.connect("honest")
    assert not node.votes(2 * CLAIM_TIMEOUT_MS)
    assert EPOCH_KEY not in node.written
