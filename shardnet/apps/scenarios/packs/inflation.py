"""A scenario about inflation and fee burning.

Validators vote to change the share of fees that is burned. The report compares the epochs before and after the change. It also compares
years of each policy in a simulation.

Both periods must have the same load, or the vote would seem to change what users pay. The payers therefore first raise the base fee to
their limit, and then keep paying without a pause, also during the vote.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Annotated

from consensus.economy.shortfalls import Shortfalls
from consensus.economy.years import Scenario, simulate
from primitives.api.staking import GovernanceProposal
from primitives.economy import BP, EconomyRules, Policy
from shardnet.apps.scenarios.chain import NotPlayed, WrongNetwork
from shardnet.apps.scenarios.crowd import PER_BLOCK, Crowd, block_scale, raise_fees, require_funds, require_small_blocks
from shardnet.apps.scenarios.epochs import Epochs, Period
from shardnet.apps.scenarios.packs.fees import BUSY
from shardnet.apps.scenarios.rising_fee import RisingFee
from shardnet.apps.scenarios.validators import instruct, instruct_all, key_of
from shardnet.client.api.parameters import get_economy_parameters
from shardnet.client.api.staking import get_proposals, get_stakes
from shardnet.scenario import Actor, Cell, InvalidParameter, Parameter, Stage, Story, Table, counted, show_bp

MEASURES_NETWORK = True
SHARDS = 1
PAYERS = 30
MORE: Annotated[int, Parameter("basis points", 0, 9_000, "Share of fees that the validators vote to burn")] = 9000
LESS: Annotated[int, Parameter("basis points", 0, 9_000, "Share that they vote for instead, if the network already burns `more`")] = 5000
EPOCHS: Annotated[int, Parameter("epochs", 5, 30, "Length of each of the two compared periods")] = 20
YEARS: Annotated[int, Parameter("years", 1, 100, "Length of the simulation of both policies")] = 10
COINS: Annotated[int, Parameter("whole coins", 10**6, 10**11, "Supply at the start of the simulation")] = 100_000_000
FEES: Annotated[int, Parameter("whole coins", 0, 10**9, "Fees per epoch in the simulation")] = 5_000
STAKED: Annotated[float, Parameter("percent", 1, 90, "Share of all coins that is staked at the start of the simulation")] = 30.0
SETTLING_EPOCHS = 2
"""Epochs between the base fee reaching the payers' limit and the first compared epoch. Fees count only once they are crosslinked."""
LIKE_FEES_PERCENT = 5
"""The report warns if the fees of the two periods differ by more than this."""


def check() -> None:
    """Reject shares that could leave nothing to vote on."""
    if MORE == LESS:
        raise InvalidParameter(f"more and less are both {MORE}, so the vote might change nothing: give one of them another value")


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the accounts whose transactions fill the blocks. Raise WrongNetwork if the network does not suit the scenario."""
    require_small_blocks(stage)
    require_funds(stage, PAYERS, PER_BLOCK, SETTLING_EPOCHS + max(EPOCHS, _delay(stage)) + EPOCHS)
    key_of(stage, 0)
    policy = _policy(stage)
    if _proposed(policy) + policy.treasury_bp > BP:
        problem = f"this network's treasury gets {show_bp(policy.treasury_bp)} of the fees"
        raise WrongNetwork(f"{problem}, so the vote can burn only the rest: set more and less to at most {BP - policy.treasury_bp}")
    return {f"payer {i}": stage.actor("payers", BUSY) for i in range(PAYERS)}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Hold a vote on the burn rate, and compare the epochs before and after it takes effect."""
    epochs = _epochs_without_proposal(stage)
    old = _policy(stage)
    new = old.model_copy(update={"burn_bp": _proposed(old)})
    raise_fees(stage)
    stage.tell(f"{PAYERS} accounts pay until the base fee reaches their limit, where it then stays.")
    schedule = _Schedule(stage, epochs, old.burn_bp, new.burn_bp)
    Crowd(stage, block_scale(stage)).pay("steady", dict.fromkeys(cast.values(), BUSY), schedule.is_over)
    period = epochs.close()
    for actor in cast.values():
        actor.costs += sum(fee.cost for fee in period.fees if fee.payer == actor.address)

    change = schedule.change - epochs.first
    before = slice(change - EPOCHS, change)
    after = slice(change, change + EPOCHS)
    year = get_stakes(stage.chains[0].rpc).year
    measured = _compared(_figures(period, before, year), _figures(period, after, year))
    stage.tell(f"Both policies are simulated for {counted(YEARS, 'years')}, on a network that begins with {COINS:,} coins.")
    old_years, old_notes = _years(old)
    new_years, new_notes = _years(new)
    return Story(
        [
            Table(("per epoch", _burning(old.burn_bp), _burning(schedule.burned)), measured),
            Table((f"after {counted(YEARS, 'years')}", _burning(old.burn_bp), _burning(new.burn_bp)), _compared(old_years, new_years)),
        ],
        "Whoever holds coins pays stakers by new coins, and users pay both by fees. A vote only moves the shares.",
        [*_load_notes(period.flow("fees", epochs=before), period.flow("fees", epochs=after)), *old_notes, *new_notes],
        others=period.accounts(stage),
    )


