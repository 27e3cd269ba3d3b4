"""Each https client rejects a defective certificate, and names only the remedy for that defect."""

import datetime
import ipaddress
import ssl
from contextlib import closing

import msgspec
import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from primitives.errors import OriginFailed, UserError
from shardnet.apps.http import Peer
from shardnet.client.rpc import Client
from tests.shardnet.apps.following.provider import serving
from tests.shardnet.dev.fork.stub import provider_of
from tests.waiting import HANG_TIMEOUT_SECONDS

PEM = serialization.Encoding.PEM
AUTHORITY_KEY = Ed25519PrivateKey.from_private_bytes(bytes(32))
SERVER_KEY = Ed25519PrivateKey.from_private_bytes(bytes([1] * 32))
SIGNS_CERTIFICATES = x509.KeyUsage(False, False, False, False, False, True, True, False, False)


@pytest.fixture(autouse=True)
def strict(monkeypatch):
    """Verify certificates as Python 3.13 does."""

    def create():
        context = ssl.create_default_context()
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "_create_default_https_context", create)


def issue(subject, key, days_left, *extensions):
    """Return a certificate that the authority has signed, as PEM."""
    end = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days_left)
    names = [x509.Name.from_rfc4514_string(f"CN={name}") for name in ("authority", subject)]
    builder = x509.CertificateBuilder(*names, key.public_key(), x509.random_serial_number(), end - datetime.timedelta(9), end)
    identifiers = (
        x509.SubjectKeyIdentifier.from_public_key(key.public_key()),
        x509.AuthorityKeyIdentifier.from_issuer_public_key(AUTHORITY_KEY.public_key()),
    )
    for extension in (*identifiers, *extensions):
        builder = builder.add_extension(extension, critical=isinstance(extension, x509.BasicConstraints))
    return builder.sign(AUTHORITY_KEY, None).public_bytes(PEM)


def error_of(request, folder, monkeypatch, *, is_known=True, usage=(SIGNS_CERTIFICATES,), days_left=2, address="127.0.0.1"):
    """Return the error of `request` to a server with a private authority, which denies all access."""
    (folder / "authority.pem").write_bytes(issue("authority", AUTHORITY_KEY, 2, x509.BasicConstraints(True, None), *usage))
    monkeypatch.setenv("SSL_CERT_FILE", str(folder / ("authority.pem" if is_known else "missing.pem")))
    certificate = issue("server", SERVER_KEY, days_left, x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(address))]))
    secret = SERVER_KEY.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    (folder / "server.pem").write_bytes(certificate + secret)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(folder / "server.pem")
    with serving(lambda *_: (401, "no entry"), tls) as port, pytest.raises((UserError, OriginFailed)) as error:
        request(f"https://127.0.0.1:{port}")
    return str(error.value)


def by_command(url):
    with closing(Client(url, HANG_TIMEOUT_SECONDS)) as client:
        client.call("eth_chainId")


def by_fork(url):
    provider_of(url).send([("eth_chainId", ())])


def by_payment(url):
    with closing(Peer(url)) as peer:
        peer.request("any", msgspec.Struct(), msgspec.Struct)


CLIENTS = pytest.mark.parametrize("client", [by_command, by_fork, by_payment])


@CLIENTS
def test_sound_certificate_of_a_private_authority_is_accepted(client, tmp_path, monkeypatch):
    assert any(words in error_of(client, tmp_path, monkeypatch) for words in ("denies access", "no entry"))


@CLIENTS
@pytest.mark.parametrize(
    ("defect", "remedy"),
    [
        ({"is_known": False}, "set SSL_CERT_FILE to"),
        ({"usage": ()}, "reissue the certificate or its authority"),
        ({"days_left": -2}, "renew the certificate"),
        ({"address": "127.0.0.2"}, "use a host name that the certificate lists"),
    ],
    ids=["unknown authority", "authority without key usage", "expired", "other host"],
)
def test_error_names_the_remedy_for_the_defect(client, defect, remedy, tmp_path, monkeypatch):
    cause, _, advice = error_of(client, tmp_path, monkeypatch, **defect).rpartition("): ")
    assert "its certificate is not trusted" in cause
    assert "SSL_CERT_FILE" not in cause
    assert advice.startswith(remedy)
