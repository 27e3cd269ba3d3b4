"""Validators whose data was lost, and peers that lie about how far their network is."""

from types import SimpleNamespace

import pytest

from node.core.effects import Now
from node.core.records import careful_key
from node.core.sync.fetch import PEERS_MAX, Fetcher
from node.core.sync.vote_recovery import ANSWER_MS_MAX, CAREFUL_VIEWS, CLAIM_MS_MAX, CLAIMED_VIEWS_MAX, EPOCH_KEY, Returning
from p2p.messages import CHAINS_MAX, ChainStatus
from primitives.types import ZERO_ROOT
from primitives.votes import Instance

HUGE = 2**64 - 1
BEACON = Instance(2, 0)


class Node:
    """A node without records, which one validator of four runs on."""

    def __init__(self, *peers):
        self.written = {}
        self.context = SimpleNamespace(
            read=self.written.get, persist=self.written.__setitem__, parameters=SimpleNamespace(beacon=2), local=(0,), fetcher=Fetcher(),
            genesis=SimpleNamespace(validators=[SimpleNamespace(stake=1)] * 4), now=Now(0, 0),
        )  # fmt: skip
        self.head = SimpleNamespace(info=SimpleNamespace(height=0))
        self.beacon = SimpleNamespace(
            number=2, instance=BEACON, is_behind=False, tree=SimpleNamespace(head=self.head), engine=SimpleNamespace(view=1)
        )
        self.returning = Returning(self.context)
        for peer in peers:
            self.context.fetcher.connect(peer)

    def hear(self, peer, height, view=1):
        self.returning.hear(peer, [ChainStatus(2, 0, view, height, ZERO_ROOT)])

    def votes(self, now_ms=0):
        self.context.now = Now(now_ms, 0)
        self.returning.decide([self.beacon], SimpleNamespace(epoch=0))
        return not self.returning.is_silent(BEACON)


@pytest.mark.parametrize("claims", [True, False])
def test_a_peer_that_proves_no_block_does_not_silence_a_new_network_for_ever(claims):
    node = Node("new", "liar")
    node.hear("new", 0)
    if claims:
        node.hear("liar", 5)
    most_ms = CLAIM_MS_MAX if claims else ANSWER_MS_MAX
    assert not node.votes()
    assert not node.votes(most_ms - 1)
    node.context.fetcher.disconnect("liar")
    node.context.fetcher.connect("liar with another name")
    if claims:
        node.hear("liar with another name", 7)
    assert node.votes(most_ms)


def test_peers_that_all_answer_nothing_tell_nothing():
    node = Node("mute", "deaf")
    assert not node.votes()
    assert not node.votes(CLAIM_MS_MAX - 1), "the network may be old"


@pytest.mark.parametrize("view", [60, HUGE])
def test_views_that_no_certificate_proves_hold_up_votes_for_a_while_only(view):
    node = Node("honest", "liar")
    node.head.info.height, node.beacon.engine.view = 40, 50
    node.hear("honest", 40, 51)
    node.hear("liar", 40, view)
    if view == HUGE:
        assert not node.votes()
    assert node.votes(CLAIM_MS_MAX)
    careful = node.returning.careful_below(BEACON)
    assert careful == min(view, 50 + CLAIMED_VIEWS_MAX) + CAREFUL_VIEWS
    assert node.written[careful_key(2, 0)] == careful.to_bytes(8, "big")
    assert node.written[EPOCH_KEY] == (1).to_bytes(8, "big")


def test_what_peers_tell_takes_bounded_memory():
    node = Node(*map(str, range(PEERS_MAX)))
    node.head.info.height = 1
    node.hear("0", 1)
    for epoch in range(100):
        rows = [ChainStatus(chain, epoch, 1, 1, ZERO_ROOT) for chain in range(CHAINS_MAX)]
        node.returning.hear("1", rows)
        node.returning.hear(f"gone {epoch}", rows)
    assert sum(map(len, node.returning._told.values())) == 1 + CHAINS_MAX


@pytest.mark.parametrize(("told", "recorded", "votes"), [(0, 0, True), (9, 0, False), (0, 9, False)])
def test_a_shard_without_blocks_here_gets_votes_only_if_it_has_none_elsewhere(told, recorded, votes):
    node = Node("peer")
    node.head.info.height = 3
    tree = SimpleNamespace(head=SimpleNamespace(info=SimpleNamespace(height=0)))
    shard = SimpleNamespace(number=0, instance=Instance(0, 0), is_behind=False, tree=tree, engine=SimpleNamespace(view=1))
    node.returning.hear("peer", [ChainStatus(0, 0, told + 1, told, ZERO_ROOT), ChainStatus(2, 0, 4, 3, ZERO_ROOT)])
    node.returning.decide([shard, node.beacon], SimpleNamespace(epoch=0, shards=[SimpleNamespace(height=recorded)]))
    assert node.returning.is_silent(shard.instance) != votes
    assert node.returning.careful_below(shard.instance) == (1 + CAREFUL_VIEWS if votes else 0)
