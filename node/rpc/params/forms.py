"""Formats and strictly parses quantities, bytes, block parameters (EIP-1898) and log filters. Errors name the argument, as in geth."""

from __future__ import annotations

import re
from binascii import unhexlify
from collections.abc import Collection
from contextvars import ContextVar

from node.rpc.errors import invalid_params
from node.rpc.limits import LOGS_ADDRESSES_MAX, LOGS_TOPICS_MAX, TOPIC_POSITIONS_MAX
from shard.views import BlockSelector, LogFilter

TAGS = frozenset({"latest", "safe", "finalized", "earliest", "pending"})
IS_LENIENT = ContextVar("is_lenient", default=False)
"""True while a network with development controls handles a request. Like anvil, it accepts quantities such as 0x01, 0x and 12."""
_QUANTITY = re.compile(r"0x(?:0|[1-9a-fA-F][0-9a-fA-F]*)", re.ASCII)
_DECIMAL = re.compile(r"\d{1,78}|0x", re.ASCII)
_HEX = re.compile(r"0x[0-9a-fA-F]*", re.ASCII)
_SHOWN_CHARACTERS_MAX = 80
_NAME_CHARACTERS_MAX = 40
_FILTER_FIELDS = ("address", "blockHash", "fromBlock", "toBlock", "topics")


def quantity(value: bytes) -> str:
    """Format a big-endian integer as a hex quantity."""
    return hex(int.from_bytes(value, "big"))


def data(value: bytes) -> str:
    """Format bytes as a 0x-prefixed hex string."""
    return "0x" + value.hex()


def _shown(value: object) -> str:
    text = f'"{value}"' if isinstance(value, str) else kind_of(value)
    return text if len(text) <= _SHOWN_CHARACTERS_MAX else text[:_SHOWN_CHARACTERS_MAX] + '..."'


def kind_of(value: object) -> str:
    """Return the name of a value's JSON type, such as "a string", for error messages."""
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "a boolean"
    if isinstance(value, int | float):
        return "a number"
    return "a string" if isinstance(value, str) else "an array" if isinstance(value, list) else "an object"


def parse_object(value: object, where: str, noun: str = "an object") -> dict[str, object]:
    """Return a value that must be a JSON object. `noun` names it in the error message."""
    if not isinstance(value, dict):
        raise invalid_params(f"invalid {where}: want {noun}, but got {kind_of(value)}")
    return value


def parse_options(value: object, where: str) -> dict[str, object]:
    """Return the fields of an optional JSON object, without those that are null."""
    return {} if value is None else {name: field for name, field in parse_object(value, where).items() if field is not None}


def check_fields(fields: dict[str, object], known: Collection[str], where: str, harmless: Collection[str] = ()) -> None:
    """Reject a field that is not `known`, because ignoring it could give the result of another request.

    Null fields are accepted, and so are the `harmless` ones, which clients send although they cannot change the result.
    """
    for name, field in fields.items():
        if field is not None and name not in known and name not in harmless:
            fix = f"want one of {', '.join(sorted(known))}" if known else "want no fields"
            raise invalid_params(f"invalid {where}: unknown field {name[:_NAME_CHARACTERS_MAX]}, {fix}")


def parse_array(value: object, where: str, noun: str = "an array") -> list[object]:
    """Return a value that must be a JSON array. `noun` names it in the error message."""
    if not isinstance(value, list):
        raise invalid_params(f"invalid {where}: want {noun}, but got {kind_of(value)}")
    return value


def _as_hex(value: object) -> object:
    """On a development network, convert a decimal number or a bare `0x` to a hex quantity. Otherwise return `value` unchanged."""
    if IS_LENIENT.get() and isinstance(value, int | str) and _DECIMAL.fullmatch(str(value)):
        return "0x0" if value == "0x" else hex(int(value))
    return value


def parse_quantity(value: object, where: str, bits: int = 256) -> int:
    """Parse a hex quantity as an unsigned integer of at most `bits` bits."""
    value = _as_hex(value)
    if not isinstance(value, str):
        raise invalid_params(f"invalid {where}: want a quantity as a hex string, but got {kind_of(value)}")
    if value.startswith("0x0") and IS_LENIENT.get() and _HEX.fullmatch(value):
        value = "0x" + (value[2:].lstrip("0") or "0")
    if not _QUANTITY.fullmatch(value):
        if not value.startswith("0x"):
            hex_problem = "hex string without 0x prefix"
        elif value == "0x":
            hex_problem = 'hex string "0x" is not a number (zero is "0x0")'
        elif not _HEX.fullmatch(value):
            hex_problem = "invalid hex string"
        else:
            hex_problem = "hex number with leading zero digits"
        raise invalid_params(f"invalid {where}: {hex_problem}: {_shown(value)}")
    if (len(value) - 2) * 4 > bits + 3 or (number := int(value, 16)) >> bits:
        raise invalid_params(f"invalid {where}: hex number over {bits} bits: {_shown(value)}")
    return number


