"""Contract placement."""

from __future__ import annotations

from typing import Annotated

from msgspec import UNSET, Meta, UnsetType, field

from primitives.api.forms import Data, Quantity, Record


class ContractLocation(Record):
    """A shard that a contract is on, or was on before it moved."""

    shard: Quantity
    """The shard's number."""
    chain_id: Quantity
    """The shard's chain ID."""
    from_block: Quantity | None = field(name="from")
    """The number of the block in which the contract was deployed on this shard, or opened there after a move. It is 0 for a contract
    from genesis, and null if the node cannot find the block, for example because it has pruned it."""
    to_block: Quantity | None = field(name="to")
    """The number of the block in which the contract left this shard, or null if it is still there."""
    code_hash: Data
    """The Keccak-256 hash of the contract's code. If a shard that the contract has left no longer holds the code, this is the hash of
    the code on the contract's current shard."""


class ShardChoice(Record):
    """The recommended shard for a new contract."""

    shard: Quantity
    """The shard's number."""
    chain_id: Quantity
    """The chain ID to sign the deployment with."""
    endpoint: str
    """The path of the shard's JSON-RPC endpoint."""
    reasons: list[str]
    """Sentences that explain the choice and its drawbacks."""


class ContractPair(Record):
    """The traffic between two contracts, or between a contract and the users of a shard. The figures are moving averages per epoch.

    Each shard measures the traffic that starts on it, so contracts on different shards can appear as two pairs. A call that passes
    through contracts on all shards, such as a token, appears once for each of its steps, and once more as a pair with `through`.
    """

    contracts: list[PairMember]
    """The two members of the pair. Their order does not indicate the direction of the calls."""
    calls: Quantity
    """The average number of calls between them per epoch, rounded to a whole number. Rare calls can therefore show as 0."""
    gas: Quantity
    """The gas that those calls use per epoch. A cross-shard call counts with its gas limit. In a pair with `through`, it is the gas that
    the called contract's own code uses."""
    changes: Quantity
    """The number of times per epoch that a user called one of the contracts and then the other."""
    milliseconds: Quantity | None
    """The mean delivery time of recent messages between their shards, in milliseconds. It is 0 if both are on the same shard, and null
    if no recent delivery is known. Each delivery is timed with block timestamps, which are in whole seconds."""
    through: list[Data] | UnsetType = UNSET
    """The addresses of up to 8 contracts on all shards that pass these calls on. It is missing if the calls are direct."""


class PairMember(Record):
    """A contract, or all users of a shard."""

    shard: Quantity
    """The shard's number."""
    address: Data | None
    """The contract's address, or null for the shard's users."""
    everywhere: bool
    """Whether the contract is on all shards, judging by the shards that the node runs. The node checks only the 128 busiest contracts.
    If it runs only one shard, it checks only the 16 busiest that call other contracts, and compares them with one other shard."""


class PlacementAdvice(Record):
    """Moves of contracts to other shards that would save gas."""

    unknown: list[Quantity]
    """The numbers of the shards whose load is unknown, and therefore missing from the estimates."""
    moves: list[SuggestedMove]
    """Up to 8 moves, best first. The figures of each move assume that the earlier moves have been made."""


class SuggestedMove(Record):
    """A suggestion to move a group of contracts to another shard."""

    contracts: Annotated[list[PlacedContract], Meta(min_length=1)]
    """Up to 8 contracts. The contract with the most expensive cross-shard traffic comes first."""
    target: Quantity
    """The number of the shard to move them to."""
    cost: Quantity
    """The estimated one-time cost of the move, in gas."""
    saving: Quantity
    """The estimated saving per epoch, in weighted gas. Gas for incoming calls counts more because blocks have less room for it, and gas
    by which the move reduces the overload of shards counts three times."""
    epochs: Quantity
    """The number of epochs until the savings cover the cost. It is at least 1."""
    before: PlacementEstimate
    """The load before the move."""
    after: PlacementEstimate
    """The load after the move."""
    warnings: list[MoveWarning]
    """The problems that the move could cause."""


class PlacedContract(Record):
    """A contract and its current shard."""

    shard: Quantity
    """The shard's number."""
    address: Data
    """The contract's address."""
    obstacle: str | UnsetType = UNSET
    """A sentence that says why the contract cannot move, so that it must be deployed again on the target shard. It is missing if the
    node knows of no obstacle."""


class PlacementEstimate(Record):
    """The estimated load of the network with one placement of its contracts."""

    transactions: Quantity
    """The average number of user transactions per epoch on all shards together, rounded to a whole number."""
    crossing: Quantity
    """The number of those transactions that need a cross-shard message."""
    gas: list[Quantity]
    """The gas that each shard uses per epoch, in the order of the shards' numbers."""


class MoveWarning(Record):
    """A way in which a contract could break or behave differently on another shard."""

    contract: Data
    """The contract's address."""
    message: str
    """A description of the problem."""
