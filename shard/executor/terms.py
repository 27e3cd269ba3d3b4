"""What a block's header must say that is neither its proposer's choice nor comes of its execution."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from primitives.blocks import ShardReference
from primitives.headers import ShardHeader
from primitives.parameters import Parameters
from shard.operations import GAS_LIMIT_MIN, BlockField, block_slot

ELASTICITY = 2
"""Gas limit over gas target (EIP-1559)."""
BASE_FEE_CHANGE_DENOMINATOR = 8


def next_base_fee(parent: ShardHeader) -> int:
    """Base fee of a child of `parent`, wei a gas (EIP-1559), over all gas used, inbound receipts included."""
    target = parent.gas_limit // ELASTICITY
    fee, used = parent.base_fee_per_gas, parent.gas_used
    if used == target:
        return fee
    change = fee * abs(used - target) // target // BASE_FEE_CHANGE_DENOMINATOR
    return fee + max(change, 1) if used > target else fee - change


@dataclass(frozen=True, slots=True)
class HeaderTerms:
    """Of one block."""

    gas_limit: int
    base_fee: int
    """Wei a gas."""
    coinbase: bytes
    reference: ShardReference
    """Its `mix` is the header's prev_randao."""

    @classmethod
    def usual(cls, parameters: Parameters, parent: ShardHeader, reference: ShardReference, coinbase: bytes) -> HeaderTerms:
        """Those of a child of `parent` where no developer has set any."""
        return cls(parameters.gas_limit, next_base_fee(parent), coinbase, reference)


def terms_of(
    parameters: Parameters, parent: ShardHeader, reference: ShardReference, coinbase: bytes, read: Callable[[int], int]
) -> HeaderTerms:
    """The terms of a child of `parent`.

    Args:
        parameters: of the network.
        parent: its header.
        reference: of the beacon block that the child names.
        coinbase: registered address of the child's proposer.
        read: a word of the developer account's storage after the parent; asked only where genesis grants developer_controls, as nobody
            else can have written one (shard/operations.py).
    """
    terms = HeaderTerms.usual(parameters, parent, reference, coinbase)
    if not parameters.developer_controls:
        return terms

    def override(field: BlockField) -> int | None:
        word = read(block_slot(field, parent.number + 1))
        return (word - 1) % 2**256 if word else None

    if (gas_limit := override(BlockField.GAS_LIMIT)) is not None:
        terms = replace(terms, gas_limit=min(max(gas_limit, GAS_LIMIT_MIN), parameters.gas_limit))
    if (base_fee := override(BlockField.BASE_FEE)) is not None:
        terms = replace(terms, base_fee=base_fee)
    if (address := override(BlockField.COINBASE)) is not None:
        terms = replace(terms, coinbase=address.to_bytes(20, "big"))
    if (mix := override(BlockField.PREV_RANDAO)) is not None:
        terms = replace(terms, reference=replace(reference, mix=mix.to_bytes(32, "big")))
    return terms
