"""A scenario about the base fee of a crowded shard.

Many payers fill one shard's blocks until the base fee reaches the payers' limit. Then half of the payers move to another shard, and
fees fall.
"""

from __future__ import annotations

from shardnet.apps.scenarios.crowd import Crowd, Sent, block_scale, raise_fees, require_small_blocks
from shardnet.apps.scenarios.epochs import Epochs, Period
from shardnet.apps.scenarios.report import Cell, Story, Table
from shardnet.apps.scenarios.rising_fee import RisingFee
from shardnet.apps.scenarios.stage import Actor, Stage

SHARDS = 2
BUSY = 0
QUIET = 1
CROWD = 30
OTHERS = 3
PHASE_EPOCHS = 12
TOGETHER = "together"
APART = "half moved"
SHARES = {"burned": "feesBurned", "treasury": "feesToTreasury", "validators": "feesToOwners", "delegators": "feesToDelegators"}


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the actors that send payments. Raise WrongNetwork if this network's blocks are too large for them to fill."""
    require_small_blocks(stage)
    found = {f"crowd {i}": stage.actor("crowd", BUSY) for i in range(CROWD)}
    return found | {f"other {i}": stage.actor("others", QUIET) for i in range(OTHERS)}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Send the same load twice: first on one shard, then spread over two."""
    crowd, others = ([actor for name, actor in cast.items() if name.startswith(kind)] for kind in ("crowd", "other"))
    epochs = Epochs(stage)
    payers = Crowd(stage, block_scale(stage))
    raise_fees(stage)
    stage.tell(f"{CROWD} accounts pay on shard {stage.number(BUSY)} and {OTHERS} on the other, until the fee reaches their limit.")
    payers.pay(TOGETHER, dict.fromkeys(crowd, BUSY) | dict.fromkeys(others, QUIET), RisingFee(stage.chain(BUSY)).is_at_cap)
    stage.tell("Half of the crowd moves to the other shard, and everybody pays as often as before.")
    end = epochs.now + PHASE_EPOCHS
    moved = CROWD // 2
    payers.pay(APART, dict.fromkeys(crowd[moved:], BUSY) | dict.fromkeys([*crowd[:moved], *others], QUIET), lambda: epochs.now >= end)
    stage.tell("The last epoch ends, and its fees are divided.")
    period = epochs.close()
    paid = {name: sum(fee.cost for fee in period.fees if fee.payer == name) for name in (actor.address for actor in cast.values())}
    for actor in cast.values():
        actor.costs += paid[actor.address]
    rows = [_row(phase, stage.number(shard), payers.sent, period) for phase in (TOGETHER, APART) for shard in (BUSY, QUIET)]
    return Story(
        [
            Table(("crowd", "shard", "payments", "gwei a gas", "at most", "at the end", "blocks waited"), rows),
            Table(("base fees went to", "coins"), [(who, period.flow(name)) for who, name in SHARES.items()]),
            _proposers(stage, period),
        ],
        "A fee is the price of a place in a block. A second shard has places, too, so the fee at the end is lower.",
        others=period.accounts(stage),
    )


def _row(phase: str, shard: int, sent: dict[str, Sent], period: Period) -> tuple[Cell, ...]:
    """Return the table row with the base fees and waiting times that payers saw on one shard in one phase."""
    mine = [fee for fee in period.fees if fee.shard == shard and fee.hash in sent and sent[fee.hash].phase == phase]
    count = max(1, len(mine))
    prices = [fee.base / 10**9 for fee in mine] or [0.0]
    waited = sum(fee.block - sent[fee.hash].height for fee in mine) / count
    return phase, str(shard), str(len(mine)), f"{sum(prices) / count:.1f}", f"{max(prices):.1f}", f"{prices[-1]:.1f}", f"{waited:.1f}"


def _proposers(stage: Stage, period: Period) -> Table:
    """Return a table of the tips that each validator earned."""
    rows: list[tuple[Cell, ...]] = []
    for validator in stage.chains[0].ask("beacon_getStakes")["validators"]:
        tips = [fee.tip for fee in period.fees if fee.proposer == validator["feeAddress"]]
        rows.append((str(int(validator["index"], 16)), str(len(tips)), sum(tips)))
    return Table(("proposer", "payments in its blocks", "tips"), rows)
