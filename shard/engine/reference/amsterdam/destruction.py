"""SELFDESTRUCT under Amsterdam. It logs its transfer (EIP-7708), and burns nothing (EIP-8246)."""

from __future__ import annotations

from typing import Any

from eth.exceptions import Halt

from primitives.prices import Prices
from shard.engine.reference.amsterdam.transfer_logs import log_transfer


def self_destruct(frame: Any) -> None:
    """Give the contract's balance to the beneficiary, and end the frame. The fixed price is already paid."""
    state = frame.state
    prices: Prices = state.prices
    beneficiary = frame.stack_pop1_int().to_bytes(32)[12:]
    if not state.is_address_warm(beneficiary):
        state.mark_address_warm(beneficiary)
        frame.consume_gas(prices.cold_account, "SELFDESTRUCT")
    balance = state.get_balance(frame.here)
    if balance and state.account_is_empty(beneficiary):
        frame.consume_gas(prices.new_beneficiary, "SELFDESTRUCT")
        frame.pay_state_gas(prices.account_state)
    state.delta_balance(beneficiary, balance)
    state.delta_balance(frame.here, -balance)
    log_transfer(frame, frame.here, beneficiary, balance)
    frame.beneficiaries.append(beneficiary)
    if frame.here in frame.contracts_created:
        frame.accounts_to_delete.append(frame.here)
    raise Halt("SELFDESTRUCT")
