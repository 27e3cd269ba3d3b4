"""Endpoints as providers run them: https, credentials in the URL, and rate limits."""

import datetime
import ipaddress
import itertools
import socket
import ssl
import threading
from contextlib import closing, contextmanager, suppress

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from primitives.errors import InvalidConfig
from shardnet.client import responses, rpc
from shardnet.client.endpoints import public_url
from shardnet.client.hints import CommandTarget
from shardnet.client.rpc import CallRefused, Client, RateLimited, ShardClient, Unreachable
from shardnet.cluster.health import fetch_health_at
from tests.shardnet.apps.following.provider import serving
from tests.waiting import HANG_TIMEOUT_SECONDS

KEY = "0123456789abcdef0123"


def echo(target, headers, body):
    return 200, [{"id": call["id"], "result": [target, headers.get("Authorization")]} for call in body]


def refusal(code, message):
    return lambda target, headers, body: (200, [{"id": call["id"], "error": {"code": code, "message": message}} for call in body])


@contextmanager
def client_of(answer, url="http://127.0.0.1:{}", tls=None):
    with serving(answer, tls) as port, closing(Client(url.format(port), HANG_TIMEOUT_SECONDS)) as client:
        yield client


@contextmanager
def client_of_stream(pieces, query=""):
    """A client of a server that sends `pieces` in place of a response."""

    def serve():
        with server.accept()[0] as connection, suppress(OSError):
            connection.recv(65536)
            for piece in pieces:
                connection.sendall(piece)
            while connection.recv(65536):
                pass

    with socket.create_server(("127.0.0.1", 0)) as server, closing(Client(f"http://127.0.0.1:{server.getsockname()[1]}{query}")) as client:
        threading.Thread(target=serve, daemon=True).start()
        yield client


@pytest.fixture
def pauses(monkeypatch):
    """The client's pauses, which advance its clock and take no time."""
    found = []
    monkeypatch.setattr(rpc, "time", type("Clock", (), {"sleep": found.append, "monotonic": lambda: sum(found)}))
    return found


def test_url_credentials_are_sent_for_every_shard():
    with client_of(echo, f"http://me:p%40ss@127.0.0.1:{{}}/v3/{KEY}/shard/0?apikey=a%2Fb") as client:
        assert client.call("any") == [f"/v3/{KEY}/shard/0?apikey=a%2Fb", "Basic bWU6cEBzcw=="]
        assert ShardClient(client, 1).call("any")[0] == f"/v3/{KEY}/shard/1?apikey=a%2Fb"


def test_https_needs_a_trusted_certificate(tmp_path, monkeypatch):
    key = Ed25519PrivateKey.from_private_bytes(bytes(32))
    name = x509.Name.from_rfc4514_string("CN=test")
    now = datetime.datetime.now(datetime.UTC)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now - datetime.timedelta(1), now + datetime.timedelta(1))
    names = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1"))])
    pem, path = serialization.Encoding.PEM, tmp_path / "server.pem"
    secret = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    path.write_bytes(builder.add_extension(names, False).sign(key, None).public_bytes(pem) + secret)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(path)
    with client_of(echo, "https://127.0.0.1:{}", tls) as client, pytest.raises(Unreachable, match="its certificate is not trusted"):
        client.call("any")
    monkeypatch.setenv("SSL_CERT_FILE", str(path))
    with client_of(echo, "https://127.0.0.1:{}", tls) as client:
        assert client.call("any") == ["/", None]


@pytest.mark.parametrize("answer", [lambda *_: (401, ""), lambda *_: (502, ""), lambda *_: (200, "?"), refusal(-1, f"bad key {KEY}")])
def test_errors_contain_no_credentials(answer):
    with client_of(answer, f"http://me:{KEY}@127.0.0.1:{{}}/{KEY}?key={KEY}") as client, pytest.raises((Unreachable, CallRefused)) as error:
        client.call("any")
    assert "***" in str(error.value)
    assert KEY not in str(error.value)


@pytest.mark.parametrize(
    "url",
    ["ftp://me:secret@host", "http://me:secret@[::1", "me:secret@host:1", "http://me:secret/x@host", "http://h:x?secret", "http://a b"],
)
def test_malformed_url_error_contains_no_credentials(url):
    with pytest.raises(InvalidConfig, match="not a valid JSON-RPC URL") as error:
        Client(url)
    assert "secret" not in str(error.value)


