"""Discovered peers are dialed until they are dropped, and lack the privileges of configured peers."""

import pytest
from libp2p.crypto.ed25519 import create_new_key_pair as create_ed25519_key_pair
from libp2p.crypto.rsa import create_new_key_pair as create_rsa_key_pair

from p2p.network import LEARNED_PEERS_MAX, PeerAddress
from tests.p2p.adapter.harness import Node, attacking, nodes_in, running

pytestmark = pytest.mark.network


async def test_discovered_peer_is_dialed_and_its_connection_address_is_recorded(tmp_path):
    one, two = nodes_in(tmp_path, 2)
    async with running(one, two):
        assert one.network.address_of(two.peer_id) is None
        assert one.network.learn(two.address)
        assert not one.network.learn(two.address)
        await one.until_connected(two)
        await two.until_connected(one)
        assert one.network.address_of(two.peer_id) == "127.0.0.1"
        assert two.network.address_of(one.peer_id) == "127.0.0.1"
        assert not one.network._session.guard._is_configured(one.network._session.connections.peers()[0])


async def test_discovered_peer_is_not_redialed_after_it_is_dropped(tmp_path):
    one, two = nodes_in(tmp_path, 2)
    async with running(one, two):
        one.network.learn(two.address)
        await one.until_connected(two)
        await one.until(lambda: one.count("p2p_dials", result="ok") == 1)
        one.network.unlearn(two.peer_id)
        one.network.disconnect(two.peer_id)
        await one.until(lambda: two.peer_id not in one.network.peers())
        two.network.learn(one.address)
        await one.until_connected(two)
        await two.until(lambda: two.count("p2p_dials", result="ok") == 1)
        assert one.count("p2p_dials", result="ok") == 1


async def test_discovery_skips_the_node_itself_persistent_peers_and_peers_over_the_limit(tmp_path):
    one, two = nodes_in(tmp_path, 2)
    one.network.keep([two.address])
    assert not one.network.learn(two.address)
    assert not one.network.learn(PeerAddress("127.0.0.1", 1, one.peer_id))
    for number in range(LEARNED_PEERS_MAX):
        assert one.network.learn(PeerAddress("127.0.0.1", 1, f"peer{number}"))
    assert not one.network.learn(PeerAddress("127.0.0.1", 1, "one more"))
    assert one.count("p2p_limit_hits", limit="learned_peers") == 1


@pytest.mark.parametrize("make", [create_ed25519_key_pair, lambda: create_rsa_key_pair(2048)], ids=["ed25519", "rsa"])
async def test_peer_with_unsupported_key_type_is_refused(tmp_path, make):
    node = Node(tmp_path / "node.key")
    async with running(node), attacking(make()) as attacker:
        await attacker.connect(node)
        await node.until(lambda: node.count("p2p_peers_refused"))
        assert node.network.peers() == []
        assert node.network.address_of(attacker.peer_id) is None
