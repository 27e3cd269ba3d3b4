"""Wire messages of gossip and of the request protocol, each with its size limits.

A request is one byte for its type followed by SSZ. A response is SSZ. An empty response means that the peer lacks the data.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, ClassVar

from p2p.network import PEER_ID_CHARACTERS_MAX, REQUEST_BYTES_MAX, RESPONSE_BYTES_MAX
from p2p.topics import TopicKind
from primitives.blocks import (
    EVIDENCE_PER_BLOCK_MAX,
    HEADER_BYTES_MAX,
    OPERATION_BYTES_MAX,
    OPERATIONS_PER_BLOCK_MAX,
    TRANSACTION_BYTES_MAX,
    Evidence,
)
from primitives.errors import EncodingReason, InvalidEncoding
from primitives.receipts import Bundle, CrossShardReceipt, Summary
from primitives.ssz import ByteList, Bytes32, Container, Repeated, Uint8, Uint32, Uint64
from primitives.votes import BLOCK_BYTES_MAX, COMMITTEE_SIZE_MAX, Certificate, Instance, Proposal, Vote, Wake

GOSSIP_BYTES_MAX = 256 * 1024
"""Size limit of one gossip payload. A block that does not fit is announced by its root, and peers then request it."""
PROPOSAL_INLINE_BYTES_MAX = 200 * 1024
"""Size limit of a block that is gossiped inside its proposal. A larger block is left out, and peers request it by its root."""
TRANSACTIONS_PER_BATCH_MAX = 512
CERTIFICATES_PER_BATCH_MAX = 64
PROPOSALS_PER_BATCH_MAX = 4
WAKES_PER_BATCH_MAX = 16
CONSENSUS_MESSAGES_MAX = (
    CERTIFICATES_PER_BATCH_MAX + PROPOSALS_PER_BATCH_MAX + COMMITTEE_SIZE_MAX + WAKES_PER_BATCH_MAX + EVIDENCE_PER_BLOCK_MAX
)
"""Maximum number of messages in one `ConsensusBatch`, counting all kinds together."""
SHARD_HEAD_BYTES_MAX = 8 * 1024
OPERATION_BATCH_BYTES_MAX = 68 * 1024
CHAINS_MAX = 33
BLOCKS_PER_RESPONSE_MAX = 64
BLOCKS_RESPONSE_BYTES_MAX = 6 * 1024 * 1024
"""Size limit of the blocks in one response to a peer. The first block is always included, even if it alone exceeds the limit."""
ROOTS_PER_REQUEST_MAX = 16
CERTIFICATES_PER_RESPONSE_MAX = 256
PEERS_PER_RESPONSE_MAX = 32
HOST_BYTES_MAX = 64
ANCESTORS_PER_RESPONSE_MAX = 258
"""Maximum number of headers in an `Ancestry` response. It covers a block, its parent, and the 256 ancestors that BLOCKHASH can read."""
STATE_PARTS_PER_REQUEST_MAX = 256
STATE_BYTES_MAX = 256 * 1024
"""Size limit of the trie nodes in one state sync response. The first trie node is always included, even if it exceeds the limit."""
HANDOVERS_PER_RESPONSE_MAX = 16
"""Maximum number of beacon committee changes in one response. The receiver verifies a certificate for each."""
CHECKPOINT_BYTES_MAX = 7 * 1024 * 1024
"""Size limit of a beacon checkpoint, and of the committee changes in one response."""
CHECKPOINT_RECEIPTS_MAX = 65_536
"""Maximum number of receipts in a checkpoint. In practice, `CHECKPOINT_BYTES_MAX` is reached first."""
RPC_BODY_BYTES_MAX = REQUEST_BYTES_MAX - 64
"""Size limit of a JSON-RPC request that is forwarded to a peer."""
RPC_RESPONSE_BYTES_MAX = RESPONSE_BYTES_MAX - 64
"""Size limit of the response to a forwarded JSON-RPC request."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ConsensusBatch(Container):
    """The consensus messages for one chain that a node sends in one iteration of its event loop."""

    encoded_bytes_max: ClassVar[int] = GOSSIP_BYTES_MAX

    certificates: Annotated[tuple[Certificate, ...], Repeated(CERTIFICATES_PER_BATCH_MAX)] = ()
    proposals: Annotated[tuple[Proposal, ...], Repeated(PROPOSALS_PER_BATCH_MAX)] = ()
    votes: Annotated[tuple[Vote, ...], Repeated(COMMITTEE_SIZE_MAX)] = ()
    wakes: Annotated[tuple[Wake, ...], Repeated(WAKES_PER_BATCH_MAX)] = ()
    evidence: Annotated[tuple[Evidence, ...], Repeated(EVIDENCE_PER_BLOCK_MAX)] = ()
    """Evidence for slashing validators. Receivers ignore this field unless the batch belongs to the beacon chain."""