def test_suggested_commands_contain_no_credentials():
    place = CommandTarget(url=f"https://me:{KEY}@chain.example/?key={KEY}")
    assert KEY not in place.status + place.growth
    assert public_url("http://[::1]:8545/shard/1") == "http://[::1]:8545/shard/1"


def test_client_backs_off_after_429_and_honours_retry_after(pauses):
    answers = [lambda *_: (429, ""), lambda *_: (429, ""), lambda *_: (429, "", ("Retry-After", "3")), echo]
    with client_of(lambda *request: answers.pop(0)(*request)) as client:
        assert client.call("any") == ["/", None]
    assert pauses == [0.1, 0.2, 3]


def test_only_rate_limited_calls_of_a_batch_are_retried(pauses):
    served = []

    def one_at_a_time(target, headers, body):
        served.append(body[0]["method"])
        return 200, [{"id": body[0]["id"], "result": served[-1]}, *refusal(-32007, "request limit reached")(target, headers, body[1:])[1]]

    with client_of(one_at_a_time) as client:
        assert client.batch([("a", ()), ("b", ()), ("c", ())]) == served == ["a", "b", "c"]


@pytest.mark.parametrize(
    ("code", "message"), [(-32005, "limit exceeded"), (429, "no"), (-32000, "Too Many Requests"), (-32016, "over rate limit")]
)
def test_persistent_rate_limiting_raises_a_rate_limit_error(code, message, pauses):
    with client_of(refusal(code, message)) as client, pytest.raises(RateLimited, match="limits the rate of requests") as error:
        client.call("eth_call")
    assert not isinstance(error.value, CallRefused)
    assert HANG_TIMEOUT_SECONDS - rpc.BACKOFF_SECONDS_MAX <= sum(pauses) <= HANG_TIMEOUT_SECONDS


def test_revert_mentioning_a_rate_limit_is_not_retried(pauses):
    with client_of(refusal(-32000, "execution reverted: rate limit")) as client, pytest.raises(CallRefused) as error:
        client.call("eth_call")
    assert (error.value.is_revert, pauses) == (True, [])


def test_a_response_that_never_ends_times_out(monkeypatch):
    monkeypatch.setattr(responses, "time", type("Clock", (), {"monotonic": itertools.count(0, 10).__next__}))
    # Recent releases of Python give up after 100 interim responses, so each takes several reads.
    interim = b"HTTP/1.1 100 Continue\r\nA: " + b"a" * 30_000 + b"\r\n\r\n"
    with client_of_stream(itertools.repeat(interim)) as client, pytest.raises(Unreachable, match="too slow"):
        client.call("any")


@pytest.mark.parametrize("size", [b"-1", b"ffffff"])
def test_response_size_limit_applies_to_chunked_encoding(size, monkeypatch):
    monkeypatch.setattr(rpc, "RESPONSE_BYTES_MAX", 100_000)
    pieces = [b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%b\r\n" % size, bytes(1_000_000)]
    with client_of_stream(pieces) as client, pytest.raises(Unreachable, match=r"too large|response is over|incomplete"):
        client.call("any")


def test_response_with_too_many_values_is_rejected(monkeypatch):
    monkeypatch.setattr(rpc, "RESPONSE_VALUES_MAX", 1000)
    results = [[0] * 1000, "," * 2000]
    with client_of(lambda *_: (200, [{"id": 0, "result": results.pop()}])) as client:
        assert client.call("any") == "," * 2000
        with pytest.raises(Unreachable):
            client.call("any")


def test_redirect_is_reported_and_not_followed():
    with client_of(lambda *_: (308, "", ("Location", "/elsewhere"))) as client, pytest.raises(Unreachable, match="redirects elsewhere"):
        client.call("any")


def test_errors_hide_api_keys_echoed_by_the_server_and_unescaped_passwords():
    with client_of_stream([b"POST /?key=MySecretKey HTTP/1.1\r\n"], "?key=MySecretKey") as client, pytest.raises(Unreachable) as error:
        client.call("any")
    assert "secret" not in str(error.value).lower()
    assert "secret" not in public_url("https://me:my@secret/secret@host")


def test_deeply_nested_health_report_is_ignored():
    with client_of_stream([b"HTTP/1.1 200 OK\r\nContent-Length: 200000\r\n\r\n", b"[" * 200_000]) as client:
        assert fetch_health_at(client.url) is None
