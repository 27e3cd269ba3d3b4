"""Fast decoder for the most common transactions: types 2 and 0, signed, with a recipient and no access list.

Regular expressions describe the canonical RLP of each field, so a transaction that matches is well formed. Everything else falls back to
`shard.transactions.decoding`, which produces all error messages.
"""

from __future__ import annotations

import re

from primitives.hashing import keccak256
from shard.transactions.model import REPLAY_PROTECTED_V, SECP256K1_ORDER, TRANSACTION_GAS, Signature, Transaction, intrinsic_gas_of

_INTEGER_BYTES_MAX = 32
_PAYLOAD_MASKS = (0, 0x7F, *[(1 << 8 * size) - 1 for size in range(1, _INTEGER_BYTES_MAX + 1)])
"""Masks that decode an RLP integer: `int.from_bytes(item) & masks[len(item)]` removes the prefix and gives the integer's value."""


def _integer(size: int) -> bytes:
    """Return a regular expression for the RLP of an unsigned integer of at most `size` bytes."""
    encodings = [rb"[\x01-\x80]", rb"\x81[\x80-\xff]"]
    encodings += [b"\\x%02x[^\\x00].{%d}" % (0x80 + count, count - 1) for count in range(2, size + 1)]
    return b"(" + b"|".join(encodings) + b")"


def _pattern(*parts: bytes) -> re.Pattern[bytes]:
    return re.compile(b"".join(parts), re.DOTALL)


_LIST = rb"(?:\xf8[\x38-\xff]|\xf9[^\x00].)"
_ADDRESS = rb"\x94(.{20})"
_DATA_PREFIX = rb"([\x80\x82-\xb7]|\xb8[\x38-\xff]|\xb9[^\x00].)"
_POINT = rb"\xa0([^\x00].{31})"
# A nonce of 7 bytes is always below NONCE_MAX.
_NONCE = _integer(7)
_GAS = _integer(8)
_WORD = _integer(_INTEGER_BYTES_MAX)

_match_type_2 = _pattern(rb"\x02", _LIST, _WORD, _NONCE, _WORD, _WORD, _GAS, _ADDRESS, _WORD, _DATA_PREFIX).match
_match_type_2_end = _pattern(rb"\xc0([\x01\x80])", _POINT, _POINT).fullmatch
_match_legacy = _pattern(_LIST, _NONCE, _WORD, _GAS, _ADDRESS, _WORD, _DATA_PREFIX).match
_match_legacy_end = _pattern(_WORD, _POINT, _POINT).fullmatch


def decode_common(raw: bytes, known_hash: bytes | None = None) -> Transaction | None:
    """Decode `raw` on the fast path. Return None if it has an uncommon form or is invalid. `known_hash` is its Keccak hash."""
    is_legacy = raw[:1] != b"\x02"
    found = _match_legacy(raw) if is_legacy else _match_type_2(raw)
    if found is None:
        return None
    number = int.from_bytes
    masks = _PAYLOAD_MASKS
    *fields, to, value, prefix = found.groups()
    data_start = found.end()
    data_end = data_start + (number(prefix[1:]) if len(prefix) > 1 else prefix[0] - 0x80)
    end = (_match_legacy_end if is_legacy else _match_type_2_end)(raw, data_end)
    if end is None or not _is_whole(raw, 0 if is_legacy else 1):
        return None
    last, r_bytes, s_bytes = end.groups()
    r = number(r_bytes)
    s = number(s_bytes)
    last_number = number(last) & masks[len(last)]
    if r >= SECP256K1_ORDER or s > SECP256K1_ORDER // 2:
        return None
    if is_legacy:
        nonce, fee, gas = fields
        tip = fee
        if last_number < REPLAY_PROTECTED_V:
            return None
        chain, parity = divmod(last_number - REPLAY_PROTECTED_V, 2)
    else:
        chain_id, nonce, tip, fee, gas = fields
        chain = number(chain_id) & masks[len(chain_id)]
        parity = last_number
    data = raw[data_start:data_end]
    intrinsic, floor = intrinsic_gas_of(data, False, (), 0) if data else (TRANSACTION_GAS, TRANSACTION_GAS)
    # The arguments are positional because this runs for every transaction, and keywords make the call four times slower.
    return Transaction(
        0 if is_legacy else 2,
        chain,
        number(nonce) & masks[len(nonce)],
        number(gas) & masks[len(gas)],
        number(fee) & masks[len(fee)],
        number(tip) & masks[len(tip)],
        to,
        number(value) & masks[len(value)],
        data,
        (),
        (),
        Signature(parity, r, s),
        data_end if is_legacy else data_end + 1,
        raw,
        known_hash or keccak256(raw),
        intrinsic,
        floor,
    )


def _is_whole(raw: bytes, start: int) -> bool:
    """Return whether the RLP list that starts at offset `start` ends exactly where `raw` ends."""
    if raw[start] == 0xF8:
        return raw[start + 1] == len(raw) - start - 2
    return int.from_bytes(raw[start + 1 : start + 3]) == len(raw) - start - 3
