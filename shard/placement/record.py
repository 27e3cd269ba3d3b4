"""What a block says about load and affinity, in a bounded form that is stored with it."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import msgspec

from primitives.receipts import CALL_KINDS, CrossShardReceipt
from shard.engine.interface import TransactionOutcome
from shard.inbound import counted_gas, is_call
from shard.placement.names import is_system_address

STEPS_MAX = 4_096
"""Transactions that ran a contract, calls between contracts and messages that one block keeps. Totals include the others."""

CallStep = tuple[int, int, int, int]
"""Caller, called contract, number of calls, gas."""
Sent = tuple[int, int, int, int, int, int]
"""Destination, nonce, kind, sender, receiver, gas limit of a message."""
Delivered = tuple[int, int]
"""Source and nonce of the message that a transaction delivers."""


class Run(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A transaction that ran a contract. Accounts are places in `BlockLoad.addresses`."""

    sender: int
    contract: int
    gas: int
    """Without the gas of `calls`."""
    calls: tuple[CallStep, ...] = ()
    sent: tuple[Sent, ...] = ()
    came: Delivered | None = None


class Gas(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Gas of a block, by where its cause is."""

    users: int = 0
    """Transactions of the shard's own users."""
    credits: int = 0
    """Coins from other shards."""
    calls: int = 0
    """Calls and results from other shards."""


class BlockLoad(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The load of one block."""

    beacon_height: int
    """Of the beacon block that it refers to."""
    timestamp: int
    """Seconds since 1970."""
    gas: Gas
    counted: int
    """Gas that its calls from other shards count against their limit."""
    transactions: int
    """Of users."""
    crossing: int
    """Of them, those that sent a message to another shard."""
    split: int
    """Of those, the ones in which a contract called one on another shard."""
    addresses: tuple[bytes, ...]
    runs: tuple[Run, ...]
    left_out: int
    """Transactions that are in the totals only."""


class RecordedPage(msgspec.Struct, frozen=True, array_like=True):
    """Records of successive blocks."""

    blocks: tuple[tuple[int, bytes], ...]
    """Height and MessagePack of a `BlockLoad`."""
    next: int | None
    """Height at which the next page begins. None: there is no other one."""


def load_of(
    beacon_height: int, timestamp: int, outcomes: Sequence[TransactionOutcome], inbound: Sequence[CrossShardReceipt],
    sent: Iterable[tuple[bytes, CrossShardReceipt]], receipt_gas_max: int,
) -> BlockLoad:  # fmt: skip
    """The load of an executed block.

    Args:
        beacon_height: of the beacon block that it refers to.
        timestamp: its own.
        outcomes: of all its transactions, inbound receipts first.
        inbound: those receipts.
        sent: messages to other shards, each with the hash of its transaction.
        receipt_gas_max: parameter of the network.
    """
    messages: dict[bytes, list[CrossShardReceipt]] = {}
    for transaction, receipt in sent:
        messages.setdefault(transaction, []).append(receipt)
    places, runs = dict[bytes, int](), list[Run]()
    credits = calls = counted = crossing = split = steps = left_out = 0
    for receipt, outcome in zip(inbound, outcomes, strict=False):
        if is_call(receipt):
            calls += outcome.gas_used
            counted += counted_gas(receipt, receipt_gas_max)
        else:
            credits += outcome.gas_used
    received = len(inbound)
    for index, outcome in enumerate(outcomes):
        if outcome.calls is None:
            continue
        own = messages.get(outcome.hash, ()) if messages else ()
        if own and index >= received:
            crossing += 1
            split += any(one.kind in CALL_KINDS and one.sender != outcome.sender for one in own)
        steps += 1 + len(outcome.calls) + len(own)
        if steps > STEPS_MAX:
            left_out += 1
            continue
        came = (inbound[index].source, inbound[index].nonce) if index < received else None
        runs.append(_run(outcome, own, came, places))
    users = outcomes[-1].cumulative_gas_used - credits - calls if outcomes else 0
    return BlockLoad(
        beacon_height, timestamp, Gas(users, credits, calls), counted, len(outcomes) - received, crossing, split, tuple(places),
        tuple(runs), left_out,
    )  # fmt: skip


def _run(outcome: TransactionOutcome, sent: Sequence[CrossShardReceipt], came: Delivered | None, places: dict[bytes, int]) -> Run:
    number, contract, gas = places.setdefault, outcome.to or outcome.contract_address, outcome.gas_used
    assert contract is not None
    sender, entry = number(outcome.sender, len(places)), number(contract, len(places))
    if not outcome.calls and not sent:
        return Run(sender, entry, gas, (), (), came)
    calls: list[CallStep] = []
    for caller, called, count, used in outcome.calls or ():
        # what every shard has is work of its caller
        if called[0] or not is_system_address(called):
            gas -= used
            calls.append((number(caller, len(places)), number(called, len(places)), count, used))
    if not sent:
        return Run(sender, entry, max(0, gas), tuple(calls), (), came)
    messages = [
        (one.destination, one.nonce, one.kind, number(one.sender, len(places)), number(one.to, len(places)), one.gas_limit) for one in sent
    ]
    return Run(sender, entry, max(0, gas), tuple(calls), tuple(messages), came)
