"""Validity rules of transactions, with geth's error messages (docs/reference/json-rpc.md#errors).

py-evm accepts some invalid transactions. So the pool, block building and block import first run `check_stateless`,
`check_for_fork` and `check_against_account` on every transaction.
Source: EIP-155, EIP-1559, EIP-3607, EIP-3860, EIP-7623, EIP-7702.
"""

from __future__ import annotations

from collections.abc import Callable

from primitives.errors import InvalidTransaction, TransactionReason
from primitives.forks import ChainConfig, Fork
from primitives.parameters import Parameters
from primitives.prices import Prices
from shard.transactions.model import Transaction


def check_stateless(
    transaction: Transaction,
    *,
    chain_id: int,
    chain_id_base: int,
    shard_count: int,
    block_gas_limit: int,
    presigned: frozenset[bytes] = frozenset(),
    allows_no_chain_id: bool = False,
) -> None:
    """Check the rules that depend on no account, base fee or hard fork.

    Args:
        transaction: a decoded transaction, whose field bounds and size are already checked.
        chain_id: chain id of the shard that it was sent to.
        chain_id_base: chain id of shard 0. With `shard_count`, it lets the error name the shard that the user signed for.
        shard_count: number of shards in the network.
        block_gas_limit: gas limit of a block.
        presigned: hashes of transactions that need no chain id (`primitives.rules`).
        allows_no_chain_id: whether every transaction may lack a chain id. A wrong one is still rejected.

    Raises:
        InvalidTransaction: WRONG_CHAIN_ID, GAS_LIMIT, TIP_ABOVE_FEE, FEE_OVERFLOW or AUTHORIZATION_LIST.
    """
    if transaction.chain_id != chain_id and transaction.hash not in presigned and not (allows_no_chain_id and transaction.chain_id is None):
        raise _wrong_chain(transaction, chain_id, chain_id_base, shard_count)
    if transaction.gas_limit > block_gas_limit:
        raise InvalidTransaction(TransactionReason.GAS_LIMIT, "exceeds block gas limit", gas=transaction.gas_limit, limit=block_gas_limit)
    fee = transaction.max_fee_per_gas
    check_tip(transaction.max_priority_fee_per_gas, fee)
    # Adding the value may still exceed 256 bits. No balance covers that, so it fails as insufficient funds.
    if transaction.gas_limit * fee >= 2**256:
        raise InvalidTransaction(TransactionReason.FEE_OVERFLOW, "gas limit * max fee per gas exceeds 256 bits")
    check_creation(transaction.to, may_delegate=transaction.type == 4)
    if transaction.type == 4 and not transaction.authorization_list:
        raise InvalidTransaction(TransactionReason.AUTHORIZATION_LIST, "EIP-7702 transaction with empty auth list")


def stateless_check_of(parameters: Parameters, shard: int) -> Callable[[Transaction], None]:
    """Return `check_stateless` with the arguments of one shard. The executor relies on admission having run the same check."""
    chain_id = parameters.chain_id(shard)
    chain_id_base = parameters.chain_id_base
    shard_count = parameters.shard_count
    gas_limit_max = parameters.gas_limit_max
    rules = parameters.rules
    return lambda transaction: check_stateless(
        transaction,
        chain_id=chain_id,
        chain_id_base=chain_id_base,
        shard_count=shard_count,
        block_gas_limit=gas_limit_max,
        presigned=rules.presigned,
        allows_no_chain_id=rules.allows_no_chain_id,
    )


def _wrong_chain(transaction: Transaction, want: int, base: int, shard_count: int) -> InvalidTransaction:
    have = transaction.chain_id
    if have is None:
        otherwise = ", or, if it is a presigned deployment, put its contract into a new network's genesis with --alloc"
        return InvalidTransaction(
            TransactionReason.WRONG_CHAIN_ID,
            "only replay-protected (EIP-155) transactions allowed: this one names no chain id and could be repeated on every shard; "
            f"sign it for chain id {want}{'' if transaction.to else otherwise}",
            want=want,
        )
    message = f"invalid chain id for signer: have {have} want {want}"
    if base <= have < base + shard_count:
        message += f" (chain id {have} is shard {have - base} of this network: send it there, or sign it for chain id {want})"
    elif have == base + shard_count:
        message += f" (chain id {have} is the beacon chain of this network, which takes no transactions: sign it for chain id {want})"
    return InvalidTransaction(TransactionReason.WRONG_CHAIN_ID, message, have=have, want=want)


def check_tip(tip: int, fee: int) -> None:
    """Raise `InvalidTransaction` (TIP_ABOVE_FEE) if a max priority fee exceeds the max fee, both in wei per gas."""
    if tip > fee:
        raise InvalidTransaction(
            TransactionReason.TIP_ABOVE_FEE,
            f"max priority fee per gas higher than max fee per gas: maxPriorityFeePerGas: {tip}, maxFeePerGas: {fee}",
            max_priority_fee_per_gas=tip,
            max_fee_per_gas=fee,
        )


def check_creation(to: bytes | None, *, may_delegate: bool) -> None:
    """Raise `InvalidTransaction` (AUTHORIZATION_LIST) for a creation that has `may_delegate` set, as an EIP-7702 transaction does."""
    if to is None and may_delegate:
        raise InvalidTransaction(TransactionReason.AUTHORIZATION_LIST, "EIP-7702 transaction cannot be used to create contract")


