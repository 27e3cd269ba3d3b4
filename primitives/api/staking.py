"""Staking and governance."""

from __future__ import annotations

from typing import Annotated

from primitives.api.forms import Data, Quantity, Record, described_by


class CurrentPolicy(Record):
    """The current values of `PolicyParameters`. The keys are in snake case, as governance proposals name them."""


class Stakes(Record):
    """The validators' stakes and the current limits of staking, as of the latest finalized beacon block."""

    epoch: Quantity
    """The current epoch, which is the epoch of the next beacon block."""
    validators: list[ValidatorStake]
    """Every validator that has ever registered, including those that have left, in the order of their indices."""
    unbonding: list[UnbondingStake]
    """The stake that has been withdrawn but not yet released, oldest first. Only the first 1,000 entries are listed."""
    policy: Annotated[dict[str, Quantity], described_by(CurrentPolicy)]
    """The current values of the parameters that governance can change. `beacon_getParameters` has their values at genesis."""
    bond: Quantity
    """The minimum deposit of a new validator, in wei. An owner who withdraws part of a stake must also leave this much. It is half the
    median `stake` of the validators that are `seated`, or the network's `bondMin` if that is more."""
    call_fee: Quantity
    """The fee for an owner's `deposit`, `topUp` or `leave` call to the Staking contract, in wei. It is charged even if the beacon chain
    rejects the request."""
    year: Quantity
    """The number of epochs that count as one year in the yearly issuance rates."""
    notice_epochs: Quantity
    """The delay before a passed proposal or a commission increase takes effect, in epochs. It gives delegators time to withdraw."""
    unbonding_epochs: Quantity
    """The minimum time for which withdrawn stake is locked, in epochs. It takes longer if a lot of stake is withdrawn at once."""

    def __post_init__(self) -> None:
        # Of the parameters in the open map, this is the only one that commands read by name.
        if "commission_max_bp" not in self.policy:
            raise ValueError("`policy` lacks `commission_max_bp`")


class ValidatorStake(Record):
    """A validator's stake, commission and status."""

    index: Quantity
    """The validator's index. Validators are numbered from 0, in the order in which they registered."""
    public_key: Data
    """The validator's BLS public key, which is 48 bytes long."""
    home: Quantity
    """The shard of the owner's account."""
    owner: Data
    """The account that owns `stake`, and receives it after a withdrawal."""
    fee_address: Data
    """The account that receives the priority fees of the shard blocks that the validator proposes."""
    stake: Quantity
    """The owner's own stake, including its rewards so far, in wei. Deposits and withdrawals change it at the end of an epoch."""
    delegated: Quantity
    """The stake of all the validator's delegators, including their rewards so far, in wei."""
    shares: Quantity
    """The total number of the delegators' shares. One share is worth `delegated` / `shares` wei. The first delegation gets 10^9 shares
    per wei. Rewards then raise the value of a share, and slashing lowers it."""
    commission: Quantity
    """The part of the validator's rewards that the owner takes before the rest is divided by stake, in basis points."""
    next_commission: Quantity | None
    """The higher commission that the validator has announced, in basis points, or null if no increase is pending."""
    next_commission_epoch: Quantity | None
    """The first epoch in which `nextCommission` applies, or null if no increase is pending."""
    votes: Quantity
    """The validator's voting weight on the beacon chain in the current epoch, in wei. It follows the sum of `stake` and `delegated`
    gradually. It drops to 1 when `trust` runs out, and is 0 if the validator is not on the beacon committee. After a slashing in
    epoch N, it drops to 0 only when epoch N + 2 begins."""
    trust: Quantity
    """The number of epochs for which the validator can be offline before it loses its voting weight. Casting half of its votes in an
    epoch restores the maximum, which is 4 by default. It is 0 for an idle validator, and for a new one that has not voted yet."""
    seated: bool
    """Whether the validator is eligible for shard committees. After a slashing in epoch N, this becomes false at the end of that epoch.
    The validator keeps its seats until the committees of epoch N + 2 take over."""
    leaving: bool
    """Whether the withdrawal of the owner's whole stake has been requested. It stays true after the stake has been paid out."""
    slashed: bool
    """Whether the validator has been slashed for signing conflicting votes."""
    instructions: Quantity
    """The number of the validator's signed requests that the beacon chain has processed. Like an account's nonce, this is the sequence
    number that its next request to `beacon_sendOperation` must have."""