@dataclass(frozen=True, slots=True)
class TransactionBatch(Container):
    """Signed user transactions of one shard, in their raw encoding."""

    encoded_bytes_max: ClassVar[int] = GOSSIP_BYTES_MAX

    transactions: Annotated[tuple[Annotated[bytes, ByteList(TRANSACTION_BYTES_MAX)], ...], Repeated(TRANSACTIONS_PER_BATCH_MAX)]


@dataclass(frozen=True, slots=True)
class ChainStatus(Container):
    """A node's progress on one chain."""

    chain: Uint32
    epoch: Uint64
    """The epoch in which the chain's current committee took over. It identifies that committee."""
    view: Uint64
    height: Uint64
    """Height of the newest finalized block."""
    root: Bytes32


@dataclass(frozen=True, slots=True)
class Status(Container):
    """Request and response in which two nodes exchange their progress on all chains. It also serves as a liveness check."""

    encoded_bytes_max: ClassVar[int] = 4096

    genesis_root: Bytes32
    chains: Annotated[tuple[ChainStatus, ...], Repeated(CHAINS_MAX)]


@dataclass(frozen=True, slots=True)
class BlocksByRange(Container):
    """Request for finalized blocks from `first_height` on. The response includes a finalization certificate for its last block."""

    encoded_bytes_max: ClassVar[int] = 64

    chain: Uint32
    first_height: Uint64
    count: Uint32


@dataclass(frozen=True, slots=True)
class BlocksByRoot(Container):
    """Request for blocks by their roots, whether finalized or not."""

    encoded_bytes_max: ClassVar[int] = 1024

    chain: Uint32
    roots: Annotated[tuple[Bytes32, ...], Repeated(ROOTS_PER_REQUEST_MAX)]


@dataclass(frozen=True, slots=True)
class Blocks(Container):
    """Response with encoded blocks. For `BlocksByRange`, they are sorted by height and the last has a finalization certificate.

    If both fields are empty, the peer has pruned the first requested block.
    """

    encoded_bytes_max: ClassVar[int] = BLOCKS_RESPONSE_BYTES_MAX + BLOCK_BYTES_MAX + 4096

    blocks: Annotated[tuple[Annotated[bytes, ByteList(BLOCK_BYTES_MAX)], ...], Repeated(BLOCKS_PER_RESPONSE_MAX)]
    finalization: Annotated[tuple[Certificate, ...], Repeated(1)]


@dataclass(frozen=True, slots=True)
class CertificatesByView(Container):
    """Request for the consensus certificates that one committee made on one chain, from `first_view` to `last_view` inclusive."""

    encoded_bytes_max: ClassVar[int] = 64

    instance: Instance
    first_view: Uint64
    last_view: Uint64


@dataclass(frozen=True, slots=True)
class Certificates(Container):
    """Response to `CertificatesByView`, in ascending order of view. It also includes the chain's newest finalization."""

    encoded_bytes_max: ClassVar[int] = 512 * CERTIFICATES_PER_RESPONSE_MAX

    certificates: Annotated[tuple[Certificate, ...], Repeated(CERTIFICATES_PER_RESPONSE_MAX)]


@dataclass(frozen=True, slots=True)
class BundleByNonce(Container):
    """Request for the cross-shard receipts of one channel with nonces in [`first_nonce`, `end_nonce`). The response may hold fewer.

    The response is empty unless the range fits one `Bundle`, and the beacon chain has recorded all its receipts.
    """

    encoded_bytes_max: ClassVar[int] = 64

    source: Uint32
    destination: Uint32
    first_nonce: Uint64
    end_nonce: Uint64


@dataclass(frozen=True, slots=True)
class Peers(Container):
    """Request for other nodes' addresses. It also advertises the sender's port. The sender's host is taken from the connection."""

    encoded_bytes_max: ClassVar[int] = 16

    listen_port: Uint32
    """Port on which the sender listens, or 0 if it accepts no connections."""


@dataclass(frozen=True, slots=True)
class KnownPeer(Container):
    """A peer's listening address, which a node shares in response to a request for its peers."""

    host: Annotated[bytes, ByteList(HOST_BYTES_MAX)]
    """An IP address as text."""
    port: Uint32
    peer_id: Annotated[bytes, ByteList(PEER_ID_CHARACTERS_MAX)]
    """The peer id as base58 text."""


@dataclass(frozen=True, slots=True)
class KnownPeers(Container):
    """Response to `Peers`: the nodes to which the responder is connected."""

    encoded_bytes_max: ClassVar[int] = 8 * 1024

    peers: Annotated[tuple[KnownPeer, ...], Repeated(PEERS_PER_RESPONSE_MAX)]


