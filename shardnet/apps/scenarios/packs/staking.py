"""A scenario about delegation and slashing.

Ten users delegate to two validators. One validator raises its commission and is later slashed. That validator's delegators lose coins
unless they left early.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import replace

from consensus.evidence import make_evidence
from primitives.bls import SecretKey
from primitives.types import Root
from primitives.votes import EMPTY_SIGNATURE, Instance, Vote, VoteKind, vote_signing_root
from shardnet.apps.scenarios.account import Accounts
from shardnet.apps.scenarios.chain import WrongNetwork
from shardnet.apps.scenarios.crowd import START, require_small_blocks
from shardnet.apps.scenarios.delegating import Delegators
from shardnet.apps.scenarios.epochs import Epochs, Period
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Stage
from shardnet.apps.scenarios.validators import instruct, key_of, stakes

SHARDS = 2
ADA = 0
"""Index of the first validator that users delegate to."""
BO = 1
"""Index of the second validator that users delegate to."""
GROUPS = {"with Ada": (ADA, 4), "left Bo at once": (BO, 2), "left Bo later": (BO, 2), "stayed with Bo": (BO, 2)}
"""The groups of delegators by name, each with its validator and its size."""
DELEGATED = 80 * COIN
LOW = 200
"""Validator Bo's commission before the raise, in basis points."""
HIGH = 700
"""Validator Bo's commission after the raise, in basis points."""
QUIET_EPOCHS = 8
"""Validator Bo announces a higher commission after this many epochs."""
LAST_EPOCHS = 3
"""Validator Bo is slashed this many epochs after the higher commission takes effect."""
VALIDATORS_MIN = 4


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the delegators' accounts. Raise WrongNetwork if the network is unsuitable or the user cancels the scenario."""
    require_small_blocks(stage)
    working = [each for each in stakes(stage)["validators"] if not each["slashed"] and not each["leaving"]]
    if len(working) < VALIDATORS_MIN or not {ADA, BO} <= {int(each["index"], 16) for each in working}:
        problem = f"this scenario needs {VALIDATORS_MIN} validators, none slashed or leaving, including validators {ADA} and {BO}"
        raise WrongNetwork(f"{problem}: start a new network with {START} --fresh, which deletes the old chains in its data folder")
    key_of(stage, BO)
    if not stage.agrees(f"Validator {BO} will be slashed, and stays so. Go on?"):
        raise WrongNetwork("this scenario slashes a validator, and you did not confirm that: add --yes to run it")
    return {f"{group} {i}": stage.actor(group, i % SHARDS) for group, (_, count) in GROUPS.items() for i in range(count)}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Delegate, raise one validator's commission, slash that validator, and withdraw all stakes."""
    groups = {group: [actor for actor in cast.values() if actor.name == group] for group in GROUPS}
    epochs = Epochs(stage)
    delegators = Delegators(stage, {actor: GROUPS[actor.name][0] for actor in cast.values()})
    stage.tell(f"Bo lowers its commission to {LOW // 100} %. Six users delegate {DELEGATED // COIN} coins each to Bo, and four to Ada.")
    instruct(stage, BO, "COMMISSION", value=LOW)
    delegators.delegate(DELEGATED)
    epochs.wait_for(epochs.now + QUIET_EPOCHS)

    stage.tell(f"Bo announces {HIGH // 100} %. Two delegators leave at once, and have their coins before it applies.")
    instruct(stage, BO, "COMMISSION", value=HIGH)
    delegators.leave(groups["left Bo at once"])
    raised = int(stakes(stage)["validators"][BO]["nextCommissionEpoch"], 16)
    epochs.wait_for(raised)
    delegators.settle(groups["left Bo at once"])

    stage.tell("The higher commission applies, and two more leave.")
    delegators.leave(groups["left Bo later"])
    epochs.wait_for(epochs.now + LAST_EPOCHS)
    stage.tell("Bo signs two votes that contradict each other, and is slashed. Everybody leaves.")
    _slash(stage)
    others = groups["with Ada"] + groups["stayed with Bo"]
    delegators.leave(others)
    delegators.settle(others + groups["left Bo later"])
    period = epochs.close()

    flows = delegators.flows()
    for actor, (given, back) in flows.items():
        actor.income = back - given
    rows: list[tuple[Cell, ...]] = []
    for group, actors in groups.items():
        gain = sum(actor.income for actor in actors)
        rows.append((group, sum(flows[actor][0] for actor in actors), gain, f"{100 * gain / (DELEGATED * len(actors)):+.2f} %"))
    return Story(
        [_providers(stage, period), Table(("delegators", "delegated", "gain", "of what they gave"), rows)],
        "A low rate is not a safe rate. Stake that is leaving can still be slashed.",
        others=_passed_on(period.accounts(stage), [actor.income for actor in cast.values()]),
    )


def _slash(stage: Stage) -> None:
    """Sign two conflicting votes with validator Bo's key, submit them as evidence, and wait until Bo is slashed."""
    beacon = stage.chains[0]
    key = SecretKey(key_of(stage, BO))
    rules = beacon.ask("beacon_getParameters")
    fork = int(rules["forkVersion"], 16)
    genesis = Root(bytes.fromhex(rules["genesisRoot"][2:]))
    instance = Instance(int(rules["shardCount"], 16), 0)
    votes = []
    for root in (Root(b"\x01" * 32), Root(b"\x02" * 32)):
        message = vote_signing_root(fork, genesis, instance, 1, VoteKind.NOTARIZE, root)
        votes.append(replace(Vote(instance, 1, VoteKind.NOTARIZE, root, BO, EMPTY_SIGNATURE), signature=key.sign(message)))
    beacon.ask("beacon_sendEvidence", "0x" + make_evidence(*votes).encode().hex())
    deadline = time.monotonic() + stage.seconds_max
    while not stakes(stage)["validators"][BO]["slashed"]:
        beacon.pause(deadline, "waits for the beacon chain")


def _providers(stage: Stage, period: Period) -> Table:
    """Return a table of the two validators' commission income and slashing losses."""
    span = period.epochs[0]["epoch"], hex(len(period.epochs))
    ada = int(stakes(stage)["validators"][ADA]["commission"], 16)
    rows: list[tuple[Cell, ...]] = []
    for name, validator, rate in (("Ada", ADA, f"{ada / 100:g} %"), ("Bo", BO, f"{LOW // 100} % → {HIGH // 100} %")):
        rewards = stage.chains[0].ask("beacon_getValidatorRewards", hex(validator), *span)
        commission = sum(int(epoch["commission"], 16) for epoch in rewards)
        delegated = DELEGATED * sum(count for chosen, count in GROUPS.values() if chosen == validator)
        rows.append((name, delegated, rate, commission, period.flow("slashedOwners") if validator == BO else None))
    return Table(("provider", "stake delegated", "commission", "earned by service", "slashed"), rows)


def _passed_on(accounts: Accounts, gains: Sequence[int]) -> Accounts:
    """Return `accounts` with the actors' staking `gains` taken out of the total for all "stakers", so that no gain is counted twice."""
    stakers = accounts["stakers"]
    won = sum(gain for gain in gains if gain > 0)
    lost = -sum(gain for gain in gains if gain < 0)
    moved = stakers.moved + won - lost
    return {**accounts, "stakers": replace(stakers, earned=stakers.earned + lost, spent=stakers.spent + won, moved=moved)}
