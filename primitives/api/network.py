"""The network."""

from __future__ import annotations

from msgspec import UNSET, UnsetType, field

from primitives.api.forms import BlockId, Data, Quantity, Record


class NetworkSize(Record, kw_only=True):
    """The part of `Network` that most commands need."""

    shard_count: Quantity
    """The number of shards. Shards are numbered from 0."""


class NetworkSettings(NetworkSize, kw_only=True):
    """The part of `Network` that no block changes. It is all that a step of `explore` can read during a search of states."""

    faucet: Data | UnsetType | None = UNSET
    """The account from which `dev_faucet` pays, or null if the node has no faucet."""
    test_accounts: list[PublicAccount] = field(default_factory=list)
    """The accounts that `dev_sendTestTransaction` can send from."""
    mines_on_demand: bool | UnsetType = UNSET
    """True for `shardnet dev`, where blocks and epochs do not come automatically. It is missing on other networks."""
    code_size_limit: Quantity | UnsetType = UNSET
    """The maximum size of a contract's code, in bytes. It is present only if a flag of `shardnet dev` has changed that limit."""


class Network(NetworkSettings, kw_only=True):
    """The chains of a network, as one node sees them."""

    genesis_root: Data
    """The hash of the network's genesis, which identifies the network."""
    ready: bool
    """Whether the node has caught up with the network and can serve clients."""
    peers: Quantity
    """The number of peers that the node is connected to."""
    beacon: BeaconOverview
    """The beacon chain."""
    shards: list[ShardOverview]
    """The shards, in the order of their numbers."""
    replaying: list[Replay] | UnsetType = UNSET
    """The chains that are replaying missed blocks. It is missing if there are none."""
    reverts: Quantity | UnsetType = UNSET
    """The number of snapshot reverts, rollbacks and resets since the node started. It is present only with development controls."""


class PublicAccount(Record):
    """A test account whose private key is public."""

    index: Quantity
    """The account's index in the test mnemonic."""
    address: Data
    """The account's address."""


class BeaconOverview(Record):
    """The current state of the beacon chain."""

    chain: Quantity
    """The beacon chain's number, which equals the number of shards."""
    chain_id: Quantity
    """The chain ID of the beacon chain."""
    endpoint: str
    """The path of its JSON-RPC endpoint."""
    head: BlockId
    """The latest finalized beacon block."""
    epoch: Quantity
    """The epoch of that block."""
    committee: list[Quantity]
    """The indices of the validators in the current committee."""


class ShardOverview(Record, kw_only=True):
    """The current state of a shard."""

    shard: Quantity
    """The shard's number."""
    chain_id: Quantity
    """The chain ID that the shard's transactions are signed with."""
    endpoint: str
    """The path of its JSON-RPC endpoint."""
    hosted: bool
    """Whether this node runs the shard."""
    committee: list[Quantity]
    """The indices of the validators in the current committee."""
    joining: Quantity | UnsetType = UNSET
    """The progress of the state sync, in percent. It is present only while the node is joining the shard."""
    latest: BlockId | None
    """The block that has the tag `latest`, or null if the node does not run the shard."""
    safe: BlockId | None
    """The block that has the tag `safe`, or null if the node does not run the shard."""
    finalized: BlockId
    """The latest block that the beacon chain has recorded in a crosslink."""
    base_fee_per_gas: Quantity
    """The base fee of the `latest` block, in wei per gas. If the node does not run the shard, it comes from the latest crosslink."""
    pool: PoolSize | None
    """The shard's mempool on this node, or null if the node does not run the shard."""


class PoolSize(Record):
    """The size of a shard's mempool."""

    pending: Quantity
    """The number of transactions that can be mined now."""
    queued: Quantity
    """The number of transactions that wait for an earlier nonce."""


class Replay(Record):
    """The progress of a chain that is replaying missed blocks. `eth_syncing` has the same list."""

    chain: Quantity
    """The number of the shard, or that of the beacon chain."""
    current_block: Quantity
    """The number of the latest block that the node has replayed."""
    highest_block: Quantity
    """The number of the block that the node must reach."""
    seconds_left: Quantity | None
    """The estimated time until the node has caught up, in seconds. It is null if the node is not gaining on its peers."""
