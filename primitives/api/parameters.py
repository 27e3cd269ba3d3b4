"""Network parameters.

The fields of these results come from tables, such as `primitives.parameters.Parameters`, which are slow to import. So a record here
declares only those fields of its table that the commands read, without docstrings. `node.rpc.methods.tables` completes the schemas.
"""

from __future__ import annotations

from typing import Annotated

from msgspec import UNSET, UnsetType, field

from primitives.api.forms import Data, Quantity, Record, described_by


class BlockVersion(Record):
    """A block version, which stands for a protocol version and an Ethereum hard fork."""

    number: Quantity
    """The version number in block headers. It is 1 until the network's first upgrade."""
    rules: Quantity
    """The protocol version, as in `--rules`."""
    hardfork: str
    """The name of the hard fork, such as `osaka`."""
    provisional: bool
    """Whether shardnet's implementation of the hard fork has been checked against only a part of Ethereum's test vectors."""


class MessageLimits(Record):
    """The limits on cross-shard messages under one block version."""


class GenesisId(Record, kw_only=True):
    """The part of `NetworkParameters` that identifies the network."""

    genesis_root: Data
    """The hash of the network's genesis, which identifies the network."""
    genesis_timestamp: Quantity
    """The timestamp of the genesis blocks, as Unix time in seconds."""


class UpgradeState(GenesisId, kw_only=True):
    """The part of `NetworkParameters` that does not come from the table of parameters. A rollup's server reports no versions."""

    active_version: BlockVersion | UnsetType = UNSET
    """The block version that is in force now."""
    accepted_version: BlockVersion | UnsetType | None = UNSET
    """The upgrade that this node's operator has accepted. It is null if there is none, or once it has taken effect."""
    available_versions: list[BlockVersion] | UnsetType = UNSET
    """The versions that this node knows and that the network can upgrade to, in ascending order."""
    active_limits: Annotated[dict[str, Quantity], described_by(MessageLimits)] | UnsetType = UNSET
    """The limits on messages that apply now. An upgrade can raise them above the parameters of the same names."""


class NetworkParameters(UpgradeState, kw_only=True):
    """The parameters in a network's genesis file, and the state of its upgrades.

    The parameters keep their genesis values after an upgrade. A network reports only those that its protocol version has. A rollup has
    no upgrades, so its server omits `activeVersion`, `acceptedVersion`, `availableVersions` and `activeLimits`.
    """

    rules_version: Quantity = field(default_factory=lambda: Quantity(1))
    fork_version: Quantity
    shard_count: Quantity
    chain_id_base: Quantity
    developer_controls: bool
    block_time_ms: Quantity
    idle_block_time_ms: Quantity
    epoch_length: Quantity
    committees: str
    gas_limit: Quantity
    inbound_gas_share_percent: Quantity
    inbound_call_gas_max: Quantity
    receipt_gas_max: Quantity
    receipts_per_block_max: Quantity
    outbox_bytes_per_block_max: Quantity
    channel_backlog_max: Quantity
    economy: EconomyParameters | None = None
    transaction_gas_cap: bool = False


class EconomyParameters(Record):
    """The parameters of staking, rewards and governance. Votes can change only those in `policy`."""

    unbonding: Quantity
    churn_bp: Quantity
    delegation_min: Quantity
    voting: Quantity
    spend_bp: Quantity


class PolicyParameters(Record):
    """The economic parameters that governance votes can change."""
