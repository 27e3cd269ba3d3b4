"""Finds the block that a shard is forked from."""

from __future__ import annotations

import json
import logging
import re
from functools import partial
from typing import Any

import msgspec

from primitives.errors import OriginFailed
from primitives.support.log_events import LogEvent
from shardnet.dev.fork.cache import Cache
from shardnet.dev.fork.causes import BROKEN, LAGGING, Failure, ProviderFailed
from shardnet.dev.fork.provider import Call, Provider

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
    """Fetch the remote block to fork from. Return its summary (`Pin`) and its JSON. Raise `OriginFailed` if it cannot be obtained.

    None means the latest block, and a negative `number` counts back from it. If the provider fails, the cache `known` may stand in.
    """
    if number is not None and number < 0:
        latest = find_pin(provider, None)[0].number
        if latest + number < 0:
            raise OriginFailed(f"{provider.name} is only at block {latest}: count back fewer blocks with --fork-block-number")
        number += latest
    tag = "latest" if number is None else hex(number)
    stored = None if known is None else known.get(tag)
    try:
        calls = [("eth_chainId", ()), ("eth_getBlockByNumber", (tag, False))]
        chain_id, block = provider.send(calls, partial(_check, number), has_cache=stored is not None)
    except ProviderFailed as error:
        if stored is None or error.cause.retries_before_cache is None:
            raise
        _LOG.warning(LogEvent("fork_offline", "the fork starts offline from its cache, because {reason}", reason=error))
        chain_id, block = json.loads(stored)
    pin = _parse(chain_id, block)
    if pin is None:
        raise OriginFailed(f"the cached block of {provider.name} is invalid: start with --no-storage-caching")
    if known is not None and known.get(tag) != (text := json.dumps([chain_id, block])):
        known.add({tag: text})
    return pin, block


def _check(number: int | None, call: Call, result: object) -> Failure | None:
    if call[0] == "eth_chainId":
        is_valid = isinstance(result, str) and re.fullmatch("(0x)?0*[0-9a-fA-F]{1,16}", result)
        return None if is_valid else Failure(BROKEN, "an invalid chain id")
    if result is None:
        return Failure(LAGGING, f"it has no block {'latest' if number is None else number}")
    pin = _parse("0x0", result)
    return None if pin is not None and number in (None, pin.number) else Failure(BROKEN, "an invalid block")


def _parse(chain_id: Any, block: Any) -> Pin | None:
    try:
        own, parent = (bytes.fromhex(block[field].removeprefix("0x")) for field in ("hash", "parentHash"))
        base_fee = None if block.get("baseFeePerGas") is None else min(int(block["baseFeePerGas"], 16), BASE_FEE_MAX)
        pin = Pin(int(chain_id, 16), int(block["number"], 16), own, parent, int(block["timestamp"], 16), base_fee)
    except (AttributeError, KeyError, TypeError, ValueError):
        return None
    is_in_range = 0 <= pin.chain_id < 2**64 and 0 <= pin.number <= NUMBER_MAX and 0 <= pin.timestamp <= TIMESTAMP_MAX
    return pin if is_in_range and (base_fee or 0) >= 0 and len(own) == len(parent) == 32 else None
