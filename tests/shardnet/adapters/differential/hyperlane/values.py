"""Draws the arguments of calls: mostly valid ones, and otherwise those at the edges of a format or a limit."""

from collections.abc import Sequence
from random import Random
from typing import TypeVar

from tests.shardnet.adapters.differential.hyperlane.applications import DAILY_LIMIT, DOMAINS, LIMITED_AMOUNT, USERS, Reaction, probe_body
from tests.shardnet.adapters.support import NOBODY

BODY_BYTES_MAX = 16_384
JOB_GAS_MAX = 10_000_000
Value = TypeVar("Value")


def mostly(random: Random, usual: Value, others: Sequence[Value], share: float = 0.85) -> Value:
    return usual if random.random() < share else random.choice(others)


def draw_domain(random: Random, shard: int) -> int:
    return mostly(random, DOMAINS[1 - shard], [DOMAINS[shard], 0, 99, 2**32 - 1], 0.9)


def draw_gas(random: Random) -> int:
    return mostly(random, random.randrange(1_000_000), [0, 0, 1, JOB_GAS_MAX + 1, 2**64, 2**200, 2**256 - 1])


def draw_metadata(random: Random, probe: str) -> bytes:
    """Return hook metadata. The probe rejects a refund."""
    variant = mostly(random, 1, [0, 2, 256], 0.93)
    refund_to = mostly(random, random.choice(USERS), [NOBODY, probe], 0.75)
    whole = variant.to_bytes(2) + random.choice([0, 5]).to_bytes(32) + draw_gas(random).to_bytes(32) + bytes.fromhex(refund_to[2:])
    return (whole + b"custom")[: mostly(random, 86, [0, 1, 2, 33, 34, 65, 66, 85, 92], 0.55)]


def draw_body(random: Random, calls: Sequence[bytes]) -> bytes:
    """Return a body, which may let the probe make one of `calls` on the mailbox."""
    if random.random() < 0.12:
        return bytes(random.choice([0, 1, 63, 2048, BODY_BYTES_MAX, BODY_BYTES_MAX + 1]))
    unusual = [Reaction.REVERT, Reaction.REVERT_WITHOUT_DATA, Reaction.DECLINE, *[Reaction.CALL_MAILBOX] * 3]
    reactions = [mostly(random, Reaction.ACCEPT, unusual, 0.75) for _ in range(3)]
    call = random.choice(calls) if Reaction.CALL_MAILBOX in reactions else random.randbytes(3)
    return probe_body(*reactions, amount=mostly(random, 0, [LIMITED_AMOUNT, DAILY_LIMIT + 1], 0.6), call=call)


def draw_payment(random: Random, quote: int) -> int:
    """Return coins near a quote, as far as an account can pay them."""
    fee = min(quote, 10**17)
    return mostly(random, fee, [0, max(fee - 1, 0), fee + 1, fee + 10**15], 0.5)


def damaged(random: Random, message: bytes) -> bytes:
    """Return a message that is truncated, or has another version, nonce, origin, sender, destination or recipient."""
    if random.random() < 0.25:
        return message[: random.choice([0, 1, 44, 45, 76, 77])]
    at = random.choice([0, 1, 8, 9, 44, 45, 76])
    return message[:at] + bytes([message[at] ^ 1]) + message[at + 1 :]
