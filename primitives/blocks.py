"""Wire formats of beacon blocks, crosslinks and shard blocks (docs/reference/protocol/beacon.md#beacon-blocks)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, ClassVar

from primitives.receipts import CHANNELS_MAX, ChannelTotals, CrossShardReceipt
from primitives.ssz import ByteList, Bytes32, Bytes96, Container, Repeated, Uint8, Uint32, Uint64, Uint256
from primitives.votes import BLOCK_BYTES_MAX, Certificate, Instance, Vote

BLOCK_VERSION = 1
HEADER_BYTES_MAX = 1024
SHARDS_MAX = 32
TRANSACTION_BYTES_MAX = 128 * 1024
"""Size limit of one user transaction, the same as in geth's pool."""
TRANSACTIONS_PER_BLOCK_MAX = 65_536
INBOUND_PER_BLOCK_MAX = 4096
EVIDENCE_PER_BLOCK_MAX = 16
OPERATIONS_PER_BLOCK_MAX = 64
OPERATION_BYTES_MAX = 1024
"""Size limit of an operation that a validator signs and gossips for inclusion in a beacon block, such as a request to withdraw stake."""
BLOCK_OPERATION_BYTES_MAX = 512 * 1024
"""Size limit of one operation in a beacon block. It is large because one operation can carry a whole batch of a shard's receipts."""


@dataclass(frozen=True, slots=True)
class SummaryChange(Container):
    """Entry in a crosslink: the new count, value and hash of all receipts that the shard has sent to, or received from, one chain."""

    chain: Uint32
    totals: ChannelTotals


@dataclass(frozen=True, slots=True)
class Crosslink(Container):
    """A finalized shard block, recorded in the beacon chain."""

    shard: Uint32
    header: Annotated[bytes, ByteList(HEADER_BYTES_MAX)]
    """RLP of the shard block's header. Its keccak hash is the root that the shard's committee voted on."""
    burned: Uint256
    fees: Uint256
    outgoing: Annotated[tuple[SummaryChange, ...], Repeated(CHANNELS_MAX)]
    """Count, value and hash of all receipts sent to each chain, in chain order. Chains unchanged since the last crosslink are omitted."""
    incoming: Annotated[tuple[SummaryChange, ...], Repeated(CHANNELS_MAX)]
    finalization: Certificate
    """Certificate that proves that the shard's committee finalized this block. It also identifies that committee."""


@dataclass(frozen=True, slots=True)
class Evidence(Container):
    """Proof of misbehaviour: two conflicting votes that one validator cast in the same view of the same committee."""

    first: Vote
    second: Vote


@dataclass(frozen=True)
class BeaconBlock(Container):
    """A block of the beacon chain. Validators vote on its hash tree root."""

    encoded_bytes_max: ClassVar[int] = BLOCK_BYTES_MAX
    caches_root: ClassVar[bool] = True

    version: Uint8
    height: Uint64
    view: Uint64
    epoch: Uint64
    parent_root: Bytes32
    parent_certificate: Certificate
    """Certificate that notarized or finalized the parent block. A new committee's first block has an unsigned placeholder instead."""
    proposer: Uint32
    timestamp: Uint64
    """Unix time in seconds."""
    randao_reveal: Bytes96
    crosslinks: Annotated[tuple[Crosslink, ...], Repeated(SHARDS_MAX)]
    """At most one crosslink per shard, in ascending order of shard."""
    evidence: Annotated[tuple[Evidence, ...], Repeated(EVIDENCE_PER_BLOCK_MAX)]
    operations: Annotated[tuple[Annotated[bytes, ByteList(BLOCK_OPERATION_BYTES_MAX)], ...], Repeated(OPERATIONS_PER_BLOCK_MAX)]
    """Encoded operations (`primitives.operations`). Empty in version 1 of the rules."""
    state_root: Bytes32


@dataclass(frozen=True, slots=True)
class ShardBlock(Container):
    """A block of a shard chain. Validators vote on the keccak hash of `header`, which commits to the other fields."""

    encoded_bytes_max: ClassVar[int] = BLOCK_BYTES_MAX

    header: Annotated[bytes, ByteList(HEADER_BYTES_MAX)]
    """RLP of a Prague header (primitives/headers.py)."""
    inbound: Annotated[tuple[CrossShardReceipt, ...], Repeated(INBOUND_PER_BLOCK_MAX)]
    """Cross-shard receipts that the block delivers as its first transactions (docs/reference/protocol/shards.md#inbound-order)."""
    transactions: Annotated[tuple[Annotated[bytes, ByteList(TRANSACTION_BYTES_MAX)], ...], Repeated(TRANSACTIONS_PER_BLOCK_MAX)]
    """The signed user transactions, in the raw EIP-2718 encoding in which they were received."""


@dataclass(frozen=True, slots=True)
class ExtraData(Container):
    """Consensus fields that a shard header carries in `extra_data` (29 bytes). The EVM does not use them."""

    encoded_bytes_max: ClassVar[int] = 29

    version: Uint8
    epoch: Uint64
    """The epoch in which the committee that built this block took over the shard. It identifies that committee."""
    view: Uint64
    proposer: Uint32
    missing: Uint64
    """Bit mask of source chains, by chain number. At most `CHANNELS_MAX` bits are used.

    A set bit means that cross-shard receipts from that chain were due, but the proposer had not received them and left them out.
    """


CHANNEL_CLOSED = 1
"""Flag in `ChannelTerms.closed`: the shard may not send new messages to the destination chain."""
RETURN_CHANNEL_CLOSED = 2
"""Flag in `ChannelTerms.closed`: the destination cannot send messages back, so calls that expect a result are not accepted."""


@dataclass(frozen=True, slots=True)
class ChannelTerms(Container):
    """The conditions for sending cross-shard messages to one destination chain: its base fee, and whether it accepts messages."""

    base_fee: Uint256
    """Base fee in wei per gas, as of the destination's newest crosslink."""
    closed: Uint8
    """Bit mask of `CHANNEL_CLOSED` and `RETURN_CHANNEL_CLOSED`. Zero while messages can be sent in both directions."""


@dataclass(frozen=True, slots=True)
class ShardReference(Container):
    """The beacon chain data needed to execute a shard block. It is derived from the beacon block that the shard block references."""

    root: Bytes32
    """Root of the beacon block. It becomes the shard header's `parent_beacon_block_root` (EIP-4788)."""
    height: Uint64
    epoch: Uint64
    mix: Bytes32
    """The beacon chain's RANDAO mix. It becomes the shard header's `prev_randao`."""
    terms: Annotated[tuple[ChannelTerms, ...], Repeated(CHANNELS_MAX)]
    """The base fee of each destination chain and whether it accepts cross-shard messages, indexed by chain number."""
    inbound: Annotated[tuple[ChannelTotals, ...], Repeated(CHANNELS_MAX)]
    """Count, value and hash of the crosslinked receipts from each chain to this shard. Only those receipts may be delivered."""


def sources_of(missing: int) -> tuple[int, ...]:
    """Return the chain numbers whose bit is set in `ExtraData.missing`."""
    return tuple(s for s in range(missing.bit_length()) if missing >> s & 1)


def instance_of(chain: int, extra: ExtraData) -> Instance:
    """Return the consensus instance (chain and committee) that built the shard block whose header carries `extra`."""
    return Instance(chain, extra.epoch)
