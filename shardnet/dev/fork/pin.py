"""Finds the block that a shard is forked from."""

from __future__ import annotations

import json
import logging
from typing import Any

import msgspec

from primitives.errors import OriginFailed
from primitives.support.log_events import LogEvent
from shardnet.client.rpc import CallRefused
from shardnet.dev.fork.cache import Cache
from shardnet.dev.fork.provider import Provider

NUMBER_MAX = 2**53
TIMESTAMP_MAX = 253_402_300_799
BASE_FEE_MAX = 2**63
_LOG = logging.getLogger("shardnet.dev")


class Pin(msgspec.Struct, frozen=True):
    """Identifies the remote block that a shard was forked from. It omits the RPC URL to keep API keys out of state files."""

    chain_id: int
    number: int
    hash: bytes
    parent_hash: bytes
    timestamp: int
    base_fee: int | None


def find_pin(provider: Provider, number: int | None, known: Cache | None = None) -> tuple[Pin, Any]:
    """Fetch the remote block to fork from, by default the latest. Return its summary (`Pin`) and its JSON.

    If the provider is unreachable, read the block from the cache `known`. Raise `OriginFailed` if the block cannot be obtained.
    """
    tag = "latest" if number is None else hex(number)
    try:
        chain_id, block = provider.send([("eth_chainId", ()), ("eth_getBlockByNumber", (tag, False))])
    except CallRefused as error:
        raise OriginFailed(
            f"{provider.name} did not return block {number or tag} ({error.message}): check the URL and the block"
        ) from error
    except OriginFailed as error:
        if known is None or (stored := known.get(tag)) is None:
            raise
        _LOG.warning(LogEvent("fork_offline", "the fork starts offline from its cache, because {reason}", reason=error))
        chain_id, block = json.loads(stored)
    if block is None:
        raise OriginFailed(f"{provider.name} has no block {tag if number is None else number}: check the URL, or fork an earlier block")
    pin = _parse(chain_id, block)
    if pin is None or number not in (None, pin.number):
        raise OriginFailed(f"{provider.name} sent an invalid block: try again, or use another endpoint")
    if known is not None and known.get(tag) != (text := json.dumps([chain_id, block])):
        known.add({tag: text})
    return pin, block


def _parse(chain_id: Any, block: Any) -> Pin | None:
    try:
        own, parent = (bytes.fromhex(block[field].removeprefix("0x")) for field in ("hash", "parentHash"))
        base_fee = None if block.get("baseFeePerGas") is None else min(int(block["baseFeePerGas"], 16), BASE_FEE_MAX)
        pin = Pin(int(chain_id, 16), int(block["number"], 16), own, parent, int(block["timestamp"], 16), base_fee)
    except (AttributeError, KeyError, TypeError, ValueError):
        return None
    is_in_range = 0 <= pin.chain_id < 2**64 and 0 <= pin.number <= NUMBER_MAX and 0 <= pin.timestamp <= TIMESTAMP_MAX
    return pin if is_in_range and len(own) == len(parent) == 32 else None
