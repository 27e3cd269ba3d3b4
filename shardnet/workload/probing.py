"""Tries every action on an idle network, to find mistakes early and to learn how to size the load."""

from __future__ import annotations

from dataclasses import dataclass
from statistics import mean

from shardnet.workload.actions import Action
from shardnet.workload.driver import Driver

USERS_MAX = 64
"""Maximum number of users that try each action."""
CROSSING_EFFECT_MIN = 0.3
"""An action follows its argument `shard` if another shard raises the share of its calls that cross by at least this much."""


@dataclass(frozen=True, slots=True)
class Probe:
    """The behaviour of the actions on an idle network."""

    local_seconds: float
    crossing_seconds: float
    """The longest time until an action has ended, among those that got the user's shard, and among all."""
    gas_limit_max: int
    """The largest gas limit of a transaction or message."""
    follows_shard: bool
    """Whether the argument `shard` decides if actions cross."""


def probe(driver: Driver) -> Probe:
    """Run each action twice for each user, within and across shards. Raise UserFileError if one never succeeds.

    The first pass fills empty storage, which gives the highest gas estimates. The second shows what an action normally costs.
    """
    driver.estimates_always = True
    first = _try_all(driver, 0)
    driver.estimates_always = False
    for (name, should_cross), actions in first.items():
        if all(action.failure for action in actions):
            assert actions[0].failure is not None
            when = " when `shard` is not the user's" if should_cross else ""
            reason = actions[0].failure()
            advice = ": pay the message's fee, for example with `value=10**16`" if "FeeShort(" in reason else ""
            raise driver.workload.mistake_at(actions[0].step, f"action_{name} always fails{when}: {reason}{advice}")
    driver.costs.clear()
    second = _try_all(driver, 1)
    groups = {key: first[key] + second[key] for key in first}
    seconds = {key: max(part.time - action.start for action in actions for part in action.parts) for key, actions in groups.items()}
    crossed = {key: mean(action.has_crossed for action in actions if not action.failure) for key, actions in groups.items()}
    return Probe(
        local_seconds=max(each for (_, should_cross), each in seconds.items() if not should_cross),
        crossing_seconds=max(seconds.values()),
        gas_limit_max=_largest_gas_limit(driver, [action for actions in first.values() for action in actions]),
        follows_shard=any(share - crossed[name, False] >= CROSSING_EFFECT_MIN for (name, _), share in crossed.items()),
    )


def _try_all(driver: Driver, turn: int) -> dict[tuple[str, bool], list[Action]]:
    """Return the ended actions, by their name and by whether they were told to cross."""
    count = len(driver.shards)
    users = driver.users[: USERS_MAX - USERS_MAX % count]
    groups = {}
    for name in driver.workload.shares:
        for should_cross in (False, True) if count > 1 else (False,):
            shards = [driver.other_shard(user.shard, turn + at // count) if should_cross else user.shard for at, user in enumerate(users)]
            groups[name, should_cross] = [driver.start(name, *each, driver.engine.now) for each in zip(users, shards, strict=True)]
        driver.drain()
    return groups


def _largest_gas_limit(driver: Driver, actions: list[Action]) -> int:
    """Return the largest gas limit among all parts. Calls of one function can differ widely, so no part can stand for another."""
    parts = [part for action in actions for part in action.parts]
    limits = []
    for shard in driver.shards:
        requests = [("eth_getTransactionByHash", (part.hash,)) for part in parts if part.shard == shard.number]
        limits += [int(each["gas"], 16) for each in driver.engine.clients[shard.number].batch(requests)]
    return max(limits)
