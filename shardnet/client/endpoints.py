"""Parses the URL of a JSON-RPC endpoint, and keeps the credentials in it out of everything that users see."""

from __future__ import annotations

import base64
import http.client
import re
from urllib.parse import quote, unquote, urlsplit

from primitives.errors import InvalidConfig
from primitives.support.texts import printable

HIDDEN = "***"
KEY_CHARACTERS_MIN = 16
"""A segment of a URL's path with at least this many characters is taken for an API key, as in `/v3/KEY`."""
QUOTED_CHARACTERS_MIN = 6
"""Shorter parts of a URL are not hidden where a server quotes them, because ordinary words and numbers would match."""
_CHAIN_PATH = re.compile(r"(?:/shard/[0-9]+|/beacon)?/?$")
_URL = re.compile(r"(?P<scheme>[A-Za-z][A-Za-z0-9+.-]*://)?(?P<host>[^/?#]*)(?P<path>[^?#]*)(?P<query>.*)", re.DOTALL)
_LEGAL_IN_TARGET = "%/:=&?~+!$,;'@()*[]"


def public_url(url: str) -> str:
    """Return `url`, even a malformed one, without its user, password, query and any path segment that looks like a key."""
    parts = _URL.fullmatch(url)
    assert parts is not None, "every text matches"
    scheme = parts["scheme"] or ""
    host = parts["host"]
    if "@" in parts["path"] + parts["query"] and not re.fullmatch(r"[^:]*(:[0-9]+)?|\[.*\](:[0-9]+)?", host):
        return printable(scheme) + HIDDEN  # the password has a character that ends the host
    path = "/".join(HIDDEN if len(segment) >= KEY_CHARACTERS_MIN else segment for segment in parts["path"].split("/"))
    user = f"{HIDDEN}@" if "@" in host else ""
    return printable(scheme + user + host.rpartition("@")[2] + path + (f"?{HIDDEN}" if parts["query"] else ""))


def node_url(url: str) -> str:
    """Return the URL that a node's own paths follow. It keeps a proxy's path prefix, but not a chain's path or the query."""
    parts = urlsplit(url.strip())
    return f"{parts.scheme}://{parts.netloc}{_CHAIN_PATH.sub('', parts.path, count=1)}"


def chain_path(url: str) -> str:
    """Return the end of a valid URL's path that names a chain, which is `/shard/N` or `/beacon`. Return "" if there is none."""
    found = _CHAIN_PATH.search(urlsplit(url.strip()).path)
    assert found is not None, "every path matches"
    return found[0].rstrip("/")


def advise_path(path: str) -> str | None:
    """Return the remedy if a URL's path is that of a node's explorer or of a shard's verification API."""
    if re.search(r"/explorer(/shard/[0-9]+)?/?$", path):
        return "it seems to be the explorer's address, so remove /explorer from it"
    if re.search(r"/shard/[0-9]+/api/?$", path):
        return "it seems to be the address for verifying contracts, so remove /api from its end"
    return None


def has_credentials(url: str) -> bool:
    """Return whether a URL has parts that may be secret, and so must not be displayed."""
    return public_url(url) != url


class Endpoint:
    """Where and how to send HTTP requests for one URL."""

    def __init__(self, url: str, option: str) -> None:
        """Parse an http or https URL. If it is invalid, raise InvalidConfig. `option` is the flag to name in that error."""
        invalid = InvalidConfig(option, f"{public_url(url)} is not a valid JSON-RPC URL: write http://HOST:PORT")
        try:
            parts = urlsplit(url.strip())
            self._port = parts.port
            self._host = (parts.hostname or "").encode("idna").decode()
            self.path = quote(parts.path or "/", _LEGAL_IN_TARGET)
            self._query = quote(parts.query, _LEGAL_IN_TARGET)
            login = f"{unquote(parts.username or '')}:{unquote(parts.password or '')}".encode()
        except ValueError:
            raise invalid from None  # the cause may quote a password
        if parts.scheme not in ("http", "https") or not re.fullmatch(r"[!-~]+", self._host):
            raise invalid
        self.origin = f"{parts.scheme}://{parts.netloc}"
        """The URL up to its path, with any user and password."""
        self._is_secure = parts.scheme == "https"
        self.headers = {"Content-Type": "application/json", "User-Agent": "shardnet"}
        secrets = [parts.password or parts.username or "", *(pair.split("=", 1)[-1] for pair in parts.query.split("&"))]
        secrets += [segment for segment in parts.path.split("/") if len(segment) >= KEY_CHARACTERS_MIN]
        if parts.username is not None:
            secrets.append(base64.b64encode(login).decode())
            self.headers["Authorization"] = f"Basic {secrets[-1]}"
        forms = {form for secret in secrets for form in (secret, unquote(secret)) if len(form) >= QUOTED_CHARACTERS_MIN}
        self._secrets = sorted(forms, key=len, reverse=True)

    def connection(self, timeout: float) -> http.client.HTTPConnection:
        """Return an HTTP connection that connects on its first request. HTTPS certificates are verified against the system's CA store."""
        if self._is_secure:
            return http.client.HTTPSConnection(self._host, self._port or 443, timeout=timeout)
        return http.client.HTTPConnection(self._host, self._port or 80, timeout=timeout)

    def target(self, chain_path: str | None) -> str:
        """Return this URL's HTTP request path. A `chain_path` such as `/shard/1` selects another chain on the same node."""
        path = self.path if chain_path is None else _CHAIN_PATH.sub("", self.path, count=1) + chain_path
        return f"{path}?{self._query}" if self._query else path

    def hide(self, text: str) -> str:
        """Remove the URL's credentials from `text`, ignoring case. Some servers echo them in error messages."""
        for secret in self._secrets:
            text = re.sub(re.escape(secret), HIDDEN, text, flags=re.IGNORECASE)
        return text
