"""Contract moves."""

from __future__ import annotations

from msgspec import UNSET, UnsetType, field

from primitives.api.forms import Data, Quantity, Record


class MoverCall(Record, kw_only=True):
    """The fields that all unsigned transactions of a move have."""

    shard: Quantity
    """The number of the shard to send the transaction to."""
    chain_id: Quantity
    """The chain ID to sign the transaction with."""
    to: Data
    """The address of the system contract Mover."""
    value: Quantity
    """The amount to send, in wei."""
    data: Data
    """The calldata."""


class MovePlan(Record):
    """The unsigned transactions that start a move of contracts to another shard."""

    source: Quantity
    """The number of the shard that the contracts are on."""
    target: Quantity
    """The number of the shard to move them to."""
    request: MoveTransaction
    """The transaction that requests the move on the source shard, and pays the deposit. Send it after the invitations."""
    invitations: list[Invitation]
    """One invitation for each contract, in the order of the argument `group`."""


class Invitation(Record):
    """A creator's consent to a contract taking its address on the target shard."""

    contract: Data
    """The contract's address."""
    transaction: MoveTransaction | None
    """The transaction that the creator must send on the target shard. It is null if the node cannot trace the contract to the EOA that
    deployed it. The creator must then build the call of Mover's `invite`."""


class MoveTransaction(MoverCall, kw_only=True):
    """An unsigned transaction that requests a move, or invites a contract."""

    sender: Data | UnsetType = field(name="from", default=UNSET)
    """The account that must send the transaction. For an invitation, this is the contract's creator. For a request, it is the `owner()`
    of the first contract, and it is missing if that contract reports no owner."""


class MoveStatus(Record):
    """The progress of a move of contracts to another shard."""

    id: Data
    """The move's ID, which Mover's `Requested` event carries."""
    source: Quantity
    """The number of the shard that the contracts move from."""
    target: Quantity
    """The number of the shard that they move to."""
    sender: Data
    """The account that requested the move."""
    state: str
    """`requested`, `left`, `arrived` and `opened` follow each other in a successful move. `cancelled` means that the request was
    withdrawn, or that the target shard rejected the contracts or sent them back. Contracts that were sent back become `returned` on the
    source shard, and then `opened` there."""
    group: list[Data]
    """The addresses of the contracts."""
    assets: list[Data]
    """The addresses of the tokens whose balances move with the contracts."""
    due: Quantity
    """The number of the first block of the source shard in which the contracts can leave. They have 64 blocks to do so."""
    steps: list[MoveStep]
    """The completed steps, in chronological order."""
    next: list[NextMoveStep]
    """The transactions that advance the move, which any EOA can send. The list is empty if the move has ended or is waiting for a
    message."""
    pruned: bool | UnsetType = UNSET
    """True if `steps` is incomplete, because the node has pruned the blocks and no peer supplied them in time. Otherwise it is missing."""


class MoveStep(Record):
    """A completed step of a move, as an event of Mover records it."""

    step: str
    """The name of the step: `requested`, `closed`, `left`, `arrived`, `opened` or `cancelled`."""
    shard: Quantity
    """The number of the shard on which it happened."""
    block_number: Quantity
    """The number of the block in which it happened."""
    timestamp: Quantity
    """The timestamp of that block, in Unix time."""
    transaction_hash: Data
    """The hash of the transaction that emitted the event."""
    reason: str | UnsetType | None = UNSET
    """The name of the Mover error with which the target shard rejected the contracts, such as `NotInvited`. It is null if somebody
    cancelled the move or the error is unknown. Only the step `cancelled` has this field."""


class NextMoveStep(MoverCall, kw_only=True):
    """An unsigned transaction that advances a move."""

    step: str
    """`leave` sends the contracts to the target shard, `follow` sends a token balance after them, and `open` makes them callable again."""
    from_block: Quantity | UnsetType = UNSET
    """The number of the first block that can include the transaction. Only the step `leave` has this field."""


class ContractUsers(Record):
    """The addresses that other contracts depend on, according to one page of a search through a shard's accounts."""

    delegated: list[Data]
    """The addresses from `group` that a contract on this page may call with `DELEGATECALL`, directly or through a proxy beacon."""
    mentioned: list[Data]
    """The addresses from `group` that may occur in the code or storage of a contract on this page. It includes all of `delegated`."""
    next: Data | None
    """The cursor to pass as `after` for the next page, or null on the last page."""
