"""Validates and hashes EIP-712 data for eth_signTypedData_v4."""

from __future__ import annotations

import re
from typing import Any

import msgspec

from node.rpc.errors import invalid_params
from primitives.hashing import keccak256
from primitives.support.texts import printable

HASHED_BYTES_MAX = 8 * 1024 * 1024
"""Limit on the number of objects times the size of `types`. The library encodes the types again for each object."""
_ERROR_CHARACTERS_MAX = 200
_DOMAIN_TYPES = {"name": "string", "version": "string", "chainId": "uint256", "verifyingContract": "address", "salt": "bytes32"}
_HEX = re.compile(r"0x([0-9a-fA-F]{2})*")


def digest(text: bytes) -> bytes:
    """Return the EIP-712 digest of typed data in JSON. Run it in a thread, because the first call imports a slow library."""
    # The public `encode_typed_data` rejects unused types and domains with custom fields, which wallets accept.
    from eth_account._utils.encode_typed_data.encoding_and_hashing import hash_struct

    try:
        typed: dict[str, Any] = msgspec.json.decode(text)
        types = typed["types"]
        primary = typed["primaryType"]
        if (text.count(b"{") - (listed := msgspec.json.encode(types)).count(b"{")) * len(listed) > HASHED_BYTES_MAX:
            raise ValueError("the typed data has too many objects to hash: use fewer structs, or shorter type definitions")
        if types.get("EIP712Domain", []) == []:  # An empty type would leave the domain unsigned.
            if unknown := typed["domain"].keys() - _DOMAIN_TYPES.keys():
                raise ValueError(f"the field domain.{min(unknown)} has no declared type")
            types["EIP712Domain"] = [{"name": name, "type": kind} for name, kind in _DOMAIN_TYPES.items() if name in typed["domain"]]
        parts = {"domain": "EIP712Domain"} | ({} if primary == "EIP712Domain" else {"message": primary})
        for part, kind in parts.items():
            typed[part] = _checked(types, kind, typed[part], part)
        return keccak256(b"\x19\x01" + b"".join(hash_struct(kind, types, typed[part]) for part, kind in parts.items()))
    except Exception as error:  # the library raises many kinds for malformed data
        detail = printable(f"{type(error).__name__}: {error}"[:_ERROR_CHARACTERS_MAX])
        raise invalid_params(f"invalid argument 1: want EIP-712 data with types, primaryType, domain and message ({detail})") from error


def _checked(types: dict[str, Any], kind: str, value: Any, where: str) -> Any:
    """Validate `value` against the EIP-712 type `kind`, and return it. Raise ValueError on a mismatch, which eth_account would coerce."""
    if kind.endswith("]"):
        item, _, length = kind[:-1].rpartition("[")
        is_valid = isinstance(value, list) and length in ("", str(len(value)))
        for index, each in enumerate(value if is_valid else ()):
            value[index] = _checked(types, item, each, f"{where}[{index}]")
    elif kind in types:
        is_valid = isinstance(value, dict)
        for field in types[kind] if is_valid else ():
            value[field["name"]] = _checked(types, field["type"], value.get(field["name"]), f"{where}.{field['name']}")
    elif kind == "bool":
        is_valid = isinstance(value, bool) or value in ("true", "false")
    elif kind == "string":
        is_valid = isinstance(value, str)
    elif kind.startswith("bytes"):
        if isinstance(value, list) and all(type(each) is int and 0 <= each <= 255 for each in value):
            value = "0x" + bytes(value).hex()
        is_valid = isinstance(value, str) and bool(_HEX.fullmatch(value)) and kind in ("bytes", f"bytes{len(value) // 2 - 1}")
    else:  # The library checks numbers, addresses and sizes.
        is_valid = value is not None
    if not is_valid:
        raise ValueError(f"{where} is missing" if value is None else f"{where} is not of type {kind}")
    return value
