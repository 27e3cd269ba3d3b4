import dataclasses

import pytest
import rlp
from eth.vm.forks.prague.blocks import PragueBlockHeader
from hypothesis import given
from hypothesis import strategies as st
from rlp.exceptions import DecodingError

from primitives.blocks import HEADER_BYTES_MAX, ExtraData, sources_of
from primitives.errors import EncodingReason, InvalidEncoding
from primitives.headers import ShardHeader

IN_PY_EVM = PragueBlockHeader(
    difficulty=0, block_number=300, gas_limit=30_000_000, gas_used=21_000, timestamp=1000, base_fee_per_gas=7, extra_data=b"shard"
)
RAW = rlp.encode(IN_PY_EVM)
FIELDS = [field.name for field in dataclasses.fields(ShardHeader)]


def refused(raw: bytes) -> EncodingReason:
    with pytest.raises(InvalidEncoding) as caught:
        ShardHeader.decode(raw)
    return caught.value.reason


def altered(name: str, value) -> bytes:
    items = rlp.decode(RAW)
    items[FIELDS.index(name)] = value
    return rlp.encode(items)


def test_header_has_the_encoding_and_hash_of_py_evm() -> None:
    header = ShardHeader.decode(RAW)
    assert (header.encode(), header.hash()) == (RAW, IN_PY_EVM.hash)
    assert (header.number, header.gas_limit, header.gas_used, header.base_fee_per_gas) == (300, 30_000_000, 21_000, 7)


@pytest.mark.parametrize("fields", [15, 16, 17, 20], ids=["Frontier", "London", "Shanghai", "Cancun"])
def test_headers_of_older_forks_are_refused(fields) -> None:
    assert refused(rlp.encode(rlp.decode(RAW)[:fields])) is EncodingReason.MALFORMED


@pytest.mark.parametrize("name", FIELDS)
def test_changing_any_header_field_changes_the_hash(name) -> None:
    header = ShardHeader.decode(RAW)
    value = getattr(header, name)
    other = value + 1 if isinstance(value, int) else bytes([value[0] ^ 1]) + value[1:] if value else b"\1"
    changed = dataclasses.replace(header, **{name: other})
    assert changed.hash() != header.hash()
    assert ShardHeader.decode(changed.encode()) == changed


@pytest.mark.parametrize("name", ["number", "gas_limit", "gas_used", "timestamp", "base_fee_per_gas", "difficulty"])
def test_header_rejects_non_canonical_or_oversized_integers(name) -> None:
    assert refused(altered(name, b"\0\1")) is EncodingReason.NOT_CANONICAL
    assert refused(altered(name, b"\0")) is EncodingReason.NOT_CANONICAL
    assert refused(altered(name, b"\1" * 33)) is EncodingReason.NOT_CANONICAL
    assert getattr(ShardHeader.decode(altered(name, b"")), name) == 0


@pytest.mark.parametrize("name", ["parent_hash", "coinbase", "logs_bloom", "nonce", "requests_hash", "prev_randao"])
def test_header_rejects_fixed_size_field_of_wrong_length(name) -> None:
    value = getattr(ShardHeader.decode(RAW), name)
    assert refused(altered(name, value + b"\0")) is EncodingReason.MALFORMED
    assert refused(altered(name, value[1:])) is EncodingReason.MALFORMED
    assert refused(altered(name, [value])) is EncodingReason.MALFORMED


def test_header_is_rejected_if_truncated_or_padded_or_oversized() -> None:
    assert refused(RAW + b"\0") is EncodingReason.MALFORMED
    assert refused(RAW[:-1]) is EncodingReason.MALFORMED
    assert refused(b"") is EncodingReason.MALFORMED
    assert refused(rlp.encode([])) is EncodingReason.MALFORMED
    assert refused(bytes(HEADER_BYTES_MAX + 1)) is EncodingReason.TOO_LARGE
    assert refused(rlp.encode([*rlp.decode(RAW), b"\1"])) is EncodingReason.MALFORMED


def test_extra_data_round_trips_through_the_header() -> None:
    extra = ExtraData(1, 3, 12, 2, 0b101)
    header = dataclasses.replace(ShardHeader.decode(RAW), extra_data=extra.encode())
    assert len(header.extra_data) == 29
    assert ShardHeader.decode(header.encode()).extra() == extra
    assert sources_of(extra.missing) == (0, 2)
    assert sources_of(0) == ()
    with pytest.raises(InvalidEncoding):
        dataclasses.replace(header, extra_data=b"geth").extra()


@given(data=st.data())
def test_mutated_header_is_accepted_only_when_the_rlp_library_accepts_it(data) -> None:
    raw = bytearray(RAW)
    at = data.draw(st.integers(0, 12) | st.integers(0, len(raw) - 1))
    how = data.draw(st.sampled_from(["change", "cut", "insert"]))
    if how == "change":
        raw[at] = data.draw(st.integers(0, 255))
    elif how == "cut":
        del raw[at:]
    else:
        raw.insert(at, data.draw(st.integers(0, 255)))
    try:
        items = rlp.decode(bytes(raw))
    except DecodingError:
        items = None
    try:
        header = ShardHeader.decode(bytes(raw))
    except InvalidEncoding:
        header = None
    assert header is None or header.encode() == bytes(raw)
    if items is None or not isinstance(items, list) or len(items) != len(FIELDS):
        assert header is None
