"""Words the last step of `stake` and `gov` commands, so that it says what happened to whose coins or votes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from shardnet.client.format import round_coins, show_coins, with_checksum
from shardnet.client.rpc import Client
from shardnet.client.tracker import Step


def reworded(steps: Iterable[Step], name: str, sentence: Callable[[Step], str]) -> Iterator[Step]:
    """Yield `steps`, with a new sentence for those called `name`. Their JSON stays the same."""
    for step in steps:
        yield Step(step.name, sentence(step), step.details) if step.name == name else step


def with_delegation(client: Client, steps: Iterable[Step], account: str, shard: int, validator: int, value: int) -> Iterator[Step]:
    """Yield the steps of a delegation of `value` wei, and end with what the account now holds."""

    def holding() -> tuple[int, int]:
        for entry in client.call("beacon_getDelegations", account):
            if (int(entry["shard"], 16), int(entry["validator"], 16)) == (shard, validator):
                return int(entry["shares"], 16), int(entry["value"], 16)
        return 0, 0

    def sentence(step: Step) -> str:
        (shares, worth), whose, coins = holding(), f"{with_checksum(account)} on shard {shard}", f"{show_coins(value)} coins"
        if shares <= before:
            return f"{step.sentence}: {whose} has no new shares of validator {validator}; a refused delegation's {coins} are refunded"
        return f"{step.sentence}: {whose} delegated {coins} to validator {validator}, and its shares are worth {round_coins(worth)} coins"

    before, _ = holding()
    return reworded(steps, "settled", sentence)


def describe_instruction(kind: str, validator: int, fields: Mapping[str, Any]) -> str:
    """Describe the effect of a validator's signed request, once the beacon chain has accepted it."""
    match kind:
        case "VOTE":
            return f"validator {validator} cast its votes {'for' if fields['value'] else 'against'} proposal {fields['target']}"
        case "LEAVE":
            return f"validator {validator} is leaving: its owner gets the stake back after the unbonding period"
        case "REDUCE":
            return f"validator {validator} withdraws {show_coins(fields['value'])} coins: its owner gets them after the unbonding period"
        case "COMMISSION":
            return f"validator {validator} set its commission to {fields['value'] / 100:g} %: an increase applies after a delay"
    return f"the beacon chain accepted the request of validator {validator}"
