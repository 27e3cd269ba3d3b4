"""The account record of the state trie, and its RLP encoding."""

from __future__ import annotations

from functools import lru_cache

import msgspec
import rlp

from primitives.headers import EMPTY_CODE_HASH, EMPTY_TRIE_ROOT
from shard.transactions.rlp import decode_number, encode_list, encode_number, encode_text

DELEGATION_PREFIX = b"\xef\x01\x00"
DELEGATION_BYTES = 23
"""Length of an EIP-7702 delegation designator: the 3-byte prefix and an address."""
ACCOUNTS_DECODED_MAX = 256
"""Size of the cache of decoded accounts. Every block reads those of the system contracts several times."""
RECORD_BYTES_MAX = 110
"""Maximum size of an RLP-encoded account. Without a limit, a rollup fraud proof could contain a record that is very slow to parse."""


class Account(msgspec.Struct, frozen=True, gc=False):
    """An account record of the state trie. Its storage root does not reflect uncommitted storage writes."""

    nonce: int = 0
    balance: int = 0
    storage_root: bytes = EMPTY_TRIE_ROOT
    code_hash: bytes = EMPTY_CODE_HASH

    @property
    def is_empty(self) -> bool:
        """True if the account has no nonce, balance or code (EIP-161)."""
        return not self.nonce and not self.balance and self.code_hash == EMPTY_CODE_HASH

    def with_nonce(self, nonce: int) -> Account:
        return Account(nonce, self.balance, self.storage_root, self.code_hash)

    def with_balance(self, balance: int) -> Account:
        return Account(self.nonce, balance, self.storage_root, self.code_hash)

    def with_storage(self, storage_root: bytes) -> Account:
        return Account(self.nonce, self.balance, storage_root, self.code_hash)

    def with_code(self, code_hash: bytes) -> Account:
        return Account(self.nonce, self.balance, self.storage_root, code_hash)


EMPTY_ACCOUNT = Account()


def is_delegation(code: bytes) -> bool:
    """Return whether `code` is an EIP-7702 delegation designator."""
    return len(code) == DELEGATION_BYTES and code.startswith(DELEGATION_PREFIX)


def encode_account(account: Account) -> bytes:
    """Return the RLP encoding of an account for the state trie."""
    return encode_list(
        encode_number(account.nonce) + encode_number(account.balance) + encode_text(account.storage_root) + encode_text(account.code_hash)
    )


@lru_cache(ACCOUNTS_DECODED_MAX)
def decode_account(encoded: bytes) -> Account:
    """Decode an account from its RLP encoding in the state trie."""
    assert len(encoded) <= RECORD_BYTES_MAX, "no account"
    middle = 3 + max(encoded[2] - 0x80, 0) if len(encoded) > 2 else 0
    account = Account(decode_number(encoded[2:middle]), decode_number(encoded[middle:-66]), encoded[-65:-33], encoded[-32:])
    if account.nonce < 2**64 and account.balance < 2**256 and encode_account(account) == encoded:
        return account
    # Only a rollup's fraud proof can contain such a record.
    nonce, balance, storage_root, code_hash = rlp.decode(encoded)
    return Account(int.from_bytes(nonce, "big"), int.from_bytes(balance, "big"), storage_root, code_hash)
