"""User transactions: decoding, sender recovery and validation.

A transaction passes `decode_transaction`, `check_stateless`, `recover_sender`, `check_for_fork` and `check_against_account`, in that order.
The pool, block building and block import share these checks, so they agree on validity. Only the canonical encoding is accepted.
"""

from shard.transactions.checks import check_against_account, check_stateless, stateless_check_of
from shard.transactions.decoding import decode_transaction, read_transaction
from shard.transactions.encoding import encode_impersonated
from shard.transactions.model import Authorization, Signature, Transaction
from shard.transactions.signatures import recover_authority, recover_sender, signing_hash, unsigned
from shard.views import AccessList

__all__ = [
    "AccessList",
    "Authorization",
    "Signature",
    "Transaction",
    "check_against_account",
    "check_stateless",
    "decode_transaction",
    "encode_impersonated",
    "read_transaction",
    "recover_authority",
    "recover_sender",
    "signing_hash",
    "stateless_check_of",
    "unsigned",
]
