"""Encodes unsigned transactions from impersonated accounts, for development chains (docs/decisions/0015-developer-controls.md)."""

from __future__ import annotations

from shard.transactions.model import AccessList
from shard.transactions.rlp import encode_list, encode_number, encode_text


def encode_impersonated(
    *, chain_id: int, sender: bytes, nonce: int, fee: int, tip: int | None, gas: int, to: bytes | None, value: int, data: bytes,
    access_list: AccessList = (),
) -> bytes:  # fmt: skip
    """Encode an unsigned transaction from an impersonated account. The signature field r holds the sender, and s and the parity are 0.

    If `tip` is given, the transaction has type 2, with max fee `fee` and priority fee `tip` in wei per gas. Otherwise `fee` is the gas
    price, and the type is 1 with an access list or 0 without. If `to` is None, `data` is the init code of a new contract.
    """
    number = int.from_bytes(sender, "big")
    common = encode_number(gas) + encode_text(to or b"") + encode_number(value) + encode_text(data)
    if tip is None and not access_list:
        signature = encode_number(35 + 2 * chain_id) + encode_number(number) + encode_number(0)
        return encode_list(encode_number(nonce) + encode_number(fee) + common + signature)
    entries = b"".join(encode_list(encode_text(address) + encode_list(b"".join(map(encode_text, keys)))) for address, keys in access_list)
    fees = encode_number(fee) if tip is None else encode_number(tip) + encode_number(fee)
    fields = encode_number(chain_id) + encode_number(nonce) + fees + common + encode_list(entries)
    kind = b"\x01" if tip is None else b"\x02"
    return kind + encode_list(fields + encode_number(0) + encode_number(number) + encode_number(0))
