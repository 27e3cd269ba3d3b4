"""Buffered reads return a connection's bytes in order and report its end."""

import socket

import pytest
import trio
from libp2p.io.exceptions import ConnectionClosedError
from libp2p.io.trio import TrioTCPStream

from p2p.adapter.compat import read_buffered


async def test_buffered_read_returns_requested_sizes_and_empty_bytes_at_eof():
    near, far = trio.socket.socketpair()
    with near, far:
        stream = TrioTCPStream(trio.SocketStream(near))
        await far.send(b"0123456789")
        assert [await read_buffered(stream, size) for size in (0, 2, 3, None)] == [b"", b"01", b"234", b"56789"]
        await far.send(b"ab")
        assert [await read_buffered(stream, size) for size in (1, 64)] == [b"a", b"b"]
        far.close()
        assert await read_buffered(stream, 2) == b""
        await stream.close()
        assert await read_buffered(stream, 2) == b""


async def test_connection_reset_raises_connection_closed_error():
    (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
    async with listener, await trio.open_tcp_stream(*listener.socket.getsockname()) as far, await listener.accept() as near:
        far.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\1\0\0\0\0\0\0\0")
        far.socket.close()
        with pytest.raises(ConnectionClosedError):
            await read_buffered(TrioTCPStream(near), 1)