@dataclass(frozen=True, slots=True)
class RpcCall(Container):
    """A forwarded JSON-RPC request for a shard that the sender does not host."""

    encoded_bytes_max: ClassVar[int] = REQUEST_BYTES_MAX - 1

    chain: Uint32
    body: Annotated[bytes, ByteList(RPC_BODY_BYTES_MAX)]


@dataclass(frozen=True, slots=True)
class RpcAnswer(Container):
    """The JSON response to a forwarded JSON-RPC request. It ends with a line feed if a call has rebuilt an old state."""

    encoded_bytes_max: ClassVar[int] = RESPONSE_BYTES_MAX

    body: Annotated[bytes, ByteList(RPC_RESPONSE_BYTES_MAX)]


@dataclass(frozen=True, slots=True)
class Finality(Container):
    """Pushes a chain's newest finalization certificate to a lagging peer (docs/reference/protocol/consensus.md#simplex)."""

    encoded_bytes_max: ClassVar[int] = 1024

    certificate: Certificate


@dataclass(frozen=True, slots=True)
class ShardHead(Container):
    """Gossip message with a shard's newest finalized header. Beacon proposers need it to crosslink shards that they do not host."""

    encoded_bytes_max: ClassVar[int] = SHARD_HEAD_BYTES_MAX

    header: Annotated[bytes, ByteList(HEADER_BYTES_MAX)]
    summary: Summary
    finalization: Certificate


@dataclass(frozen=True, slots=True)
class OperationBatch(Container):
    """Gossip message with operations for beacon blocks to include, such as validators' staking requests (`primitives.operations`)."""

    encoded_bytes_max: ClassVar[int] = OPERATION_BATCH_BYTES_MAX

    operations: Annotated[tuple[Annotated[bytes, ByteList(OPERATION_BYTES_MAX)], ...], Repeated(OPERATIONS_PER_BLOCK_MAX)]


@dataclass(frozen=True, slots=True)
class AncestryOf(Container):
    """Request for the headers of a finalized shard block and its ancestors, needed to resume execution after state sync."""

    encoded_bytes_max: ClassVar[int] = 64

    chain: Uint32
    root: Bytes32


@dataclass(frozen=True, slots=True)
class Ancestry(Container):
    """Response to `AncestryOf`: the headers and shard totals that a node needs to resume executing blocks after state sync."""

    encoded_bytes_max: ClassVar[int] = ANCESTORS_PER_RESPONSE_MAX * (HEADER_BYTES_MAX + 4) + SHARD_HEAD_BYTES_MAX

    headers: Annotated[tuple[Annotated[bytes, ByteList(HEADER_BYTES_MAX)], ...], Repeated(ANCESTORS_PER_RESPONSE_MAX)]
    """The requested block's header and its ancestors' headers, newest first."""
    summary: Summary
    """The shard's running totals of wei sent, received and burned, as of the parent of the requested block.

    A peer whose chain starts and ends at the requested block sends that block's own totals.
    """


@dataclass(frozen=True, slots=True)
class StatePart(Container):
    """Identifies one trie node or one contract's code, for state sync."""

    kind: Uint8
    """0 for a node of the account trie, 1 for a node of a storage trie, 2 for code."""
    hash: Bytes32


@dataclass(frozen=True, slots=True)
class StateOf(Container):
    """Request for trie nodes of a shard's state, each with its whole subtree."""

    encoded_bytes_max: ClassVar[int] = 64 + 33 * STATE_PARTS_PER_REQUEST_MAX

    chain: Uint32
    parts: Annotated[tuple[StatePart, ...], Repeated(STATE_PARTS_PER_REQUEST_MAX)]


@dataclass(frozen=True, slots=True)
class StateNodes(Container):
    """Response to `StateOf`: the requested trie nodes, packed into one byte string for the shard's executor to parse."""

    encoded_bytes_max: ClassVar[int] = 2 * STATE_BYTES_MAX

    nodes: Annotated[bytes, ByteList(2 * STATE_BYTES_MAX)]
    """The trie nodes, each prefixed with its length in three bytes."""


@dataclass(frozen=True, slots=True)
class Pooled(Container):
    """Request for the next batch of transactions in a shard's pool, in order of arrival."""

    encoded_bytes_max: ClassVar[int] = 64

    chain: Uint32
    after: Bytes32
    """Hash of the last transaction of the previous page, or zero for the first page."""


@dataclass(frozen=True, slots=True)
class CheckpointAfter(Container):
    """Request for a recent beacon state. A node sends it when its peers have pruned its next beacon block, or for a checkpoint start."""

    encoded_bytes_max: ClassVar[int] = 16

    epoch: Uint64
    """First epoch of the newest beacon committee that the sender knows, or see `node.core.history.checkpoints.WANTS_ANCHOR`."""


