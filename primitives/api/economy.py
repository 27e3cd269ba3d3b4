"""The economy."""

from __future__ import annotations

from msgspec import field
from msgspec.structs import astuple

from primitives.api.forms import Data, Quantity, Record


class EpochEconomy(Record):
    """The accounting of one epoch: where the coins were at its start and end, and how they moved in between."""

    epoch: Quantity
    """The epoch's number."""
    opening: SupplyBalances
    """The balances at the start of the epoch, which equal the previous epoch's `closing`."""
    flows: list[SupplyFlow]
    """The epoch's total for every kind of transfer, including totals of zero. Activity on a shard counts in the epoch in which the beacon
    chain records it in a crosslink."""
    parts: RewardParts
    """Further details of the epoch's rewards. These amounts do not change any balance, so do not add them to `flows`."""
    closing: SupplyBalances
    """The balances after applying `flows` to `opening`. For the current epoch, these are the balances so far."""


class Amounts(Record):
    """A record in which every field is an amount of wei."""

    def by_name(self) -> dict[str, int]:
        """Return the amounts by their JSON names, such as `feePool`."""
        return dict(zip(self.__struct_encode_fields__, map(int, astuple(self)), strict=True))


class SupplyBalances(Amounts):
    """The places where coins can be. Together, these balances are the whole supply."""

    shards: Quantity
    """The wei in the accounts of all shards. On a network with development controls, it includes the reserve from which those controls
    set balances."""
    in_flight: Quantity
    """The wei in messages between chains that have been sent but not yet delivered."""
    stakes: Quantity
    """The wei that the validators' owners have staked."""
    delegated: Quantity
    """The wei that delegators have staked."""
    queued: Quantity
    """The wei of deposits, top-ups and delegations that have reached the beacon chain, and become stake at the end of the epoch."""
    unbonding: Quantity
    """The wei of stake that has been withdrawn, but is still locked."""
    unclaimed: Quantity
    """The wei of released stake and rejected delegations that the beacon chain has not yet sent back to the shards."""
    fee_pool: Quantity
    """The wei of base fees and staking call fees that will be distributed at the end of the epoch."""
    treasury: Quantity
    """The wei in the treasury, which governance proposals can spend."""


class SupplyFlow(Record):
    """The total of one kind of transfer between two balances in an epoch."""

    name: str
    """The kind of transfer. Shards report `fees` (base fees), `burnedOnShards` (by `SELFDESTRUCT`), and the coins in messages that they
    have `sent` and `received`. Staking messages bring `callFees` and the stake that has `arrived`. The fee pool is divided into
    `feesBurned`, `feesToTreasury`, `feesToOwners` and `feesToDelegators`, and new coins are `issuedToOwners` and `issuedToDelegators`.
    Queued coins become stake as `joinedByOwners` and `joinedByDelegators`, or are `returned` if the validator cannot take them. Withdrawn
    stake starts unbonding as `leftByOwners` and `leftByDelegators`, is later `released`, and is sent to its shard as `settled`. Governance
    spends `paidByTreasury`. Slashing burns `slashedOwners`, `slashedDelegators` and `slashedUnbonding`."""
    value: Quantity
    """The amount in wei."""
    source: str | None = field(name="from")
    """The balance that the coins left, which is a key of `opening`, such as `feePool`. It is null for newly issued coins."""
    target: str | None = field(name="to")
    """The balance that received the coins, which is a key of `opening`. It is null for burned coins."""


class RewardParts(Amounts):
    """The amounts that validators earned in particular ways in an epoch."""

    commission: Quantity
    """The commission of all validators, in wei. It includes the commission that owners pay themselves on their own stake."""
    proposers: Quantity
    """The rewards for including votes in beacon blocks, in wei. Proposers share them with their delegators, like other rewards."""
    evidence_rewards: Quantity
    """The rewards for including slashing evidence in beacon blocks, in wei. They move from the slashed owner's stake to the proposer's."""


class ValidatorRewards(Record):
    """The rewards that a validator earned in one epoch, from fees and newly issued coins.

    They are added to the stake at the end of the epoch. Priority fees and rewards for slashing evidence are not included.
    """

    epoch: Quantity
    """The epoch's number."""
    owner: Quantity
    """The owner's rewards, including `commission`, in wei."""
    delegators: Quantity
    """The rewards of all the validator's delegators, after commission, in wei."""
    commission: Quantity
    """The commission in wei, which is 0 if the validator has no delegators. It is charged on the whole reward, so it includes what the
    owner pays itself on its own stake. The delegators paid `commission * delegators / (owner + delegators - commission)`."""


class Revenue(Record):
    """The income that contracts on all shards reported in `Paid` events during one epoch."""

    epoch: Quantity
    """The epoch's number. Shard blocks are assigned to epochs by their timestamps, and only finalized blocks count."""
    missing: list[Quantity]
    """The shards whose events the node could not read, for example because it has pruned them. `streams` lacks their income."""
    streams: list[RevenueStream]
    """The totals by contract, stream and token, starting with the most `payments`. Only the first 256 are listed."""


class RevenueStream(Record):
    """A contract's income from one source in one token. Contracts that have the same address on several shards are added together."""

    stream: Data
    """The 32-byte `stream` argument of the events, which labels the source of the income."""
    name: str | None
    """`stream` as text without its trailing zero bytes, such as `royalty`, or null if it is not printable ASCII."""
    contract: Data
    """The address of the contract that emitted the events."""
    token: Data | None
    """The address of the token that was paid, or null for the network's native coin."""
    amount: Quantity
    """The sum of the payments, in wei or in the token's smallest unit."""
    payments: Quantity
    """The number of `Paid` events."""
