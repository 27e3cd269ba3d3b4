"""Describes the outcome of a delivered message, from the response of shard_getCrossShardTransaction."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from primitives.support.texts import printable
from shardnet.client.abis import Abis
from shardnet.client.abis.proxies import error_owners
from shardnet.client.format import with_checksum
from shardnet.client.rpc import BatchClient, ShardClient
from shardnet.client.traces.calls import describe_failure, from_hex

RESULT = "0x4"
"""JSON-RPC code of the kind of message that carries a call's result."""
Json = dict[str, Any]


def failure_of(client: BatchClient, message: Json, abis: Callable[[], Abis]) -> str:
    """Return a suffix such as " (reason)" that says why a cross-shard delivery failed, or "" if no error was reported."""
    return f" ({reason_of(client, message, abis)})" if message["delivery"].get("error") else ""


def reason_of(client: BatchClient, message: Json, abis: Callable[[], Abis]) -> str:
    """Return the cause of a failed delivery in printable words."""
    delivery = message["delivery"]
    output = from_hex(delivery["revertData"])
    known = abis()
    owners = error_owners(ShardClient(client, int(message["destination"], 16)), known, message["to"], delivery["block"]["number"], output)
    return printable(describe_failure(known, delivery["error"], output, owners))


def ran_nothing(message: Json) -> str:
    """Return the warning for a cross-shard call or callback whose target address has no code."""
    return f"the {noun_of(message)} ran nothing (no code at {with_checksum(message['to'])})"


def problems_of(client: BatchClient, message: Json | None, abis: Callable[[], Abis]) -> Iterator[str]:
    """Yield a warning if a cross-shard message failed or reached an address without code. Check its refund and callback too."""
    if message is None or message.get("delivery") is None:
        return
    where = f"on shard {int(message['destination'], 16)}"
    if message["delivery"]["status"] != "0x1":
        yield f"the {noun_of(message)} failed {where}{failure_of(client, message, abis)}"
    elif message["delivery"].get("noCode"):
        yield f"{ran_nothing(message)} {where}"
    yield from problems_of(client, message.get("returned"), abis)


def noun_of(message: Json) -> str:
    """Return "callback" for a message that carries a result, and "call" for any other."""
    return "callback" if message["kind"] == RESULT else "call"
