"""Other ways to a local port: a plain forwarder, as Docker and ssh are, and an HTTPS proxy."""

from __future__ import annotations

import datetime
import ssl
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

import trio
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from tests.waiting import HANG_TIMEOUT_SECONDS

Rewrite = Callable[[bytes], bytes]


def self_signed(folder: Path) -> ssl.SSLContext:
    """Return a server's TLS context with a new certificate."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name.from_rfc4514_string("CN=127.0.0.1")
    now = datetime.datetime.now(datetime.UTC)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now, now + datetime.timedelta(1))
    secret = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    path = folder / "server.pem"
    path.write_bytes(builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM) + secret)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(path)
    return context


@contextmanager
def forwarded(port: int, tls: ssl.SSLContext | None = None, requests: Rewrite = bytes, responses: Rewrite = bytes) -> Iterator[str]:
    """Forward a free port to `port`, and yield its URL. `requests` and `responses` rewrite each piece of data."""
    started: Future[tuple[int, Callable[[], None]]] = Future()

    async def handle(accepted: trio.SocketStream) -> None:
        client = trio.SSLStream(accepted, tls, server_side=True, https_compatible=True) if tls else accepted
        async with await trio.open_tcp_stream("127.0.0.1", port) as node, trio.open_nursery() as nursery:
            nursery.start_soon(_copy, client, node, requests, nursery.cancel_scope)
            nursery.start_soon(_copy, node, client, responses, nursery.cancel_scope)

    async def serve() -> None:
        async with trio.open_nursery() as nursery:
            (listener,) = await nursery.start(partial(trio.serve_tcp, handle, 0, host="127.0.0.1"))
            cancel = partial(trio.lowlevel.current_trio_token().run_sync_soon, nursery.cancel_scope.cancel)
            started.set_result((listener.socket.getsockname()[1], cancel))

    with ThreadPoolExecutor(1) as thread:
        serving = thread.submit(trio.run, serve)
        opened, stop = started.result(HANG_TIMEOUT_SECONDS)
        try:
            yield f"{'https' if tls else 'http'}://127.0.0.1:{opened}"
        finally:
            stop()
        serving.result()


async def _copy(source: trio.abc.Stream, target: trio.abc.Stream, rewrite: Rewrite, scope: trio.CancelScope) -> None:
    with suppress(trio.BrokenResourceError):
        async for data in source:
            await target.send_all(rewrite(data))
    scope.cancel()