def parse_data(value: object, where: str, size: int | None = None, noun: str = "data") -> bytes:
    """Parse a hex string into bytes, exactly `size` of them if given. `noun` names the value in error messages."""
    if not isinstance(value, str):
        raise invalid_params(f"invalid {where}: want {noun} as a hex string, but got {kind_of(value)}")
    if not value and size is None:
        return b""  # as in geth: many clients send "data": ""
    if not value.startswith("0x"):
        raise invalid_params(f"invalid {where}: hex string without 0x prefix: {_shown(value)}")
    if size is not None and len(value) != 2 + 2 * size:
        raise invalid_params(f"invalid {where}: hex string has length {len(value) - 2}, want {2 * size} for {noun}")
    try:
        return unhexlify(value[2:])
    except ValueError:
        hex_problem = "hex string of odd length" if len(value) % 2 else "invalid hex string"
        raise invalid_params(f"invalid {where}: {hex_problem}: {_shown(value)}") from None


def parse_address(value: object, where: str) -> bytes:
    """Parse a 20-byte address. Letter case is ignored."""
    return parse_data(value, where, 20, "an address")


def parse_hash(value: object, where: str) -> bytes:
    """Parse a 32-byte hash."""
    return parse_data(value, where, 32, "a hash")


def parse_slot(value: object, where: str) -> int:
    """Parse a storage key: hex of at most 32 bytes, padded or not. `0x` is slot 0."""
    value = _as_hex(value)
    if not isinstance(value, str):
        raise invalid_params(f"invalid {where}: want a storage key as a hex string, but got {kind_of(value)}")
    if not _HEX.fullmatch(value):
        raise invalid_params(f"invalid {where}: invalid hex in storage key: {_shown(value)}")
    if len(value) > 66:
        raise invalid_params(f"invalid {where}: storage key too long (want at most 32 bytes): {_shown(value)}")
    return int(value[2:] or "0", 16)


def parse_bool(value: object, where: str) -> bool:
    """Parse a boolean. An absent value is False."""
    if value is None:
        return False
    if not isinstance(value, bool):
        raise invalid_params(f"invalid {where}: want true or false, but got {kind_of(value)}")
    return value


def parse_number_or_tag(value: object, where: str) -> int | str:
    """Parse a block number or tag. `pending` is treated as `latest`."""
    if isinstance(value, str) and value in TAGS:
        return "latest" if value == "pending" else value
    if isinstance(value, str) and not value.startswith("0x"):
        raise invalid_params(f"invalid {where}: want a block number in hex or one of {', '.join(sorted(TAGS))}, but got {_shown(value)}")
    return parse_quantity(value, where, 64)


def parse_block(value: object, where: str) -> BlockSelector:
    """Parse a block parameter: a number, tag, hash or EIP-1898 object. An absent value is `latest`."""
    if value is None:
        return "latest"
    if isinstance(value, dict):
        check_fields(value, ("blockHash", "blockNumber", "requireCanonical"), where)
        by_hash = value.get("blockHash")
        by_number = value.get("blockNumber")
        if (by_hash is None) == (by_number is None):
            raise invalid_params(f"invalid {where}: want exactly one of blockHash and blockNumber")
        if by_hash is not None:
            parse_bool(value.get("requireCanonical"), f"{where}, field requireCanonical")
            return parse_hash(by_hash, f"{where}, field blockHash")
        return parse_number_or_tag(by_number, f"{where}, field blockNumber")
    if isinstance(value, str) and len(value) == 66:
        return parse_hash(value, where)
    return parse_number_or_tag(value, where)


def parse_filter(value: object, where: str) -> LogFilter:
    """Parse a log filter: a block range or block hash, addresses, and topics by position."""
    fields = parse_object(value, where, "a filter object")
    check_fields(fields, _FILTER_FIELDS, where)
    first = fields.get("fromBlock")
    last = fields.get("toBlock")
    block_hash = fields.get("blockHash")
    if block_hash is not None and (first is not None or last is not None):
        raise invalid_params("cannot specify both BlockHash and FromBlock/ToBlock, choose one or the other")
    address = fields.get("address")
    topics = fields.get("topics")
    addresses = [] if address is None else address if isinstance(address, list) else [address]
    if len(addresses) > LOGS_ADDRESSES_MAX:
        raise invalid_params(f"invalid {where}, field address: too many addresses (max {LOGS_ADDRESSES_MAX})")
    topics = [] if topics is None else parse_array(topics, f"{where}, field topics")
    if len(topics) > TOPIC_POSITIONS_MAX:
        raise invalid_params(f"invalid {where}, field topics: too many topic positions (max {TOPIC_POSITIONS_MAX})")
    return LogFilter(
        block_hash=None if block_hash is None else parse_hash(block_hash, f"{where}, field blockHash"),
        first="latest" if first is None else parse_number_or_tag(first, f"{where}, field fromBlock"),
        last="latest" if last is None else parse_number_or_tag(last, f"{where}, field toBlock"),
        addresses=tuple(parse_address(item, f"{where}, field address[{i}]") for i, item in enumerate(addresses)),
        topics=tuple(_topic(item, f"{where}, field topics[{i}]") for i, item in enumerate(topics)),
    )


def _topic(value: object, where: str) -> tuple[bytes, ...]:
    if value is None:
        return ()
    if not isinstance(value, list):
        return (parse_data(value, where, 32, "a topic"),)
    if len(value) > LOGS_TOPICS_MAX:
        raise invalid_params(f"invalid {where}: too many topics in one position (max {LOGS_TOPICS_MAX})")
    if None in value:
        return ()
    return tuple(parse_data(item, f"{where}[{i}]", 32, "a topic") for i, item in enumerate(value))
