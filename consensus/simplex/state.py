"""The engine's mutable state, which the rule modules of this package read and update."""

from __future__ import annotations

from collections import OrderedDict, deque
from typing import TypeVar

from consensus.committee import Committee, Member
from consensus.signatures import SignatureScheme, VerifiedCache
from consensus.simplex import pacing
from consensus.simplex.certificates import CertificateBook
from consensus.simplex.events import BlockInfo, ChainView, FetchBlock, FetchCertificates, Peer, SendTo
from consensus.simplex.limits import RECENT_REQUESTS_MAX, RESPONDED_PEERS_MAX, VIEWS_PER_REQUEST_MAX, VOTE_VIEWS_BEHIND_MAX
from consensus.simplex.proposals import ProposalBook
from consensus.simplex.turn import Turn
from consensus.simplex.votebook import VoteBook
from primitives.parameters import Parameters
from primitives.types import Root, View
from primitives.votes import Certificate, Instance, Proposal, Vote, VoteKind

_Key = TypeVar("_Key")


class State:
    """The mutable state of a consensus engine: its view, votes, certificates, proposals and timers."""

    def __init__(
        self,
        instance: Instance,
        committee: Committee,
        seed: bytes,
        base: BlockInfo,
        local: tuple[int, ...],
        scheme: SignatureScheme,
        genesis_root: Root,
        parameters: Parameters,
        chain: ChainView,
        verified: VerifiedCache,
        first_view: int = 1,
        careful_below: int = 0,
    ) -> None:
        self.instance = instance
        self.committee = committee
        self.seed = seed
        self.base = base
        self.scheme = scheme
        self.genesis_root = genesis_root
        self.parameters = parameters
        self.chain = chain
        self.verified = verified
        self.local = {index: p for index in local if (p := committee.position(index)) is not None and scheme.can_sign(index)}
        """Maps the registry index of each validator that votes on this node to its position in the committee."""
        self.votes = VoteBook(instance, committee, scheme, parameters.fork_version, genesis_root)
        self.certificates = CertificateBook(instance, base.root, first_view)
        self.first_view = first_view
        self.careful_below = careful_below
        self.proposals = ProposalBook()
        self.activity = pacing.Activity(parameters.skip_views)

        self.view = View(0)
        self.entered_ms = 0
        self.entered_by: Certificate | None = None
        self.due_ms: int | None = 0
        """Monotonic time in ms when the current view's leader should propose. It is recomputed after every batch of events."""
        self.backoff = pacing.Backoff(parameters)
        self.ended = False
        """Whether the committee's last block is final, so that no more votes are cast."""
        self.decided: dict[tuple[int, int], Root] = {}
        """The block root that this node has voted for, keyed by (vote kind, view). Entries are removed once their view is finalized."""
        self.own_votes: dict[tuple[int, int, int], Vote] = {}
        """This node's signed votes in views after the newest finalized view, keyed by (view, vote kind, validator)."""
        self.own_proposal: Proposal | None = None
        self.work_seen_ms: int | None = None
        self.requested_ms: int | None = None
        """Monotonic time at which a developer asked to mine a block at once, or None if there is no such request."""
        self.woken: set[int] = set()
        self.sent_wake = False
        """Whether this node has already asked the current view's leader to propose (a wake message)."""
        self.building_on: Certificate | None = None
        """Certificate of the parent of the block that this node is building in the current view. None if it is not building."""
        self.prepared: Root | None = None
        """Root of the parent on which this node has begun to prepare a block in this view, or None. It avoids preparing twice."""
        self.resent_ms = 0
        self.uncounted: deque[tuple[int, int, Root]] = deque()
        """Queue of (view, vote kind, block root) that received a new vote and must be checked for a quorum."""
        self.deadline_ms: int | None = None
        self.next_page_ms = 0
        """Time at which to request more of a long series of certificates. The view's own timers are far apart after so many failures."""
        self._responded: OrderedDict[Peer, int] = OrderedDict()
        self._requested: OrderedDict[object, int] = OrderedDict()
        self._leader: tuple[int, Member] | None = None

    # Queries -------------------------------------------------------------------------------------

    @property
    def delta_ms(self) -> int:
        """The assumed network delay in ms. View timeouts are multiples of it, and it grows after failed views."""
        return self.backoff.delta_ms

    @property
    def vote_floor(self) -> int:
        """The oldest view whose votes are still kept. Old votes serve to detect offline validators and double votes."""
        late = self.view - self.parameters.skip_views
        return max(self.view - VOTE_VIEWS_BEHIND_MAX, min(self.certificates.final, late))

    def leader(self, view: int) -> Member:
        if self._leader is None or self._leader[0] != view:
            self._leader = (view, self.committee.leader(self.seed, self.instance.chain, view))
        return self._leader[1]

    def has_voted(self, kind: VoteKind, view: int | None = None) -> bool:
        """Return whether this node cast a vote of this kind in `view`, by default the current one."""
        return (kind, self.view if view is None else view) in self.decided

    def block(self, root: bytes) -> BlockInfo | None:
        return self.base if root == self.base.root else self.chain.block(Root(root))

    def is_boundary(self, block: BlockInfo) -> bool:
        """Return whether the block is the current committee's last block."""
        return block.is_boundary and block.epoch == self.instance.epoch and block.root != self.base.root

    # Rate-limited traffic ------------------------------------------------------------------------

    def send_finalization(self, turn: Turn, peer: Peer) -> None:
        """Send the newest finalization certificate to a lagging peer. Each peer gets at most one every `delta_ms`."""
        finalization = self.certificates.newest_finalization
        if finalization is not None and _rate_limit(self._responded, peer, turn.now_ms, self.parameters.delta_ms, RESPONDED_PEERS_MAX):
            turn.add(SendTo(peer, finalization))

    def fetch_block(self, turn: Turn, root: bytes) -> None:
        """Request a block's body from peers, unless it was requested recently."""
        if self._may_request(turn, root):
            turn.add(FetchBlock(Root(root)))

    def fetch_certificates(self, turn: Turn, first: int, last: int) -> None:
        """Request the certificates of views `first` to `last` from peers, unless they were requested recently.

        If they may not fit a response, request the newest missing ones. Every response would otherwise repeat the same oldest ones.
        """
        if last - first >= VIEWS_PER_REQUEST_MAX:
            last = self.certificates.missing_nullification(first - 1, last + 1) or last
            first = max(first, last - VIEWS_PER_REQUEST_MAX + 1)
            self.next_page_ms = turn.now_ms + pacing.RESEND_DELTAS * self.parameters.delta_ms
        if first <= last and self._may_request(turn, (first, last)):
            turn.add(FetchCertificates(View(first), View(last)))

    def _may_request(self, turn: Turn, key: object) -> bool:
        return _rate_limit(self._requested, key, turn.now_ms, pacing.RESEND_DELTAS * self.parameters.delta_ms, RECENT_REQUESTS_MAX)


def _rate_limit(done: OrderedDict[_Key, int], key: _Key, now_ms: int, every_ms: int, remembered_max: int) -> bool:
    if key in done and now_ms < done[key] + every_ms:
        return False
    done[key] = now_ms
    done.move_to_end(key)
    if len(done) > remembered_max:
        done.popitem(last=False)
    return True
