"""Works out how to reach a provider from its URL, the headers and the proxy variables. Hides the keys in them."""

from __future__ import annotations

import base64
import ipaddress
import json
import logging
import os
import re
import socket
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple
from urllib.parse import quote, unquote, urlsplit

from primitives.errors import InvalidConfig
from primitives.support.log_events import LogEvent
from shardnet.client.endpoints import HIDDEN, KEY_CHARACTERS_MIN, QUOTED_CHARACTERS_MIN, Endpoint, public_url

_HTTP_SCHEMES = {"http": "http", "https": "https", "ws": "http", "wss": "https"}
_PLAIN_PATH = re.compile(r"(/shard/[0-9]+)?/?")
_JSON_TEXT = re.compile(r'"[^"\\]*+(?:\\.[^"\\]*+)*+"')
_LOG = logging.getLogger("shardnet.dev")


class Proxy(NamedTuple):
    """An HTTP proxy, and the headers that log in to it."""

    host: str
    port: int
    headers: dict[str, str]
    url: str


class Location:
    """The address of a provider, with the headers and the proxy of its requests."""

    def __init__(self, url: str, headers: Sequence[tuple[str, str]] = ()) -> None:
        """Parse a URL. Raise InvalidConfig if it is invalid."""
        try:
            self.url = _with_scheme(url)
            parts = urlsplit(self.url.strip())
            scheme = _HTTP_SCHEMES[parts.scheme]
            endpoint = Endpoint(parts._replace(scheme=scheme).geturl(), "")
        except (ValueError, KeyError, InvalidConfig):
            raise InvalidConfig("--fork-url", "the URL is invalid: write one that begins with http://, https://, ws:// or wss://") from None
        self.is_secure = scheme == "https"
        self.is_websocket = scheme != parts.scheme
        self.host = (parts.hostname or "").encode("idna").decode()
        self.port = parts.port or (443 if self.is_secure else 80)
        self.authority = (f"[{self.host}]" if ":" in self.host else self.host) + (f":{parts.port}" if parts.port else "")
        self.target = endpoint.target(None)
        self.headers = {name.title(): value for name, value in (*endpoint.headers.items(), *headers)}
        public = urlsplit(public_url(self.url.strip()))
        self.name = public.geturl() if _PLAIN_PATH.fullmatch(parts.path) else f"{public.scheme}://{public.netloc}/{HIDDEN}"
        """The URL without any part that could be a key, for messages."""
        self.proxy = find_proxy(scheme, self.host, self.port, os.environ)
        keys = [*_keys_of_url(self.url), *_keys_of_headers([endpoint.headers.get("Authorization", ""), *dict(headers).values()])]
        if self.proxy is not None:
            keys += [*_keys_of_url(self.proxy.url), *_keys_of_headers(self.proxy.headers.values())]
        forms = {form.lower() for key in keys for form in (key, unquote(key), quote(key, safe=""), json.dumps(unquote(key))[1:-1])}
        self._keys = sorted((form for form in forms if len(form) >= QUOTED_CHARACTERS_MIN), key=len, reverse=True)

    def hide(self, text: str) -> str:
        """Return a provider's error message without the keys that it echoes."""
        return _without(self._keys, text)

    def hide_in_json(self, text: str) -> str:
        """Return the JSON of a result without the keys that its strings echo. Hex data and short words stay, being the chain's own."""
        lowered = text.lower()
        echoed = [key for key in self._keys if len(key) >= KEY_CHARACTERS_MIN and key in lowered]
        if not echoed:
            return text
        return _JSON_TEXT.sub(lambda found: found[0] if re.fullmatch('"0x[0-9a-fA-F]*"', found[0]) else _without(echoed, found[0]), text)


def _without(keys: Iterable[str], text: str) -> str:
    for key in keys:
        text = re.sub(re.escape(key), HIDDEN, text, flags=re.IGNORECASE)
    return text


def _keys_of_url(url: str) -> list[str]:
    parts = urlsplit(url.strip())
    values = [pair.rstrip("=").split("=", 1)[-1] for pair in parts.query.split("&")]
    segments = [] if _PLAIN_PATH.fullmatch(parts.path) else parts.path.split("/")
    return [parts.username or "", parts.password or "", *values, *segments]


def _keys_of_headers(values: Iterable[str]) -> Iterator[str]:
    for value in values:
        kind, _, token = value.partition(" ")
        if kind.lower() == "basic":
            with suppress(ValueError):
                yield from base64.b64decode(token).decode().split(":", 1)
        key = token if kind.lower() in ("basic", "bearer") else value
        yield from (key, *re.split(r"[ ;,=]", key))


def _with_scheme(url: str) -> str:
    """Return `url` with a scheme: http for an IP address, a local name or a port other than 443, and otherwise https."""
    if re.match(r"\s*[A-Za-z][A-Za-z0-9+.-]*://", url):
        return url
    parts = urlsplit(f"//{url.strip()}")
    host = parts.hostname or ""
    is_local = _is_loopback(host) or _ip_address(host) is not None
    if not (is_local or parts.port or "." in host) or host.endswith(".ipc"):  # A lone word may be a key, which no DNS server may see.
        raise ValueError("the text names no host")
    return f"{'http' if parts.port != 443 and (is_local or parts.port) else 'https'}://{url.strip()}"


def _ip_address(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        if ":" not in host:
            return ipaddress.IPv4Address(socket.inet_aton(host))
        address = ipaddress.IPv6Address(host)
    except (OSError, ValueError):
        return None
    return address.ipv4_mapped or address


def _is_loopback(host: str) -> bool:
    address = _ip_address(host)
    return f".{host.rstrip('.')}".endswith(".localhost") if address is None else address.is_loopback or address.is_unspecified


def _is_exempt(host: str, port: int, entry: str) -> bool:
    """Return whether an entry of NO_PROXY covers a host. It may be `*`, a domain or address with an optional port, or a network."""
    with suppress(ValueError):
        network = ipaddress.ip_network(entry.strip("[]"), strict=False)
        return (address := _ip_address(host)) is not None and address in network
    return entry == "*" or any(f".{name}".endswith("." + entry.lstrip("*.")) for name in (host, f"{host}:{port}"))


def find_proxy(scheme: str, host: str, port: int, variables: Mapping[str, str]) -> Proxy | None:
    """Return the proxy that the environment `variables` name for an http or https server, or None for a direct connection."""
    exempt = (variables.get("no_proxy") or variables.get("NO_PROXY") or "").lower().replace(",", " ").split()
    names = (f"{scheme}_proxy", f"{scheme.upper()}_PROXY", "all_proxy", "ALL_PROXY")
    name = next((name for name in names if variables.get(name, "").strip()), None)
    if name is None or _is_loopback(host) or any(_is_exempt(host.rstrip("."), port, entry) for entry in exempt):
        return None
    url = variables[name].strip() if "://" in variables[name] else f"http://{variables[name].strip()}"
    with suppress(InvalidConfig):
        login = Endpoint(url, "").headers.get("Authorization")
        parts = urlsplit(url)
        if parts.scheme == "http":
            return Proxy(parts.hostname or "", parts.port or 80, {} if login is None else {"Proxy-Authorization": login}, url)
    _LOG.warning(LogEvent("fork_proxy_ignored", "the fork connects directly, because {variable} is no http:// proxy", variable=name))
    return None
