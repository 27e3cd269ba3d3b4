"""Sockets time out quickly when the other end is unreachable."""

import errno
import socket
from contextlib import contextmanager

import pytest
import trio
from libp2p.transport.exceptions import OpenConnectionError
from multiaddr import Multiaddr

from p2p.adapter import transport
from p2p.adapter.transport import SocketTcp, bind_exclusively, set_tcp_timeouts
from p2p.network import NetworkSettings
from tests.needs import need_linux
from tests.p2p.adapter.harness import connected_pair, connections_of

pytestmark = pytest.mark.network


@contextmanager
def listening_transport(settings):
    """Yield a transport and the address that it listens on."""
    listening = bind_exclusively(["127.0.0.1"], 0)
    tcp = SocketTcp(listening, lambda address: True, settings)
    try:
        yield tcp, Multiaddr(f"/ip4/127.0.0.1/tcp/{listening[0].getsockname()[1]}")
    finally:
        tcp.close_sockets()


async def test_unanswered_dial_fails_at_the_dial_timeout(monkeypatch, autojump_clock):
    async def never(*arguments, **options):
        await trio.sleep_forever()

    monkeypatch.setattr(trio, "open_tcp_stream", never)
    began = trio.current_time()
    with listening_transport(NetworkSettings()) as (tcp, address), pytest.raises(OpenConnectionError, match="within 2 s"):
        await tcp.dial(address)
    assert trio.current_time() - began == NetworkSettings().dial_timeout_seconds


async def test_dialed_connection_sets_tcp_user_timeout():
    need_linux("TCP_USER_TIMEOUT")
    with listening_transport(NetworkSettings(unacknowledged_timeout_seconds=3.0)) as (tcp, address):
        dialled = await tcp.dial(address)
        assert dialled.stream.stream.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT) == 3000


def test_tcp_user_timeout_is_set_when_retransmit_limit_option_is_unsupported():
    need_linux("TCP_USER_TIMEOUT")

    class OldSystem:
        def __init__(self):
            self.options = {}

        def setsockopt(self, level, option, value):
            if option == transport._TCP_RTO_MAX_MS:
                raise OSError(errno.ENOPROTOOPT, "not here")
            self.options[option] = value

    stream = OldSystem()
    set_tcp_timeouts(stream, NetworkSettings())
    assert stream.options == {socket.TCP_USER_TIMEOUT: 20_000}


async def test_both_ends_keep_little_unsent_data_in_the_kernel(tmp_path, monkeypatch):
    option = getattr(socket, "TCP_NOTSENT_LOWAT", transport.TCP_NOTSENT_LOWAT)
    monkeypatch.delattr(socket, "TCP_NOTSENT_LOWAT", raising=False)
    async with connected_pair(tmp_path) as (node, peer, _):
        for connection in (*connections_of(node), *connections_of(peer)):
            limit = connection.muxed_conn._channel._socket.getsockopt(socket.IPPROTO_TCP, option)
            assert limit == transport.KERNEL_UNSENT_BYTES_MAX
