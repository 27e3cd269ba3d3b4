"""The form in which a node hands decoded transactions to its own executor, so that the block builder need not decode them again.

The receiver trusts every field. So this form must never come from a peer, a client or a file.
"""

from __future__ import annotations

from collections.abc import Iterable

import msgspec

from shard.transactions.model import Signature, Transaction
from shard.views import AccessList

_INTEGER_END = 2**64
"""MessagePack holds only integers below this."""


class CheckedTransaction(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A `Transaction` without authorizations that has passed `check_stateless`, with fields that MessagePack can hold."""

    type: int
    chain_id: int | None
    nonce: int
    gas_limit: int
    max_fee_per_gas: int
    max_priority_fee_per_gas: int
    to: bytes | None
    value: int
    data: bytes
    access_list: AccessList
    y_parity: int
    r: bytes
    s: bytes
    signature_offset: int
    raw: bytes
    hash: bytes
    intrinsic_gas: int
    floor_gas: int

    def restore(self) -> Transaction:
        """Return the transaction, which equals the result of decoding `raw`."""
        # The arguments are positional because this runs for every transaction.
        return Transaction(
            self.type,
            self.chain_id,
            self.nonce,
            self.gas_limit,
            self.max_fee_per_gas,
            self.max_priority_fee_per_gas,
            self.to,
            self.value,
            self.data,
            self.access_list,
            (),
            Signature(self.y_parity, int.from_bytes(self.r), int.from_bytes(self.s)),
            self.signature_offset,
            self.raw,
            self.hash,
            self.intrinsic_gas,
            self.floor_gas,
        )


def hand_over(transactions: Iterable[Transaction]) -> tuple[CheckedTransaction, ...]:
    """Convert transactions that have passed `check_stateless`. Omit those that do not fit the form: the executor decodes them itself."""
    return tuple(
        [
            CheckedTransaction(
                each.type,
                each.chain_id,
                each.nonce,
                each.gas_limit,
                each.max_fee_per_gas,
                each.max_priority_fee_per_gas,
                each.to,
                each.value,
                each.data,
                each.access_list,
                each.signature.y_parity,
                each.signature.r.to_bytes(32),
                each.signature.s.to_bytes(32),
                each.signature_offset,
                each.raw,
                each.hash,
                each.intrinsic_gas,
                each.floor_gas,
            )
            for each in transactions
            # The checks have bounded the chain id, and the tip by the max fee.
            if each.value < _INTEGER_END and each.max_fee_per_gas < _INTEGER_END and not each.authorization_list
        ]
    )
