"""Requests reach a provider by any URL, with headers and through proxies. Their keys appear nowhere."""

import base64
import datetime
import ipaddress
import json
import logging
import select
import socket
import ssl
import threading
import traceback
from contextlib import contextmanager
from socketserver import StreamRequestHandler, ThreadingTCPServer
from urllib.parse import unquote

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from websockets.sync.server import serve

from primitives.errors import InvalidConfig
from shardnet.dev.fork import causes
from shardnet.dev.fork.causes import ProviderFailed
from shardnet.dev.fork.location import Location, find_proxy
from shardnet.dev.fork.provider import Provider
from shardnet.dev.settings import ForkOption, Settings
from tests.shardnet.dev.fork.stub import Stub, answers, echo, error, http, provider_of, serving
from tests.shardnet.dev.fork.support import KEY

FAR = "provider.invalid"
"""A host that only the tests' proxies know."""
ONE = [("echo", (7,))]
LARGE = [("echo", (f"{number:02}" * 50_000,)) for number in range(3)]


@pytest.fixture(autouse=True)
def loopback_only(monkeypatch):
    """Remove the proxy variables, and fail before any other host is looked up."""
    for name in ("http_proxy", "https_proxy", "all_proxy", "no_proxy"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)
    resolve = socket.getaddrinfo

    def guarded(host, *arguments, **options):
        assert host == "127.0.0.1"
        return resolve(host, *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", guarded)


@pytest.fixture
def tls(tmp_path, monkeypatch):
    """A server's TLS context with a trusted certificate."""
    key = Ed25519PrivateKey.from_private_bytes(bytes(32))
    name = x509.Name.from_rfc4514_string("CN=test")
    now = datetime.datetime.now(datetime.UTC)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now - datetime.timedelta(1), now + datetime.timedelta(1))
    names = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1")), x509.DNSName(FAR)])
    pem, path, context = serialization.Encoding.PEM, tmp_path / "server.pem", ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    secret = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    path.write_bytes(builder.add_extension(names, False).sign(key, None).public_bytes(pem) + secret)
    context.load_cert_chain(path)
    monkeypatch.setenv("SSL_CERT_FILE", str(path))
    return context


@contextmanager
def server_of(scheme, tls, requests_max=100, **options):
    """Run a provider that echoes. Yield its port, and a list that gets the target and the headers of its requests."""
    if scheme.startswith("http"):
        stub = Stub()
        stub.socket = tls.wrap_socket(stub.socket, server_side=True) if scheme == "https" else stub.socket
        with serving(stub):
            yield stub.server_port, stub.heads
        return
    heads = []

    def respond(connection):
        heads.append((connection.request.path, connection.request.headers))
        for _, message in zip(range(requests_max), connection, strict=False):
            text = json.dumps(answers(json.loads(message), echo))
            connection.ping()
            connection.send([text[:5], text[5:]])

    with serve(respond, "127.0.0.1", 0, ssl=tls if scheme == "wss" else None, **options) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.socket.getsockname()[1], heads


class Tunnel(StreamRequestHandler):
    """Serves CONNECT, always to the server's one loopback port."""

    def handle(self):
        self.server.heads.append(b"".join(iter(self.rfile.readline, b"\r\n")).decode())
        if self.server.refusal:
            self.wfile.write(self.server.refusal)
            return
        with socket.create_connection(("127.0.0.1", self.server.port)) as far:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            other = {far: self.request, self.request: far}
            while data := (ready := select.select(list(other), [], [])[0][0]).recv(65536):
                other[ready].sendall(data)


def tunnel_to(port, refusal=b""):
    server = ThreadingTCPServer(("127.0.0.1", 0), Tunnel)
    server.port, server.heads, server.refusal = port, [], refusal
    return serving(server)


@pytest.mark.parametrize("scheme", ["http", "https", "ws", "wss"])
def test_every_scheme_carries_calls_headers_and_login(scheme, tls, monkeypatch):
    monkeypatch.setenv("ALL_PROXY", f"http://{FAR}")  # Loopback bypasses it.
    with server_of(scheme, tls, requests_max=1, close_timeout=0) as (port, heads):  # expires: an idle client reads nothing
        provider = provider_of(f"{scheme}://me:pw@127.0.0.1:{port}/v2/k?a=b", fork_headers=(("x-key", KEY), ("user-agent", "mine")))
        assert provider.send(LARGE) == [arguments[0] for _, arguments in LARGE]
        assert provider.send(ONE) == [7]
    for target, headers in heads:
        assert (target, headers["X-Key"], headers["Authorization"]) == ("/v2/k?a=b", KEY, "Basic bWU6cHc=")
        assert headers.get_all("User-Agent") == ["mine"]


