"""The zk rollup's operations. Each is encoded as a single integer, which the contract publishes."""

from __future__ import annotations

from typing import NamedTuple

from shardnet.apps.zk.rules.schnorr import Signature, Signer
from shardnet.apps.zk.rules.tree import INDEX_BITS

SIGNED = 1
"""Bit of an operation's kind: a signed operation debits the sender."""
FORCED = 2
"""Bit of an operation's kind: a forced operation debits the sender. It is also a kind of its own."""
CREDITS = 4
"""Bit of an operation's kind: the operation credits the receiver."""
EMPTY = 0
WITHDRAWAL = SIGNED
DEPOSIT = CREDITS
TRANSFER = SIGNED | CREDITS
FEE_BITS = 64
AMOUNT_BITS = 96
LAYOUT = ((0, 3), (8, INDEX_BITS), (24, INDEX_BITS), (40, FEE_BITS), (104, AMOUNT_BITS))
"""First bit and size of kind, sender, receiver, fee and amount in a word. All other bits are 0."""
WORD_BITS = 200


class Operation(NamedTuple):
    """One entry of a batch, by default a no-op. Sender and receiver are account indices, and amounts are in wei.

    Only deposits use `key`. Only transfers and withdrawals use `fee`, `nonce` and `signature`. Nonces and signatures are not published.
    """

    kind: int = EMPTY
    sender: int = 0
    receiver: int = 0
    fee: int = 0
    amount: int = 0
    key: int = 0
    nonce: int = 0
    signature: Signature = Signature()

    @classmethod
    def decode(cls, word: int, key: int = 0) -> Operation:
        """Decode an operation from the integer that the contract published. A deposit's public key must be passed separately."""
        kind, sender, receiver, fee, amount = (word >> first & (1 << size) - 1 for first, size in LAYOUT)
        return cls(kind, sender, receiver, fee, amount, key)

    @property
    def published(self) -> tuple[int, ...]:
        """The operation's fields that are published on chain, in the order of `LAYOUT`."""
        return self.kind, self.sender, self.receiver, self.fee, self.amount

    @property
    def word(self) -> int:
        return sum(value << first for value, (first, _) in zip(self.published, LAYOUT, strict=True))

    @property
    def message(self) -> int:
        """The operation and its nonce, packed into the integer that the sender signs. It also serves as the operation's id."""
        return self.word + (self.nonce << WORD_BITS)

    def signed(self, signer: Signer, rollup: int) -> Operation:
        """Return this operation with its signature."""
        return self._replace(signature=signer.sign(rollup, self.message))
