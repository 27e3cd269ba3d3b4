"""Parameters of the economy: the policy that votes can change, and the fixed rules (docs/reference/protocol/economy.md#staking)."""

from __future__ import annotations

from typing import Annotated, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from primitives.types import Address

COIN = 10**18
"""One coin in wei."""
BP = 10_000
"""100 % in basis points."""
STAKING = Address(0x5A04.to_bytes(20, "big"))
"""Address of the staking contract on every shard. It is the only sender whose cross-shard messages the beacon chain accepts."""

COINS_LIMIT = 1 << 96
"""Upper bound of the total supply in wei. Staking messages to the beacon chain encode amounts in 96 bits, so larger ones would not fit."""
BANK_WEI = 10**30
"""Balance of the reserve account that funds development methods such as setting a balance. Per shard, and not part of the supply."""
ORDER_BYTES_MAX = 4096
"""Maximum size of one staking message that a shard sends to the beacon chain, as stored in a beacon block."""

BasisPoints = Annotated[int, Field(ge=0, le=BP)]
Epochs = Annotated[int, Field(ge=1, le=100_000)]
Wei = Annotated[int, Field(ge=1, lt=2**96)]


class Policy(BaseModel):
    """Economic parameters that governance votes can change. The genesis file sets their initial values."""

    model_config = ConfigDict(frozen=True, extra="forbid", strict=True)

    burn_bp: BasisPoints = 5000
    """Share of the collected transaction fees that is burned, in basis points."""
    treasury_bp: Annotated[int, Field(ge=0, le=5000)] = 1000
    """Share of transaction fees that goes to the treasury, in basis points. Another share is burned, and stakers get the rest."""
    issuance_max_bp: Annotated[int, Field(ge=0, le=2000)] = 1000
    """New coins issued per year, in basis points of the supply, when nothing is staked. The rate falls as more coins are staked."""
    issuance_min_bp: Annotated[int, Field(ge=0, le=2000)] = 200
    """Minimum new coins issued per year, in basis points of the supply. Reached when `issuance_target_bp` of all coins are staked."""
    issuance_target_bp: Annotated[int, Field(ge=1000, le=9000)] = 5000
    """Share of all coins that must be staked for the issuance to fall to `issuance_min_bp`, in basis points."""
    proposer_bp: Annotated[int, Field(ge=0, le=5000)] = 1250
    """Share of all staking rewards, in basis points, that beacon block proposers earn for including other validators' votes."""
    commission_max_bp: Annotated[int, Field(ge=500, le=BP)] = 3000
    """Highest commission that a validator may charge its delegators, in basis points. It also caps existing commissions."""

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if self.burn_bp + self.treasury_bp > BP:
            raise ValueError(f"burn_bp and treasury_bp add up to more than {BP} basis points (100 % of the fees): lower one of them")
        if self.issuance_min_bp > self.issuance_max_bp:
            raise ValueError("issuance_min_bp is above issuance_max_bp: lower issuance_min_bp, or raise issuance_max_bp")
        return self


class EconomyRules(BaseModel):
    """Economic parameters that no vote can change, because the network's safety depends on them."""

    model_config = ConfigDict(frozen=True, extra="forbid", strict=True)

    policy: Policy = Policy()
    """The initial values of the parameters that governance votes can change."""
    year: Epochs = 365
    """Number of epochs per year, for computing the issuance."""
    yield_max_bp: BasisPoints = 2000
    """Maximum yearly staking yield from newly issued coins, in basis points of the total stake. It matters when little is staked."""
    unbonding: Epochs = 8
    """Number of epochs between a request to withdraw stake and its payout. Meanwhile the stake earns nothing and can still be slashed."""
    churn_bp: Annotated[int, Field(ge=1, le=BP)] = 1000
    """Maximum stake that can be withdrawn per epoch, in basis points of the total stake. At least `bond_min` wei is always allowed."""
    delegation_min: Annotated[int, Field(ge=COIN // 1000, lt=2**96)] = COIN
    """Smallest amount that can be delegated to a validator, in wei.

    The minimum guards against a share inflation attack, in which tiny delegations make later delegators lose coins to rounding.
    """
    bond_min: Wei = 100 * COIN
    """Minimum stake that a validator's owner must hold, in wei."""
    call_fee: Wei = COIN // 10
    """Fee in wei for each staking request of a validator's owner, such as adding stake. Rejected requests also pay the fee."""
    reweigh: Epochs = 6
    """Voting weights can grow only once per this many epochs. New validators qualify for shard committees on the same schedule."""
    growth: Annotated[int, Field(ge=1, le=1000)] = 8
    """Limits how fast new stake gains voting power. With 8, the total voting weight may grow by 1/8 every `reweigh` epochs.

    The number of validators that are eligible for shard committees may grow at the same rate.
    """
    weight_max_bp: Annotated[int, Field(ge=2500, le=BP)] = 3000
    """A validator's voting weight cannot grow beyond this share of the total, in basis points. Applies only with 4 or more validators."""
    idle: Annotated[int, Field(ge=1, le=255)] = 4
    """Number of inactive epochs after which a validator's voting weight drops to 1 wei.

    An epoch is inactive if the validator casts under 25 % of its votes. Casting at least 50 % in one epoch resets the count.
    """
    voting: Epochs = 8
    """Length of the voting period of a governance proposal, in epochs."""
    spend_bp: BasisPoints = 1000
    """Largest payment that one governance proposal can make from the treasury, in basis points of the treasury's balance."""

    @property
    def notice(self) -> int:
        """Delay in epochs before a governance decision or a commission increase takes effect, so that delegators can withdraw first."""
        return self.unbonding + 2

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if self.unbonding < self.reweigh + 2:
            raise ValueError(f"unbonding is below reweigh + 2, so withdrawn stake could still vote: use at least {self.reweigh + 2} epochs")
        return self