@pytest.mark.parametrize("scheme", ["https", "wss"])
def test_untrusted_certificate_is_refused(scheme, tls, monkeypatch):
    monkeypatch.delenv("SSL_CERT_FILE")
    with server_of(scheme, tls) as (port, _), pytest.raises(ProviderFailed, match="certificate is not trusted"):
        provider_of(f"{scheme}://127.0.0.1:{port}").send(ONE)


@pytest.mark.parametrize(("status", "cause"), [(401, causes.DENIED), (429, causes.RATE_LIMITED), (200, causes.BROKEN)])
def test_refused_websocket_handshake_is_judged_like_a_response(status, cause):
    refusing = server_of("ws", None, process_request=lambda connection, request: connection.respond(status, "no"))
    with refusing as (port, _), pytest.raises(ProviderFailed) as failure:
        provider_of(f"ws://127.0.0.1:{port}", fork_retries=1).send(ONE)
    assert failure.value.cause is cause


def test_websocket_handshake_that_is_not_ascii_is_an_invalid_response():
    with (
        tunnel_to(0, b"HTTP/1.1 101 X\r\nConnection: \xff\r\nUpgrade: websocket\r\n\r\n") as server,
        pytest.raises(ProviderFailed) as failure,
    ):
        provider_of(f"ws://127.0.0.1:{server.server_address[1]}", fork_retries=0).send(ONE)
    assert failure.value.cause is causes.BROKEN


@pytest.mark.parametrize(("scheme", "variable"), [("https", "HTTPS_PROXY"), ("ws", "http_proxy"), ("wss", "ALL_PROXY")])
def test_proxy_tunnels_without_passing_on_its_login(scheme, variable, tls, monkeypatch):
    with server_of(scheme, tls) as (port, heads), tunnel_to(port) as proxy:
        monkeypatch.setenv(variable, f"me:pw@127.0.0.1:{proxy.server_address[1]}")
        assert provider_of(f"{scheme}://{FAR}:8/{KEY}").send(ONE) == [7]
    (head,), ((_, headers),) = proxy.heads, heads
    assert (head.startswith(f"CONNECT {FAR}:8 "), "Proxy-Authorization: Basic bWU6cHc=" in head, KEY in head) == (True, True, False)
    assert (headers["Host"], "Proxy-Authorization" in headers) == (f"{FAR}:8", False)


def test_proxy_gets_plain_http_requests_with_the_whole_url(stub, monkeypatch):
    monkeypatch.setenv("HTTP_PROXY", stub.url.replace("//", "//me:pw@"))
    assert provider_of(f"http://{FAR}/a?b").send(ONE) == [7]
    ((target, headers),) = stub.heads
    assert (target, headers["Host"], headers["Proxy-Authorization"]) == (f"http://{FAR}/a?b", FAR, "Basic bWU6cHc=")


def test_proxy_that_refuses_its_login_is_named_without_the_password(monkeypatch):
    with tunnel_to(0, f"HTTP/1.1 407 {KEY}\r\n\r\n".encode()) as proxy:
        monkeypatch.setenv("HTTPS_PROXY", f"http://me:{KEY}@127.0.0.1:{proxy.server_address[1]}")
        with pytest.raises(ProviderFailed, match=r"denies access \(the proxy sent HTTP 407\)"):
            provider_of(f"https://{FAR}").send(ONE)


@pytest.mark.parametrize(
    ("host", "exempt", "is_direct"),
    [
        *((host, "", True) for host in ("localhost", "a.localhost", "127.8.0.1", "127.1", "::1", "::ffff:127.0.0.1", "0.0.0.0")),
        *((FAR, exempt, True) for exempt in ("*", "x, INVALID", ".invalid", "*.invalid", FAR, f"{FAR}:443")),
        *((FAR, exempt, False) for exempt in ("", "valid", f"{FAR}:80", "192.0.2.0/24", ",")),
        ("192.0.2.7", "192.0.2.0/24", True),
        ("192.0.2.7", "192.0.2.8", False),
        ("localhost.invalid", "", False),
    ],
)
def test_loopback_and_no_proxy_bypass_the_proxy(host, exempt, is_direct):
    assert (find_proxy("https", host, 443, {"HTTPS_PROXY": "127.0.0.1:1", "NO_PROXY": exempt}) is None) == is_direct


