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
"""Address of the staking contract on every shard. The beacon chain accepts receipts from this sender only."""

COINS_LIMIT = 1 << 96
"""Upper bound of the total supply in wei, because the staking contract's messages to the beacon chain hold amounts in 96 bits."""
BANK_WEI = 10**30
"""Balance of the developer account on each shard, if `developer_controls` is on. These 10^12 coins are not counted in the supply."""
ORDER_BYTES_MAX = 4096
"""Maximum number of bytes that one message from a shard's staking contract takes up in a beacon block."""

BasisPoints = Annotated[int, Field(ge=0, le=BP)]
Epochs = Annotated[int, Field(ge=1, le=100_000)]
Wei = Annotated[int, Field(ge=1, lt=2**96)]


class Policy(BaseModel):
    """Economic parameters that governance votes can change. The genesis file sets their initial values."""

    model_config = ConfigDict(frozen=True, extra="forbid", strict=True)

    burn_bp: BasisPoints = 5000
    """Share of the fees that is burned."""
    treasury_bp: Annotated[int, Field(ge=0, le=5000)] = 1000
    """Share of the fees that the treasury gets. Stakers get the rest."""
    issuance_max_bp: Annotated[int, Field(ge=0, le=2000)] = 1000
    """Yearly issuance, as a share of the supply, while nothing is staked."""
    issuance_min_bp: Annotated[int, Field(ge=0, le=2000)] = 200
    """Yearly issuance once `issuance_target_bp` of the supply is staked. It falls linearly from `issuance_max_bp` to this value."""
    issuance_target_bp: Annotated[int, Field(ge=1000, le=9000)] = 5000
    proposer_bp: Annotated[int, Field(ge=0, le=5000)] = 1250
    """Share of all rewards, in basis points, that is paid to the proposers of beacon blocks for including votes."""
    commission_max_bp: Annotated[int, Field(ge=500, le=BP)] = 3000
    """Highest commission of a validator. An existing commission above it is lowered to it."""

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
    """Upper limit of the yearly issuance, as a share of the total stake."""
    unbonding: Epochs = 8
    """Number of epochs until withdrawn stake is released. Meanwhile it earns nothing and can still be slashed."""
    churn_bp: Annotated[int, Field(ge=1, le=BP)] = 1000
    """Largest share of the total stake that is released in one epoch."""
    delegation_min: Annotated[int, Field(ge=COIN // 1000, lt=2**96)] = COIN
    """Smallest delegation in wei.

    Tiny delegations would let an attacker inflate a validator's share price, so that others lose to rounding.
    """
    bond_min: Wei = 100 * COIN
    """Minimum stake that a validator's owner must hold, in wei."""
    call_fee: Wei = COIN // 10
    """Fee in wei for each request from a validator's owner to the beacon chain. It is charged even if the request is rejected."""
    reweigh: Epochs = 6
    """Number of epochs between the updates at which voting weights may grow and more validators become eligible for shard committees."""
    growth: Annotated[int, Field(ge=1, le=1000)] = 8
    """Every `reweigh` epochs, the total voting weight and the number of validators eligible for shards grow by at most 1/`growth`."""
    weight_max_bp: Annotated[int, Field(ge=2500, le=BP)] = 3000
    """Share of the total voting weight, in basis points, beyond which one validator's weight cannot grow. Unused below 4 validators."""
    idle: Annotated[int, Field(ge=1, le=255)] = 4
    """A validator that casts under a quarter of its consensus votes for this many epochs loses its weight, in governance votes too."""
    voting: Epochs = 8
    """Number of epochs for which a governance proposal is open."""
    spend_bp: BasisPoints = 1000
    """Largest share of the treasury that one payment can take."""

    @property
    def notice(self) -> int:
        """Number of epochs before a governance decision or a commission increase takes effect. It gives delegators time to withdraw."""
        return self.unbonding + 2

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if self.unbonding < self.reweigh + 2:
            raise ValueError("unbonding must be at least reweigh + 2, so that stake which can be slashed backs every vote")
        return self
