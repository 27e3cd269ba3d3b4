"""Messages that are too long, too deep, too slow or too many get an error or a closed connection."""

import socket
import threading
from contextlib import ExitStack, closing, contextmanager, suppress
from http.client import HTTPConnection
from unittest.mock import Mock

import pytest

from primitives.errors import InvalidConfig
from shardnet.apps import http
from shardnet.apps.errors import Refused
from shardnet.apps.http import NoResponse, Peer, Server
from shardnet.apps.payments.wire import Ack, Bill, Hello
from shardnet.client.rpc import Client, Unreachable
from tests.shardnet.apps.following import provider
from tests.waiting import HANG_TIMEOUT_SECONDS


@contextmanager
def serving(answer=lambda question: question, host="127.0.0.1"):
    server = Server(host, 0, {"bill": (Bill, answer)})
    thread = threading.Thread(target=server.serve_forever, args=(0.02,))
    thread.start()
    try:
        yield server
    finally:
        server.shutdown()
        server.server_close()
        thread.join()


@contextmanager
def saying(*parts):
    """Run a server that sends these bytes on every connection and then stalls."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        kept = []

        def run():
            while True:
                try:
                    connection, _ = server.accept()
                except OSError:
                    return
                kept.append(connection)
                with suppress(ConnectionError):  # The client may have timed out already.
                    connection.recv(65_536)
                    for part in parts:
                        connection.sendall(part)

        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.getsockname()[1]}"
        finally:
            server.shutdown(socket.SHUT_RDWR)
            thread.join()
            for connection in kept:
                connection.close()


def connect(server):
    return socket.create_connection(server.server_address, timeout=HANG_TIMEOUT_SECONDS)


def talk(server, *parts):
    """Send the parts and return everything received until the connection closes."""
    with connect(server) as connection:
        for part in parts:
            connection.sendall(part)
        found = b""
        while part := connection.recv(65_536):
            found += part
    return found.decode()


def ask(url, kind=Hello):
    with closing(Peer(url)) as peer:
        return peer.request("hello", Hello(), kind)


def post(body, length=None):
    size = len(body) if length is None else length
    return b"POST /bill HTTP/1.1\r\nConnection: close\r\nContent-Length: %s\r\n\r\n%s" % (str(size).encode(), body)


@pytest.mark.parametrize(
    ("message", "status", "sentence"),
    [
        (post(b"", "9" * 5000), 413, "at most 256 KiB"),
        (post(b"", "-1"), 413, "at most 256 KiB"),
        (post(b"", 300_000), 413, "at most 256 KiB"),
        (post(b'{"x":' + b"[" * 100_000), 400, "nested too deeply"),
        (post(b"\xff"), 400, "malformed"),
        (post(b"{}"), 400, "missing required"),
        (post(b'{"amount":' + b"9" * 5000 + b"}"), 400, "out of range"),
    ],
)
def test_malformed_message_gets_an_http_error_with_a_reason(message, status, sentence):
    with serving() as server:
        found = talk(server, message)
    assert found.startswith(f"HTTP/1.1 {status} ")
    assert sentence in found


def test_server_listens_on_an_ipv6_address():
    with serving(host="::1") as server:
        assert server.url.startswith("http://[::1]:")
        with closing(Peer(server.url)) as peer:
            assert peer.request("bill", Bill(5), Bill) == Bill(5)


def test_incomplete_request_times_out(monkeypatch):
    monkeypatch.setattr(http, "REQUEST_TIMEOUT_SECONDS", 0.1)
    with serving() as server:
        assert talk(server, b"POST /bill HTT") == ""
        assert talk(server, post(b"{", 100)) == ""


def test_handler_may_take_longer_than_the_request_timeout(monkeypatch):
    clock = Mock(**{"monotonic.return_value": 0})
    monkeypatch.setattr("shardnet.client.responses.time", clock)

    def answer(question):
        clock.monotonic.return_value = 2 * http.REQUEST_TIMEOUT_SECONDS
        return question

    with serving(answer) as server:
        assert '{"amount":5}' in talk(server, post(b'{"amount":5}'))


def test_incomplete_response_times_out(monkeypatch):
    monkeypatch.setattr(http, "RESPONSE_TIMEOUT_SECONDS", 0.2)
    with saying(b"HTTP/1.1 200 OK\r\n", b"Content-Length: 50\r\n\r\n{") as url, pytest.raises(NoResponse, match="does not answer"):
        ask(url)


def test_refusal_reason_is_truncated_and_has_no_control_characters():
    reason = b"\x1b[2J" + b"no " * 10_000
    with saying(b"HTTP/1.1 409 Conflict\r\nContent-Length: %d\r\n\r\n%s" % (len(reason), reason)) as url:
        with pytest.raises(Refused, match="refuses: ") as refusal:
            ask(url)
    assert str(refusal.value).isprintable()
    assert len(str(refusal.value)) < 400


def test_malformed_response_is_refused():
    with saying(b"HTTP/1.1 200 OK\r\nContent-Length: 100001\r\n\r\n[" + b"[" * 100_000) as url:
        with pytest.raises(Refused, match="sent an invalid response"):
            ask(url, Ack)


@pytest.mark.parametrize("url", ["", "ftp://a", "http://" + "a" * 100, "http://a:99999", "http://:5", "http://[::1"])
def test_invalid_peer_url_is_rejected(url):
    with pytest.raises(InvalidConfig, match=r"^\S* is not a valid server URL: write http://HOST:PORT"):
        Peer(url)


def test_request_over_the_pending_limit_is_refused(monkeypatch):
    monkeypatch.setattr(http, "WAITING_MAX", 1)
    asked, goes_on = threading.Event(), threading.Event()

    def answer(question):
        asked.set()
        goes_on.wait(HANG_TIMEOUT_SECONDS)
        return question

    with serving(answer) as server, closing(Peer(server.url)) as peer:
        thread = threading.Thread(target=peer.request, args=("bill", Bill(1), Bill))
        thread.start()
        try:
            assert asked.wait(HANG_TIMEOUT_SECONDS)
            with pytest.raises(Refused, match="1 pending requests"):
                peer.request("bill", Bill(1), Bill)
        finally:
            goes_on.set()
            thread.join()


def test_listen_backlog_holds_the_maximum_number_of_connections():
    with Server("127.0.0.1", 0, {}) as server, ExitStack() as connections:
        for _ in range(http.CONNECTIONS_MAX):
            connections.enter_context(connect(server))


def test_idle_connections_do_not_lock_out_a_client_or_interrupt_a_running_request():
    started, may_finish = threading.Event(), threading.Event()

    def answer(bill):
        if bill.amount == 1:
            started.set()
            may_finish.wait(HANG_TIMEOUT_SECONDS)
        return bill

    with serving(answer) as server, ExitStack() as stack:
        stack.callback(may_finish.set)
        running = stack.enter_context(closing(HTTPConnection(*server.server_address, timeout=HANG_TIMEOUT_SECONDS)))
        running.request("POST", "/bill", b'{"amount":1}')
        assert started.wait(HANG_TIMEOUT_SECONDS)
        idle = [stack.enter_context(connect(server)) for _ in range(http.CONNECTIONS_MAX)]
        assert stack.enter_context(closing(Peer(server.url))).request("bill", Bill(5), Bill) == Bill(5)
        assert idle[0].recv(1) == b""
        may_finish.set()
        assert running.getresponse().read() == b'{"amount":1}'


def test_url_credentials_are_sent_but_never_shown_in_errors():
    def answer(target, headers, body):
        is_known = (target, headers["Authorization"]) == ("/bob/bill?apikey=the-api-key", "Basic dXNlcjpzZXNhbWU=")
        return (200, body) if is_known else (403, f"{target} is closed to sesame")

    with provider.serving(answer) as port, closing(Peer(f"http://user:sesame@127.0.0.1:{port}/bob?apikey=the-api-key")) as peer:
        assert peer.request("bill", Bill(5), Bill) == Bill(5)
        with pytest.raises(Refused, match="is closed to") as refusal:
            peer.request("hello", Hello(), Hello)
    assert not any(secret in str(refusal.value) for secret in ("sesame", "the-api-key"))


def test_error_for_an_https_url_of_a_plain_http_server_suggests_http():
    told = r"\(it does not speak https\): check the port, or write http://"
    with saying(b"HTTP/1.1 400 Bad Request\r\n\r\n") as url:
        secure = url.replace("http:", "https:")
        with pytest.raises(NoResponse, match=told):
            ask(secure)
        with closing(Client(secure)) as client, pytest.raises(Unreachable, match=told):
            client.call("eth_chainId")
