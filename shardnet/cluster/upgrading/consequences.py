"""Describes what Amsterdam's prices would break on a network, before it adopts them (docs/apps/amsterdam.md)."""

from __future__ import annotations

from dataclasses import dataclass

from primitives.prices import AMSTERDAM_PRICES as PRICES

BUNDLED_GAS = 40_000_000
"""Block gas limit that the largest bundled contract, the zk rollup's, needs under Amsterdam."""
_CREATION_GAS = PRICES.transaction + PRICES.create + PRICES.account_state
_CODE_BYTE_GAS = PRICES.code_byte_state + PRICES.nonzero_byte + 1
"""Gas to send and store one byte of code. The last unit covers the prices per word, for memory, copying and hashing."""
LARGEST_GAS = -(-(_CREATION_GAS + PRICES.code_bytes_max * _CODE_BYTE_GAS) // 10**6) * 10**6
"""Block gas limit that a contract of the maximum size needs under Amsterdam, rounded up to a million."""
_OLD_PROGRAMS = "verifiers, watchtowers and channels older than 0.4.0 give too little gas, and can lose coins: update them first"
_LOCKED_TRANSFER = (
    "with one shard and no transaction gas cap, a bridge cannot create tokens here afterwards, so a transfer in flight could stay locked: "
    "stop sending, and let the relayer run until `shardnet bridge status` shows no pending message"
)


@dataclass(frozen=True, slots=True)
class Limits:
    """The properties of a running network that decide what still works at Amsterdam's prices."""

    gas_limit: int
    """The lowest block gas limit of any shard."""
    can_raise_gas_limit: bool
    """True if a development control can raise the block gas limit to `LARGEST_GAS`."""
    shards: int
    has_gas_cap: bool


def describe_low_gas_limit(gas_limit: int) -> str | None:
    """Return a sentence about the contracts that `gas_limit` excludes under Amsterdam, or None if every contract fits."""
    if gas_limit >= LARGEST_GAS:
        return None
    size = max(0, gas_limit - _CREATION_GAS) // _CODE_BYTE_GAS // 100 * 100
    bundled = f", and the bundled applications need up to {BUNDLED_GAS:,} gas" if gas_limit < BUNDLED_GAS else ""
    return (
        f"at Amsterdam's prices, the block gas limit of {gas_limit:,} fits contracts of at most about {size:,} bytes "
        f"(the fork allows {PRICES.code_bytes_max:,}){bundled}"
    )


def amsterdam_warnings(limits: Limits) -> list[str]:
    """Return one sentence, with its remedy, for each consequence of moving a running network to Amsterdam."""
    warnings = [_OLD_PROGRAMS]
    if problem := describe_low_gas_limit(limits.gas_limit):
        if limits.can_raise_gas_limit:
            warnings.append(f"{problem}: raise it to {LARGEST_GAS} with evm_setBlockGasLimit")
        else:
            remedy = f"deploy such contracts before the upgrade, or create a new network with --gas-limit {LARGEST_GAS} or more"
            warnings.append(f"{problem}: genesis fixes the highest limit, so {remedy}")
    if limits.shards == 1 and not limits.has_gas_cap:
        warnings.append(_LOCKED_TRANSFER)
    return warnings
