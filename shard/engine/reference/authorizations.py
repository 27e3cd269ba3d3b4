"""Applies a transaction's EIP-7702 authorizations."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from shard.engine.reference.state import ShardState
from shard.engine.state.account import DELEGATION_PREFIX, is_delegation
from shard.transactions import Transaction, recover_authority

AUTHORIZATION_REFUND_GAS = 12_500
"""Gas refunded before Amsterdam for an authorization of an existing account: PER_EMPTY_ACCOUNT_COST - PER_AUTH_BASE_COST."""


def apply_prepaid_authorizations(state: ShardState, transaction: Transaction) -> int:
    """Apply the authorizations before Amsterdam, where the intrinsic gas assumes that each creates an account. Return the gas refund."""
    refund = 0
    for authority, delegate in _valid_authorizations(state, transaction):
        if state.accounts.account_exists(authority):
            refund += AUTHORIZATION_REFUND_GAS
        _delegate(state, authority, delegate)
    return refund


def apply_and_pay_authorizations(state: ShardState, transaction: Transaction, sender: bytes, frame: Any) -> None:
    """Apply the authorizations under Amsterdam, and charge `frame` for the state that each one changes. That may raise `OutOfGas`."""
    accounts = state.accounts
    prices = state.prices
    # The intrinsic gas covers the changes of these accounts.
    written = {sender, transaction.to} if transaction.value else {sender}
    have_delegated = set()
    for authority, delegate in _valid_authorizations(state, transaction):
        if not accounts.account_exists(authority):
            frame.pay_state_gas(prices.account_state)
        if authority not in written:
            frame.consume_gas(prices.authority_write, "authorization")
            written.add(authority)
        if accounts.get_code(authority):
            have_delegated.add(authority)
        if any(delegate) and authority not in have_delegated:
            frame.pay_state_gas(prices.delegation_state)
        _delegate(state, authority, delegate)


def _valid_authorizations(state: ShardState, transaction: Transaction) -> Iterator[tuple[bytes, bytes]]:
    """Yield the signer and the delegate of each valid authorization. The caller applies one before the next is checked."""
    accounts = state.accounts
    for authorization in transaction.authorization_list:
        if authorization.chain_id not in (0, state.execution_context.chain_id):
            continue
        authority = recover_authority(authorization)
        if authority is None:
            continue
        accounts.mark_address_warm(authority)
        code = accounts.get_code(authority)
        if (not code or is_delegation(code)) and accounts.get_nonce(authority) == authorization.nonce:
            yield authority, authorization.address


def _delegate(state: ShardState, authority: bytes, delegate: bytes) -> None:
    if any(delegate):
        state.accounts.set_code(authority, DELEGATION_PREFIX + delegate)
    else:
        state.accounts.delete_code(authority)
    state.accounts.increment_nonce(authority)
