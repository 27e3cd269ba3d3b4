"""The standing of peers, by their restore ids."""

from dataclasses import replace

import pytest

from node.core.records import RESTORE_KEY
from node.peers.restores import CHOICE_WAIT_MS, CONFIGURED_WAIT_MS, CONNECTED_WAIT_MS, LONELY_WAIT_MS, Restores, Standing
from p2p.greetings import Hello, decode_greeting, encode_greeting
from p2p.messages import ConsensusBatch, TransactionBatch
from primitives.errors import InvalidEncoding
from shardnet.simulator.storage import SimulatedStore
from shardnet.simulator.world import World

EARLIER = b"20260101-000000-0000"
OWN = b"20260102-000000-0000"
LATER = b"20260103-000000-0000"
CERTIFICATES = ConsensusBatch()
VOTES = ConsensusBatch(votes=("vote",))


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


def greet(restores, peer, restore_id, is_empty=False, **changes):
    restores.on_connected(peer)
    restores.on_hello(peer, replace(restores.hello(peer), restore_id=restore_id, is_empty=int(is_empty), **{"is_refusing": 0} | changes))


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
    assert not restores.accepts("peer", "peer", TransactionBatch(()))
    greet(restores, "peer", restore_id, is_empty)
    assert restores.standing("peer") is standing
    assert restores.accepts("peer", "peer", VOTES) == (standing is Standing.MEMBER)
    assert restores.accepts("peer", "far away", CERTIFICATES) == (standing is Standing.MEMBER)
    assert restores.accepts("peer", "peer", TransactionBatch(())) == (standing is not Standing.STALE)
    assert restores.advance(10**6) is None


def test_message_of_a_member_is_not_heard_from_a_guest():
    _, restores = restored()
    greet(restores, "validator", OWN)
    greet(restores, "guest", b"", is_empty=True)
    assert not restores.accepts("guest", "validator", VOTES)


def test_node_that_followed_the_restored_chain_without_an_id_is_treated_like_a_peer_without_greetings():
    _, restores = restored()
    greet(restores, "upgraded", b"", timestamp=2**32)
    assert not restores.accepts("upgraded", "upgraded", CERTIFICATES)
    assert restores.accepts("upgraded", "upgraded", VOTES)
    greet(restores, "upgraded", b"", timestamp=2**32, root=bytes(32))
    assert restores.standing("upgraded") is Standing.STALE


def test_node_learns_that_a_peer_with_its_own_id_refuses_it():
    _, restores = restored()
    greet(restores, "peer", OWN, is_refusing=1)
    assert (restores.standing("peer"), restores.has_missed("peer")) == (Standing.GUEST, OWN)


def test_node_that_was_never_restored_hears_everybody_at_once_and_no_peer_moves_it():
    restores = Restores(node_at(2).core, 0)
    restores.on_connected("unknown")
    greet(restores, "claimant", LATER)
    assert restores.advance(10**6) is None
    assert (restores.standing("unknown"), restores.standing("claimant")) == (Standing.MEMBER, Standing.GUEST)


def test_peer_without_greetings_is_heard_only_if_it_votes_and_is_refused_on_another_chain():
    node, restores = restored()
    greet_older(restores, node.core.status())
    assert not restores.accepts("older", "older", CERTIFICATES)
    assert not restores.accepts("older", "stale validator", VOTES)
    assert restores.accepts("older", "older", VOTES)
    greet_older(restores, node.core.status(), root=bytes(32))
    assert restores.standing("older") is Standing.STALE
    greet_older(restores, node.core.status(), height=100, root=bytes(32))
    assert restores.standing("older") is Standing.STALE


def test_older_validator_far_ahead_of_a_stalled_node_is_heard_only_when_no_other_peer_comes():
    node, restores = restored()
    node.core.context.now = replace(node.core.context.now, wall_ms=node.core.context.now.wall_ms + 10**6)
    greet_older(restores, node.core.status(), height=100, root=bytes(32))
    assert not restores.accepts("older", "older", VOTES)
    restores.advance(LONELY_WAIT_MS)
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


def test_empty_node_waits_for_its_configured_peer_and_takes_no_id_once_it_has_heard_another_history():
    node = node_at(0)
    node.core.context.expected_peers = frozenset("ab")
    restores = Restores(node.core, 0)
    greet(restores, "stranger", b"")
    restores.on_connected("a")
    assert [restores.advance(now_ms) for now_ms in (1, CONFIGURED_WAIT_MS - 1)] == [None, None]
    assert {restores.standing(peer) for peer in ("stranger", "a")} == {Standing.GUEST}
    greet(restores, "b", b"")
    assert [restores.advance(10**6 + wait_ms) for wait_ms in (0, CHOICE_WAIT_MS)] == [None, None]
    assert restores.standing("b") is Standing.GUEST
    restores.advance(10**6 + CONNECTED_WAIT_MS)
    assert restores.standing("b") is Standing.MEMBER
    greet(restores, "a", OWN)
    assert (restores.advance(10**7), restores.has_missed("a")) == (None, OWN)


@pytest.mark.parametrize(("restore_id", "joins"), [(OWN, False), (b"20200101-000000-0000", True)])
def test_node_without_its_store_joins_only_if_its_shard_blocks_are_from_after_the_restore(restore_id, joins):
    node = node_at(2)
    node.world.stop(node)
    node.folder.store = SimulatedStore()
    node.start()
    restores = Restores(node.core, 0)
    greet(restores, "peer", restore_id)
    assert restores.advance(1) == (restore_id if joins else None)
    assert bool(restores.has_missed("peer")) != joins


@pytest.mark.parametrize("restore_id", [b"", OWN])
def test_empty_node_without_its_configured_peers_follows_others_unless_the_network_was_restored(restore_id):
    node = node_at(0)
    node.core.context.expected_peers = frozenset("a")
    restores = Restores(node.core, 0)
    greet(restores, "one", b"")
    greet(restores, "other", restore_id)
    assert restores.advance(CONFIGURED_WAIT_MS) is None
    assert restores.standing("one") is (Standing.GUEST if restore_id else Standing.MEMBER)
    assert restores.awaits_restored_peer == bool(restore_id)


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
        decode_greeting(encode_greeting(Hello(bytes(32), b"\x1b[2Jdelete all", 0, 0, 0, bytes(32), 0, ())))
