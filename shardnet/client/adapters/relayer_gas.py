"""Decides when a failed job gets the hint about the relayer's gas (docs/guide/hyperlane.md#the-relayers-gas)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from shardnet.client.abis.adapters import adapter_build

if TYPE_CHECKING:
    from shardnet.client.hints import CommandTarget
    from shardnet.client.rpc import ShardClient

_OUT_OF_GAS = "JobOutOfGas("


def relayer_gas_hint(option: str) -> str:
    """Return the hint, with the option as one tool spells it."""
    return f"Hyperlane's relayer may give more gas: to model that, use the mailbox of {option}"


def command_hint(place: CommandTarget) -> str:
    """Return the hint with the command that deploys the mailbox."""
    return relayer_gas_hint(place.command("adapter hyperlane --relayer-gas"))


def lacks_relayer_gas(code: bytes, reason: str | None) -> bool:
    """Return whether a job ran out of gas, and its adapter's `code` is that of a mailbox without the option."""
    exact = (adapter_build("hyperlane", is_strict).contract.runtime_code for is_strict in (False, True))
    return (reason or "").startswith(_OUT_OF_GAS) and code in exact


def needs_hint(rpc: ShardClient, adapter: str, reason: str | None) -> bool:
    """Return `lacks_relayer_gas` for the adapter at an address. Only a job that ran out of gas costs a request."""
    if not (reason or "").startswith(_OUT_OF_GAS):
        return False
    return lacks_relayer_gas(bytes.fromhex(rpc.call("eth_getCode", adapter, "latest")[2:]), reason)
