"""Accounts and the coin supply."""

from __future__ import annotations

from msgspec import field

from primitives.api.forms import BlockId, Data, Quantity, Record, Signed


class Balances(Record):
    """An account on every shard."""

    address: Data
    """The account's address."""
    shards: list[ShardBalance]
    """The account on each shard, in the order of the shards' numbers."""
    total: Quantity
    """The sum of the balances that are known, in wei. Coins that are in flight between shards are not included."""


class ShardBalance(Record):
    """An account on one shard."""

    shard: Quantity
    """The shard's number."""
    chain_id: Quantity
    """The shard's chain ID."""
    balance: Quantity | None
    """The balance, in wei. It is null if neither the node nor any of its peers can provide the shard's state."""
    nonce: Quantity | None
    """The account's nonce on this shard. It is null whenever `balance` is."""


class Supply(Record):
    """All coins of the network, as a finalized beacon block records them.

    The sum of `shards`, `inFlight`, `stakes`, `unclaimed`, `feePool` and `treasury` equals `genesis` plus `issued` minus `burned`.
    """

    beacon: BlockId
    """The latest finalized beacon block, to which all amounts refer."""
    crosslinks: list[BlockId]
    """Each shard's latest crosslinked block. At that block, the balances of its accounts add up to its entry in `shards`."""
    shards: list[Quantity]
    """The coins on each shard, in wei."""
    in_flight: list[CoinsInFlight]
    """The coins that one chain has sent and another has not yet received."""
    stakes: Quantity
    """The total stake, in wei: the validators' own stake, delegations, and stake that is queued or unbonding."""
    unclaimed: Quantity
    """Stake that has finished unbonding or was returned, and that the beacon chain has not yet sent to its owner's shard, in wei."""
    fee_pool: Quantity
    """The fees that the shards have passed to the beacon chain, and that it has not yet distributed or burned, in wei."""
    treasury: Quantity
    """The balance of the treasury, in wei."""
    genesis: Quantity
    """The supply at genesis, in wei."""
    issued: Quantity
    """The coins that have been issued since genesis, in wei."""
    burned: Quantity
    """The coins that have been burned since genesis, in wei."""
    imbalance: Signed
    """The actual supply minus the expected supply, in wei. Anything but 0 indicates a bug."""

    def __post_init__(self) -> None:
        if len(self.crosslinks) != len(self.shards):
            raise ValueError("`crosslinks` and `shards` differ in length")


class CoinsInFlight(Record):
    """The coins in all undelivered messages from one chain to another."""

    source: Quantity
    """The chain that sent the messages: a shard, or the number of shards for the beacon chain."""
    destination: Quantity
    """The chain that will receive the messages, numbered like `source`."""
    value: Quantity
    """The amount, in wei."""


class AccountPage(Record):
    """The total balance of one page of a shard's accounts."""

    accounts: Quantity
    """The number of accounts on this page."""
    sum: Quantity
    """The sum of their balances, in wei."""
    next: Data | None
    """The value of the argument `after` that returns the next page, or null if this is the last page."""


class ProxyImplementation(Record):
    """A contract to which a proxy delegates its calls."""

    address: Data
    """The address of the implementation."""
    kind: str
    """The type of the proxy that points to this address: `erc1967`, `beacon`, `clone`, `safe` or `delegation` (EIP-7702)."""


class DroppedTransaction(Record):
    """A transaction that left the mempool without being mined."""

    hash: Data
    """The transaction's hash."""
    sender: Data = field(name="from")
    """The account that signed the transaction."""
    nonce: Quantity
    """The transaction's nonce."""
    reason: str
    """Why it was dropped: `too_slow`, `invalid`, `replaced`, `nonce_used`, `unaffordable`, `evicted`, `expired`, `slow_repeat`,
    `slow_queue_full`, `slow_attempts`, `crashed`, `origin_failed`, `dropped`, `operator` or `reverted`."""
    message: str
    """A sentence that explains the reason, and says what to do next."""
    replaced_by: Data | None
    """The hash of the transaction that replaced it in the mempool, or null for any other `reason` than `replaced`."""
