"""Mapping a connection to its client, and limiting the connections per client."""

import socket
import struct

import pytest
import trio

from node.rpc.transport import connection_limits
from node.rpc.transport.connection_limits import ConnectionCounter, client_of


@pytest.mark.parametrize(
    ("host", "client"),
    [
        ("192.0.2.7", "192.0.2.7"),
        ("10.1.2.3", "10.1.2.3"),
        ("::ffff:192.0.2.7", "192.0.2.7"),
        ("2001:db8:1:2:3:4:5:6", "2001:db8:1:2::/64"),
        ("2001:db8:1:2::9", "2001:db8:1:2::/64"),
        ("2001:db8:1:3::9", "2001:db8:1:3::/64"),
        ("fe80::1%eth0", "fe80::/64"),
        ("127.0.0.1", None),
        ("127.9.9.9", None),
        ("::1", None),
        ("::ffff:127.0.0.1", None),
        ("::ffff:127.9.9.9", None),
    ],
)
def test_connections_are_grouped_into_clients_by_remote_address(monkeypatch, host, client):
    monkeypatch.setattr(connection_limits, "_host_of", lambda stream: host)
    assert client_of(None) == client


@pytest.mark.network
async def test_client_that_resets_its_connection_early_is_not_treated_as_local():
    (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
    peer = await trio.open_tcp_stream("127.0.0.1", listener.socket.getsockname()[1])
    await peer.send_all(b"POST / HTTP/1.1")
    peer.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    peer.socket.close()
    async with await listener.accept() as stream, listener:
        assert client_of(stream) == ""


def test_connection_counter_limits_each_client_and_releases_slots():
    counted = ConnectionCounter()
    with counted.hold("a", 2) as first, counted.hold("a", 2) as second, counted.hold("a", 2) as third:
        assert (first, second, third) == (True, True, False)
        with counted.hold("192.0.2.7", 2) as other, counted.hold(None, 0) as own:
            assert other
            assert own
    with counted.hold("a", 1) as again:
        assert again
    with pytest.raises(ValueError, match="broken"), counted.hold("192.0.2.7", 1):
        raise ValueError("broken")
    assert not counted._held  # No state remains for disconnected clients.
