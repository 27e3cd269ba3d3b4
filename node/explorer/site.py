"""Serves the explorer's static files and two JSON documents: `/config.json` (the JSON-RPC endpoints) and `/abis.json` (contract ABIs)."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import trio

from node.rpc.transport.hosts import NODE_SETTING, HostGuard
from primitives.genesis import Genesis
from primitives.hashing import sha256

FOLDER = Path(__file__).parent / "static"
_JSON = "application/json"
_TYPES = {
    ".html": "text/html; charset=utf-8",
    ".css": "text/css; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".svg": "image/svg+xml",
}
_CONFIG_PATH = "/config.json"
ABIS_PATH = "/abis.json"
AbiSource = Callable[[], bytes]
"""Returns the current content of `ABIS_PATH`. It runs in a worker thread, so it may read files."""
_HOST_NAME = re.compile(r"[a-z0-9.-]+", re.ASCII)
Headers = tuple[tuple[str, str], ...]


@dataclass(frozen=True, slots=True)
class HttpResponse:
    """An HTTP response of the explorer or the metrics port. `headers` excludes the content type and length, which the server adds."""

    status: int
    content_type: str
    body: bytes
    headers: Headers = ()


@dataclass(frozen=True, slots=True)
class _Page:
    content_type: str
    body: bytes
    etag: str


class Site:
    """The explorer's files, served from memory. A request path never reaches the file system."""

    def __init__(
        self,
        genesis: Genesis,
        rpc_ports: Mapping[int, int],
        version: str,
        allowed_hosts: Iterable[str],
        *,
        hosts_option: str = NODE_SETTING,
        abis: AbiSource | None = None,
        mines_on_demand: bool = False,
        compilers: Sequence[str] | None = None,
    ) -> None:
        """Load the explorer's files.

        The site serves only requests whose `Host` header is `localhost`, an IP address or one of `allowed_hosts`. `compilers` are the
        versions that can verify contracts. With None, the page requests no verified contracts.
        """
        self.hosts = HostGuard(allowed_hosts, hosts_option)
        self.refusal = HttpResponse(403, "text/plain; charset=utf-8", f"{self.hosts.refusal}\n".encode())
        self._rpc_port = rpc_ports[min(rpc_ports)]
        self._abis = abis
        self._abis_limiter = trio.CapacityLimiter(1)
        config = _config(genesis, rpc_ports, self._rpc_port, version, mines_on_demand)
        if compilers is not None:
            config["verification"] = {"compilers": compilers}
        self._pages = {_CONFIG_PATH: _page(_JSON, json.dumps(config).encode()), ABIS_PATH: _page(_JSON, b"{}")}
        self._rpc_config = _page(_JSON, json.dumps(config | {"rpcPath": "../"}).encode())
        """The configuration on a JSON-RPC port. `rpcPath` leads from the page to the endpoints."""
        if mines_on_demand:  # A standalone dev node has no genesis file, so the site serves the genesis.
            self._pages["/genesis.json"] = _page(_JSON, genesis.to_json().encode())
        for path in sorted(FOLDER.rglob("*")):
            if path.suffix in _TYPES:
                self._pages["/" + path.relative_to(FOLDER).as_posix()] = _page(_TYPES[path.suffix], path.read_bytes())
        self._pages["/"] = self._pages.pop("/index.html")

    async def refresh_abis(self) -> None:
        """Reload the contract ABIs that are served at `ABIS_PATH`."""
        if self._abis is not None:
            body = await trio.to_thread.run_sync(self._abis, limiter=self._abis_limiter, abandon_on_cancel=True)  # type: ignore[call-arg]
            if body is not self._pages[ABIS_PATH].body:
                self._pages[ABIS_PATH] = _page(_JSON, body)

    def answer(self, path: str, host: str, if_none_match: str, *, is_on_rpc_port: bool = False) -> HttpResponse | None:
        """Return the response to a GET of `path` (without query), or None if the path is unknown.

        `host` and `if_none_match` are the request's headers. An unknown host is refused, to prevent DNS rebinding.
        """
        page = self._rpc_config if is_on_rpc_port and path == _CONFIG_PATH else self._pages.get(path)
        if page is None:
            return None
        if not self.hosts.accepts(host.encode("latin-1", "replace")):
            return self.refusal
        # Browsers revalidate each time, which is cheap, so an upgraded node is never shown through a stale page.
        headers = (("etag", page.etag), ("cache-control", "no-cache"), *self._guards(host, is_on_rpc_port))
        if page.etag in [tag.strip().removeprefix("W/") for tag in if_none_match.split(",")]:
            return HttpResponse(304, page.content_type, page.body, headers)
        return HttpResponse(200, page.content_type, page.body, headers)

    def _guards(self, host: str, is_on_rpc_port: bool) -> Headers:
        name = host.lower().rpartition(":")[0] if re.search(r":[0-9]*\Z", host) else host.lower()
        # CSP source lists cannot express an IPv6 address.
        rpc = f"{name if _HOST_NAME.fullmatch(name) else '*'}:{self._rpc_port}"
        sources = "'self'" if is_on_rpc_port else f"'self' http://{rpc} ws://{rpc}"
        policy = (
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
            f"connect-src {sources}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
        )
        return (
            ("content-security-policy", policy),
            ("x-content-type-options", "nosniff"),
            ("referrer-policy", "no-referrer"),
            ("cross-origin-opener-policy", "same-origin"),
            ("cross-origin-resource-policy", "same-origin"),
        )


def _page(content_type: str, body: bytes) -> _Page:
    return _Page(content_type, body, f'"{sha256(body).hex()[:32]}"')


def _config(genesis: Genesis, rpc_ports: Mapping[int, int], rpc_port: int, version: str, mines_on_demand: bool) -> dict[str, object]:
    parameters = genesis.parameters
    shards = [
        {"shard": shard, "chainId": parameters.chain_id(shard), "port": rpc_ports.get(shard, rpc_port), "path": f"/shard/{shard}"}
        for shard in range(parameters.shard_count)
    ]
    return {
        "version": version,
        "devnet": parameters.devnet,
        "genesisRoot": "0x" + genesis.root.hex(),
        "rpcPort": rpc_port,
        "blockTimeMs": parameters.block_time_ms,
        "idleBlockTimeMs": parameters.idle_block_time_ms,
        "epochLength": parameters.epoch_length,
        "shards": shards,
        "minesOnDemand": mines_on_demand,
    }
