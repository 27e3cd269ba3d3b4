"""The standing of peers, by their restore ids."""

from dataclasses import replace

import pytest

from node.core.records import RESTORE_KEY
from node.peers.restores import CHOICE_WAIT_MS, OLDER_AHEAD_WAIT_MS, Restores, Standing
from p2p.greetings import Hello, decode_greeting, encode_greeting
from p2p.messages import ConsensusBatch, TransactionBatch
from primitives.errors import InvalidEncoding
from shardnet.simulator.world import World

EARLIER = b"20260101-000000-0000"
OWN = b"20260102-000000-0000"
LATER = b"20260103-000000-0000"
CERTIFICATES = ConsensusBatch((), (), (), (), ())
VOTES = ConsensusBatch((), (), ("vote",), (), ())


def node_at(height):
    world = World(1, 2, 1, "none", executors="stand-in")
    if height:
        assert world.run_until_finalized(height)
    else:
        world.start(world.nodes[0])
    return world.nodes[0]


def restored():
    node = node_at(2)
    node.store.database.write_batch([(RESTORE_KEY, OWN)], sync=True)
    return node, Restores(node.core, 0)


def greet(restores, peer, restore_id, is_empty=False):
    restores.on_connected(peer)
    restores.on_hello(peer, replace(restores.hello(), restore_id=restore_id, is_empty=int(is_empty)))


def greet_older(restores, status, **beacon):
    restores.on_connected("older")
    restores.on_hello("older", None)
    restores.on_status("older", replace(status, chains=(replace(status.chains[-1], **beacon),)))


@pytest.mark.parametrize(
    ("restore_id", "is_empty", "standing"),
    [
        (OWN, False, Standing.MEMBER),
        (b"", False, Standing.STALE),
        (EARLIER, False, Standing.STALE),
        (b"", True, Standing.GUEST),
        (LATER, False, Standing.GUEST),
    ],
)
def test_restored_node_hears_only_its_own_id(restore_id, is_empty, standing):
    _, restores = restored()
    restores.on_connected("peer")
    assert not restores.accepts("peer", "peer", VOTES)
    greet(restores, "peer", restore_id, is_empty)
    assert restores.standing("peer") is standing
    assert restores.accepts("peer", "peer", VOTES) == (standing is Standing.MEMBER)
    assert restores.accepts("peer", "far away", CERTIFICATES) == (standing is Standing.MEMBER)
    assert restores.accepts("peer", "peer", TransactionBatch(())) == (standing is not Standing.STALE)
    assert restores.advance(10**6) is None


def test_node_that_was_never_restored_hears_everybody_at_once_and_no_peer_moves_it():
    restores = Restores(node_at(2).core, 0)
    restores.on_connected("unknown")
    greet(restores, "claimant", LATER)
    assert restores.advance(10**6) is None
    assert (restores.standing("unknown"), restores.standing("claimant")) == (Standing.MEMBER, Standing.GUEST)


def test_older_release_is_heard_only_if_it_votes_and_is_refused_on_another_chain():
    node, restores = restored()
    greet_older(restores, node.core.status())
    assert not restores.accepts("older", "older", CERTIFICATES)
    assert not restores.accepts("older", "stale validator", VOTES)
    assert restores.accepts("older", "older", VOTES)
    greet_older(restores, node.core.status(), root=bytes(32))
    assert restores.standing("older") is Standing.STALE
    greet_older(restores, node.core.status(), height=100)
    assert restores.standing("older") is Standing.STALE


def test_older_validator_far_ahead_of_a_stalled_node_is_heard_only_when_no_other_peer_comes():
    node, restores = restored()
    node.core.context.now = replace(node.core.context.now, wall_ms=node.core.context.now.wall_ms + 10**6)
    greet_older(restores, node.core.status(), height=100)
    assert not restores.accepts("older", "older", VOTES)
    restores.advance(OLDER_AHEAD_WAIT_MS)
    assert restores.accepts("older", "older", VOTES)


def test_empty_node_takes_the_id_of_most_configured_peers_and_hears_nobody_before():
    node = node_at(0)
    node.core.context.expected_peers = frozenset("abcd")
    restores = Restores(node.core, 0)
    greet(restores, "stranger", LATER)
    greet(restores, "a", b"")
    greet(restores, "b", OWN)
    greet(restores, "c", OWN)
    assert restores.advance(1) is None
    assert {restores.standing(peer) for peer in ("stranger", "a", "b")} == {Standing.GUEST}
    assert restores.advance(1 + CHOICE_WAIT_MS) == OWN
    restores.join(OWN)
    assert (restores.standing("a"), restores.standing("b")) == (Standing.STALE, Standing.MEMBER)


def test_stranger_cannot_give_a_new_network_an_id():
    node = node_at(0)
    node.core.context.expected_peers = frozenset("a")
    restores = Restores(node.core, 0)
    greet(restores, "stranger", LATER)
    assert [restores.advance(now_ms) for now_ms in (1, 10**6)] == [None, None]
    greet(restores, "a", b"", is_empty=True)
    assert restores.advance(10**6) is None
    assert restores.standing("a") is Standing.MEMBER


def test_restore_id_of_a_peer_cannot_carry_text_into_the_log():
    with pytest.raises(InvalidEncoding):
        decode_greeting(encode_greeting(Hello(bytes(32), b"\x1b[2Jdelete all", 0, ())))
