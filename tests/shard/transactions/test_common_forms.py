"""The single-pass decoder, compared with the general field-by-field decoder."""

import random

import coincurve
import pytest

from shard.transactions import common_forms, decode_transaction
from shard.transactions.common_forms import decode_common
from shard.transactions.decoding import decode_any
from shard.transactions.model import SECP256K1_ORDER
from tests.shard.transactions.mutations import KINDS, encode, integer, mutate, sign, verdict

KEY = coincurve.PrivateKey(b"\7" * 32)
CHAIN_ID = 735_700
DATA_BYTES = (0, 0, 1, 2, 55, 56, 68, 255, 256, 300)


def random_fields(chance: random.Random, kind: int) -> list:
    """Return random signed fields within their valid ranges."""

    def number(bits: int) -> bytes:
        return integer(chance.getrandbits(chance.randrange(bits)))

    gas_to_data = [number(64), chance.choice((b"", b"\1" * 20, b"\2" * 20)), number(256), chance.randbytes(chance.choice(DATA_BYTES))]
    if not kind:
        return sign(KEY, kind, CHAIN_ID, [number(64), number(256), *gas_to_data])
    fees = [number(256)] if kind == 1 else [number(256), number(256)]
    access_list = chance.choice(([], [], [[b"\3" * 20, [bytes(32)]]]))
    return sign(KEY, kind, CHAIN_ID, [integer(CHAIN_ID), number(64), *fees, *gas_to_data, access_list, *([[]] if kind == 4 else [])])


def disagreements(seed: int, count: int) -> list[bytes]:
    """Decode random transactions, half of them corrupted, and return those on which the two decoders disagree."""
    chance, found = random.Random(seed), []
    for _ in range(count):
        kind = chance.choice(KINDS)
        fields = random_fields(chance, kind)
        raw = encode(kind, fields) if chance.random() < 0.5 else mutate(chance, kind, fields)
        if verdict(decode_transaction, raw) != verdict(decode_any, raw):
            found.append(raw)
    return found


def test_fast_and_general_decoders_agree_on_random_and_damaged_transactions() -> None:
    assert disagreements(seed=1, count=4000) == []


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "value"),
    [("SECP256K1_ORDER", 2**256), ("_is_whole", lambda raw, start: True), ("REPLAY_PROTECTED_V", 27), ("TRANSACTION_GAS", 20_999)],
)
def test_decoder_comparison_detects_each_injected_fault(monkeypatch, name, value) -> None:
    monkeypatch.setattr(common_forms, name, value)
    assert disagreements(seed=1, count=4000)


@pytest.mark.parametrize("kind", [0, 2])
@pytest.mark.parametrize("size", [0, 2, 55, 56, 255, 256, 60_000])
def test_fast_decoder_handles_common_transaction_types(kind, size) -> None:
    fees = [integer(10**9)] * (2 if kind else 1)
    data = bytes(size)
    for nonce in range(4):
        fields = [integer(nonce), *fees, integer(10**6), b"\1" * 20, integer(10**18), data]
        signed = sign(KEY, kind, CHAIN_ID, [integer(CHAIN_ID), *fields, []] if kind else fields)
        raw = encode(kind, signed)
        if all(len(part) == 32 for part in signed[-2:]):
            found = decode_common(raw)
            assert found is not None
            assert found == decode_any(raw)
            assert found.signature.s <= SECP256K1_ORDER // 2
