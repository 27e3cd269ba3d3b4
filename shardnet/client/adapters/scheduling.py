"""The rules by which every search of `explore` treats adapters."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Protocol

from shardnet.client.adapters.carriers import carried_id, escrow_of, is_part

PARKED = "0x000000000000000000000000000000000000a0b6"
"""Holds an application's code while its job is forced to fail. It keeps that code, so that call trees can name it."""
_TRANSACTION_GAS_MAX = 2**24
"""The gas cap of EIP-7825."""
_OVERHEAD_GAS = 5_000_000
"""Room for an adapter's own work around a job, including a security module."""


class Waiting(Protocol):
    """A message that waits for its delivery. The fields are those of `shardnet.client.api.held.HeldMessage`."""

    @property
    def id(self) -> str: ...
    @property
    def kind(self) -> str: ...
    @property
    def sender(self) -> str: ...
    @property
    def to(self) -> str: ...
    @property
    def data(self) -> bytes: ...


def own_messages(held: Sequence[Waiting], adapters: Collection[str]) -> dict[str, str | None]:
    """Return the adapters' own messages. Map the id of each call to that of the standard's message, and those of coins to None."""
    calls = [(each, id) for each in held if each.to.lower() in adapters and (id := carried_id(each.sender, each.to, each.data))]
    escrows = {escrow_of(each.to, id) for each, id in calls}
    coins = [
        each
        for each in held
        if (each.kind == "refund" and each.to.lower() in adapters) or (each.kind == "transfer" and each.to.lower() in escrows)
    ]
    return {each.id: None for each in coins} | {each.id: id for each, id in calls}


def immediate_messages(held: Sequence[Waiting], adapters: Collection[str], *, delays_arrivals: bool) -> dict[str, str | None]:
    """Return those of `own_messages` that are no moves. With `delays_arrivals`, the parts of the standard's messages are moves."""
    own = own_messages(held, adapters)
    parts = {each.id for each in held if delays_arrivals and own.get(each.id) and is_part(each.data)}
    return {id: carried for id, carried in own.items() if id not in parts}


def sufficient_gas(job_gas: int, block_gas: int) -> int | None:
    """Return a gas limit for a transaction that runs a job, or None if that needs an estimate.

    An estimate would run the job several times. The application gets the same gas under any sufficient limit.
    """
    limit = min(block_gas // 2, _TRANSACTION_GAS_MAX)
    return limit if job_gas + _OVERHEAD_GAS <= limit else None


def starving_code(selector: bytes) -> str:
    """Return code that runs out of gas in calls with `selector`, and delegates all others to `PARKED`.

    Strict adapters first call getters of the application, such as `nextNonce`.
    """
    parts = (
        f"5f3560e01c63{selector.hex()}14603a57",  # A call with this selector jumps to the last part.
        f"365f5f375f5f365f73{PARKED[2:]}5af4",  # Delegate any other call to the parked code.
        "3d5f5f3e5f3d91603857fd5bf3",  # Revert or return with its output.
        "5b63ffffffff51",  # Read more memory than any gas limit pays for.
    )
    return "0x" + "".join(parts)
