"""A chain to fork, which is a shard of another `dev` behind a proxy."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from benchmarks.paired.fork_market import call_data
from benchmarks.paired.fork_proxy import Proxy
from primitives.dev_accounts import COIN
from shard.contracts import OUTBOX
from tests.shardnet.dev.support import SENDER, Dev

KEY = "k3y" * 8
NO_PAUSES = ("--fork-retry-backoff", "0")
RICH, WHALE, STORE, PROBE = ("0x" + byte * 20 for byte in ("c3", "d4", "e5", "f6"))
STORE_CODE = "0x36602014601257" + "6020355f3555" + "5f5fa00000" + "5b5f35545f5260205ff3"
"""With one word of input, it returns that slot. With two, it stores the second at the first, and logs."""
PROBE_CODE = "0x436000524260205260003540604052" + "60606000f3"
"""Returns NUMBER, TIMESTAMP and the BLOCKHASH of its input."""
SUM_CODE = "0x5f5460015401600254016003540160045401600554016006540160075401" + "5f5260205ff3"
"""Returns the sum of slots 0 to 7."""
SUM = "0x" + "b7" * 20


def word(number: int) -> str:
    return f"0x{number:064x}"


def transact(dev: Dev, to: str | None, data: str = "0x", value: int = 0, shard: int = 0, **more: str) -> dict[str, Any]:
    """Send a transaction, and return its receipt."""
    sent = dev("eth_sendTransaction", {"from": SENDER, "to": to, "data": data, "value": hex(value), "gas": hex(10**6), **more}, shard=shard)
    return dev("eth_getTransactionReceipt", sent, shard=shard)


def store(dev: Dev, slot: int, value: int, shard: int = 0) -> dict[str, Any]:
    return transact(dev, STORE, word(slot) + word(value)[2:], shard=shard)


def load(dev: Dev, slot: int, block: object = "latest", shard: int = 0) -> int:
    return int(dev("eth_call", {"to": STORE, "data": word(slot)}, block, shard=shard), 16)


def message(dev: Dev, to: str, data: str) -> str:
    """Send a call from shard 1 to shard 0, and return the message's id."""
    call = call_data("send", "uint32 address uint256 uint64 address bytes", 0, to, 0, 500_000, SENDER, bytes.fromhex(data[2:]))
    return transact(dev, "0x" + OUTBOX.hex(), call, COIN, shard=1)["logs"][0]["topics"][1]


@dataclass
class Live:
    """The chain, with the block to fork and a transaction on either side of it."""

    dev: Dev
    proxy: Proxy
    block: dict[str, Any]
    earlier: dict[str, Any]
    later: dict[str, Any]
    created: dict[str, Any]
    shop: str
    """A contract that can move, with sales of the items 7 and 8."""

    @property
    def number(self) -> int:
        return int(self.block["number"], 16)

    @property
    def url(self) -> str:
        return f"{self.proxy.url}/v2/{KEY}"

    def methods(self) -> list[str]:
        """Return the methods of all calls that the proxy has seen."""
        return [call["method"] for request in self.proxy.requests for call in calls_of(request)]


def calls_of(request: Any) -> list[dict[str, Any]]:
    return request if isinstance(request, list) else [request]


def each(**fields: object) -> Callable[[Any], tuple[int, bytes]]:
    """Return a fault that gives every call of a request the same result or error."""

    def respond(request: Any) -> tuple[int, bytes]:
        responses = [{"jsonrpc": "2.0", "id": call["id"], **fields} for call in calls_of(request)]
        return 200, json.dumps(responses if isinstance(request, list) else responses[0]).encode()

    return respond


def change_results(proxy, method, change):
    """Let `change` replace each result of `method`."""

    def respond(request):
        responses = [json.loads(proxy.pass_on(call)) for call in calls_of(request)]
        for call, response in zip(calls_of(request), responses, strict=True):
            if call["method"] == method:
                response["result"] = change(response["result"])
        return 200, json.dumps(responses if isinstance(request, list) else responses[0]).encode()

    proxy.intercept = respond
