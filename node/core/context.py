"""State shared by all chains in a node's `Core`: its validator keys, the time, and the effects collected for the current events."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Protocol

from consensus.beacon.state import BeaconState
from consensus.beacon.transition import process_block
from consensus.beacon.verifier import Verifier
from consensus.signatures import SignatureScheme, VerifiedCache
from node.core.effects import Effect, Now, Observe, Peer, Penalize, Persist
from node.core.local_validators import runs_all_validators
from node.core.message_timing import MessageTimings
from node.core.records import INCARNATION_VIEW_BITS
from node.core.sync.fetch import Fetcher
from node.core.sync.needs import Need
from node.core.sync.vote_recovery import VoteRecovery
from p2p.messages import Request
from primitives import upgrades
from primitives.blocks import BeaconBlock, Evidence
from primitives.errors import Reason
from primitives.genesis import Genesis
from primitives.parameters import Parameters
from primitives.settings.trust import TrustedBlock
from primitives.types import Root, ValidatorIndex
from primitives.votes import Certificate, Proposal, Vote, Wake


class Transition(Protocol):
    """The type of a beacon state transition function, such as `consensus.beacon.transition.process_block`."""

    def __call__(
        self,
        state: BeaconState,
        block: BeaconBlock,
        *,
        parent_root: Root,
        genesis_root: Root,
        parameters: Parameters,
        scheme: SignatureScheme,
        verified: VerifiedCache | None = None,
    ) -> BeaconState:
        """Return the state after `block`. Raise `InvalidBlock` if the block is invalid."""
        ...


class Scan(Protocol):
    """The type of a function that reads a range of the node's store."""

    def __call__(self, prefix: bytes, start: bytes = b"", count: int | None = None, /) -> Mapping[bytes, bytes]:
        """Return the records whose key starts with `prefix` and is not below `start`. With `count`, return at most the first so many."""
        ...


RECENT_DELTAS = 24
"""A block counts as recent if it is younger than the idle block time plus this many network delays (`delta_ms`)."""
SLOW_LINKS_MEMORY_MS = 60_000
"""Time for which links count as slow after a slow transfer. It exceeds the longest timeout of an ordinary view."""
ConsensusMessage = Proposal | Vote | Certificate | Wake | Evidence


class KeyUse(Enum):
    """Whether another node votes with this node's validator keys."""

    FREE = "free"
    UNCHECKED = "unchecked"
    IN_USE = "in use"


