"""The last step of each scenario run: everybody withdraws what contracts owe them, so that balances can be compared with events."""

from __future__ import annotations

from collections.abc import Iterator

from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.stage import Actor, Contract, Order, Party, Stage

HOME = 0
"""The shard on which revenue-splitting contracts pay out, in the scenario's own numbering of shards."""


def pay_out(stage: Stage, hand: Actor) -> None:
    """Withdraw all coins and tokens that contracts owe to any party. Raise NotPlayed if a withdrawal fails.

    A payee that is itself a contract cannot send transactions, so the actor `hand` sends its withdrawal.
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
    """Return the scenario's shard numbers without duplicates: on a small network, several of them stand for the same shard."""
    found: dict[int, int] = {}
    for shard in range(len(stage.chains)):
        found.setdefault(stage.number(shard), shard)
    return list(found.values())


def _earnings(stage: Stage, hand: Actor, monies: tuple[str | Contract, ...]) -> Iterator[Order]:
    """Yield an unsent withdrawal transaction for each amount that a contract owes to a party."""
    for contract in (contract for contract in stage.contracts if "owed" in contract.artefact.methods):
        for shard in _shards(stage):
            for payee in stage.parties:
                for money in monies:
                    if contract.ask("owed", payee, money, shard=shard):
                        yield _who(payee, hand).plans(contract, "withdraw", payee, money, payee, shard=shard)
