"""Deliberately broken receipt rules, which show that the state machine can fail: `make receipts-broken`."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from functools import partial
from typing import Any

import msgspec

from consensus.beacon import crosslinks
from primitives.receipts import ReceiptKind
from shard import callbacks, system
from shard.engine.reference import delivery, moving, results
from shard.engine.state.accounts import Accounts
from shard.executor.building import builder
from shard.moving.stubs import encode_stub
from shardnet.simulator.storage import CrashingDatabase
from tests.simulation.mutations import choose_again, replaced
from tests.simulation.receipt_machine import run_steps

STEPS_MAX = 3_000
PROGRAM_STEPS = 25


@dataclass(frozen=True)
class Broken:
    """One broken rule."""

    rule: str
    how: Callable[[], AbstractContextManager[Any]]


def reread(taken: Any, available: Any) -> Any:
    """Return the available receipts, including again the newest one already delivered."""
    return {
        source: tuple(dataclasses.replace(receipt, nonce=receipt.nonce - 1) for receipt in held[:1]) + tuple(held)
        if taken[source].count
        else held
        for source, held in available.items()
    }


def deliver_again(height: int, taken: Any, recorded: Any, available: Any, *rest: Any) -> Any:
    return choose_again(height, taken, recorded, reread(taken, available), *rest)


def deliver_backwards(*rest: Any) -> Any:
    chosen, missing = plain_choose(*rest)
    return tuple(reversed(chosen)), missing


plain_choose = builder.choose_inbound


def no_refund(state: Any, receipt: Any, amount: int, *rest: Any, **named: Any) -> Any:
    return () if receipt.kind == ReceiptKind.CALL else plain_back(state, receipt, amount, *rest, **named)


def no_result(state: Any, receipt: Any, amount: int, *rest: Any, **named: Any) -> Any:
    """Refund as for a plain call: send a credit instead of a result."""
    return plain_back(state, dataclasses.replace(receipt, kind=ReceiptKind.CREDIT), amount, *rest, **named)


plain_back = delivery._send_back


def keep_escrow(state: Any, receipt: Any, parameters: Any, cover: Any) -> Any:
    held = state.accounts.get_balance(results.OUTBOX)
    delivered = plain_result(state, receipt, parameters, cover)
    state.accounts.set_balance(results.OUTBOX, held)
    return delivered


plain_result = results.deliver_result


def book_overdrawn(state: Any, shard: int, new: Any) -> Any:
    """Like `crosslinks._book`, but without checking that the shard holds what it spends."""

    def lent(state: Any, wei: int) -> Any:
        record = dataclasses.replace(state.shards[shard], supply=state.shards[shard].supply + wei)
        return dataclasses.replace(state, shards=(*state.shards[:shard], record, *state.shards[shard + 1 :]))

    return lent(plain_book(lent(state, 10**40), shard, new), -(10**40))


plain_book = crosslinks._book


def working(name: str, change: Callable[..., Any]) -> Callable[[], AbstractContextManager[Any]]:
    """Wrap one of the engine's handlers for Mover. `change` receives the original handler as its first argument."""
    works = {
        selector: (called, kinds, partial(change, work) if called == name else work)
        for selector, (called, kinds, work) in moving._HANDLERS.items()
    }
    return replaced(moving, "_HANDLERS", works)


def keep_coins(close: Any, computation: Any, accounts: Any, address: bytes, target: int) -> Any:
    held = accounts.get_balance(address)
    carried = close(computation, accounts, address, target)
    accounts.set_balance(address, held)
    return carried


def sign_anywhere(_: Any, computation: Any, accounts: Any, address: bytes, error: bytes, shard: int) -> bytes:
    accounts.delete_storage(address)
    accounts.set_code(address, encode_stub(error, shard))
    return (1).to_bytes(32, "big")


def open_blindly(_: Any, computation: Any, accounts: Any, address: bytes, *record: Any) -> bytes:
    accounts.install(address, *record)
    return b""


def open_anew(right: Any, computation: Any, accounts: Any, address: bytes, nonce: int, *rest: Any) -> Any:
    return right(computation, accounts, address, 1, *rest)


