"""A scenario about delegation and slashing.

Ten users delegate to two validators. One validator raises its commission and is later slashed. That validator's delegators lose coins
unless they left early.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import replace
from typing import Annotated

from consensus.evidence import make_evidence
from primitives.api.economy import ValidatorRewards
from primitives.api.staking import ValidatorStake
from primitives.bls import SecretKey
from primitives.economy import BP
from primitives.types import Root
from primitives.votes import EMPTY_SIGNATURE, Instance, Vote, VoteKind, vote_signing_root
from shardnet.apps.scenarios.account import Accounts
from shardnet.apps.scenarios.chain import WrongNetwork
from shardnet.apps.scenarios.crowd import START, require_small_blocks
from shardnet.apps.scenarios.delegating import Delegators
from shardnet.apps.scenarios.epochs import Epochs, Period
from shardnet.apps.scenarios.validators import instruct, key_of
from shardnet.client.api.economy import get_validator_rewards
from shardnet.client.api.parameters import get_economy_parameters, get_parameters
from shardnet.client.api.staking import get_stakes
from shardnet.scenario import COIN, Actor, Cell, InvalidParameter, Parameter, Stage, Story, Table, coins_text, show_bp

MEASURES_NETWORK = True
SHARDS = 2
ADA = 0
"""Index of the first validator that users delegate to."""
BO = 1
"""Index of the second validator that users delegate to."""
GROUPS = {"with Ada": (ADA, 4), "left Bo at once": (BO, 2), "left Bo later": (BO, 2), "stayed with Bo": (BO, 2)}
"""The groups of delegators by name, each with its validator and its size."""
DELEGATED: Annotated[int, Parameter("coins", COIN, 95 * COIN, "Stake that each of the ten users delegates")] = 80 * COIN
LOW: Annotated[int, Parameter("basis points", 0, 2_900, "Bo's commission when the users delegate")] = 200
HIGH: Annotated[int, Parameter("basis points", 100, 3_000, "Bo's commission after the raise")] = 700
QUIET_EPOCHS: Annotated[int, Parameter("epochs", 0, 16, "Time from the delegations until Bo announces the raise")] = 8
LAST_EPOCHS: Annotated[int, Parameter("epochs", 0, 16, "Time from the late leavers' request until Bo is slashed")] = 3
VALIDATORS_MIN = 4


def check() -> None:
    """Reject a raise that is none."""
    if HIGH <= LOW:
        raise InvalidParameter(f"Bo raises its commission from low ({LOW}) to high ({HIGH}): make high greater than low")


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the delegators' accounts. Raise WrongNetwork if the network is unsuitable or the user cancels the scenario."""
    require_small_blocks(stage)
    working = [each for each in get_stakes(stage.chains[0].rpc).validators if not each.slashed and not each.leaving]
    if len(working) < VALIDATORS_MIN or not {ADA, BO} <= {each.index for each in working}:
        problem = f"this scenario needs {VALIDATORS_MIN} validators, none slashed or leaving, including validators {ADA} and {BO}"
        raise WrongNetwork(f"{problem}: start a new network with {START} --fresh, which deletes the old chains in its data folder")
    _require_terms(stage)
    key_of(stage, BO)
    if not stage.agrees(f"Validator {BO} will be slashed, and stays so. Go on?"):
        raise WrongNetwork("this scenario slashes a validator, and you did not confirm that: add --yes to run it")
    return {f"{group} {i}": stage.actor(group, i % SHARDS) for group, (_, count) in GROUPS.items() for i in range(count)}


def _require_terms(stage: Stage) -> None:
    """Raise WrongNetwork if the network does not allow the scenario's delegations or commissions."""
    highest = get_stakes(stage.chains[0].rpc).policy["commission_max_bp"]
    if highest < HIGH:
        raise WrongNetwork(f"this network allows a commission of at most {show_bp(highest)}: set high to {highest} or less")
    least = get_economy_parameters(stage.chains[0].rpc).delegation_min
    if least > DELEGATED:
        raise WrongNetwork(f"this network's minimum delegation is {coins_text(least)}: raise delegated, or start another with {START}")
    if _commission(stage, ADA) == BP:
        raise WrongNetwork(f"validator {ADA} keeps all rewards of its delegators: lower that with shardnet stake commission")


def _validator(stage: Stage, index: int) -> ValidatorStake:
    return get_stakes(stage.chains[0].rpc).validators[index]


def _commission(stage: Stage, validator: int) -> int:
    """Return a validator's current commission, in basis points."""
    return _validator(stage, validator).commission


