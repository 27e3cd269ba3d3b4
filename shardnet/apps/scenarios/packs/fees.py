"""A scenario about the base fee of a crowded shard.

Many payers fill one shard's blocks until the base fee reaches the payers' limit. Then half of the payers move to another shard, and
fees fall. A crowd that is too small to reach the limit pays for a fixed number of epochs instead.
"""

from __future__ import annotations

from typing import Annotated

from shardnet.apps.scenarios import crowd
from shardnet.apps.scenarios.crowd import Crowd, Sent, block_scale, raise_fees, require_funds, require_small_blocks
from shardnet.apps.scenarios.epochs import Epochs, Fee, Period
from shardnet.apps.scenarios.rising_fee import RisingFee
from shardnet.client.api.staking import get_stakes
from shardnet.scenario import Actor, Cell, Parameter, Stage, Story, Table, counted

MEASURES_NETWORK = True
SHARDS = 2
BUSY = 0
QUIET = 1
CROWD: Annotated[int, Parameter("accounts", 2, 60, "Size of the crowd that starts on the first shard")] = 30
OTHERS: Annotated[int, Parameter("accounts", 0, 30, "Accounts that pay on the second shard all along")] = 3
PER_BLOCK: Annotated[float, Parameter("payments", 0.1, 2, "Payments per account and block; over 16 in all raise the fee")] = crowd.PER_BLOCK
PHASE_EPOCHS: Annotated[int, Parameter("epochs", 3, 24, "How long everybody pays after half of the crowd has moved")] = 12
CROWDED_PER_BLOCK = 17.5
"""From this many payments per block, the base fee rises by over 1 % per block, which is fast enough to wait for the payers' limit."""
TOGETHER = "together"
APART = "half moved"
SHARES = {"burned": "feesBurned", "treasury": "feesToTreasury", "validators": "feesToOwners", "delegators": "feesToDelegators"}


def cast(stage: Stage) -> dict[str, Actor]:
    """Create the actors that send payments. Raise WrongNetwork if this network's blocks or epochs are too large for them."""
    require_small_blocks(stage)
    require_funds(stage, CROWD, PER_BLOCK, 2 * PHASE_EPOCHS)
    found = {f"crowd {i}": stage.actor("crowd", BUSY) for i in range(CROWD)}
    return found | {f"other {i}": stage.actor("others", QUIET) for i in range(OTHERS)}


def play(stage: Stage, cast: dict[str, Actor]) -> Story:
    """Send the same load twice: first on one shard, then spread over two."""
    members, others = ([actor for name, actor in cast.items() if name.startswith(kind)] for kind in ("crowd", "other"))
    epochs = Epochs(stage)
    payers = Crowd(stage, block_scale(stage), PER_BLOCK)
    shards = list(dict.fromkeys(stage.number(shard) for shard in (BUSY, QUIET)))
    raise_fees(stage)
    stage.tell(_opening(shards))
    end = epochs.now + PHASE_EPOCHS
    is_over = RisingFee(stage.chain(BUSY)).is_at_cap if _is_crowded() else lambda: epochs.now >= end
    payers.pay(TOGETHER, dict.fromkeys(members, BUSY) | dict.fromkeys(others, QUIET), is_over)

    moved = CROWD // 2
    stage.tell(f"{_move(moved, shards)}, and everybody pays as often as before.")
    apart = "same shard" if len(shards) == 1 else f"{moved} moved" if CROWD % 2 else APART
    end = epochs.now + PHASE_EPOCHS
    payers.pay(apart, dict.fromkeys(members[moved:], BUSY) | dict.fromkeys([*members[:moved], *others], QUIET), lambda: epochs.now >= end)

    stage.tell("The last epoch ends, and its fees are divided.")
    period = epochs.close()
    for actor in cast.values():
        actor.costs += sum(fee.cost for fee in period.fees if fee.payer == actor.address)
    paid = {(phase, shard): _paid(phase, shard, payers.sent, period) for phase in (TOGETHER, apart) for shard in shards}
    rows = [_row(phase, shard, fees, payers.sent) for (phase, shard), fees in paid.items()]
    return Story(
        [
            Table(("crowd", "shard", "payments", "gwei a gas", "at most", "at the end", "blocks waited"), rows),
            Table(("base fees went to", "coins"), [(who, period.flow(name)) for who, name in SHARES.items()]),
            _proposers(stage, period),
        ],
        "A fee is the price of a place in a block. " + _conclusion(paid[TOGETHER, shards[0]], [paid[apart, shard] for shard in shards]),
        others=period.accounts(stage),
    )