@pytest.mark.parametrize("url", [f"socks5://me:{KEY}@127.0.0.1:1", f"http://me:{KEY}/@127.0.0.1"])
def test_unusable_proxy_causes_a_warning_without_its_password(url, caplog):
    with caplog.at_level(logging.WARNING):
        assert find_proxy("https", FAR, 443, {"ALL_PROXY": url}) is None
    assert ("ALL_PROXY" in caplog.text, KEY in caplog.text) == (True, False)


@pytest.mark.parametrize(
    ("text", "scheme"),
    [
        ("localhost:8545", "http"),
        ("127.0.0.1", "http"),
        ("[::1]:1/a", "http"),
        ("node:8545", "http"),
        (f"{FAR}/v2/k", "https"),
        (f"{FAR}:443", "https"),
    ],
)
def test_url_without_a_scheme_gets_the_usual_one(text, scheme):
    assert Location(text).url == f"{scheme}://{text}"


@pytest.mark.parametrize("text", [KEY, f"/{KEY}/geth.ipc", "geth.ipc", f"ftp://{KEY}", f"http://me:{KEY}/x@host", f"ws://[{KEY}", ""])
def test_invalid_url_is_refused_without_being_shown(text):
    with pytest.raises(InvalidConfig) as failure:
        Location(text)
    assert KEY not in str(failure.value)


def test_headers_go_only_to_the_servers_of_the_command_line(stub):
    with serving(Stub()) as other:
        settings = Settings(forks=(ForkOption(0, stub.url),), fork_headers=(("X-Key", KEY),))
        for url in (f"{stub.url}/other", other.url):
            Provider(url, settings).send(ONE)
    assert [each.heads[0][1]["X-Key"] for each in (stub, other)] == [KEY, None]
    assert KEY not in repr(settings)


SECRET = "Secret-0123456789"
PLACES = {
    "path": {"url": f"http://{FAR}/v2/{SECRET}/rpc"},
    "query": {"url": f"http://{FAR}/?a=1&key={SECRET}"},
    "bare query": {"url": f"http://{FAR}/?{SECRET}="},
    "user": {"url": f"http://{SECRET}:x@{FAR}"},
    "password": {"url": f"http://me:{SECRET.replace('-', '%2D')}@{FAR}"},
    "header": {"header": ("X-Key", SECRET)},
    "bearer": {"header": ("Authorization", f"Bearer {SECRET}")},
    "basic": {"header": ("Authorization", "Basic " + base64.b64encode(f"me:{SECRET}".encode()).decode())},
    "cookie": {"header": ("Cookie", f"a=1; session={SECRET}")},
    "proxy": {"login": f"me:{SECRET}@"},
}
ECHOES = {
    "error": lambda text: error(-32000, text),
    "error at the cut": lambda text: error(-32000, "x" * 990 + SECRET),
    "error data": lambda text: lambda request: http(200, {"error": {"code": 3, "message": "", "data": text}}),
    "body": lambda text: lambda request: http(403, text.encode()),
    "status line": lambda text: lambda request: f"{text}\r\n".encode(),
    "redirect": lambda text: lambda request: http(301, Location=text),
    "result": lambda text: lambda request: http(200, answers(request, lambda *call: {"result": {"note": text}})),
}


@pytest.mark.parametrize("place", PLACES)
def test_key_in_any_place_is_hidden_in_any_echo(stub, monkeypatch, place):
    given = PLACES[place]
    monkeypatch.setenv("HTTP_PROXY", stub.url.replace("//", f"//{given.get('login', '')}"))
    provider = provider_of(given.get("url", f"http://{FAR}"), fork_headers=[given["header"]] if "header" in given else [], fork_retries=0)
    provider.send(ONE)
    target, headers = stub.heads[0]
    tokens = [value.removeprefix("Basic ") for value in headers.values() if value.startswith("Basic ")]
    text = " ".join([target, unquote(target), *headers.values(), SECRET.upper()])
    for fault in ECHOES.values():
        stub.faults = [fault(text)]
        try:
            shown = str(provider.send(ONE))
        except ProviderFailed as failure:
            shown = "".join(traceback.format_exception(failure)) + str(failure.refusal and vars(failure.refusal))
        assert not any(each.lower() in (shown + provider.name).lower() for each in (SECRET[:8], *tokens)), shown


def test_hex_data_that_equals_a_key_is_not_changed(stub):
    assert provider_of(f"{stub.url}/{'ab' * 16}").send([("echo", ("0x" + "ab" * 16,))]) == ["0x" + "ab" * 16]
