"""Reads Outbox's limits and its counter of a block's messages. The reads leave no trace, because only a block's proposer makes them."""

from __future__ import annotations

from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.engine.state.accounts import Accounts
from shard.outbox import NO_SPACE, Space

_LIMITS = OUTBOX_CONTRACT.slots["limits"]
_THIS_BLOCK = OUTBOX_CONTRACT.slots["this_block"]
_MASK64 = 2**64 - 1


def read_limit(accounts: Accounts) -> Space:
    """Return the capacity of a block."""
    word = accounts.peek_storage(OUTBOX).get(_LIMITS)
    return Space(word & _MASK64, word >> 64 & _MASK64)


def read_used(accounts: Accounts, block_number: int) -> Space:
    """Return the capacity that the current block has used."""
    word = accounts.peek_storage(OUTBOX).get(_THIS_BLOCK)
    return Space(word >> 64 & _MASK64, word >> 128) if word & _MASK64 == block_number else NO_SPACE


def clear_used(accounts: Accounts, block_number: int) -> None:
    """Make Outbox act as if the current block had sent nothing. No real block may keep this change."""
    if read_used(accounts, block_number):
        accounts.set_storage(OUTBOX, _THIS_BLOCK, block_number)
