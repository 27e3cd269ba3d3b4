"""Recovers the senders of transactions and the signers of EIP-7702 authorizations.

Recovery runs in libsecp256k1 with the interpreter lock released, so callers may use several threads.
"""

from __future__ import annotations

from primitives.errors import InvalidTransaction, TransactionReason
from primitives.hashing import keccak256
from primitives.secp256k1 import recover
from primitives.types import Address, Root
from shard.contracts import BLOCK_HASHES, DEVELOPER, SYSTEM_ADDRESS
from shard.operations import PROTECTED
from shard.transactions import rlp
from shard.transactions.model import NONCE_MAX, SECP256K1_ORDER, Authorization, Transaction

UNIMPERSONATED = PROTECTED - {DEVELOPER}
"""System accounts that cannot be impersonated. As an exception for tests, `SYSTEM_ADDRESS` may call the EIP-2935 contract."""
AUTHORIZATION_DOMAIN = b"\x05"


def signing_hash(transaction: Transaction) -> Root:
    """Return the hash that the sender signed. It covers all fields except the signature (EIP-155, EIP-2718)."""
    raw = transaction.raw
    kind = transaction.type
    start = _payload_start(raw, 1 if kind else 0)
    payload = raw[start : transaction.signature_offset]
    if kind:
        return keccak256(raw[:1] + rlp.encode_list(payload))
    if transaction.chain_id is not None:
        payload += rlp.encode_number(transaction.chain_id) + b"\x80\x80"
    return keccak256(rlp.encode_list(payload))


def _payload_start(raw: bytes, at: int) -> int:
    return at + 1 if raw[at] < 0xF8 else at + 1 + raw[at] - 0xF7


def recover_sender(transaction: Transaction) -> Address:
    """Return the transaction's sender. An impersonated transaction is unsigned and names its sender in the signature field r.

    Recovering a signer takes about 45 us, mostly without the GIL.

    Raises:
        InvalidTransaction: BAD_SIGNATURE when no key matches the signature, or the named sender is a system account.
    """
    if transaction.is_impersonated:
        named = Address(transaction.signature.r.to_bytes(20, "big"))
        if named in UNIMPERSONATED and (named, transaction.to) != (SYSTEM_ADDRESS, BLOCK_HASHES):
            raise InvalidTransaction(TransactionReason.BAD_SIGNATURE, f"invalid sender: 0x{named.hex()} is not impersonated")
        return named
    sender = recover(signing_hash(transaction), transaction.signature.encoded)
    if sender is None:
        raise unsigned()
    return sender


def unsigned() -> InvalidTransaction:
    """Return the error for a signature from which no public key can be recovered."""
    return InvalidTransaction(TransactionReason.BAD_SIGNATURE, "invalid sender: no public key can be recovered from the signature")


def recover_authority(authorization: Authorization) -> Address | None:
    """Return the signer of `authorization`, or None if its signature or nonce is invalid (EIP-7702)."""
    signature = authorization.signature
    if signature.y_parity > 1 or not 0 < signature.r < SECP256K1_ORDER or not 0 < signature.s <= SECP256K1_ORDER // 2:
        return None
    if authorization.nonce > NONCE_MAX:
        return None
    payload = rlp.encode_number(authorization.chain_id) + rlp.encode_text(authorization.address) + rlp.encode_number(authorization.nonce)
    return recover(keccak256(AUTHORIZATION_DOMAIN + rlp.encode_list(payload)), signature.encoded)
