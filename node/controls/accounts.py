"""Reads and checks that precede a developer's account edits."""

from __future__ import annotations

from collections.abc import Sequence

import trio

from node.backend.interface import ShardBackend
from node.executors.requests.reads import Account
from primitives.errors import ControlReason, InvalidControl
from primitives.headers import EMPTY_CODE_HASH
from primitives.rules import Rules
from shard.contracts import DEVELOPER
from shard.operations import Operation, OperationKind, operation_error
from shard.views import AccountView, small

CHECKS_PER_TURN = 256
"""Number of edits of a state dump that are checked between two turns of the event loop."""


async def latest_account(backend: ShardBackend, address: bytes) -> AccountView:
    """Return the state of an account at the shard's newest block."""
    account = await backend.request(Account("latest", address))
    assert account is not None, "the newest block has a state"
    return account


async def removes_absent_code(backend: ShardBackend, operation: Operation) -> bool:
    """Return whether an operation removes the code of an account that has none. A state dump has one for each plain account."""
    if operation.kind is not OperationKind.CODE or operation.code:
        return False
    return (await latest_account(backend, operation.address)).code_hash == EMPTY_CODE_HASH


async def check_dump(backend: ShardBackend, operations: Sequence[Operation], rules: Rules, reserve_wei: int = 0) -> None:
    """Raise InvalidControl if a state dump has a value out of range. A dump is loaded in batches, so a later refusal would leave a part.

    `reserve_wei` is the part of the developer account's balance that cannot pay for the dump's balances.
    """
    bank = max(0, small((await latest_account(backend, DEVELOPER)).balance) - reserve_wei)
    # The present balances matter only if the bank cannot pay for the new ones in full.
    is_tight = sum(each.value for each in operations if each.kind is OperationKind.BALANCE) > bank
    for index, operation in enumerate(operations):
        if not index % CHECKS_PER_TURN:
            await trio.lowlevel.checkpoint()
        is_balance = operation.kind is OperationKind.BALANCE
        balance = small((await latest_account(backend, operation.address)).balance) if is_balance and is_tight else 0
        if error := operation_error(operation, nonce=0, balance=balance, is_empty=False, bank=bank, rules=rules):
            raise InvalidControl(ControlReason.IMPOSSIBLE, error)
        if is_balance:
            bank += balance - operation.value
