"""The `Transaction` type and the calculation of intrinsic gas."""

from __future__ import annotations

import msgspec

from primitives.prices import PRAGUE_PRICES, Prices
from shard.views import AccessList

SECP256K1_ORDER = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
NONCE_MAX = 2**64 - 2
"""Highest nonce a transaction may carry (EIP-2681)."""
REPLAY_PROTECTED_V = 35
"""Constant that EIP-155 adds to the signature field v of a type 0 transaction: v = 35 + 2 * chain id + y parity."""
TRANSACTION_GAS = PRAGUE_PRICES.transaction
"""Intrinsic gas of a transfer to another account, in every fork. Under Amsterdam, a new account also costs state gas."""


class Signature(msgspec.Struct, frozen=True, gc=False):
    """A recoverable secp256k1 signature."""

    y_parity: int
    """Parity of the y coordinate: 0 or 1. An EIP-7702 authorization may carry any byte here, and is then skipped as invalid."""
    r: int
    s: int

    @property
    def encoded(self) -> bytes:
        """The 65 bytes that `primitives.secp256k1.recover` takes: r, s and the parity."""
        return self.r.to_bytes(32, "big") + self.s.to_bytes(32, "big") + bytes((self.y_parity,))


class Authorization(msgspec.Struct, frozen=True, gc=False):
    """A signed delegation of an account to code (EIP-7702). Execution skips an invalid one, and the transaction stays valid."""

    chain_id: int
    """Chain on which the authorization is valid, or 0 for every chain."""
    address: bytes
    """Address of the contract whose code the signer delegates to."""
    nonce: int
    signature: Signature


class Transaction(msgspec.Struct, frozen=True, gc=False):
    """A decoded user transaction of type 0, 1, 2 or 4, with all fields within bounds. `decode_transaction` creates it."""

    type: int
    chain_id: int | None
    """Chain id that was signed. None for a pre-EIP-155 transaction, which needs `Rules.presigned` or `Rules.allows_no_chain_id`."""
    nonce: int
    gas_limit: int
    max_fee_per_gas: int
    """Max fee in wei per gas. For types 0 and 1 it is the gas price."""
    max_priority_fee_per_gas: int
    """Tip in wei per gas. For types 0 and 1 it is the gas price."""
    to: bytes | None
    """The recipient, or None to create a contract."""
    value: int
    """Amount transferred, in wei."""
    data: bytes
    access_list: AccessList
    authorization_list: tuple[Authorization, ...]
    signature: Signature
    signature_offset: int
    """Byte offset in the encoded transaction (`raw`) where the signature fields start."""
    raw: bytes
    """Signed bytes as received (EIP-2718)."""
    hash: bytes
    intrinsic_gas: int
    """Gas charged before the first instruction runs, under Prague and Osaka. `intrinsic_gas_at` serves every fork."""
    floor_gas: int
    """Minimum gas charged for the transaction under Prague and Osaka (EIP-7623)."""

    @property
    def is_impersonated(self) -> bool:
        """True if the transaction is unsigned, which only development chains accept. The signature's `r` then holds the sender."""
        return self.signature.s == 0

    @property
    def cost(self) -> int:
        """The balance in wei that the sender needs: gas limit x max fee + value."""
        return self.gas_limit * self.max_fee_per_gas + self.value

    def effective_tip(self, base_fee: int) -> int:
        """Return the wei per gas that the proposer receives at `base_fee` (EIP-1559). It is negative if the max fee is too low."""
        return min(self.max_priority_fee_per_gas, self.max_fee_per_gas - base_fee)

    def intrinsic_gas_at(self, prices: Prices, sender: bytes) -> tuple[int, int]:
        """Return the intrinsic gas and the call data floor at a fork's prices."""
        if not prices.has_state_gas:
            return self.intrinsic_gas, self.floor_gas
        gas, floor = intrinsic_gas_of(self.data, self.to is None, self.access_list, len(self.authorization_list), prices)
        if self.to is None:
            return gas, floor + prices.create
        # A transaction to its own sender reads and changes no other account (EIP-2780).
        recipient = 0 if self.to == sender else prices.recipient + (prices.transaction_value if self.value else 0)
        return gas + recipient, floor + recipient


def intrinsic_gas_of(
    data: bytes, is_creation: bool, access_list: AccessList, authorizations: int, prices: Prices = PRAGUE_PRICES
) -> tuple[int, int]:
    """Return a transaction's intrinsic gas and its call data floor (EIP-2028, EIP-2930, EIP-3860, EIP-7702, EIP-7623, EIP-7981).

    This is complete for Prague, Osaka, deliveries and rollups. Amsterdam's price of the recipient is in `Transaction.intrinsic_gas_at`.
    """
    zeros = data.count(0)
    others = len(data) - zeros
    gas = prices.transaction + zeros * prices.zero_byte + others * prices.nonzero_byte + authorizations * prices.authorization
    floor = prices.transaction + zeros * prices.floor_zero_byte + others * prices.floor_nonzero_byte
    if is_creation:
        gas += prices.create + (len(data) + 31) // 32 * prices.init_code_word
    for address, keys in access_list:
        for_bytes = (len(address) + 32 * len(keys)) * prices.listed_byte
        gas += prices.listed_address + len(keys) * prices.listed_slot + for_bytes
        floor += for_bytes
    return gas, floor
