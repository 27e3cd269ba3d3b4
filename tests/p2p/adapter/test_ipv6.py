"""Peers on IPv6 and dual-stack sockets have addresses, and share limits by /64 (trap 24 in docs/contributing/decisions/peer-network.md)."""

import errno
from dataclasses import replace

import pytest
import trio
from libp2p.network import swarm

from p2p.adapter.dialing import DialFailure, dial
from p2p.adapter.guard import Bans, Guard
from p2p.adapter.identity import identity_of
from p2p.limits import ADDRESS_FACTOR, CONNECTION_LIMIT, MessageLimit, Rate
from p2p.network import STRANGERS_PER_ADDRESS_MAX, PeerAddress
from p2p.node_key import load_or_create_identity
from tests.needs import need_ipv6
from tests.p2p.adapter.harness import Node, running

pytestmark = pytest.mark.network


def ignore(*arguments):
    pass


@pytest.fixture
def guard():
    return Guard(ignore, ignore, lambda peer: False, Bans(ignore))


@pytest.fixture
def peers(tmp_path):
    return [identity_of(load_or_create_identity(tmp_path / f"{number}.key")) for number in range(STRANGERS_PER_ADDRESS_MAX + 1)]


@pytest.mark.parametrize(("listening", "dialled"), [("::1", "::1"), ("::", "::1"), ("::", "127.0.0.1")])
async def test_both_ends_know_the_address_of_the_other(tmp_path, listening, dialled):
    need_ipv6()
    node = Node(tmp_path / "node.key", host=listening)
    peer = Node(tmp_path / "peer.key")
    async with running(node, peer):
        peer.network.keep([replace(node.address, host=dialled)])
        await node.until_connected(peer)
        await peer.until_connected(node)
        assert node.network.address_of(peer.peer_id) == peer.network.address_of(node.peer_id) == dialled


async def test_kernel_decides_whether_a_public_ipv6_address_is_reachable(tmp_path, monkeypatch):
    async def without_route(host, port):
        raise OSError(errno.ENETUNREACH, "no route")

    monkeypatch.setattr(swarm, "has_public_ipv6", lambda: False)
    monkeypatch.setattr(trio, "open_tcp_stream", without_route)
    node = Node(tmp_path / "node.key")
    async with running(node):
        address = PeerAddress("2a00::1", 9000, load_or_create_identity(tmp_path / "peer.key"))
        assert await dial(node.network._session._host, address, ignore) is DialFailure.UNREACHABLE


async def test_strangers_of_one_prefix_share_its_places(guard, peers):
    *admitted, last = peers
    assert all(guard.admits(peer, f"2001:db8::{number + 1}") for number, peer in enumerate(admitted))
    assert not guard.admits(last, "2001:db8::ffff")
    assert guard.admits(last, "2001:db8:0:1::1")
    assert guard.address_of(last) == "2001:db8:0:1::1"


@pytest.mark.parametrize(
    ("first", "same", "other"), [("2001:db8::1", "2001:db8::2", "2001:db8:0:1::1"), ("::ffff:192.0.2.1", "192.0.2.1", "::ffff:192.0.2.2")]
)
async def test_connection_rate_is_per_prefix_or_ipv4_address(guard, first, same, other):
    assert all(guard.accepts(first) for _ in range(int(CONNECTION_LIMIT.messages.burst)))
    assert not guard.accepts(same)
    assert guard.accepts(other)


async def test_message_rate_is_shared_within_a_prefix(guard, peers):
    limit = MessageLimit("test", 0, 0, 0, Rate(0, 1), Rate(0, 1), "")
    *neighbours, distant = peers[: ADDRESS_FACTOR + 2]
    for number, peer in enumerate(neighbours):
        guard.admits(peer, f"2001:db8::{number + 1}")
    guard.admits(distant, "2001:db8:0:1::1")
    assert [guard.allows(peer, limit, 0) for peer in (*neighbours, distant)] == [True] * ADDRESS_FACTOR + [False, True]
