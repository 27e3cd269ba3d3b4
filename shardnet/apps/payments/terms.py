"""Terms, vouchers and locks, and the signatures that the contract checks (EIP-712)."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache

import coincurve
import msgspec
from eth_abi import encode

from primitives.hashing import keccak256

LOCKS_MAX = 8
"""Locks of one voucher."""
_DOMAIN_KIND = keccak256(b"EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)")
_NAME, _VERSION = keccak256(b"shardnet payments"), keccak256(b"1")
_VOUCHER = keccak256(b"Voucher(bytes32 channel,uint8 payer,uint64 version,uint256 total,bytes32 locks)")
_CLOSE = keccak256(b"Close(bytes32 channel)")
_FINISH = keccak256(b"Finish(bytes32 channel,uint256 first,uint256 second)")


class Terms(msgspec.Struct, frozen=True, array_like=True):
    """Who pays whom, and where. The hash of the first four is the id of the payment channel."""

    parties: tuple[bytes, bytes]
    """Addresses."""
    shards: tuple[int, int]
    """Where each party is paid."""
    period: int
    """Seconds in which both sides claim."""
    salt: int
    home: int
    """The shard with the contract."""
    chain_id: int
    """Of the home shard."""
    contract: bytes

    def as_arguments(self) -> tuple[object, ...]:
        """As the contract takes them."""
        return self.parties, self.shards, self.period, self.salt

    @property
    def id(self) -> bytes:
        """The name of the payment channel in the contract."""
        return keccak256(encode(["(address[2],uint32[2],uint64,uint64)"], [self.as_arguments()]))

    def party(self, address: bytes) -> int:
        """0 or 1.

        Raises:
            ValueError: it is neither.
        """
        return self.parties.index(address)


class Lock(msgspec.Struct, frozen=True, array_like=True):
    """An amount that is owed once the secret behind a hash is known, until a time."""

    amount: int
    hash: bytes
    """SHA-256 of the secret."""
    expiry: int
    """Seconds since 1970."""


class Voucher(msgspec.Struct, frozen=True, array_like=True):
    """All that one party has paid the other so far. Only the payer signs it."""

    payer: int
    version: int
    """Higher ones replace lower ones."""
    total: int
    """Wei."""
    locks: tuple[Lock, ...] = ()

    @property
    def locked(self) -> int:
        """Wei that the locks may cost."""
        return sum(lock.amount for lock in self.locks)


class Signed(msgspec.Struct, frozen=True, array_like=True):
    """A voucher with the payer's signature."""

    voucher: Voucher
    signature: bytes


@lru_cache(maxsize=1024)
def _domain(chain_id: int, contract: bytes) -> bytes:
    return keccak256(_DOMAIN_KIND + _NAME + _VERSION + chain_id.to_bytes(32, "big") + bytes(12) + contract)


def _digest(terms: Terms, content: bytes) -> bytes:
    return keccak256(b"\x19\x01" + _domain(terms.chain_id, terms.contract) + keccak256(content))


def hash_locks(locks: Sequence[Lock]) -> bytes:
    """As a voucher has them."""
    if not locks:
        return bytes(32)
    return keccak256(encode(["(uint256,bytes32,uint64)[]"], [[(lock.amount, lock.hash, lock.expiry) for lock in locks]]))


def voucher_digest(terms: Terms, id: bytes, voucher: Voucher) -> bytes:
    """What a payer signs, and a payee who claims; `id` is that of the terms."""
    numbers = b"".join(number.to_bytes(32, "big") for number in (voucher.payer, voucher.version, voucher.total))
    return _digest(terms, _VOUCHER + id + numbers + hash_locks(voucher.locks))


def close_digest(terms: Terms) -> bytes:
    """What a party signs to begin the period."""
    return _digest(terms, _CLOSE + terms.id)


def finish_digest(terms: Terms, first: int, second: int) -> bytes:
    """What both sign to be paid at once."""
    return _digest(terms, _FINISH + terms.id + first.to_bytes(32, "big") + second.to_bytes(32, "big"))


def sign(key: coincurve.PrivateKey, digest: bytes) -> bytes:
    """65 bytes: r, s and the recovery number."""
    return key.sign_recoverable(digest, hasher=None)


def address_of(key: coincurve.PublicKey) -> bytes:
    """The account of a public key."""
    return keccak256(key.format(compressed=False)[1:])[12:]


def has_signed(address: bytes, digest: bytes, signature: bytes) -> bool:
    """Whether an account signed; never raises, whatever the bytes."""
    if len(signature) != 65 or signature[64] > 1:  # the contract takes no other recovery number
        return False
    try:
        return address_of(coincurve.PublicKey.from_signature_and_message(signature, digest, hasher=None)) == address
    except ValueError:
        return False


def split(signature: bytes) -> tuple[int, int, int]:
    """v, r and s, as the contract takes them."""
    return 27 + signature[64], int.from_bytes(signature[:32], "big"), int.from_bytes(signature[32:64], "big")
