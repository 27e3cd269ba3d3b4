"""The transactions of congested workloads. Each fits an empty block, and together they fill Outbox for several blocks.

Every message, or its reply, pays one wei to `RECIPIENT`. So that account's balances show whether all have arrived exactly once.
The loads stay below `channel_backlog_max`, because a closed channel rightly reverts.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from random import Random

from primitives.parameters import Parameters
from primitives.receipts import BUNDLE_RECEIPTS_MAX, RECEIPT_FIXED_BYTES
from shard.contracts import OUTBOX, OUTBOX_CONTRACT

SOURCE = 0
DESTINATION = 1
RECIPIENT = b"\xf5" * 20
RECIPIENT_CODE = b"\0"
"""Code that accepts every call. From rules 5, a call with coins and data fails if its receiver has none."""
_REFUNDED = b"\xf6" * 20
REPEATER = b"\xf4" * 20
"""Address of a contract whose call data is a count, wei and a call of Outbox. It repeats that call, and passes on a revert."""
REPEATER_CODE = bytes.fromhex("604036038060405f375f355b5f5f835f602035615a015af16022573d5f5f3e3d5ffd5b6001900380600b5700")
SPENDER = b"\xf7" * 20
"""Address of a contract that uses gas by reading the memory offset in its call data, and then passes its wei on to `RECIPIENT`."""
SPENDER_CODE = bytes.fromhex("5f3551505f5f5f5f3473" + RECIPIENT.hex() + "5af100")
SPENT_OFFSETS = (0, 100_000, 200_000, 230_000)
"""Call data for `SPENDER`, with which a delivery uses about 15 to 75 % of its gas limit."""
SPENDING_BLOCKS = 5
"""Number of blocks whose inbound share the calls of `SPENDER` would fill, if they used all their gas."""
BATCHED_PAGES = 10
"""Number of bundles that the load `BATCHES` fills at least."""
REPLY_BYTES = 3000
_FEE_WEI = 10**16
"""The prepaid fee of a call. It covers any base fee that these loads can cause."""
_CALL_GAS = 200_000
_TRANSACTION_GAS = 300_000
_REPEAT_GAS = 30_000


class Load(StrEnum):
    """The kinds of congested workloads."""

    BURST = "burst"
    BATCHES = "batches"
    HOT_SHARD = "hot shard"
    LARGEST = "largest messages"
    REPLIES = "replies"
    CALLBACKS = "callbacks"


CALLS = frozenset({Load.LARGEST, Load.REPLIES, Load.CALLBACKS})
"""The loads whose messages run code."""


@dataclass(frozen=True, slots=True)
class Payment:
    """An unsigned transaction on `shard`, which in the end pays `paid_wei` to `RECIPIENT` on `paid_shard`."""

    shard: int
    to: bytes
    wei: int
    data: bytes
    paid_shard: int
    paid_wei: int = 1
    gas: int = _TRANSACTION_GAS


def local_payment(shard: int) -> Payment:
    """Return a transfer within a shard."""
    return Payment(shard, RECIPIENT, 1, b"", shard)


def payments_of(load: Load, parameters: Parameters, rng: Random) -> list[Payment]:
    """Return the transactions of a load. Their number follows from the limits in `parameters`."""
    messages_max = parameters.receipts_per_block_max
    largest_max = parameters.outbox_bytes_per_block_max // (RECEIPT_FIXED_BYTES + parameters.data_max)
    match load:
        case Load.BURST:
            return [Payment(SOURCE, OUTBOX, 1, _transfer(DESTINATION), DESTINATION)] * round(messages_max * rng.uniform(1.2, 1.8))
        case Load.BATCHES:
            return _batches(SOURCE, max(3 * messages_max, BATCHED_PAGES * BUNDLE_RECEIPTS_MAX), messages_max, rng)
        case Load.HOT_SHARD:
            sources = [shard for shard in range(parameters.shard_count) if shard != DESTINATION]
            return [payment for shard in sources for payment in _batches(shard, 2 * messages_max, messages_max // 4, rng)]
        case Load.LARGEST:
            return [_largest(SOURCE, DESTINATION, parameters)] * (largest_max * rng.randint(4, 6))
        case Load.REPLIES:
            reply = _repeated(1, 1 + _FEE_WEI, _send(SOURCE, RECIPIENT, 1, bytes(REPLY_BYTES)))
            call = Payment(SOURCE, OUTBOX, 1 + 2 * _FEE_WEI, _send(DESTINATION, REPEATER, 1 + _FEE_WEI, reply), SOURCE)
            return [call] * (largest_max * rng.randint(3, 4))
        case Load.CALLBACKS:
            data = OUTBOX_CONTRACT.encode_call("callWithCallback", DESTINATION, RECIPIENT, 1, _CALL_GAS, _CALL_GAS, _REFUNDED, bytes(1000))
            return [Payment(SOURCE, OUTBOX, 1 + 2 * _FEE_WEI, data, DESTINATION)] * (largest_max * rng.randint(4, 5))


def spending_payments(parameters: Parameters, rng: Random) -> list[Payment]:
    """Return batches of calls that use different parts of their gas limit. Their gas fills the destination's blocks, not their size."""
    size = parameters.receipts_per_block_max // 4
    call_wei = 1 + _FEE_WEI
    payments = []
    for _ in range(SPENDING_BLOCKS * parameters.inbound_gas_max // _CALL_GAS // size):
        data = _repeated(size, call_wei, _send(DESTINATION, SPENDER, 1, rng.choice(SPENT_OFFSETS).to_bytes(32, "big")))
        payments.append(Payment(SOURCE, REPEATER, size * call_wei, data, DESTINATION, size, _TRANSACTION_GAS + size * _REPEAT_GAS))
    return payments


def wave_payments(messages: int, parameters: Parameters, rng: Random) -> list[Payment]:
    """Return batches of transfers with so many messages in all. Each batch fits a block with the limits in `parameters`."""
    return _batches(SOURCE, messages, parameters.receipts_per_block_max // 2, rng)


def competing_payments(parameters: Parameters) -> list[Payment]:
    """Return messages from the destination's own users that fill its Outbox once. They compete with replies for that room."""
    return [_largest(DESTINATION, SOURCE, parameters)] * (parameters.outbox_bytes_per_block_max // parameters.data_max)


def _batches(shard: int, messages: int, size_max: int, rng: Random) -> list[Payment]:
    """Return calls of `REPEATER` that together send `messages` transfers to the destination."""
    payments = []
    while messages:
        size = min(messages, rng.randint(1, size_max))
        data = _repeated(size, 1, _transfer(DESTINATION))
        payments.append(Payment(shard, REPEATER, size, data, DESTINATION, size, _TRANSACTION_GAS + size * _REPEAT_GAS))
        messages -= size
    return payments


def _largest(source: int, destination: int, parameters: Parameters) -> Payment:
    return Payment(source, OUTBOX, 1 + _FEE_WEI, _send(destination, RECIPIENT, 1, bytes(parameters.data_max)), destination)


def _transfer(destination: int) -> bytes:
    return OUTBOX_CONTRACT.encode_call("transfer", destination, RECIPIENT)


def _send(destination: int, to: bytes, wei: int, data: bytes) -> bytes:
    return OUTBOX_CONTRACT.encode_call("send", destination, to, wei, _CALL_GAS, _REFUNDED, data)


def _repeated(count: int, wei: int, call: bytes) -> bytes:
    return count.to_bytes(32, "big") + wei.to_bytes(32, "big") + call
