"""A scenario about inflation and fee burning.

Validators vote to change the share of fees that is burned. The report compares the epochs before and after the change. It also compares
ten years of each policy.
"""

from __future__ import annotations

from typing import Any

from consensus.economy.years import Scenario, simulate
from primitives.economy import EconomyRules, Policy
from shardnet.apps.scenarios.chain import NotPlayed
from shardnet.apps.scenarios.crowd import Crowd, raise_fees, require_small_blocks
from shardnet.apps.scenarios.epochs import Epochs, Period
from shardnet.apps.scenarios.packs.fees import BUSY
from shardnet.apps.scenarios.report import Cell, Story, Table
from shardnet.apps.scenarios.stage import Actor, Stage
from shardnet.apps.scenarios.validators import instruct, key_of, stakes

SHARDS = 1
PAYERS = 30
EPOCHS = 20
"""Number of epochs measured before the fee burn rate changes, and again after it."""
MORE = 9000
"""Share of fees that the first policy burns, in basis points. The treasury gets 10 %, stakers the rest."""
LESS = 5000
"""Share of fees that the second policy burns, in basis points. The treasury gets 10 %, stakers the rest."""
YEARS = 10
COINS = 100_000_000
"""The coin supply in the multi-year simulation."""
FEES = 5_000
"""The fees per epoch in the multi-year simulation, in coins."""
STAKED = 30.0
"""The percentage of coins that is staked in the multi-year simulation."""


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the accounts whose transactions fill the blocks. Raise WrongNetwork if the network does not suit the scenario."""
    require_small_blocks(stage)
    key_of(stage, 0)
    return {f"payer {i}": stage.actor("payers", BUSY) for i in range(PAYERS)}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Hold a vote on the burn rate, and compare the epochs before and after it takes effect."""
    epochs = _epochs_without_proposal(stage)
    payers = Crowd(stage)
    places = dict.fromkeys(cast.values(), BUSY)
    old = int(stakes(stage)["policy"]["burn_bp"], 16)
    new = LESS if old == MORE else MORE
    stage.tell(f"Validator 0 proposes to burn {new // 100} % of the fees, not {old // 100} %, and the others agree.")
    change = _vote(stage, new)
    raise_fees(stage)
    stage.tell(f"{PAYERS} accounts pay. The vote closes after 8 epochs, and takes effect 10 epochs later.")
    payers.pay("before", places, lambda: epochs.now >= change)
    stage.tell("The new policy is in force, and they go on.")
    payers.pay("after", places, lambda: epochs.now >= change + EPOCHS)
    period = epochs.close()
    for actor in cast.values():
        actor.costs += sum(fee.cost for fee in period.fees if fee.payer == actor.address)
    before = slice(max(0, change - EPOCHS - epochs.first), change - epochs.first)
    after = slice(change - epochs.first, change - epochs.first + EPOCHS)
    columns = ("per epoch", f"burning {old // 100} %", f"burning {new // 100} %")
    year = int(stakes(stage)["year"], 16)
    stage.tell(f"{YEARS} years of both policies are simulated, for a network that begins with {COINS:,} coins.")
    return Story(
        [
            Table(columns, _compared(_figures(period, before, year), _figures(period, after, year))),
            Table((f"after {YEARS} years", *columns[1:]), _compared(_years(old), _years(new))),
        ],
        "Whoever holds coins pays stakers by new coins, and users pay both by fees. A vote only moves the shares.",
        others=period.accounts(stage),
    )


def _proposal(stage: Stage) -> dict[str, Any] | None:
    """Return validator 0's governance proposal that is still open or not yet in effect. Return None if there is none."""
    return next((each for each in stage.chains[0].ask("beacon_getProposals") if int(each["validator"], 16) == 0), None)


def _epochs_without_proposal(stage: Stage) -> Epochs:
    """Wait until validator 0 has no pending governance proposal. Return an `Epochs` that measures fees and issuance from then on."""
    epochs = Epochs(stage)
    earlier = _proposal(stage)
    if earlier is None:
        return epochs
    last = int(earlier["takesEffect"], 16) + 1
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
    for index, validator in enumerate(stakes(stage)["validators"]):
        if index and not validator["leaving"] and not validator["slashed"]:
            instruct(stage, index, "VOTE", target=int(proposal["number"], 16), value=1)
    return int(proposal["takesEffect"], 16) + 1


def _figures(period: Period, epochs: slice, year: int) -> dict[str, Cell]:
    """Return table cells with the average fees, issuance, burns and staker income per epoch. `year` is the number of epochs per year."""
    count = len(period.epochs[epochs])
    fees, issued, burned = (
        period.flow(*names, epochs=epochs) // count
        for names in (("fees", "callFees"), ("issuedToOwners", "issuedToDelegators"), ("feesBurned", "burnedOnShards"))
    )
    shared = period.flow("feesToOwners", "feesToDelegators", epochs=epochs) // count
    staked = sum(int(epoch["opening"][term], 16) for epoch in period.epochs[epochs] for term in ("stakes", "delegated")) // count
    return {
        "users pay as fees": fees,
        "new coins": issued,
        "burned coins": burned,
        "supply grows by": issued - burned,
        "stakers earn from fees": shared,
        "stakers earn in all": shared + issued,
        "which is a yearly yield of": f"{100 * year * (shared + issued) / staked:.1f} %",
    }


def _years(burned: int) -> dict[str, Cell]:
    """Simulate ten years of the economy and return the final figures. `burned` is the burned share of fees in basis points."""
    *_, last = simulate(Scenario(EconomyRules(policy=Policy(burn_bp=burned)), COINS, FEES, STAKED), YEARS)
    return {
        "all coins": last.supply,
        "stakers have": f"{100 * (last.owners + last.delegators) / last.supply:.1f} %",
        "the treasury has": f"{100 * last.treasury / last.supply:.1f} %",
        "others have": f"{100 * last.others / last.supply:.1f} %",
        "yearly yield of delegations": f"{last.yield_percent:.1f} %",
    }


def _compared(one: dict[str, Cell], other: dict[str, Cell]) -> list[tuple[Cell, ...]]:
    return [(name, value, other[name]) for name, value in one.items()]
