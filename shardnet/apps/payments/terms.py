"""Terms, vouchers and locks of payment channels, and the EIP-712 signatures that the contract checks."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from typing import Annotated

import coincurve
import msgspec
from eth_abi import encode

from primitives.hashing import keccak256

LOCKS_MAX = 8
"""Maximum number of pending hash-locked payments in one voucher."""
_DOMAIN_KIND = keccak256(b"EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)")
_NAME = keccak256(b"shardnet payments")
_VERSION = keccak256(b"1")
_VOUCHER = keccak256(b"Voucher(bytes32 channel,uint8 payer,uint64 version,uint256 total,bytes32 locks)")
_CLOSE = keccak256(b"Close(bytes32 channel)")
_FINISH = keccak256(b"Finish(bytes32 channel,uint256 first,uint256 second)")


class Terms(msgspec.Struct, frozen=True, array_like=True):
    """The fixed terms of a payment channel. The channel's id is the hash of `parties`, `shards`, `period` and `salt`."""

    parties: tuple[bytes, bytes]
    shards: tuple[int, int]
    """For each of the two parties, the shard on which it receives its payout when the channel is settled."""
    period: int
    """The dispute period in seconds: after one party closes the channel, both have this long to submit their vouchers on chain."""
    salt: int
    home: int
    """The shard whose contract holds the deposits."""
    chain_id: int
    """The chain id of the shard whose contract holds the channel's deposits."""
    contract: bytes

    def as_arguments(self) -> tuple[object, ...]:
        """Return the terms in the contract's argument format."""
        return self.parties, self.shards, self.period, self.salt

    @property
    def id(self) -> bytes:
        return _id_of(self.as_arguments())

    def party(self, address: bytes) -> int:
        """Return the index of `address` among the two parties. Raise ValueError if it is neither."""
        return self.parties.index(address)


class Lock(msgspec.Struct, frozen=True, array_like=True):
    """A hash time lock: an amount that is owed if the preimage of `hash` is revealed before `expiry`."""

    amount: int
    hash: bytes
    """The SHA-256 hash of the secret."""
    expiry: int
    """Unix time at which the lock expires."""


class Voucher(msgspec.Struct, frozen=True, array_like=True):
    """A payment voucher: the total that one party has paid the other so far, plus pending hash-locked payments."""

    payer: int
    version: int
    """Sequence number of the voucher. A higher version replaces a lower one."""
    total: int
    """The cumulative amount paid, in wei."""
    locks: Annotated[tuple[Lock, ...], msgspec.Meta(max_length=LOCKS_MAX)] = ()

    @property
    def locked(self) -> int:
        """The sum of the voucher's pending hash-locked payments, in wei."""
        return sum(lock.amount for lock in self.locks)


class Signed(msgspec.Struct, frozen=True, array_like=True):
    """A voucher with the payer's signature."""

    voucher: Voucher
    signature: bytes


@lru_cache(maxsize=4096)
def _id_of(arguments: tuple[object, ...]) -> bytes:
    return keccak256(encode(["(address[2],uint32[2],uint64,uint64)"], [arguments]))


@lru_cache(maxsize=1024)
def _domain(chain_id: int, contract: bytes) -> bytes:
    return keccak256(_DOMAIN_KIND + _NAME + _VERSION + chain_id.to_bytes(32, "big") + bytes(12) + contract)


def _digest(terms: Terms, content: bytes) -> bytes:
    return keccak256(b"\x19\x01" + _domain(terms.chain_id, terms.contract) + keccak256(content))


def hash_locks(locks: Sequence[Lock]) -> bytes:
    """Return the hash of `locks` that a voucher's signature covers."""
    if not locks:
        return bytes(32)
    return keccak256(encode(["(uint256,bytes32,uint64)[]"], [[(lock.amount, lock.hash, lock.expiry) for lock in locks]]))


def voucher_digest(terms: Terms, id: bytes, voucher: Voucher) -> bytes:
    """Return the digest to sign for a voucher of channel `id`. The payer signs it when paying, and the payee when claiming on chain."""
    numbers = b"".join(number.to_bytes(32, "big") for number in (voucher.payer, voucher.version, voucher.total))
    return _digest(terms, _VOUCHER + id + numbers + hash_locks(voucher.locks))


def close_digest(terms: Terms) -> bytes:
    """Return the digest that a party signs to close a channel and start its dispute period."""
    return _digest(terms, _CLOSE + terms.id)


def finish_digest(terms: Terms, first: int, second: int) -> bytes:
    """Return the digest that both parties sign to close a channel by agreement. `first` and `second` are their payouts in wei."""
    return _digest(terms, _FINISH + terms.id + first.to_bytes(32, "big") + second.to_bytes(32, "big"))


def sign(key: coincurve.PrivateKey, digest: bytes) -> bytes:
    """Sign a digest. Return 65 bytes: r, s and the recovery id."""
    return key.sign_recoverable(digest, hasher=None)


def address_of(key: coincurve.PublicKey) -> bytes:
    """Return the Ethereum address of a public key."""
    return keccak256(key.format(compressed=False)[1:])[12:]


def has_signed(address: bytes, digest: bytes, signature: bytes) -> bool:
    """Return whether `signature` is the signature of `digest` by `address`. Malformed signatures give False."""
    if len(signature) != 65 or signature[64] > 1:  # the contract accepts no other recovery id
        return False
    try:
        return address_of(coincurve.PublicKey.from_signature_and_message(signature, digest, hasher=None)) == address
    except ValueError:
        return False


def split(signature: bytes) -> tuple[int, int, int]:
    """Split a signature into the v, r and s that the contract expects."""
    return 27 + signature[64], int.from_bytes(signature[:32], "big"), int.from_bytes(signature[32:64], "big")
