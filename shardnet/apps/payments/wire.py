"""The messages between payment channel parties. `shardnet.apps.http` carries them."""

from __future__ import annotations

import msgspec

from shardnet.apps.payments.terms import Signed, Terms

VOUCHERS_MAX = 256
"""Maximum number of vouchers in one `Pay` request."""


class Hello(msgspec.Struct, frozen=True):
    """A handshake request (empty) or response. The response has the server's account address and the shard for its payouts."""

    address: bytes = b""
    shard: int = 0


class Offer(msgspec.Struct, frozen=True):
    """A request to open a payment channel with the given terms."""

    terms: Terms


class Pay(msgspec.Struct, frozen=True):
    """A request that delivers vouchers, in ascending order of version."""

    channel: bytes
    vouchers: list[Signed]


class Ack(msgspec.Struct, frozen=True):
    """The response to `Pay`: the newest voucher version that the payee holds."""

    version: int


class Bill(msgspec.Struct, frozen=True):
    """A request for an invoice of `amount` wei. The payee responds with the hash of a new secret."""

    amount: int


class Promise(msgspec.Struct, frozen=True):
    """A payee's invoice: the hash of a secret. The payee discloses the secret in exchange for a payment locked to this hash."""

    hash: bytes


class Locked(msgspec.Struct, frozen=True):
    """A request that carries a hash-locked payment and asks the recipient for the secret that unlocks it."""

    channel: bytes
    signed: Signed
    hash: bytes
    """The hash of the lock whose secret is requested."""
    onward: bytes | None = None
    """The address to forward the payment to, or None if the recipient of this request is the final payee."""


class Secret(msgspec.Struct, frozen=True):
    """The response to `Locked`: the preimage of the lock's hash."""

    secret: bytes


class Finish(msgspec.Struct, frozen=True):
    """A request to close a channel by agreement, with the amount that each party gets."""

    channel: bytes
    amounts: tuple[int, int]
    signature: bytes
    """The requester's signature of the digest for closing the channel. It proves that the requester is a party to the channel."""


class Agreed(msgspec.Struct, frozen=True):
    """A response that accepts another party's request. It carries a signature if the request asked for one."""

    signature: bytes = b""