class _Schedule:
    """Holds the vote while the crowd pays, late enough that `EPOCHS` epochs at the payers' fee limit come before the change."""

    def __init__(self, stage: Stage, epochs: Epochs, old: int, new: int) -> None:
        self.change = 0
        """The first epoch in which the vote can apply."""
        self.burned = old
        """The share of fees that is burned, in basis points. It is updated in the epoch of the change."""
        self._steps = self._run(stage, epochs, new)

    def is_over(self) -> bool:
        """Take the steps that are due, and return whether the second period has ended. Pass this to `Crowd.pay`."""
        return next(self._steps, True)

    def _run(self, stage: Stage, epochs: Epochs, new: int) -> Iterator[bool]:
        """Yield False whenever the next step is not due yet, so that the crowd can pay."""
        yield from iter(RisingFee(stage.chain(BUSY)).is_at_cap, True)
        delay = _delay(stage)
        yield from _until(epochs, epochs.now + SETTLING_EPOCHS + EPOCHS - delay)
        stage.tell(f"Validator 0 proposes to burn {show_bp(new)} of the fees, not {show_bp(self.burned)}, and the others agree.")
        self.change = _vote(stage, new)
        stage.tell(f"The result applies {counted(delay, 'epochs')} after the proposal, in epoch {self.change}.")
        yield from _until(epochs, self.change)
        self.burned = _policy(stage).burn_bp
        result = "The new policy is in force" if self.burned == new else "The proposal has not taken effect"
        stage.tell(f"{result}, and the accounts go on paying.")
        yield from _until(epochs, self.change + EPOCHS)


def _until(epochs: Epochs, epoch: int) -> Iterator[bool]:
    """Return an iterator that yields False until `epoch` has started."""
    return iter(lambda: epochs.now >= epoch, True)


def _policy(stage: Stage) -> Policy:
    return Policy(**{name: int(value) for name, value in get_stakes(stage.chains[0].rpc).policy.items()})


def _proposed(policy: Policy) -> int:
    """Return the burned share that validator 0 proposes under `policy`, in basis points."""
    return LESS if policy.burn_bp == MORE else MORE


def _delay(stage: Stage) -> int:
    """Return the number of epochs from a proposal's epoch to the first epoch in which it applies."""
    voting = get_economy_parameters(stage.chains[0].rpc).voting
    return voting + get_stakes(stage.chains[0].rpc).notice_epochs + 1


def _burning(burned: int) -> str:
    return f"burning {show_bp(burned)}"


def _proposal(stage: Stage) -> GovernanceProposal | None:
    """Return validator 0's governance proposal that is still open or not yet in effect. Return None if there is none."""
    return next((each for each in get_proposals(stage.chains[0].rpc) if each.validator == 0), None)


