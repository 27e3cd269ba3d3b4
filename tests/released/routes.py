"""The HTTP responses of the node's ports: status, content type and fields."""

from __future__ import annotations

import json
from typing import Any

from tests.released import steady
from tests.released.devnet import Answered, Network
from tests.released.shapes import shape_of

JSON = {"content-type": "application/json"}
FORM = {"content-type": "application/x-www-form-urlencoded"}
ADDRESS = "0x" + "ac" * 20
OUTBOX = f"0x{0x5A01:040x}"
CALL = b'{"jsonrpc":"2.0","id":7,"method":"eth_chainId"}'
BODY_BYTES_OVER = 5 * 1024 * 1024 + 1
RPC: dict[str, tuple[str, str, bytes | None, dict[str, str]]] = {
    "POST /": ("POST", "/", CALL, JSON),
    "POST /shard/1": ("POST", "/shard/1", CALL, JSON),
    "POST /beacon": ("POST", "/beacon", b'{"jsonrpc":"2.0","id":7,"method":"net_version"}', JSON),
    "POST / with a batch": ("POST", "/", b"[" + CALL + b"]", JSON),
    "POST / with a notification": ("POST", "/", b'{"jsonrpc":"2.0","method":"eth_chainId"}', JSON),
    "POST / without JSON": ("POST", "/", b"{", JSON),
    "POST / with another content type": ("POST", "/", CALL, {"content-type": "text/plain"}),
    "POST / with too large a body": ("POST", "/", b" " * BODY_BYTES_OVER, JSON),
    "POST / under another host name": ("POST", "/", CALL, JSON | {"host": "elsewhere.example"}),
    "POST /shard/9": ("POST", "/shard/9", CALL, JSON),
    "GET /": ("GET", "/", None, {}),
    "GET /nothing": ("GET", "/nothing", None, {}),
    "GET /health": ("GET", "/health", None, {}),
    "GET /ready": ("GET", "/ready", None, {}),
    "GET /explorer/": ("GET", "/explorer/", None, {}),
    "GET /explorer/shard/1": ("GET", "/explorer/shard/1", None, {}),
    "GET /explorer/shard/1/tx/HASH": ("GET", f"/explorer/shard/1/tx/0x{'ee' * 32}", None, {}),
    "GET /explorer/shard/1/block/0": ("GET", "/explorer/shard/1/block/0", None, {}),
    "GET /explorer/shard/1/address/ADDRESS": ("GET", f"/explorer/shard/1/address/{ADDRESS}", None, {}),
    "GET /explorer/shard/1/token/ADDRESS": ("GET", f"/explorer/shard/1/token/{ADDRESS}", None, {}),
    "GET /api": ("GET", f"/api?module=contract&action=getsourcecode&address={ADDRESS}", None, {}),
    "GET /shard/1/api": ("GET", f"/shard/1/api?module=contract&action=getabi&address={ADDRESS}", None, {}),
    "POST /shard/1/api": ("POST", "/shard/1/api", b"module=contract&action=checkverifystatus&guid=0", FORM),
    "GET /api for a search": ("GET", "/api?module=contract&action=searchcontracts&name=Lamp", None, {}),
    "GET /api for logs": ("GET", f"/api?module=logs&action=getLogs&address={OUTBOX}&fromBlock=0&page=1&offset=1", None, {}),
    "POST /api for a proxy": ("POST", "/api", f"module=contract&action=verifyproxycontract&address={ADDRESS}".encode(), FORM),
    "GET /api for a proxy's status": ("GET", "/api?module=contract&action=checkproxyverification&guid=0", None, {}),
    "OPTIONS /": ("OPTIONS", "/", None, {"origin": "http://a.example", "access-control-request-method": "POST"}),
}
METRICS: dict[str, tuple[str, str, bytes | None, dict[str, str]]] = {
    f"GET {path}": ("GET", path, None, {}) for path in ("/", "/metrics", "/health", "/ready", "/config.json", "/nothing")
} | {"POST /metrics": ("POST", "/metrics", b"", {}), "HEAD /health": ("HEAD", "/health", None, {})}


def describe(network: Network) -> dict[str, Any]:
    """Return the responses by port and request."""
    ports = {"JSON-RPC": (network.rpc_port, RPC), "JSON-RPC of shard 1": (network.rpc_port + 1, {"POST /": RPC["POST /"]})}
    ports["metrics"] = network.metrics_port, METRICS
    return {
        name: {request: _answer(_fetch(network, port, *asked)) for request, asked in requests.items()}
        for name, (port, requests) in ports.items()
    }


def _fetch(network: Network, port: int, method: str, path: str, body: bytes | None, headers: dict[str, str]) -> Answered:
    if path == "/health":
        return steady.health(network, port, method)
    return network.fetch(port, method, path, body, headers)


def _answer(answer: Answered) -> dict[str, Any]:
    kind = answer.headers.get("content-type", "")
    told: dict[str, Any] = {"status": answer.status, "content type": kind}
    told |= {name: value for name, value in answer.headers.items() if name == "allow" or name.startswith("access-control-")}
    if kind.startswith("application/json") and answer.body:
        told["fields"] = shape_of([json.loads(answer.body)])
    return told