def keep_group(state: Any, receipt: Any, parameters: Any, shard: int) -> Any:
    """Keep a refused group and its coins on the target shard, instead of returning them."""
    before = state.accounts.snapshot()
    delivered = plain_tell(state, receipt, parameters, shard)
    if delivered.success:
        return delivered
    state.accounts.revert(before)
    delivery.messages.mint(state, delivery.MOVER, receipt.amount)
    return msgspec.structs.replace(delivered, logs=())


plain_tell = delivery._deliver_to_mover


def lose_all(self: Any, items: Any, sync: bool) -> None:
    plain_write(self, items, False)


plain_write = CrashingDatabase.write_batch

BROKEN = {
    "cursor not checked": Broken("a receipt is delivered once", replaced(builder, "choose_inbound", deliver_again)),
    "order of a channel turned": Broken("a channel's receipts come in order", replaced(builder, "choose_inbound", deliver_backwards)),
    "refund forgotten": Broken("a failed call is paid back", replaced(delivery, "_send_back", no_refund)),
    "result forgotten": Broken("each call with a callback has one result", replaced(delivery, "_send_back", no_result)),
    "escrow kept": Broken("what is paid for a callback is spent once", replaced(delivery, "deliver_result", keep_escrow)),
    "another record of a failed callback": Broken(
        "a callback runs or leaves its record",
        replaced(callbacks, "failed_words", lambda outcome: {callbacks._slot(outcome.call_id) + 1: 1}),
    ),
    "callback not closed": Broken("a callback comes once", replaced(callbacks, "closed_words", lambda call_id: {})),
    "nothing synced": Broken("what is final is on disk", replaced(CrashingDatabase, "write_batch", lose_all)),
    "containment off": Broken("no shard spends more than it holds", replaced(crosslinks, "_book", book_overdrawn)),
    "answers not counted": Broken("a contract leaves once its answers have come", replaced(callbacks, "result_count_words", lambda *_: {})),
    "coins stay and leave": Broken("a contract's coins leave with it", working("close", keep_coins)),
    "address not looked at": Broken("nothing takes the place of a contract", working("sign", sign_anywhere)),
    "opened without its storage": Broken("a contract opens where its whole storage is", working("open", open_blindly)),
    "nonce forgotten": Broken("a contract's nonce moves along", working("open", open_anew)),
    "storage of the block before": Broken(
        "a contract leaves as it is", replaced(Accounts, "storage_root", lambda self, address: self.get(address).storage_root)
    ),
    "group kept": Broken("a group that cannot arrive comes back", replaced(delivery, "_deliver_to_mover", keep_group)),
    "change not counted": Broken("a callee's change joins the refund", replaced(Accounts, "note_payment", lambda *_: None)),
    "alias's coins for the refund address": Broken(
        "an alias's coins go to its owner", replaced(system, "alias_receipt", system.refund_receipt)
    ),
    "missing code not noticed": Broken("coins for a missing contract return", replaced(delivery.messages, "lacks_code", lambda *_: False)),
    "supply not booked": Broken(
        "the beacon chain knows what every shard holds", replaced(crosslinks, "_book", lambda state, shard, new: state)
    ),
}


def caught(name: str, steps_max: int = STEPS_MAX, seed: int = 1) -> str | None:
    """Return the failure that the state machine finds under a broken rule, or None."""
    with BROKEN[name].how():
        try:
            run_steps(steps_max, seed, program=PROGRAM_STEPS)
        except Exception as error:
            return f"{type(error).__name__}: {error}".splitlines()[0][:90]
        except BaseExceptionGroup as group:
            return f"{type(group.exceptions[0]).__name__}: {group.exceptions[0]}".splitlines()[0][:90]
    return None


def print_table() -> int:
    """Print the table, and return the number of undetected broken rules."""
    print("| broken | rule | what was found |\n|---|---|---|")
    missed = 0
    for name, broken in BROKEN.items():
        found = caught(name)
        missed += found is None
        print(f"| {name} | {broken.rule} | {found or f'nothing in {STEPS_MAX} steps'} |", flush=True)
    return missed


if __name__ == "__main__":
    raise SystemExit(1 if print_table() else 0)
