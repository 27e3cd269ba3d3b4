"""The provider adapts to limits of batches and rates, speaks https, and hides keys."""

import datetime
import ipaddress
import json
import ssl

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from benchmarks.paired.fork_proxy import running_proxy
from primitives.errors import OriginFailed
from shardnet.client.rpc import CallRefused
from shardnet.dev.fork import provider as module
from shardnet.dev.fork.provider import Provider
from tests.shardnet.dev.fork.support import calls_of, each

CALLS = [("echo", (number,)) for number in range(120)]
TOO_LARGE = {"code": -32600, "message": "batch too large"}
REJECTIONS = {
    "status": lambda request: (413, b"too large"),
    "whole": lambda request: (200, json.dumps({"id": None, "error": TOO_LARGE}).encode()),
    "first call": lambda request: (200, json.dumps([{"id": 0, "error": TOO_LARGE}]).encode()),
    "each call": each(error=TOO_LARGE),
}


def echo(request):
    responses = [{"id": call["id"], "result": call["params"][0]} for call in calls_of(request)]
    return 200, json.dumps(responses[::-1] if isinstance(request, list) else responses[0]).encode()


@pytest.fixture
def proxy(monkeypatch):
    monkeypatch.setattr(module, "RETRY_PAUSES_SECONDS", (0, 0))
    with running_proxy("") as running:
        yield running


@pytest.mark.parametrize("limit", [0, 10])
@pytest.mark.parametrize("rejection", REJECTIONS)
def test_provider_shrinks_batches_to_the_endpoints_limit_and_remembers_it(proxy, rejection, limit):
    proxy.intercept = lambda request: (
        REJECTIONS[rejection](request) if isinstance(request, list) and len(request) > limit else echo(request)
    )
    provider = Provider(proxy.url)
    assert provider.send(CALLS) == [*range(120)]
    proxy.requests.clear()
    assert provider.send(CALLS) == [*range(120)]
    assert limit // 2 < max(len(calls_of(request)) for request in proxy.requests) <= max(limit, 1)


@pytest.mark.parametrize(
    "fault", [lambda request: (429, b""), each(error={"code": -32005, "message": "rate limit"}), lambda request: (502, b"")]
)
def test_brief_provider_fault_is_retried_without_shrinking_batches(proxy, fault):
    proxy.intercept = lambda request: fault(request) if len(proxy.requests) <= 2 else echo(request)
    assert Provider(proxy.url).send(CALLS) == [*range(120)]
    assert len(proxy.requests) <= 6


@pytest.mark.parametrize("url", ["{}/short-key", "{}/?key=short-key", "{}/v2/short-key/rpc"])
@pytest.mark.parametrize(
    "fault", [lambda request: (500, b""), lambda request: (200, b"<p>"), each(error={"code": 1, "message": "short-key"})]
)
def test_persistent_provider_fault_is_reported_without_the_api_key(proxy, fault, url):
    proxy.intercept = fault
    with pytest.raises((OriginFailed, CallRefused)) as failure:
        Provider(url.format(proxy.url)).send(CALLS)
    assert "short-key" not in str(failure.value)
    assert len(proxy.requests) <= 4


def test_https_works_with_a_trusted_certificate_only(tmp_path, monkeypatch):
    key = Ed25519PrivateKey.from_private_bytes(bytes(32))
    name = x509.Name.from_rfc4514_string("CN=test")
    now = datetime.datetime.now(datetime.UTC)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now - datetime.timedelta(1), now + datetime.timedelta(1))
    names = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1"))])
    pem, path, tls = serialization.Encoding.PEM, tmp_path / "server.pem", ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    secret = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    path.write_bytes(builder.add_extension(names, False).sign(key, None).public_bytes(pem) + secret)
    tls.load_cert_chain(path)
    monkeypatch.setattr(module, "RETRY_PAUSES_SECONDS", ())
    with running_proxy("", tls=tls) as proxy:
        proxy.intercept = echo
        with pytest.raises(OriginFailed, match="certificate is not trusted"):
            Provider(proxy.url).send(CALLS[:1])
        monkeypatch.setenv("SSL_CERT_FILE", str(path))
        assert Provider(proxy.url).send(CALLS) == [*range(120)]
