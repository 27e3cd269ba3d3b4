"""Derives a forked shard's first block, which stands in for the forked block, from the remote chain's header."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from shard.executor.blocks.genesis import FirstBlock
from shard.executor.blocks.terms import adjusted_base_fee
from shardnet.dev.fork.pin import Pin
from shardnet.dev.settings import Settings


def first_block(pin: Pin, block: Mapping[str, Any], nonces: Mapping[bytes, int], settings: Settings) -> FirstBlock:
    """Return the stand-in for the remote `block`, given as JSON. `--gas-limit` and `--base-fee` replace the block's values."""
    base_fee = pin.base_fee or 0  # A chain without EIP-1559 burns nothing.
    has_own_fee = settings.base_fee_wei is not None
    gas_limit = field_of(block, "gasLimit")
    return FirstBlock(
        timestamp=pin.timestamp,
        number=pin.number,
        hash=pin.hash,
        parent_hash=pin.parent_hash,
        coinbase=(field_of(block, "miner") % 2**160).to_bytes(20, "big"),
        prev_randao=_prev_randao(block).to_bytes(32, "big"),
        gas_limit=settings.gas_limit or gas_limit or None,
        base_fee=None if has_own_fee else base_fee,
        next_base_fee=None if has_own_fee else _next_base_fee(base_fee, field_of(block, "gasUsed"), gas_limit),
        nonces=nonces,
    )


def field_of(block: Mapping[str, Any], name: str) -> int:
    """Return a header field of up to 32 bytes as a number. Return 0 if it is missing or malformed, because chains' headers differ."""
    value = block.get(name)
    return int(value, 16) if isinstance(value, str) and re.fullmatch("0x[0-9a-fA-F]{1,64}", value) else 0


def _prev_randao(block: Mapping[str, Any]) -> int:
    """Return what the instruction PREVRANDAO gives in a block. Without proof of stake, that is the difficulty (EIP-4399)."""
    difficulty = field_of(block, "difficulty")
    # No real difficulty is this high. A forking anvil puts an old random value there.
    return difficulty if 0 < difficulty <= 2**64 else field_of(block, "mixHash")


def _next_base_fee(base_fee: int, gas_used: int, gas_limit: int) -> int:
    """Return the base fee after the forked block. A free chain stays free, and a block without a gas target changes nothing."""
    return base_fee if base_fee == 0 or gas_limit < 2 else adjusted_base_fee(base_fee, min(gas_used, gas_limit), gas_limit)
