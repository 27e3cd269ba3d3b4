"""Statistics on gas use and contract calls that are stored with each block. Their size is bounded."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import msgspec

from primitives.limits import MESSAGES_PER_BLOCK, BlockLimits
from primitives.receipts import CALL_KINDS, CrossShardReceipt
from shard.engine.interface import TransactionOutcome
from shard.inbound_budget import counted_gas, is_call
from shard.placement.names import is_system_address

STEPS_MAX = 4_096
"""Maximum number of entries (transactions, inner calls and messages) in a block's gas statistics. The totals still cover everything."""
STEPS_PER_MESSAGE = 2
"""Further entries for each message that a block may send beyond the default: the message and its transaction."""

CallStep = tuple[int, int, int, int]
"""Calls between two contracts in one transaction: (caller, callee, number of calls, gas)."""
Sent = tuple[int, int, int, int, int, int]
"""A sent cross-shard message: (destination shard, nonce, kind, sender, receiver, gas limit)."""
Delivered = tuple[int, int]
"""Identifies a delivered cross-shard message: (source shard, nonce)."""


class Run(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Gas and call statistics of one transaction that called a contract. Addresses are indices into `BlockLoad.addresses`."""

    sender: int
    contract: int
    gas: int
    """Gas used by the transaction, excluding the inner calls listed in `calls`."""
    calls: tuple[CallStep, ...] = ()
    sent: tuple[Sent, ...] = ()
    came: Delivered | None = None


class Gas(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A block's gas use, split into user transactions, incoming cross-shard transfers and incoming cross-shard calls."""

    users: int = 0
    """Gas used by transactions of the shard's own users."""
    credits: int = 0
    """Gas used to deliver coin transfers from other shards."""
    calls: int = 0
    """Gas used to deliver cross-shard calls, and the results of such calls."""


class BlockLoad(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The record of one block's gas use, contract calls and cross-shard messages."""

    beacon_height: int
    """Height of the beacon block that this block references."""
    timestamp: int
    """The block's timestamp, in Unix seconds."""
    gas: Gas
    counted: int
    """The gas limits of incoming cross-shard calls. The block reserves that much, unless its rules count actual usage."""
    transactions: int
    """Number of user transactions in the block."""
    crossing: int
    """Number of user transactions that sent a message to another shard."""
    split: int
    """Number of user transactions in which a contract called a contract on another shard."""
    addresses: tuple[bytes, ...]
    runs: tuple[Run, ...]
    left_out: int
    """Number of transactions omitted from `runs` because of the size limit (`steps_max_of`). The gas totals still include them."""
    deployments: tuple[int, ...] = ()
    """The indices of the `runs` that created their contract. Records that releases up to 0.6.0 stored lack them."""


class RecordedPage(msgspec.Struct, frozen=True, array_like=True):
    """The gas and call statistics of a range of consecutive blocks, as returned by one request."""

    blocks: tuple[tuple[int, bytes], ...]
    """Pairs of a block height and its MessagePack-encoded `BlockLoad`."""
    next: int | None
    """Height at which the next page starts, or None on the last page."""
    versions: dict[int, int] = {}
    """The block version by height, for the blocks that follow an upgrade."""


def steps_max_of(limits: BlockLimits) -> int:
    """Return the most entries of a block's statistics. Wider blocks get more, so that transfers do not displace the calls of contracts."""
    return STEPS_MAX + STEPS_PER_MESSAGE * max(0, limits.receipts_per_block_max - MESSAGES_PER_BLOCK)


def split_deployments(encoded: bytes) -> tuple[bytes, tuple[int, ...]]:
    """Return an encoded `BlockLoad` without its deployments, and the deployments. A client's decoder may refuse a longer array."""
    fields = msgspec.msgpack.decode(encoded, type=list[msgspec.Raw])
    index = BlockLoad.__struct_fields__.index("deployments")
    if len(fields) <= index:
        return encoded, ()
    return msgspec.msgpack.encode(fields[:index]), msgspec.msgpack.decode(fields[index], type=tuple[int, ...])


def load_of(
    beacon_height: int,
    timestamp: int,
    outcomes: Sequence[TransactionOutcome],
    inbound: Sequence[CrossShardReceipt],
    sent: Iterable[tuple[bytes, CrossShardReceipt]],
    receipt_gas_max: int,
    steps_max: int = STEPS_MAX,
) -> BlockLoad:
    """Compute the gas and call statistics of an executed block.

    `outcomes` holds the execution results in block order: incoming cross-shard receipts first, then user transactions. `sent` holds the
    outgoing cross-shard receipts as (transaction hash, receipt) pairs.
    """
    messages: dict[bytes, list[CrossShardReceipt]] = {}
    for transaction, receipt in sent:
        messages.setdefault(transaction, []).append(receipt)
    places = dict[bytes, int]()
    runs = list[Run]()
    deployments = list[int]()
    credits = 0
    calls = 0
    counted = 0
    crossing = 0
    split = 0
    steps = 0
    left_out = 0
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
        if steps > steps_max:
            left_out += 1
            continue
        came = (inbound[index].source, inbound[index].nonce) if index < received else None
        if came is None and not outcome.to:
            deployments.append(len(runs))
        runs.append(_run(outcome, own, came, places))
    users = outcomes[-1].cumulative_gas_used - credits - calls if outcomes else 0
    return BlockLoad(
        beacon_height=beacon_height,
        timestamp=timestamp,
        gas=Gas(users, credits, calls),
        counted=counted,
        transactions=len(outcomes) - received,
        crossing=crossing,
        split=split,
        addresses=tuple(places),
        runs=tuple(runs),
        left_out=left_out,
        deployments=tuple(deployments),
    )


def _run(outcome: TransactionOutcome, sent: Sequence[CrossShardReceipt], came: Delivered | None, places: dict[bytes, int]) -> Run:
    number = places.setdefault
    contract = outcome.to or outcome.contract_address
    gas = outcome.gas_used
    assert contract is not None
    sender = number(outcome.sender, len(places))
    entry = number(contract, len(places))
    if not outcome.calls and not sent:
        return Run(sender, entry, gas, (), (), came)
    calls: list[CallStep] = []
    for caller, called, count, spent in outcome.calls or ():
        # Under Amsterdam, a callee can get back state gas that another contract has paid.
        used = max(0, spent)
        # The gas of precompiles and system contracts is attributed to their caller.
        if called[0] or not is_system_address(called):
            gas -= used
            calls.append((number(caller, len(places)), number(called, len(places)), count, used))
    if not sent:
        return Run(sender, entry, max(0, gas), tuple(calls), (), came)
    messages = [
        (one.destination, one.nonce, one.kind, number(one.sender, len(places)), number(one.to, len(places)), one.gas_limit) for one in sent
    ]
    return Run(sender, entry, max(0, gas), tuple(calls), tuple(messages), came)
