"""Wire formats of beacon blocks, crosslinks and shard blocks (docs/reference/protocol/beacon.md#beacon-blocks)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, ClassVar

from primitives.receipts import CHANNELS_MAX, ChannelTotals, CrossShardReceipt
from primitives.ssz import ByteList, Bytes32, Bytes96, Container, Repeated, Uint8, Uint32, Uint64, Uint256
from primitives.votes import BLOCK_BYTES_MAX, Certificate, Vote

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
"""Size limit of any one operation in a beacon block. The largest operations carry a whole batch of cross-shard receipts."""


@dataclass(frozen=True, slots=True)
class SummaryChange(Container):
    """Updated totals of the cross-shard receipts between a shard and one other chain, as reported in the shard's crosslink."""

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
    """Updated totals of the receipts that the shard has sent. Lists only destinations with new receipts since the last crosslink."""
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
    """Aggregated votes that notarized or finalized the parent block. In a committee's first block, this is an unsigned placeholder."""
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
    """Identifies the committee that built this block, by that committee's first epoch on the shard."""
    view: Uint64
    proposer: Uint32
    missing: Uint64
    """Bit mask of the chains whose cross-shard receipts this block left out because the proposer had not received them yet.

    Bit n stands for chain number n, and is set only if receipts from that chain were due. At most `CHANNELS_MAX` bits are used.
    """


CHANNEL_CLOSED = 1
"""Flag in `ChannelTerms.closed`: the shard may not send new messages to the destination chain."""
RETURN_CHANNEL_CLOSED = 2
"""Flag in `ChannelTerms.closed`: the destination shard cannot reply at present. Cross-shard calls with a callback are then refused."""


@dataclass(frozen=True, slots=True)
class ChannelTerms(Container):
    """The conditions for sending cross-shard messages to one destination chain: its base fee, and whether it accepts messages."""

    base_fee: Uint256
    """The destination chain's base fee in wei per gas, as last recorded on the beacon chain."""
    closed: Uint8
    """Bit mask of `CHANNEL_CLOSED` and `RETURN_CHANNEL_CLOSED`. Zero while messages can be sent in both directions."""


@dataclass(frozen=True)
class ShardReference(Container):
    """Beacon chain data that is needed to execute a shard block. The data comes from the beacon block named in the shard header."""

    caches_decoding: ClassVar[bool] = True
    caches_encoding: ClassVar[bool] = True

    root: Bytes32
    """Root of the beacon block. It becomes the shard header's `parent_beacon_block_root` (EIP-4788)."""
    height: Uint64
    epoch: Uint64
    mix: Bytes32
    """The beacon chain's RANDAO mix. It becomes the shard header's `prev_randao`."""
    terms: Annotated[tuple[ChannelTerms, ...], Repeated(CHANNELS_MAX)]
    """The base fee of each destination chain and whether it accepts cross-shard messages, indexed by chain number."""
    inbound: Annotated[tuple[ChannelTotals, ...], Repeated(CHANNELS_MAX)]
    """Per source chain, totals of the receipts to this shard that the beacon chain has recorded. Only those may be delivered."""


def sources_of(missing: int) -> tuple[int, ...]:
    """Convert a bit mask of chains to a tuple of chain numbers. For example, 0b101 gives (0, 2)."""
    return tuple(s for s in range(missing.bit_length()) if missing >> s & 1)