def _await_commission(stage: Stage, epochs: Epochs) -> None:
    """Wait until the commission that Bo has announced applies. Only an increase is delayed."""
    epochs.wait_for(_validator(stage, BO).next_commission_epoch or 0)


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Delegate, raise one validator's commission, slash that validator, and withdraw all stakes."""
    groups = {group: [actor for actor in cast.values() if actor.name == group] for group in GROUPS}
    epochs = Epochs(stage)
    delegators = Delegators(stage, {actor: GROUPS[actor.name][0] for actor in cast.values()})
    delay = ", and waits until the increase applies" if _commission(stage, BO) < LOW else ""
    stage.tell(f"Bo sets its commission to {show_bp(LOW)}{delay}.")
    instruct(stage, BO, "COMMISSION", value=LOW)
    _await_commission(stage, epochs)
    stage.tell(f"Six users delegate {coins_text(DELEGATED)} each to Bo, and four to Ada.")
    delegators.delegate(DELEGATED)
    epochs.wait_for(epochs.now + QUIET_EPOCHS)

    stage.tell(f"Bo announces {show_bp(HIGH)}. Two delegators leave immediately, so they never pay it.")
    instruct(stage, BO, "COMMISSION", value=HIGH)
    delegators.leave(groups["left Bo at once"])
    _await_commission(stage, epochs)
    delegators.settle(groups["left Bo at once"])

    stage.tell("The higher commission applies, and two more leave.")
    delegators.leave(groups["left Bo later"])
    epochs.wait_for(epochs.now + LAST_EPOCHS)
    stage.tell("Bo signs two votes that contradict each other, and is slashed. The remaining delegators leave.")
    _slash(stage)
    others = groups["with Ada"] + groups["stayed with Bo"]
    delegators.leave(others)
    delegators.settle(others + groups["left Bo later"])
    period = epochs.close()

    flows = delegators.flows()
    for actor, (given, back) in flows.items():
        actor.income = back - given
    rows: list[tuple[Cell, ...]] = []
    gains = {group: sum(actor.income for actor in actors) for group, actors in groups.items()}
    for group, actors in groups.items():
        gain = gains[group]
        rows.append((group, sum(flows[actor][0] for actor in actors), gain, f"{100 * gain / (DELEGATED * len(actors)):+.2f} %"))
    return Story(
        [_providers(stage, period), Table(("delegators", "delegated", "gain", "of what they gave"), rows)],
        # The late leavers staked for longer, so only the slashing can leave them with less than the early ones.
        _lesson(_commission(stage, ADA) > LOW, gains["left Bo later"] < gains["left Bo at once"]),
        ['"Earned by service" is the commission that delegators paid. It leaves out what a provider earns on its own stake.'],
        others=_passed_on(period.accounts(stage), [actor.income for actor in cast.values()]),
    )


def _lesson(was_cheaper: bool, hit_leavers: bool) -> str:
    """Return the conclusion, given whether Bo started cheaper than Ada, and whether the slashing hit the late leavers."""
    rate = "A low rate is not a safe rate." if was_cheaper else "A commission says nothing about a validator's safety."
    if hit_leavers:
        return f"{rate} Stake that is leaving can still be slashed."
    return f"{rate} The late leavers lost nothing, because their stake had finished unbonding before the slashing."


def _slash(stage: Stage) -> None:
    """Sign two conflicting votes with validator Bo's key, submit them as evidence, and wait until Bo is slashed."""
    beacon = stage.chains[0]
    key = SecretKey(key_of(stage, BO))
    rules = get_parameters(beacon.rpc)
    genesis = Root(bytes.fromhex(rules.genesis_root[2:]))
    instance = Instance(rules.shard_count, 0)
    votes = []
    for root in (Root(b"\x01" * 32), Root(b"\x02" * 32)):
        message = vote_signing_root(rules.fork_version, genesis, instance, 1, VoteKind.NOTARIZE, root)
        votes.append(replace(Vote(instance, 1, VoteKind.NOTARIZE, root, BO, EMPTY_SIGNATURE), signature=key.sign(message)))
    beacon.ask("beacon_sendEvidence", "0x" + make_evidence(*votes).encode().hex())
    deadline = time.monotonic() + stage.seconds_max
    while not _validator(stage, BO).slashed:
        beacon.pause(deadline, "waits for the beacon chain")


def _providers(stage: Stage, period: Period) -> Table:
    """Return a table of the two validators' commission income and slashing losses."""
    epochs = period.records()
    # Most of Bo's loss is burned. The rest rewards the proposer that included the evidence.
    slashed = period.flow("slashedOwners") + sum(epoch.parts.evidence_rewards for epoch in epochs)
    rows: list[tuple[Cell, ...]] = []
    for name, validator, rate in (("Ada", ADA, show_bp(_commission(stage, ADA))), ("Bo", BO, f"{show_bp(LOW)} → {show_bp(HIGH)}")):
        rewards = get_validator_rewards(stage.chains[0].rpc, validator, epochs[0].epoch, len(epochs))
        commission = sum(_paid_by_delegators(epoch) for epoch in rewards)
        delegated = DELEGATED * sum(count for chosen, count in GROUPS.values() if chosen == validator)
        rows.append((name, delegated, rate, commission, slashed if validator == BO else None))
    return Table(("provider", "stake delegated", "commission", "earned by service", "slashed"), rows)


def _paid_by_delegators(rewards: ValidatorRewards) -> int:
    """Return the wei of commission that delegators paid in one epoch.

    The beacon chain takes the commission from a validator's whole reward, and divides the rest by stake. The delegators bear the same
    fraction of the commission as they get of that rest. The owner pays the remainder to itself.
    """
    if not rewards.delegators:
        return 0
    return rewards.commission * rewards.delegators // (rewards.owner + rewards.delegators - rewards.commission)


def _passed_on(accounts: Accounts, gains: Sequence[int]) -> Accounts:
    """Return `accounts` with the actors' staking `gains` taken out of the total for all "stakers", so that no gain is counted twice."""
    stakers = accounts["stakers"]
    won = sum(gain for gain in gains if gain > 0)
    lost = -sum(gain for gain in gains if gain < 0)
    moved = stakers.moved + won - lost
    return {**accounts, "stakers": replace(stakers, earned=stakers.earned + lost, spent=stakers.spent + won, moved=moved)}
