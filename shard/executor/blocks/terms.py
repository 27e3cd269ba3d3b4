"""The header fields that are fixed before a block is built: gas limit, base fee, coinbase and beacon reference."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from primitives.blocks import ShardReference
from primitives.headers import EMPTY_TRIE_ROOT, ShardHeader, random_after
from primitives.parameters import Parameters
from shard.contracts import DEVELOPER
from shard.engine.interface import Engine
from shard.operations import RANDOM_MAX, BlockField, block_slot, largest_random_slot

ELASTICITY = 2
"""Ratio of the gas limit to the gas target (EIP-1559)."""
BASE_FEE_CHANGE_DENOMINATOR = 8


def next_base_fee(parent: ShardHeader, floor: int = 0) -> int:
    """Return the next block's EIP-1559 base fee in wei per gas. A decrease stops at `floor`. Cross-shard deliveries count as gas used."""
    return adjusted_base_fee(parent.base_fee_per_gas, parent.gas_used, parent.gas_limit, floor)


def adjusted_base_fee(fee: int, used: int, gas_limit: int, floor: int = 0) -> int:
    """Return the EIP-1559 base fee after a block with base fee `fee` that has used `used` gas of its `gas_limit`."""
    target = gas_limit // ELASTICITY
    if used == target:
        return fee
    change = fee * abs(used - target) // target // BASE_FEE_CHANGE_DENOMINATOR
    return fee + max(change, 1) if used > target else max(fee - change, floor)


def base_fee_after(parent: ShardHeader, parameters: Parameters) -> int:
    """Return the next block's base fee on a chain with these parameters, in wei per gas. Developer overrides are ignored."""
    if parameters.keeps_zero_base_fee and parent.base_fee_per_gas == 0:
        return 0
    fee = next_base_fee(parent, parameters.base_fee_min)
    return fee if parameters.base_fee_max is None else min(fee, parameters.base_fee_max)


@dataclass(frozen=True, slots=True)
class HeaderTerms:
    """The header fields that the protocol prescribes for a block before it is executed."""

    gas_limit: int
    base_fee: int
    """Base fee in wei per gas."""
    coinbase: bytes
    reference: ShardReference
    """Data of the beacon block that the header refers to. Its RANDAO `mix` becomes the header's prev_randao."""

    @classmethod
    def usual(cls, parameters: Parameters, parent: ShardHeader, reference: ShardReference, coinbase: bytes) -> HeaderTerms:
        """Return the default header fields of the next block, ignoring any developer overrides."""
        if parameters.rules.has_random_per_block:
            reference = replace(reference, mix=random_after(parent.chain_hash()))
        return cls(parameters.gas_limit, base_fee_after(parent, parameters), coinbase, reference)


def terms_of(
    parameters: Parameters, parent: ShardHeader, reference: ShardReference, coinbase: bytes, read: Callable[[int], int]
) -> HeaderTerms:
    """Return the gas limit, base fee, coinbase and beacon reference that the next block must have.

    A development network can override these values. The overrides are in the developer account's storage, so `read` must return that
    account's slots at the parent block.
    """
    terms = HeaderTerms.usual(parameters, parent, reference, coinbase)
    if not parameters.developer_controls:
        return terms

    def override(field: BlockField) -> int | None:
        word = read(block_slot(field, parent.number + 1))
        if not word and field is BlockField.PREV_RANDAO and parameters.rules.allows_largest_random:
            return RANDOM_MAX if read(largest_random_slot(parent.number + 1)) else None
        return (word - 1) % 2**256 if word else None

    if (gas_limit := override(BlockField.GAS_LIMIT)) is not None:
        terms = replace(terms, gas_limit=min(max(gas_limit, parameters.gas_limit_min), parameters.gas_limit_max))
    if (base_fee := override(BlockField.BASE_FEE)) is not None:
        terms = replace(terms, base_fee=base_fee)
    if (address := override(BlockField.COINBASE)) is not None:
        terms = replace(terms, coinbase=address.to_bytes(20, "big"))
    if (mix := override(BlockField.PREV_RANDAO)) is not None:
        terms = replace(terms, reference=replace(reference, mix=mix.to_bytes(32, "big")))
    return terms


def read_terms(
    engine: Engine, parameters: Parameters, parent: ShardHeader, root: bytes, reference: ShardReference, coinbase: bytes
) -> HeaderTerms:
    """Return the terms for a child of `parent`, with any developer overrides in the state at `root`."""
    if parameters.developer_controls and engine.account(root, DEVELOPER).storage_root == EMPTY_TRIE_ROOT:
        return HeaderTerms.usual(parameters, parent, reference, coinbase)  # There are no overrides to read.
    return terms_of(parameters, parent, reference, coinbase, lambda slot: engine.storage(root, DEVELOPER, slot))
