"""Processing of receipts from the shards' Staking contracts (docs/reference/protocol/economy.md#staking-messages).

A receipt is either a call by a validator's owner, or an "order": one shard's batch of delegations and undelegations for an epoch.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import IntEnum
from struct import Struct
from typing import NamedTuple

from consensus.economy.ledger import Ledger, Payment
from consensus.economy.owners import leave
from consensus.economy.records import ORDER_ENTRIES_MAX, Request, RequestKind, Validator
from consensus.economy.staking import queue_owner_request
from primitives.economy import STAKING
from primitives.errors import InvalidBlock
from primitives.genesis import VALIDATORS_MAX
from primitives.receipts import CrossShardReceipt
from primitives.types import ZERO_ADDRESS, Address

_ENTRY = Struct(">I12s16s")
"""Binary layout of one entry in a shard's batch of delegation requests: validator, wei to delegate, and shares to undelegate."""
ORDERS_MAX = 2**32 - 1
"""Upper limit on the sequence number of an order. An order is one shard's batch of delegation requests, numbered from 1."""
DEPOSIT_BYTES = 48 + 96 + 4 + 20
"""Size in bytes of the data of a validator deposit: public key, signature, commission and fee address."""

Proves = Callable[[bytes, bytes, int, bytes], bool]
"""Callback that verifies a deposit's BLS proof of possession. It takes the public key, the proof, and the owner's shard and address."""


class Message(IntEnum):
    """The kind of a message from a shard's Staking contract, given by the first byte of the receipt's data."""

    ORDER = 1
    DEPOSIT = 2
    TOP_UP = 3
    LEAVE = 4
    """Exit a slashed or idle validator at its owner's request. This needs no signature by the validator's key, which may be lost."""


class Outcome(IntEnum):
    """The result code of a staking or governance request. The wei sent with a rejected request is refunded, minus any call fee."""

    DONE = 0
    MALFORMED = 1
    NOT_FROM_STAKING = 2
    SECOND_ORDER = 3
    FEE_SHORT = 4
    BOND_SHORT = 5
    KNOWN_KEY = 6
    BAD_PROOF = 7
    COMMISSION_TOO_HIGH = 8
    REGISTRY_FULL = 9
    NOT_THE_OWNER = 10
    HAS_LEFT = 11
    NEEDS_THE_KEY = 12
    REFUSED = 13
    """A validator's signed request, such as a withdrawal or a governance vote, broke a rule and had no effect."""


class ReceiptResult(NamedTuple):
    """The result of processing a receipt from a shard's Staking contract: a result code and the affected validator."""

    outcome: Outcome
    validator: int = 0
    """Index of the affected validator. For a deposit, this is the newly registered one."""


def apply_receipt(ledger: Ledger, receipt: CrossShardReceipt, proves: Proves) -> ReceiptResult:
    """Execute a staking request that arrived as a cross-shard receipt. If it is rejected, refund the attached wei, minus any call fee."""
    wei = receipt.amount + receipt.fee
    result = ReceiptResult(Outcome.NOT_FROM_STAKING)
    is_call = receipt.sender == STAKING and receipt.data[:1] != bytes([Message.ORDER])
    if is_call:
        fee = min(wei, ledger.rules.call_fee)
        ledger.move("callFees", fee)
        wei -= fee
        result = _call(ledger, receipt, wei, proves) if fee == ledger.rules.call_fee else ReceiptResult(Outcome.FEE_SHORT)
    elif receipt.sender == STAKING:
        result = ReceiptResult(_order(ledger, receipt, wei))
    if result.outcome != Outcome.DONE and wei:
        to = receipt.refund_to if receipt.refund_to != ZERO_ADDRESS else receipt.sender
        ledger.sent.append(Payment(receipt.source, Address(to), wei))
    return result


def encode_order(number: int, entries: list[tuple[int, int, int]]) -> bytes:
    """Encode a shard's batch of delegation requests. Each entry is (validator, wei to delegate, shares to undelegate)."""
    packed = (_ENTRY.pack(validator, wei.to_bytes(12, "big"), shares.to_bytes(16, "big")) for validator, wei, shares in entries)
    return bytes([Message.ORDER]) + number.to_bytes(8, "big") + b"".join(packed)