class UnbondingStake(Record):
    """Withdrawn stake that is still locked. It earns no rewards, and can still be slashed."""

    validator: Quantity
    """The index of the validator from which the stake was withdrawn."""
    shard: Quantity
    """The shard to which the coins will be sent."""
    order: Quantity
    """The `order` of the delegators' tickets that requested the withdrawal, or 0 for the owner's own stake."""
    value: Quantity
    """The amount in wei. For delegators, it is the total of all accounts that undelegated from this validator in the same order."""
    epoch: Quantity
    """The epoch at whose end the stake is released. The owner of a leaving validator also has to wait until the validator no longer
    serves on a shard committee."""


class Delegation(Record):
    """The stake that an account on one shard has delegated to one validator."""

    shard: Quantity
    """The shard of the account."""
    validator: Quantity
    """The validator's index."""
    shares: Quantity
    """The number of shares that the account holds. Shares that belong to its `tickets` are not included."""
    value: Quantity
    """The current value of `shares`, including rewards, in wei."""
    tickets: list[DelegationTicket]
    """The account's requests to delegate or undelegate that have not been settled yet, newest first."""


class DelegationTicket(Record):
    """An account's request to delegate, to undelegate, or both. It stays open until somebody calls `settle` on the Staking contract."""

    order: Quantity
    """The number of the batch, or *order*, in which the shard sends the request to the beacon chain. `settle` takes this number."""
    delegated: Quantity
    """The amount to delegate, in wei. It is 0 if the ticket only undelegates."""
    undelegated: Quantity
    """The amount to undelegate, in shares, not wei. It is 0 if the ticket only delegates."""
    ready: bool
    """Whether `settle` can now collect shares or coins for the ticket. If the ticket does both, the delegation is ready first, because
    the undelegated coins have to unbond."""


class StakingOutcome(Record):
    """The outcome of a request to the beacon chain: a message from a shard's Staking contract, or a request that a validator signed."""

    done: bool
    """Whether the beacon chain accepted the request. The coins of a rejected request are refunded, except for the `callFee`."""
    outcome: str
    """`done`, or the reason for the rejection. A deposit can fail with `bond_short` (it is below the minimum), `known_key` (the key is
    already registered), `bad_proof` (the key did not sign for this owner), `commission_too_high` or `registry_full`. A top-up or exit
    can fail with `not_the_owner`, `has_left` (the validator has left, was slashed, or is the last one) or `needs_the_key` (an active
    validator must sign its own exit). A message can also fail with `fee_short` (it did not cover the `callFee`), `malformed`,
    `not_from_staking` or `second_order` (the shard had already sent an order in this epoch). A signed request that was no longer allowed
    when a block included it fails with `refused`."""
    validator: Quantity
    """The index of the validator that the request concerns. After a deposit, this is the new validator's index. It is 0 for an order of
    delegations, and for any rejected message from a shard."""


class GovernanceProposal(Record):
    """A proposal to change a parameter of the economy, or to make a payment from the treasury."""

    number: Quantity
    """The proposal's ID. IDs start at 1 and are never reused."""
    validator: Quantity
    """The index of the validator that made the proposal."""
    opened: Quantity
    """The epoch in which the proposal was made."""
    closes: Quantity
    """The epoch at whose end the votes are counted. The proposal passes if `votes` is then more than half of `allVotes`."""
    takes_effect: Quantity
    """The epoch at whose end the proposal takes effect, if it passes."""
    passed: bool
    """Whether the proposal has passed. It is false while voting is open. A proposal that fails is removed from the list."""
    parameter: str | None
    """The parameter to change, which is a key of `policy` in `beacon_getStakes`, such as `burn_bp`. It is null for a payment."""
    value: Quantity
    """The parameter's new value in basis points, or the amount of the payment in wei. A payment is capped when it is made, by default
    at a tenth of the treasury's balance."""
    payment: TreasuryPayee | None
    """The recipient of the payment, or null if the proposal changes a parameter."""
    in_favour: list[Quantity]
    """The indices of the validators that have voted for the proposal, in ascending order."""
    votes: Quantity
    """The voting weight of the validators in `inFavour`, in wei. Validators that registered in the epoch `opened` or later do not count."""
    all_votes: Quantity
    """The voting weight of all validators, in wei. Like `votes`, it uses the weights that are already fixed for the next epoch."""


class TreasuryPayee(Record):
    """The recipient of a payment from the treasury."""

    shard: Quantity
    """The shard of the recipient's account."""
    to: Data
    """The recipient's address."""