@dataclass
class Context:
    """State shared by all chains in a node's `Core`. `effects` and `broadcasts` are emptied after each batch of events."""

    genesis: Genesis
    scheme: SignatureScheme
    local: tuple[ValidatorIndex, ...]
    """Registry indexes of the validators whose keys this node has."""
    read: Callable[[bytes], bytes | None]
    """Function that reads a record from the node's store. Writes made while handling the current events are not visible yet."""
    scan: Scan
    now: Now
    on_imbalance: Callable[[], None]
    """Callback that stops all consensus engines from voting when the coin supply is found not to add up."""
    transition: Transition = process_block
    """Beacon state transition function. The simulator, which runs many nodes in one process, can pass a memoized one."""
    has_peers: bool = True
    """False if no peer will ever connect. The node then gossips nothing and polls nobody."""
    incarnation: int = 0
    """Number of times that the store was reverted to a snapshot. Only the node with the genesis validators can revert."""
    replay_blocks_max: int | None = None
    """Maximum number of blocks to replay from genesis when the node starts hosting a shard. None means no limit.

    If the shard has more blocks, the node downloads its state from peers instead. The limit does not apply to `archived_shards`.
    """
    archived_shards: frozenset[int] = frozenset()
    """The shards whose whole history the node wants. It skips their blocks only if no peer serves them."""
    trusted: TrustedBlock | None = None
    """A beacon block that the operator vouches for. The node follows no chain without it."""
    checkpoint_start: bool = False
    """True if the operator prefers a checkpoint to a long replay. It has no effect without `trusted`."""
    accepted_version: int | None = None
    """The block version that the operator has accepted as an upgrade, or None."""
    known_versions: frozenset[int] = field(default_factory=upgrades.known_versions)
    """The block versions that this node can follow. Only a simulated older release knows fewer than this release."""
    expected_peers: frozenset[Peer] | None = None
    """The configured peers, or None. Once all have sent their status, a new network builds its first blocks without delay."""
    verified: VerifiedCache = field(default_factory=VerifiedCache)
    fetcher: Fetcher = field(default_factory=Fetcher)
    timings: MessageTimings = field(default_factory=MessageTimings)
    effects: list[Effect] = field(default_factory=list)
    broadcasts: dict[int, list[ConsensusMessage]] = field(default_factory=dict)
    """Consensus messages, by chain, to gossip once the current batch of events has been handled."""
    new_evidence: list[Evidence] = field(default_factory=list)
    """Slashing evidence that the consensus engines found while handling the current batch of events."""
    imbalance: str = ""
    """Error message of the first check that found the coin supply wrong, or "". While it is set, the node does not vote."""
    keys: KeyUse = KeyUse.FREE
    slow_transfer_ms: int | None = None
    """Monotonic time of the last `SlowTransfer` event."""

    def __post_init__(self) -> None:
        self.vote_recovery = VoteRecovery(self.genesis, self.local, self.read, self.persist, self.fetcher.peers)
        self.runs_all_validators = runs_all_validators(self.local, self.genesis)
        """True while no other node's vote counts, as of the final beacon block."""
        self._final_incarnation = 0

    def follow_beacon(self, state: BeaconState, view: int) -> None:
        """Note the state and the view of the newest final beacon block."""
        if self.has_peers:
            self.runs_all_validators = runs_all_validators(self.local, self.genesis, state)
            self._final_incarnation = view >> INCARNATION_VIEW_BITS

    @property
    def parameters(self) -> Parameters:
        return self.genesis.parameters

    @property
    def verifier(self) -> Verifier:
        return Verifier(self.scheme, self.genesis.root, self.parameters.fork_version, self.verified)

    @property
    def is_withheld(self) -> bool:
        """True while another node may be voting with this node's keys. The node then follows the chains without signing or gossiping."""
        return self.keys is not KeyUse.FREE

    @property
    def is_assembled(self) -> bool:
        """True if every configured peer is connected and has reported its chain height, so that a proposal would reach them all."""
        peers = self.expected_peers
        beacon = self.parameters.beacon
        return peers is not None and all(self.fetcher.height_of(peer, beacon) is not None for peer in peers)

    @property
    def first_view(self) -> int:
        """The number of the first consensus view. It rises with each snapshot revert, so that validators never vote twice in one view."""
        return (self.incarnation << INCARNATION_VIEW_BITS) + 1

    @property
    def first_voting_view(self) -> int:
        """The view in which a committee's members start. A validator that joins after a revert learns it from the beacon chain."""
        return max(self.first_view, (self._final_incarnation << INCARNATION_VIEW_BITS) + 1)

    @property
    def has_slow_links(self) -> bool:
        """True if a link has recently held up a large message. One peer can cause this."""
        return self.slow_transfer_ms is not None and self.now.monotonic_ms - self.slow_transfer_ms < SLOW_LINKS_MEMORY_MS

    def replay_limit(self, chain: int) -> int | None:
        """Return the most blocks of a chain that the node replays from genesis instead of downloading a state. None means no limit."""
        if chain == self.parameters.beacon or chain in self.archived_shards:
            return None
        return self.replay_blocks_max

    def is_recent(self, timestamp: int) -> bool:
        """Return whether a block with this timestamp is recent enough to be the head of a chain that is making progress."""
        return abs(self.now.wall_ms - 1000 * timestamp) < self.parameters.idle_block_time_ms + RECENT_DELTAS * self.parameters.delta_ms

    def emit(self, effect: Effect) -> None:
        self.effects.append(effect)

    def persist(self, key: bytes, value: bytes | None, durable: bool = True) -> None:
        """Emit an effect that writes a record to the node's store. A value of None deletes the key."""
        self.effects.append(Persist(key, value, durable))

    def broadcast(self, chain: int, message: ConsensusMessage) -> None:
        """Queue a chain's consensus message, to be gossiped once the current batch of events has been handled."""
        if self.has_peers and not self.is_withheld:
            self.broadcasts.setdefault(chain, []).append(message)

    def report_imbalance(self, problem: str) -> None:
        """Report that the coin supply does not add up, and stop voting on all chains until restart. Do nothing if `problem` is empty."""
        if problem and not self.imbalance:
            self.imbalance = problem
            self.observe("unsound", why=problem)
            self.on_imbalance()

    def request(self, need: Need, request: Request, prefer: Peer | None = None, interval_ms: int | None = None) -> None:
        """Request data from a peer, unless it was requested recently. Calls with the same `need` key count as the same request."""
        interval = 2 * self.parameters.delta_ms if interval_ms is None else interval_ms
        self.effects.extend(self.fetcher.request(need, request, self.now.monotonic_ms, interval, prefer))

    def request_from(self, peer: Peer, need: Need, request: Request) -> None:
        """Send a request to a peer, unless a request for the same data is already in flight. `need` identifies that data."""
        self.effects.extend(self.fetcher.request_from(peer, need, request, self.now.monotonic_ms))

    def penalize(self, peer: Peer | None, reason: Reason) -> None:
        """Penalize a peer for misbehaviour. Do nothing if `peer` is None, which stands for this node."""
        if peer is not None:
            self.effects.append(Penalize(peer, reason))

    def observe(self, name: str, /, **labels: str) -> None:
        self.effects.append(Observe(name, labels))