def _epochs_without_proposal(stage: Stage) -> Epochs:
    """Wait until validator 0 has no pending governance proposal. Return an `Epochs` that measures fees and issuance from then on."""
    epochs = Epochs(stage)
    earlier = _proposal(stage)
    if earlier is None:
        return epochs
    last = earlier.takes_effect + 1
    stage.tell(f"Validator 0 has an earlier proposal. Waiting until it is over, in epoch {last} at the latest; this is epoch {epochs.now}.")
    while _proposal(stage) is not None:
        if epochs.now > last and _proposal(stage) is not None:  # The first reading may be from an earlier epoch.
            raise NotPlayed("validator 0 has made another proposal meanwhile: stop the program that makes them, and run the scenario again")
        epochs.wait_for(epochs.now + 1)
    return Epochs(stage)


def _vote(stage: Stage, burned: int) -> int:
    """Have all validators vote to set the burned share of fees, in basis points. Return the first epoch with the new share."""
    instruct(stage, 0, "PROPOSE", target=tuple(Policy.model_fields).index("burn_bp"), value=burned)
    proposal = _proposal(stage)
    if proposal is None:
        raise NotPlayed("the vote closed before the validators could take part: start a network with longer epochs")
    validators = get_stakes(stage.chains[0].rpc).validators
    voters = [index for index, each in enumerate(validators) if index and not each.leaving and not each.slashed]
    instruct_all(stage, voters, "VOTE", target=proposal.number, value=1)
    return proposal.takes_effect + 1


def _figures(period: Period, epochs: slice, year: int) -> dict[str, Cell]:
    """Return table cells with the average fees, issuance, burns and staker income per epoch. `year` is the number of epochs per year."""
    count = len(period.epochs[epochs])
    fees, issued, burned = (
        period.flow(*names, epochs=epochs) // count
        for names in (("fees", "callFees"), ("issuedToOwners", "issuedToDelegators"), ("feesBurned", "burnedOnShards"))
    )
    shared = period.flow("feesToOwners", "feesToDelegators", epochs=epochs) // count
    staked = sum(epoch.opening.stakes + epoch.opening.delegated for epoch in period.records()[epochs]) // count
    return {
        "users pay as fees": fees,
        "new coins": issued,
        "burned coins": burned,
        "supply grows by": issued - burned,
        "stakers earn from fees": shared,
        "stakers earn in all": shared + issued,
        "which is a yearly yield of": f"{100 * year * (shared + issued) / staked:.1f} %",
    }


def _load_notes(before: int, after: int) -> list[str]:
    """Return a warning if the fees of the two periods, in wei, differ too much for a direct comparison."""
    if 100 * abs(after - before) <= LIKE_FEES_PERCENT * before:
        return []
    return [f"Users paid {'more' if after > before else 'less'} in the second period because the load varied, not because of the vote."]


def _years(policy: Policy) -> tuple[dict[str, Cell], list[str]]:
    """Simulate `YEARS` years of a policy. Return the final figures, and a note for each input that the simulation could not follow."""
    rules = EconomyRules(policy=policy)
    shortfalls = Shortfalls()
    *_, last = simulate(Scenario(rules, COINS, FEES, STAKED), YEARS, shortfalls)
    figures: dict[str, Cell] = {
        "all coins": last.supply,
        "stakers have": f"{100 * (last.owners + last.delegators) / last.supply:.1f} %",
        "the treasury has": f"{100 * last.treasury / last.supply:.1f} %",
        "others have": f"{100 * last.others / last.supply:.1f} %",
        "yearly yield of delegations": f"{last.yield_percent:.1f} %",
    }
    return figures, [f"Simulation of {_burning(policy.burn_bp)}: {sentence}." for sentence in shortfalls.describe(rules)]


def _compared(one: dict[str, Cell], other: dict[str, Cell]) -> list[tuple[Cell, ...]]:
    return [(name, value, other[name]) for name, value in one.items()]