@dataclass(frozen=True, slots=True)
class BeaconHandover(Container):
    """Proof of a beacon committee change: the old committee's last block, its finalization, and a proof of the new members."""

    block: Annotated[bytes, ByteList(BLOCK_BYTES_MAX)]
    finalization: Certificate
    successor: Annotated[bytes, ByteList(CHECKPOINT_BYTES_MAX)]


@dataclass(frozen=True, slots=True)
class Checkpoint(Container):
    """A point from which a node can start syncing: a finalized beacon block, its certificate, its state and its undelivered receipts."""

    block: Annotated[bytes, ByteList(BLOCK_BYTES_MAX)]
    finalization: Certificate
    state: Annotated[bytes, ByteList(CHECKPOINT_BYTES_MAX)]
    receipts: Annotated[tuple[CrossShardReceipt, ...], Repeated(CHECKPOINT_RECEIPTS_MAX)]
    """The receipts from the beacon chain that no crosslink has recorded as delivered yet."""


@dataclass(frozen=True, slots=True)
class CheckpointPage(Container):
    """One page of a checkpoint download. Earlier pages list beacon committee changes, and the last holds the checkpoint."""

    encoded_bytes_max: ClassVar[int] = RESPONSE_BYTES_MAX

    handovers: Annotated[tuple[BeaconHandover, ...], Repeated(HANDOVERS_PER_RESPONSE_MAX)]
    checkpoint: Annotated[tuple[Checkpoint, ...], Repeated(1)]


GossipPayload = ConsensusBatch | TransactionBatch | Bundle | ShardHead | OperationBatch
Request = (
    Status
    | BlocksByRange
    | BlocksByRoot
    | CertificatesByView
    | BundleByNonce
    | Peers
    | RpcCall
    | Finality
    | AncestryOf
    | StateOf
    | Pooled
    | CheckpointAfter
)
Response = Status | Blocks | Certificates | Bundle | KnownPeers | RpcAnswer | Ancestry | StateNodes | TransactionBatch | CheckpointPage

_GOSSIP: dict[TopicKind, type[GossipPayload]] = {
    TopicKind.CONSENSUS: ConsensusBatch,
    TopicKind.TRANSACTIONS: TransactionBatch,
    TopicKind.RECEIPTS: Bundle,
    TopicKind.HEADS: ShardHead,
    TopicKind.OPERATIONS: OperationBatch,
}
REQUEST_TYPES: tuple[type[Request], ...] = (
    Status,
    BlocksByRange,
    BlocksByRoot,
    CertificatesByView,
    BundleByNonce,
    Peers,
    RpcCall,
    Finality,
    AncestryOf,
    StateOf,
    Pooled,
    CheckpointAfter,
)
"""Request classes, indexed by a request's first byte."""
_RESPONSES: dict[type[Request], type[Response]] = {
    Status: Status,
    BlocksByRange: Blocks,
    BlocksByRoot: Blocks,
    CertificatesByView: Certificates,
    BundleByNonce: Bundle,
    Peers: KnownPeers,
    RpcCall: RpcAnswer,
    AncestryOf: Ancestry,
    StateOf: StateNodes,
    Pooled: TransactionBatch,
    CheckpointAfter: CheckpointPage,
}


def decode_gossip(kind: TopicKind, payload: bytes) -> GossipPayload:
    """Decode a payload received on a topic of `kind`.

    Raises:
        InvalidEncoding: the payload is malformed or exceeds a limit.
    """
    if len(payload) > GOSSIP_BYTES_MAX:
        raise InvalidEncoding(EncodingReason.TOO_LARGE, f"the gossip message has {len(payload)} bytes, but the limit is {GOSSIP_BYTES_MAX}")
    return _GOSSIP[kind].decode(payload)


def encode_request(request: Request) -> bytes:
    """Return the request's type byte followed by its SSZ encoding."""
    return bytes([REQUEST_TYPES.index(type(request))]) + request.encode()


def request_type(payload: bytes) -> type[Request] | None:
    """Return the type that an encoded request's first byte names, or None if it is unknown."""
    return REQUEST_TYPES[payload[0]] if payload and payload[0] < len(REQUEST_TYPES) else None


def decode_request(payload: bytes) -> Request:
    """Decode a peer's request.

    Raises:
        InvalidEncoding: the type is unknown or the bytes are malformed.
    """
    kind = request_type(payload)
    if kind is None:
        raise InvalidEncoding(EncodingReason.UNKNOWN_KIND, f"unknown request kind: {payload[:1].hex() or 'missing'}")
    return kind.decode(payload[1:])


def decode_response(request: Request, payload: bytes) -> Response | None:
    """Decode a peer's response to `request`. Return None if the peer lacks the data.

    Raises:
        InvalidEncoding: the payload is not a valid response to this request.
    """
    return _RESPONSES[type(request)].decode(payload) if payload else None