def check_for_fork(transaction: Transaction, sender: bytes, chain: ChainConfig, fork: Fork) -> None:
    """Check the rules that differ between hard forks. A pooled transaction can begin or cease to meet them when the fork changes.

    Raises:
        InvalidTransaction: INIT_CODE_SIZE, INTRINSIC_GAS or GAS_CAP.
    """
    needed = check_prices(transaction, sender, fork.prices)
    _check_gas_cap(transaction.gas_limit, chain.transaction_gas_max(fork))
    _check_gas_cap(needed, chain.execution_gas_max(fork))


def check_prices(transaction: Transaction, sender: bytes, prices: Prices) -> int:
    """Check the size of any init code, and that the gas limit covers the intrinsic gas and the EIP-7623 floor. Return the larger.

    Raises:
        InvalidTransaction: INIT_CODE_SIZE or INTRINSIC_GAS.
    """
    check_init_code_size(transaction.to, transaction.data, prices)
    needed = max(transaction.intrinsic_gas_at(prices, sender))
    if transaction.gas_limit < needed:
        raise InvalidTransaction(
            TransactionReason.INTRINSIC_GAS,
            f"intrinsic gas too low: gas {transaction.gas_limit}, minimum needed {needed}",
            gas=transaction.gas_limit,
            needed=needed,
        )
    return needed


def check_init_code_size(to: bytes | None, data: bytes, prices: Prices) -> None:
    """Raise `InvalidTransaction` (INIT_CODE_SIZE) if `to` is None and `data` is too large for init code."""
    if to is None and len(data) > prices.init_code_bytes_max:
        raise InvalidTransaction(
            TransactionReason.INIT_CODE_SIZE,
            f"max initcode size exceeded: code size {len(data)}, limit {prices.init_code_bytes_max}",
            size=len(data),
            limit=prices.init_code_bytes_max,
        )


def _check_gas_cap(gas: int, gas_max: int) -> None:
    if gas > gas_max:
        raise InvalidTransaction(
            TransactionReason.GAS_CAP,
            f"transaction gas limit too high (cap: {gas_max}, tx: {gas}): lower it, or split the transaction",
            gas=gas,
            limit=gas_max,
        )


def check_fee(fee: int, base_fee: int) -> None:
    """Check that a max fee covers a block's base fee, both in wei per gas.

    Raises:
        InvalidTransaction: FEE_BELOW_BASE.
    """
    if fee < base_fee:
        raise InvalidTransaction(
            TransactionReason.FEE_BELOW_BASE,
            f"max fee per gas less than block base fee: maxFeePerGas: {fee}, baseFee: {base_fee}",
            max_fee_per_gas=fee,
            base_fee=base_fee,
        )


def check_funds(transaction: Transaction, balance: int) -> None:
    """Check that a balance in wei covers the transaction's maximum cost.

    Raises:
        InvalidTransaction: INSUFFICIENT_FUNDS.
    """
    if transaction.cost > balance:
        raise insufficient_funds(transaction, balance)


def check_against_account(
    transaction: Transaction,
    *,
    nonce: int,
    balance: int,
    sender_has_code: bool,
    base_fee: int,
    allow_nonce_gap: bool = False,
    allow_fee_below_base: bool = False,
) -> None:
    """Check a transaction against its sender's account and a block's base fee.

    Args:
        transaction: one that has passed `check_stateless`.
        nonce: the sender's next nonce.
        balance: the sender's balance in wei.
        sender_has_code: whether the sender has code other than an EIP-7702 delegation.
        base_fee: base fee of the block that would include it, in wei per gas.
        allow_nonce_gap: accept a nonce above the next one. The pool does; a block does not.
        allow_fee_below_base: accept a max fee below the base fee. The pool does; a block does not.

    Raises:
        InvalidTransaction: NONCE_TOO_LOW, NONCE_TOO_HIGH, SENDER_HAS_CODE, FEE_BELOW_BASE or INSUFFICIENT_FUNDS.
    """
    check_nonce(transaction, nonce, allow_gap=allow_nonce_gap)
    if sender_has_code:
        raise InvalidTransaction(TransactionReason.SENDER_HAS_CODE, "sender not an eoa: the account holds a contract (EIP-3607)")
    if not allow_fee_below_base:
        check_fee(transaction.max_fee_per_gas, base_fee)
    check_funds(transaction, balance)


def check_nonce(transaction: Transaction, nonce: int, *, allow_gap: bool = False) -> None:
    """Check a transaction's nonce against the sender's next `nonce`. Raise `InvalidTransaction` (NONCE_TOO_LOW or NONCE_TOO_HIGH)."""
    if transaction.nonce < nonce:
        raise nonce_too_low(transaction, nonce)
    if transaction.nonce > nonce and not allow_gap:
        raise InvalidTransaction(
            TransactionReason.NONCE_TOO_HIGH,
            f"nonce too high: next nonce {nonce}, tx nonce {transaction.nonce}",
            next_nonce=nonce,
            nonce=transaction.nonce,
        )


def nonce_too_low(transaction: Transaction, nonce: int) -> InvalidTransaction:
    """Return the error for a transaction whose nonce has already been used."""
    return InvalidTransaction(
        TransactionReason.NONCE_TOO_LOW,
        f"nonce too low: next nonce {nonce}, tx nonce {transaction.nonce}",
        next_nonce=nonce,
        nonce=transaction.nonce,
    )


def insufficient_funds(transaction: Transaction, balance: int) -> InvalidTransaction:
    """Return the error for a balance below the transaction's maximum cost."""
    cost = transaction.cost
    return InvalidTransaction(
        TransactionReason.INSUFFICIENT_FUNDS,
        f"insufficient funds for gas * price + value: balance {balance}, tx cost {cost}, overshot {cost - balance}",
        balance=balance,
        cost=cost,
        overshot=cost - balance,
    )