def _is_crowded() -> bool:
    return CROWD * PER_BLOCK >= CROWDED_PER_BLOCK


def _opening(shards: list[int]) -> str:
    """Return the sentence that introduces the first phase."""
    how_long = "until the fee reaches their limit" if _is_crowded() else f"for {PHASE_EPOCHS} epochs"
    if len(shards) == 1:
        return f"{CROWD + OTHERS} accounts pay on the only shard, {how_long}."
    return f"{CROWD} accounts pay on shard {shards[0]} and {OTHERS or 'none'} on the other, {how_long}."


def _move(moved: int, shards: list[int]) -> str:
    """Return the clause that says who moves to the second shard."""
    if len(shards) == 1:
        return "There is no other shard to move to"
    return f"The crowd sends {counted(moved, 'accounts')} to the other shard" if CROWD % 2 else "Half of the crowd moves to the other shard"


def _conclusion(together: list[Fee], apart: list[list[Fee]]) -> str:
    """Return what the base fees show. `together` has the crowd's payments before the move, and `apart` each shard's payments after it."""
    if not together:
        return "This crowd was too small to send a payment in the first phase, so there is nothing to compare."
    if together[-1].base <= together[0].base:
        return "This crowd left enough places free, so the fee did not rise."
    if len(apart) == 1:
        return "With only one shard, the crowd has nowhere to go when the fee rises."
    highest = max((fees[-1] for fees in apart if fees), key=lambda fee: fee.base, default=None)
    # At the payers' limit, the fee swings by an eighth from block to block. A drop of that size is no relief.
    if highest is not None and highest.base > 0.75 * together[-1].base:
        return f"A second shard has places, too, but shard {highest.shard} still charges {highest.base / 10**9:.1f} gwei at the end."
    return "A second shard has places, too, so the fee at the end is lower."


def _paid(phase: str, shard: int, sent: dict[str, Sent], period: Period) -> list[Fee]:
    """Return the fees of the payments that were sent on one shard in one phase, the oldest first."""
    return [fee for fee in period.fees if fee.shard == shard and fee.hash in sent and sent[fee.hash].phase == phase]


def _row(phase: str, shard: int, fees: list[Fee], sent: dict[str, Sent]) -> tuple[Cell, ...]:
    """Return the table row with the base fees and waiting times that payers saw on one shard in one phase."""
    if not fees:
        return phase, str(shard), "0", None, None, None, None
    count = len(fees)
    prices = [fee.base / 10**9 for fee in fees]
    waited = sum(fee.block - sent[fee.hash].height for fee in fees) / count
    return phase, str(shard), str(count), f"{sum(prices) / count:.1f}", f"{max(prices):.1f}", f"{prices[-1]:.1f}", f"{waited:.1f}"


def _proposers(stage: Stage, period: Period) -> Table:
    """Return a table of the tips that each validator earned."""
    rows: list[tuple[Cell, ...]] = []
    for validator in get_stakes(stage.chains[0].rpc).validators:
        tips = [fee.tip for fee in period.fees if fee.proposer == validator.fee_address]
        rows.append((str(validator.index), str(len(tips)), sum(tips)))
    return Table(("proposer", "payments in its blocks", "tips"), rows)
