"""The outcome of a transaction and of its messages."""

from __future__ import annotations

from primitives.api.forms import BlockId, Data, Quantity, Record
from primitives.api.message_status import BeaconResult, Delivery
from primitives.api.messages import CrossShardMessage


class Outcome(Record, kw_only=True):
    """A transaction, all messages that it has caused so far, and what they cost."""

    status: str
    """`pending` while the transaction is in the mempool, or a message is in flight or held. Otherwise it is `unknown` if a message is
    `unknown` or the result is `truncated`. Otherwise everything has run, and it is `failed` if any part has failed, or `success`."""
    finalized: bool
    """Whether everything has run in finalized blocks, so that the result cannot change."""
    truncated: bool
    """Whether a message is `unchecked`, or the node did not get back to the transaction. The totals cover only the rest."""
    origin: Origin | None
    """The transaction. It is null if the result starts at a message."""
    messages: list[CausedMessage]
    """The messages, including refunds and results. Each is listed after its parent, and messages with the same parent are in the order
    in which they were sent."""
    gas_used: Quantity
    """The gas that the transaction and the deliveries have used."""
    cost: Quantity
    """The price of that gas, in wei."""
    shards: list[ShardCost]
    """The gas and its price for each shard on which something has run, in ascending order."""
    payers: list[Payer] | None
    """The accounts that have paid or were refunded, beginning with the transaction's sender. It is null if `origin` is null."""


class Origin(Record, kw_only=True):
    """The signed transaction at the start of an outcome."""

    hash: Data
    """The transaction's hash."""
    shard: Quantity
    """The number of its shard."""
    sender: Data
    """The account that has signed it."""
    status: str
    """`pending`, `success` or `failed`. This does not depend on its messages."""
    block: BlockId | None
    """The block that includes it, or null while it is pending."""
    gas_used: Quantity
    """The gas used, as in its receipt. It is 0 while the transaction is pending."""
    cost: Quantity
    """The price of that gas, in wei."""


class CausedMessage(CrossShardMessage, kw_only=True):
    """A message in an outcome."""

    parent: Data | None
    """The hash of the transaction that sent the message, or the id of the message whose delivery sent it. It is null if the beacon chain
    sent the message, or if no reachable node has the block that sent it."""
    source_block: BlockId | None
    """The block that sent the message, or null if `parent` is null."""
    status: str
    """`pending`, `held` by `shardnet dev`, `success` or `failed`. It is `unknown` if no reachable node can tell, for example because the
    delivery's block is pruned. It is `unchecked` if the node has reached a limit, and you can then request the message's id."""
    state: str | None
    """`sent`, `crosslinked` or `delivered`, as far as this node knows. It is null if the message is `unchecked`."""
    delivery: Delivery | None
    """The execution on the destination. It is null before the delivery, and if no reachable node has that block."""
    beacon: BeaconResult | None
    """The beacon chain's response to a staking or governance request. It is null for other messages."""
    cost: Quantity
    """The price of the delivery's gas, in wei. It is 0 while `delivery` is null, and for transfers and refunds, which are free."""

    @property
    def is_held(self) -> bool:
        return self.status == "held"

    @property
    def has_run(self) -> bool:
        return self.status in ("success", "failed")


class ShardCost(Record, kw_only=True):
    """The part of an outcome's gas that one shard has used."""

    shard: Quantity
    """The number of the shard."""
    gas_used: Quantity
    """The sum of `gasUsed` in the receipts."""
    cost: Quantity
    """The sum of `gasUsed` times `effectiveGasPrice`, in wei."""


class Payer(Record, kw_only=True):
    """The coins that an account has spent on an outcome, and got back, on all shards together.

    Coins that the account receives as a recipient are not counted, and neither are payments that contracts make within a shard. That
    includes change for a call whose fee is refunded on the destination, because no receipt shows it.
    """

    account: Data
    """The account's address."""
    paid: Quantity
    """The wei that the account has spent. The transaction's sender pays for its gas and its value. A contract pays whatever it attaches
    to messages beyond the value that came with the transaction or delivery."""
    refunded: Quantity
    """The wei that the protocol has returned to the account so far: unused fees, and the amounts of failed calls."""
