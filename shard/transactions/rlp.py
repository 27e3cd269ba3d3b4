"""RLP encoding and strict decoding. The decoder returns offsets into the input ("spans"), so unused fields are never copied.

A transaction is hashed as received, so only the canonical encoding is accepted.
Source: Ethereum yellow paper, appendix B.
"""

from __future__ import annotations

from primitives.errors import InvalidTransaction, TransactionReason
from primitives.hashing import keccak256

Span = tuple[int, int, bool]
"""Start and end offsets of an RLP item's payload, and whether the item is a list."""
SURPLUS_ITEMS_MAX = 16
"""Number of surplus items in an RLP list after which decoding stops. This bounds memory, as a decoded item can be 100 times larger."""


def malformed(message: str) -> InvalidTransaction:
    """Return the error for bytes that are not a transaction."""
    return InvalidTransaction(TransactionReason.MALFORMED, message)


def split(data: bytes, start: int, end: int, count_max: int | None = None) -> list[Span]:
    """Return the spans of the consecutive RLP items in `data[start:end]`.

    Raises:
        InvalidTransaction: MALFORMED when an item is truncated or not canonical, or there are more than `count_max` items.
    """
    spans: list[Span] = []
    while start < end:
        if len(spans) == count_max:
            raise malformed(f"rlp: a list has over {count_max} items")
        prefix = data[start]
        if prefix < 0x80:
            spans.append((start, start + 1, False))
            start += 1
            continue
        is_list = prefix >= 0xC0
        short = prefix - (0xC0 if is_list else 0x80)
        begin = start + 1
        if short <= 55:
            stop = begin + short
            if short == 1 and not is_list and begin < end and data[begin] < 0x80:
                raise malformed("rlp: a single byte below 0x80 has a needless length prefix")
        else:
            begin += short - 55
            length = int.from_bytes(data[start + 1 : begin], "big")
            if begin > end or length <= 55 or data[start + 1] == 0:
                raise malformed("rlp: a length is not in its shortest form")
            stop = begin + length
        if stop > end:
            raise malformed("rlp: an item is longer than its list")
        spans.append((begin, stop, is_list))
        start = stop
    return spans


def outer_list(data: bytes, start: int) -> Span:
    """Return the span of the single RLP list that fills `data[start:]`.

    Raises:
        InvalidTransaction: MALFORMED when it is not a list, or bytes follow it.
    """
    spans = split(data, start, len(data), 1 + SURPLUS_ITEMS_MAX)
    if len(spans) != 1 or not spans[0][2]:
        raise malformed("rlp: the data is not exactly one list")
    return spans[0]


def text(data: bytes, span: Span, name: str) -> bytes:
    """Return the byte string at `span`.

    Raises:
        InvalidTransaction: MALFORMED when the item is a list.
    """
    if span[2]:
        raise malformed(f"{name}: got a list, expected bytes")
    return data[span[0] : span[1]]


def number(data: bytes, span: Span, name: str, bits: int) -> int:
    """Return the unsigned integer of at most `bits` bits at `span`.

    Raises:
        InvalidTransaction: MALFORMED when the item is a list, has leading zeros or is too large.
    """
    begin, end, is_list = span
    if is_list:
        raise malformed(f"{name}: got a list, expected a number")
    if begin == end:
        return 0
    if data[begin] == 0:
        raise malformed(f"{name}: the number has leading zeros")
    if (end - begin) * 8 > bits:
        raise malformed(f"{name}: the number has over {bits} bits")
    return int.from_bytes(data[begin:end], "big")


def items(data: bytes, span: Span, name: str, count: int | None = None, *, item_bytes_min: int = 1) -> list[Span]:
    """Return the span of each item in the RLP list at `span`. If `count` is given, the list must have exactly that many items.

    `item_bytes_min` is the size of the smallest valid item. It limits how many items are parsed.

    Raises:
        InvalidTransaction: MALFORMED when the span is not a list or has the wrong number of items.
    """
    if not span[2]:
        raise malformed(f"{name}: got bytes, expected a list")
    most = (span[1] - span[0]) // item_bytes_min if count is None else count
    found = split(data, span[0], span[1], most + SURPLUS_ITEMS_MAX)
    if count is not None and len(found) != count:
        raise malformed(f"{name}: got {len(found)} items, expected {count}")
    return found


def _prefix(size: int, offset: int) -> bytes:
    """Return the RLP prefix for a payload of `size` bytes. `offset` is 0x80 for a string and 0xc0 for a list."""
    if size <= 55:
        return bytes((offset + size,))
    length = size.to_bytes((size.bit_length() + 7) // 8, "big")
    return bytes((offset + 55 + len(length),)) + length


_COMMON_SIZES = 1024
_TEXT_PREFIXES = [_prefix(size, 0x80) for size in range(_COMMON_SIZES)]
_LIST_PREFIXES = [_prefix(size, 0xC0) for size in range(_COMMON_SIZES)]
_SINGLE_BYTES = [bytes((value,)) for value in range(0x80)]


def encode_text(value: bytes) -> bytes:
    """Return the RLP of a byte string."""
    size = len(value)
    if size == 1 and value[0] < 0x80:
        return value
    return (_TEXT_PREFIXES[size] if size < _COMMON_SIZES else _prefix(size, 0x80)) + value


def encode_number(value: int) -> bytes:
    """Return the RLP of an unsigned integer."""
    if 0 < value < 0x80:
        return _SINGLE_BYTES[value]
    size = (value.bit_length() + 7) // 8
    return _TEXT_PREFIXES[size] + value.to_bytes(size, "big")


def decode_number(item: bytes) -> int:
    """Return the integer in an RLP item, without any check. Only encoding the result again shows that the item was valid."""
    return int.from_bytes(item if item < b"\x80" else item[1:])


def encode_list(payload: bytes) -> bytes:
    """Return the RLP of a list, given the concatenated encodings of its items."""
    size = len(payload)
    return (_LIST_PREFIXES[size] if size < _COMMON_SIZES else _prefix(size, 0xC0)) + payload


def creation_address(sender: bytes, nonce: int) -> bytes:
    """Return the address of the contract that `sender` creates at `nonce`."""
    return keccak256(encode_list(encode_text(sender) + encode_number(nonce)))[12:]
