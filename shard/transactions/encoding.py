"""Encodes signed transactions, and the unsigned ones of impersonated accounts (docs/contributing/decisions/development-controls.md)."""

from __future__ import annotations

from collections.abc import Sequence

from coincurve import PrivateKey

from primitives.hashing import keccak256
from shard.transactions.rlp import encode_list, encode_number, encode_text
from shard.views import AccessList, SignedAuthorization, small


def encode_impersonated(
    *,
    chain_id: int,
    sender: bytes,
    nonce: int,
    fee: int,
    tip: int | None,
    is_typed: bool = False,
    gas: int,
    to: bytes | None,
    value: int,
    data: bytes,
    access_list: AccessList = (),
    authorizations: Sequence[SignedAuthorization] = (),
) -> bytes:
    """Encode an unsigned transaction from an impersonated account. The sender's address goes in the signature field r, and s is 0.

    With a `tip`, the transaction has type 2 and `fee` is its max fee. Without one, it has type 0 or 1 and `fee` is its gas price.
    Both amounts are in wei per gas. With `authorizations`, it has type 4.
    """
    kind, fields = _encode_fields(
        chain_id=chain_id,
        nonce=nonce,
        fee=fee,
        tip=tip,
        gas=gas,
        to=to,
        value=value,
        data=data,
        access_list=access_list,
        authorizations=authorizations,
        is_typed=is_typed,
    )
    return _with_signature(kind, fields, chain_id, 0, int.from_bytes(sender, "big"), 0)


def may_be_impersonated(raw: bytes) -> bool:
    """Cheaply test whether an encoded transaction might be unsigned. About 1 in 256 signed transactions is a false positive."""
    return raw.endswith(encode_number(0))


def encode_signed(
    key: PrivateKey,
    *,
    chain_id: int,
    nonce: int,
    fee: int,
    tip: int | None,
    gas: int,
    to: bytes | None,
    value: int,
    data: bytes,
    access_list: AccessList = (),
    authorizations: Sequence[SignedAuthorization] = (),
    is_typed: bool = False,
) -> bytes:
    """Sign and encode a transaction, using the lowest type that supports the given fields. With `is_typed`, that is at least type 1."""
    kind, fields = _encode_fields(
        chain_id=chain_id,
        nonce=nonce,
        fee=fee,
        tip=tip,
        gas=gas,
        to=to,
        value=value,
        data=data,
        access_list=access_list,
        authorizations=authorizations,
        is_typed=is_typed,
    )
    replay_protection = b"" if kind else encode_number(chain_id) + 2 * encode_number(0)  # EIP-155
    signature = key.sign_recoverable(keccak256(kind + encode_list(fields + replay_protection)), hasher=None)
    return _with_signature(kind, fields, chain_id, signature[64], small(signature[:32]), small(signature[32:64]))


def encode_unsigned(
    *,
    chain_id: int,
    nonce: int,
    fee: int,
    tip: int | None,
    gas: int,
    to: bytes | None,
    value: int,
    data: bytes,
    access_list: AccessList,
    authorizations: Sequence[SignedAuthorization],
    is_typed: bool,
) -> bytes:
    """Encode a transaction with a signature of zeros. With `is_typed`, it is not a legacy transaction even if its fields allow that."""
    kind, fields = _encode_fields(chain_id, nonce, fee, tip, gas, to, value, data, access_list, authorizations, is_typed=is_typed)
    return _with_signature(kind, fields, chain_id, 0, 0, 0)


def _encode_fields(
    chain_id: int,
    nonce: int,
    fee: int,
    tip: int | None,
    gas: int,
    to: bytes | None,
    value: int,
    data: bytes,
    access_list: AccessList,
    authorizations: Sequence[SignedAuthorization],
    *,
    is_typed: bool = False,
) -> tuple[bytes, bytes]:
    """Encode a transaction without its signature. Return (type byte, RLP fields). A legacy transaction has no type byte."""
    common = encode_number(gas) + encode_text(to or b"") + encode_number(value) + encode_text(data)
    if tip is None and not (access_list or authorizations or is_typed):
        return b"", encode_number(nonce) + encode_number(fee) + common
    entries = b"".join(encode_list(encode_text(address) + encode_list(b"".join(map(encode_text, keys)))) for address, keys in access_list)
    start = encode_number(chain_id) + encode_number(nonce)
    rest = encode_number(fee) + common + encode_list(entries)
    if tip is None and not authorizations:
        return b"\x01", start + rest
    fields = start + encode_number(fee if tip is None else tip) + rest
    return (b"\x04", fields + encode_list(b"".join(map(_encode_authorization, authorizations)))) if authorizations else (b"\x02", fields)


def _encode_authorization(one: SignedAuthorization) -> bytes:
    numbers = b"".join(map(encode_number, (one.nonce, one.y_parity, small(one.r), small(one.s))))
    return encode_list(encode_number(small(one.chain_id)) + encode_text(one.address) + numbers)


def _with_signature(kind: bytes, fields: bytes, chain_id: int, parity: int, r: int, s: int) -> bytes:
    return kind + encode_list(fields + encode_number(parity if kind else 35 + 2 * chain_id + parity) + encode_number(r) + encode_number(s))
