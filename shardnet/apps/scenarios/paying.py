"""The last step of each scenario run: everybody withdraws what contracts owe them, so that balances can be compared with events."""

from __future__ import annotations

from collections.abc import Iterator

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.stage import Actor, Contract, Order, Party, Stage

HOME = 0
"""Revenue-splitting contracts make their payouts on the scenario's first shard."""


def pay_out(stage: Stage, hand: Actor) -> None:
    """Withdraw all coins and tokens that contracts owe to the scenario's participants. Raise NotPlayed if a withdrawal fails.

    `hand` is the actor that withdraws on behalf of payees that are contracts, since contracts cannot send transactions.
    """
    monies: tuple[str | Contract, ...] = (COINS, *(contract for contract in stage.contracts if contract.name == "token"))
    stage.together(_earnings(stage, hand, monies))
    splits = [contract for contract in stage.contracts if contract.name == "split"]
    for shard in _shards(stage):
        for split in splits if stage.number(shard) != stage.number(HOME) else ():
            if stage.chain(shard).balances([split.address])[0]:
                stage.arrival(hand.calls(split, "sendHome", COINS, shard=shard).hash)
    stage.together(
        _who(payee, hand).plans(split, "withdraw", payee, money, payee, shard=HOME)
        for split in splits for payee in stage.parties for money in monies
        if split.ask("due", payee, money, shard=HOME)
    )  # fmt: skip


def _who(payee: Party, hand: Actor) -> Actor:
    return payee if isinstance(payee, Actor) else hand


def _shards(stage: Stage) -> list[int]:
    """Return one scenario shard number per real shard in use. On a small network, several scenario shards map to the same real shard."""
    found: dict[int, int] = {}
    for shard in range(len(stage.chains)):
        found.setdefault(stage.number(shard), shard)
    return list(found.values())


def _earnings(stage: Stage, hand: Actor, monies: tuple[str | Contract, ...]) -> Iterator[Order]:
    """Build, but do not send, a withdrawal transaction for every amount that a contract owes to a participant."""
    for contract in (contract for contract in stage.contracts if "owed" in contract.artefact.methods):
        for shard in _shards(stage):
            for payee in stage.parties:
                for money in monies:
                    if contract.ask("owed", payee, money, shard=shard):
                        yield _who(payee, hand).plans(contract, "withdraw", payee, money, payee, shard=shard)