def _order(ledger: Ledger, receipt: CrossShardReceipt, wei: int) -> Outcome:
    shard = receipt.source
    number = int.from_bytes(receipt.data[1:9], "big")
    body = receipt.data[9:]
    if len(body) % _ENTRY.size or not 0 < number <= ORDERS_MAX:
        return Outcome.MALFORMED
    entries = [(name, *(int.from_bytes(amount, "big") for amount in amounts)) for name, *amounts in _ENTRY.iter_unpack(body)]
    names = {name for name, _, _ in entries}
    amounts = [joining for _, joining, _ in entries]
    if not len(names) == len(entries) <= ORDER_ENTRIES_MAX or sum(amounts) != wei:
        return Outcome.MALFORMED
    if any(0 < amount < ledger.rules.delegation_min for amount in amounts):
        return Outcome.MALFORMED
    if ledger.ordered[shard]:
        return Outcome.SECOND_ORDER
    ledger.ordered[shard] = 1
    ledger.move("arrived", wei)
    for validator, joining, leaving in entries:
        if joining:
            ledger.requests.append(Request(RequestKind.DELEGATE, validator, shard, number, joining))
        # Only a corrupted shard undelegates more shares than it owns.
        shares = min(leaving, ledger.validators[validator].held[shard]) if validator < len(ledger.validators) else 0
        if shares:
            ledger.requests.append(Request(RequestKind.UNDELEGATE, validator, shard, number, shares))
    return Outcome.DONE


def _call(ledger: Ledger, receipt: CrossShardReceipt, wei: int, proves: Proves) -> ReceiptResult:
    kind = receipt.data[:1]
    body = receipt.data[1:]
    owner = (receipt.source, receipt.refund_to)
    if kind == bytes([Message.DEPOSIT]) and len(body) == DEPOSIT_BYTES:
        return _deposit(ledger, owner, body, wei, proves)
    if kind not in (bytes([Message.TOP_UP]), bytes([Message.LEAVE])) or len(body) != 4:
        return ReceiptResult(Outcome.MALFORMED)
    validator = int.from_bytes(body, "big")
    v = ledger.validators[validator] if validator < len(ledger.validators) else None
    if v is None or (v.home, v.owner) != owner:
        return ReceiptResult(Outcome.NOT_THE_OWNER)
    if kind == bytes([Message.TOP_UP]):
        if v.leaving or v.slashed_at:
            return ReceiptResult(Outcome.HAS_LEFT)
        if not wei:
            return ReceiptResult(Outcome.MALFORMED)
        ledger.move("arrived", wei)
        queue_owner_request(ledger, RequestKind.ADD, validator, wei)
        return ReceiptResult(Outcome.DONE, validator)
    if wei:
        return ReceiptResult(Outcome.MALFORMED)
    if v.trust and not v.slashed_at:
        return ReceiptResult(Outcome.NEEDS_THE_KEY)
    try:
        leave(ledger, validator)
    except InvalidBlock:
        return ReceiptResult(Outcome.HAS_LEFT)
    return ReceiptResult(Outcome.DONE, validator)


def _deposit(ledger: Ledger, owner: tuple[int, bytes], body: bytes, wei: int, proves: Proves) -> ReceiptResult:
    key = body[:48]
    proof = body[48:144]
    commission = int.from_bytes(body[144:148], "big")
    fee_address = body[148:]
    refused = next(
        (
            outcome
            for outcome, is_so in (
                (Outcome.BOND_SHORT, wei < ledger.bond()),
                (Outcome.REGISTRY_FULL, len(ledger.validators) >= VALIDATORS_MAX),
                (Outcome.COMMISSION_TOO_HIGH, commission > ledger.policy.commission_max_bp),
                (Outcome.KNOWN_KEY, any(v.public_key == key for v in ledger.validators)),
            )
            if is_so
        ),
        None,
    )
    if refused is None and not proves(key, proof, *owner):
        refused = Outcome.BAD_PROOF
    if refused is not None:
        return ReceiptResult(refused)
    index = len(ledger.validators)
    shards = len(ledger.ordered)
    ledger.validators.append(new_validator(key, fee_address, owner, 0, shards, commission, entered=ledger.epoch + 1))
    for counts in (ledger.votes_due, ledger.votes_seen, ledger.points):
        counts.append(0)
    ledger.move("arrived", wei)
    queue_owner_request(ledger, RequestKind.ADD, index, wei)
    return ReceiptResult(Outcome.DONE, index)


def new_validator(
    key: bytes, fee_address: bytes, owner: tuple[int, bytes], stake: int, shards: int, commission: int, *, entered: int, trust: int = 0
) -> Validator:
    """Return a new validator's record. `entered` is its first full epoch. It loses its voting weight after `trust` epochs offline."""
    return Validator(
        public_key=key,
        stake=stake,
        fee_address=fee_address,
        slashed_at=0,
        home=owner[0],
        owner=owner[1],
        pool=0,
        shares=0,
        held=(0,) * shards,
        commission=commission,
        next_commission=0,
        commission_from=0,
        entered=entered,
        leaving=0,
        trust=trust,
        seated=int(trust > 0),
        operations=0,
    )
