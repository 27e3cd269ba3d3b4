"""The decoders of hub, payee, payer and watchtower at their limits. They run in a child process whose memory is capped."""

import resource
import socket
import subprocess
import sys
import threading
from contextlib import closing, suppress
from pathlib import Path

import msgspec
import pytest

from shardnet.apps import http
from shardnet.apps.errors import Refused
from shardnet.apps.http import Peer, Server
from shardnet.apps.payments.store import Claim
from shardnet.apps.payments.terms import LOCKS_MAX, Lock, Signed, Voucher
from shardnet.apps.payments.wire import VOUCHERS_MAX, Ack, Agreed, Hello, Locked, Pay
from tests.waiting import HANG_TIMEOUT_SECONDS

ALLOWANCE_BYTES = 24 * 1024 * 1024
VOUCHER = b'[[0,1,1,[%b]],""]'


def repeated(item, count=None):
    """Return as many items as fit a request, unless `count` is given."""
    return b",".join([item] * (count or (http.BODY_BYTES_MAX - 200) // (len(item) + 1)))


def flood(connection, start, piece):
    """Send until the other side hangs up, or far more than the allowance is sent. Return whether it hung up."""
    try:
        connection.sendall(start)
        for _ in range(4 * ALLOWANCE_BYTES // len(piece)):
            connection.sendall(piece)
    except ConnectionError:
        return True
    return False


def refusal(peer, name, body):
    status, content = peer._exchange(name, body)
    assert status == 400, (status, content)
    return content.decode()


def check_requests(server):
    with closing(Peer(server.url)) as peer:
        locks = tuple(Lock(10**18, bytes(32), 2**31) for _ in range(LOCKS_MAX))
        assert peer.request("pay", Pay(b"", [Signed(Voucher(0, 1, 1, locks), bytes(65))] * VOUCHERS_MAX), Ack) == Ack(256)
        assert "values" in refusal(peer, "pay", b'{"channel":"","vouchers":[%b]}' % repeated(VOUCHER % b""))
        assert "values" in refusal(peer, "lock", b'{"channel":"","hash":"","signed":%b}' % (VOUCHER % repeated(b'[0,"",0]')))
        assert "length <= 8" in refusal(peer, "lock", b'{"channel":"","hash":"","signed":%b}' % (VOUCHER % repeated(b'[0,"",0]', 3000)))
        assert "values" in refusal(peer, "keep", b'{"secrets":[%b]}' % repeated(b'""'))
    with socket.create_connection(server.server_address, timeout=HANG_TIMEOUT_SECONDS) as connection, suppress(ConnectionError):
        connection.sendall(b"POST /pay HTTP/1.1\r\n" + (b"A: " + b"a" * 65_000 + b"\r\n") * 99 + b"\r\n")
        assert connection.recv(1) == b"", "6 MB of headers were read"


def check_response(start, piece):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        was_cut = []

        def respond():
            with listener.accept()[0] as connection:
                was_cut.append(flood(connection, start, piece))

        thread = threading.Thread(target=respond)
        thread.start()
        with closing(Peer(f"http://127.0.0.1:{listener.getsockname()[1]}")) as peer, pytest.raises(Refused):
            peer.request("hello", Hello(), Hello)
        thread.join()
        assert was_cut == [True]


def main():
    http.RESPONSE_TIMEOUT_SECONDS = HANG_TIMEOUT_SECONDS
    threading.stack_size(512 * 1024)
    handlers = {"pay": (Pay, lambda pay: Ack(len(pay.vouchers))), "lock": (Locked, lambda _: Agreed()), "keep": (Claim, lambda _: Agreed())}
    server = Server("127.0.0.1", 0, handlers)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    limit = int(Path("/proc/self/statm").read_text().split()[0]) * resource.getpagesize() + ALLOWANCE_BYTES
    resource.setrlimit(resource.RLIMIT_AS, (limit, limit))
    check_requests(server)
    check_response(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n-1\r\n", b"a" * 65_536)
    check_response(b"", b"HTTP/1.1 100 Continue\r\nA: " + b"a" * 65_000 + b"\r\n\r\n")
    check_response(b"HTTP/1.1 200 OK\r\n\r\n[", msgspec.json.encode([0] * 30_000) + b",")


def test_largest_requests_and_responses_stay_under_a_memory_cap():
    command = [sys.executable, "-m", "tests.shardnet.apps.payments.test_limits"]
    done = subprocess.run(
        command, cwd=Path(__file__).parents[4], env={"MALLOC_ARENA_MAX": "1"}, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr


if __name__ == "__main__":
    main()
