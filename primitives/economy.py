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
"""Wei per shard in the account that funds development controls, such as setting a balance. It does not count towards the supply."""
ORDER_BYTES_MAX = 4096
"""Maximum number of bytes that one message from a shard's staking contract takes up in a beacon block."""

BasisPoints = Annotated[int, Field(ge=0, le=BP)]
Epochs = Annotated[int, Field(ge=1, le=100_000)]
Wei = Annotated[int, Field(ge=1, lt=2**96)]


class Policy(BaseModel):
    """Economic parameters that governance votes can change. The genesis file sets their initial values."""

    model_config = ConfigDict(frozen=True, extra="forbid", strict=True)

    burn_bp: BasisPoints = 5000
    """Share of the collected transaction fees that is burned, in basis points."""
    treasury_bp: Annotated[int, Field(ge=0, le=5000)] = 1000
    """Share of the collected fees that goes to the treasury, in basis points. Stakers get what remains after this and the burn."""
    issuance_max_bp: Annotated[int, Field(ge=0, le=2000)] = 1000
    """New coins issued per year, in basis points of the supply, when nothing is staked. The rate falls as more coins are staked."""
    issuance_min_bp: Annotated[int, Field(ge=0, le=2000)] = 200
    """Lowest yearly issuance, in basis points of the supply. It applies once the staked share reaches `issuance_target_bp`."""
    issuance_target_bp: Annotated[int, Field(ge=1000, le=9000)] = 5000
    proposer_bp: Annotated[int, Field(ge=0, le=5000)] = 1250
    """Share of all staking rewards, in basis points, that beacon block proposers earn for including other validators' votes."""
    commission_max_bp: Annotated[int, Field(ge=500, le=BP)] = 3000
    """Highest commission that a validator may charge its delegators, in basis points. It also caps existing commissions."""

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if self.burn_bp + self.treasury_bp > BP:
            raise ValueError(f"burn_bp and treasury_bp must not exceed {BP} together: they are shares of the same fees")
        if self.issuance_min_bp > self.issuance_max_bp:
            raise ValueError("issuance_min_bp must not exceed issuance_max_bp")
        return self


class EconomyRules(BaseModel):
    """Economic parameters that no vote can change, because the network's safety depends on them."""

    model_config = ConfigDict(frozen=True, extra="forbid", strict=True)

    policy: Policy = Policy()
    year: Epochs = 365
    """Number of epochs per year, for computing the issuance."""
    yield_max_bp: BasisPoints = 2000
    """Cap on the coins issued per year, in basis points of the total stake. It limits the stakers' yield when little is staked."""
    unbonding: Epochs = 8
    """Number of epochs between a request to withdraw stake and its payout. Meanwhile the stake earns nothing and can still be slashed."""
    churn_bp: Annotated[int, Field(ge=1, le=BP)] = 1000
    """Maximum stake paid out to withdrawers per epoch, in basis points of the total stake. The limit is never below `bond_min`."""
    delegation_min: Annotated[int, Field(ge=COIN // 1000, lt=2**96)] = COIN
    """Smallest amount that can be delegated to a validator, in wei.

    With tiny delegations, an attacker could inflate the price of a validator's shares. Later delegators would then lose coins to rounding.
    """
    bond_min: Wei = 100 * COIN
    """Minimum stake that a validator's owner must hold, in wei."""
    call_fee: Wei = COIN // 10
    """Fee in wei that a validator's owner pays per staking request, such as a top-up. It is due even if the request is rejected."""
    reweigh: Epochs = 6
    """Interval in epochs at which validators' voting weights may grow and new validators may become eligible for shard committees."""
    growth: Annotated[int, Field(ge=1, le=1000)] = 8
    """Limits how fast new stake gains power. Every `reweigh` epochs, the total voting weight grows by at most 1/`growth` of itself.

    The same fraction limits the growth of the number of validators that are eligible for shard committees.
    """
    weight_max_bp: Annotated[int, Field(ge=2500, le=BP)] = 3000
    """Share of the total voting weight, in basis points, at which one validator's weight stops growing. Ignored below 4 validators."""
    idle: Annotated[int, Field(ge=1, le=255)] = 4
    """Number of epochs in which a validator may cast under a quarter of its consensus votes before it counts as idle.

    An idle validator's voting weight drops to 1 wei. The count restarts after an epoch in which it casts at least half of its votes.
    """
    voting: Epochs = 8
    """Length of the voting period of a governance proposal, in epochs."""
    spend_bp: BasisPoints = 1000
    """Largest payment that one governance proposal can make from the treasury, in basis points of the treasury's balance."""

    @property
    def notice(self) -> int:
        """Number of epochs before a governance decision or a commission increase takes effect. It gives delegators time to withdraw."""
        return self.unbonding + 2

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if self.unbonding < self.reweigh + 2:
            raise ValueError("unbonding must be at least reweigh + 2, so that stake which can be slashed backs every vote")
        return self
