"""The `Transaction` type and the calculation of intrinsic gas."""

from __future__ import annotations

import msgspec

from shard.views import AccessList

SECP256K1_ORDER = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
NONCE_MAX = 2**64 - 2
"""Highest nonce a transaction may carry (EIP-2681)."""
REPLAY_PROTECTED_V = 35
"""Constant that EIP-155 adds to the signature field v of a type 0 transaction: v = 35 + 2 * chain id + y parity."""
TRANSACTION_GAS = 21_000
CREATION_GAS = 32_000
ZERO_BYTE_TOKENS = 1
NONZERO_BYTE_TOKENS = 4
TOKEN_GAS = 4
"""Gas per call data token. A zero byte is one token (4 gas), and any other byte is four tokens (16 gas), as in EIP-2028."""
FLOOR_TOKEN_GAS = 10
"""Gas per call data token in the EIP-7623 floor. A transaction pays at least this floor, however little it executes."""
INIT_CODE_WORD_GAS = 2
INIT_CODE_BYTES_MAX = 49_152
"""Size limit of a contract's init code (EIP-3860)."""
ACCESS_ADDRESS_GAS = 2_400
ACCESS_KEY_GAS = 1_900
AUTHORIZATION_GAS = 25_000
"""Gas per authorization: PER_EMPTY_ACCOUNT_COST of EIP-7702."""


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
    """Gas charged before the first instruction runs."""
    floor_gas: int
    """Minimum gas charged for the transaction (EIP-7623)."""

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


def intrinsic_gas_of(data: bytes, is_creation: bool, access_list: AccessList, authorizations: int) -> tuple[int, int]:
    """Return a transaction's intrinsic gas and its calldata floor (EIP-2028, EIP-2930, EIP-3860, EIP-7702, EIP-7623)."""
    zeros = data.count(0)
    tokens = zeros * ZERO_BYTE_TOKENS + (len(data) - zeros) * NONZERO_BYTE_TOKENS
    gas = TRANSACTION_GAS + tokens * TOKEN_GAS + authorizations * AUTHORIZATION_GAS
    if is_creation:
        gas += CREATION_GAS + (len(data) + 31) // 32 * INIT_CODE_WORD_GAS
    for _, keys in access_list:
        gas += ACCESS_ADDRESS_GAS + len(keys) * ACCESS_KEY_GAS
    return gas, TRANSACTION_GAS + tokens * FLOOR_TOKEN_GAS
