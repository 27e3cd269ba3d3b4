"""Decides which transactions a sequencer accepts: they must fit in a rollup block, and pay the cost of posting them to the shard."""

from __future__ import annotations

from primitives.errors import InvalidTransaction, TransactionReason
from shard.rollup.replay import READ_BYTES_MAX
from shard.rollup.rules import BLOCK_BYTES_MAX
from shard.transactions import Transaction
from shard.transactions.model import TRANSACTION_GAS, intrinsic_gas_of
from shard.views import CallRequest, big

TRANSACTION_BYTES_MAX = BLOCK_BYTES_MAX - 40
"""Size limit of a signed transaction. A posted block needs up to 40 bytes for its timestamp, coinbase and RLP prefixes."""
BATCH_GAS = 300_000
"""Approximate gas of posting and settling a batch, apart from its transactions' bytes."""
ENVELOPE_BYTES = 160
"""Allowance for a transaction's signature and fixed fields, which a call request does not have yet."""
ADDRESS_BYTES = 27
"""Largest encoded size of an address in an access list."""
KEY_BYTES = 33
"""Largest encoded size of a storage key in an access list."""
AUTHORIZATION_BYTES = 105
"""Largest encoded size of an EIP-7702 authorization."""
READS_TOO_MUCH = f"it reads over {READ_BYTES_MAX} bytes of state, more than a shard can replay: split it into smaller transactions"


def require_size(size: int) -> None:
    """Raise InvalidTransaction if a transaction of `size` bytes is too large for a rollup block."""
    if size > TRANSACTION_BYTES_MAX:
        message = f"oversized data: transaction size {size}, limit {TRANSACTION_BYTES_MAX} on a rollup: send less data"
        raise InvalidTransaction(TransactionReason.TOO_LARGE, message, size=size, limit=TRANSACTION_BYTES_MAX)


def signed_size(request: CallRequest) -> int:
    """Estimate the size in bytes of this call as a signed transaction."""
    listed = sum(ADDRESS_BYTES + KEY_BYTES * len(keys) for _, keys in request.access_list)
    return ENVELOPE_BYTES + len(request.data) + listed + AUTHORIZATION_BYTES * len(request.authorizations)


def call_of(transaction: Transaction, sender: bytes) -> CallRequest:
    """Convert a transaction to a call request for simulation, leaving out its fees and its EIP-7702 authorizations."""
    return CallRequest(
        sender=sender,
        to=transaction.to,
        gas=transaction.gas_limit,
        gas_price=big(0),
        value=big(transaction.value),
        data=transaction.data,
        access_list=transaction.access_list,
    )


def calldata_gas(data: bytes) -> int:
    """Return the gas that it costs to post these bytes to the shard as calldata."""
    return intrinsic_gas_of(data, False, (), 0)[1] - TRANSACTION_GAS


def charged_gas(transaction: Transaction) -> int:
    """Return the least gas that a transaction can be charged, assuming the largest refund that EIP-3529 allows."""
    return max(transaction.floor_gas, transaction.intrinsic_gas * 4 // 5)


def price_needed(transaction: Transaction, posting_price: int, batch_gas: int) -> int:
    """Return the lowest rollup gas price at which a transaction pays for being posted to the shard.

    Posting costs the transaction's calldata gas plus `batch_gas`, at the shard's gas price `posting_price`. Prices are in wei per gas.
    """
    charged = charged_gas(transaction)
    return -(-(min(calldata_gas(transaction.raw), charged) + batch_gas) * posting_price // charged)


def price_sufficient(posting_price: int, batch_gas: int) -> int:
    """Return a rollup gas price at which any transaction pays for being posted to the shard. See `price_needed` for the arguments."""
    return -(-(TRANSACTION_GAS + batch_gas) * posting_price // TRANSACTION_GAS)


def pays_for_posting(transaction: Transaction, base_fee: int, posting_price: int, batch_gas: int) -> bool:
    """Return whether a transaction's gas price, at this base fee, covers the cost of posting the transaction to the shard."""
    return base_fee + transaction.effective_tip(base_fee) >= price_needed(transaction, posting_price, batch_gas)


def require_price(transaction: Transaction, base_fee: int, posting_price: int, batch_gas: int) -> None:
    """Raise InvalidTransaction unless a transaction's gas price covers the cost of posting the transaction to the shard."""
    if not pays_for_posting(transaction, base_fee, posting_price, batch_gas):
        needed = price_needed(transaction, posting_price, batch_gas)
        posting_cost = f"{needed} wei per gas is needed to cover posting it to the shard: use the price from eth_gasPrice"
        raise InvalidTransaction(TransactionReason.UNDERPRICED, f"transaction underpriced: {posting_cost}", price=needed)
