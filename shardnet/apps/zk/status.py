"""Describes a zk rollup and its accounts, from the shard's data alone."""

from __future__ import annotations

from shardnet.apps.settling import show_duration
from shardnet.apps.zk.contract import ZkContract
from shardnet.apps.zk.replica import Replica
from shardnet.apps.zk.rules.versions import VOIDED_NONCES
from shardnet.client.format import coins_text, counted

KEEPS_SIGNATURES = (
    "this rollup has the circuit of shardnet 0.3.0, in which a forced withdrawal does not void signatures: "
    "a dishonest operator could pay an unposted operation from an account's later coins, so prefer a new rollup"
)


def describe_deadline(seconds: int) -> str:
    """Return a message that says how soon users may freeze the rollup, given the seconds left until then."""
    return "zk exit can freeze the rollup " + (f"in {show_duration(seconds)}" if seconds else "now")


def describe(contract: ZkContract, owner: str | None) -> tuple[dict[str, object], list[str]]:
    """Return the rollup's status as JSON and as lines of text. With `owner`, include that address's account."""
    state = contract.state()
    coins = contract.coins()
    operator = contract.view("OPERATOR").lower()
    slots = contract.view("SLOTS")
    waiting = state.queued - state.taken
    exit_seconds = contract.view("EXIT_SECONDS")
    seconds = None if state.is_frozen else contract.seconds_to_freeze(state)
    found: dict[str, object] = {
        "operator": operator,
        "slots": slots,
        "batches": state.batches,
        "accounts": state.accounts,
        "waiting": waiting,
        "frozen": state.is_frozen,
        "exitSeconds": exit_seconds,
        "secondsToFreeze": seconds,
        "coins": coins,
    }
    lines = [
        f"operator {operator}, {counted(state.batches, 'batches')} of {counted(slots, 'slots')}, exit after {show_duration(exit_seconds)}",
        f"{counted(state.accounts, 'accounts')}, {coins_text(coins)} in the contract",
    ]
    if state.is_frozen:
        lines.append("the rollup is frozen: get your coins with `zk exit`")
    elif seconds is not None:
        lines.append(f"{counted(waiting, 'requests')} in the queue; without a batch, {describe_deadline(seconds)}")
    if owner is not None:
        found["account"], line = _describe_account(contract, owner)
        lines.append(line)
    return found, lines


def _describe_account(contract: ZkContract, owner: str) -> tuple[dict[str, object] | None, str]:
    if not (index := contract.view("indexOf", owner)):
        return None, f"{owner} has no account"
    ledger = Replica(contract).ledger
    account = ledger.account(index)
    has_exited = contract.view("hasExited", index)
    owed = contract.owed(owner)
    balance = 0 if has_exited else account.balance
    line = f"{owner} is account {index}, with {coins_text(balance)} and nonce {account.nonce}" + "; it has exited" * has_exited
    if owed:
        line += f"; it has rejected {coins_text(owed)}, which the contract's withdraw pays"
    if not VOIDED_NONCES[ledger.version]:
        line += f"\nwarning: {KEEPS_SIGNATURES}"
    return {"index": index, "balance": balance, "nonce": account.nonce, "exited": has_exited, "owed": owed}, line
