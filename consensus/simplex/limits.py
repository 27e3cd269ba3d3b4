"""Limits on a consensus engine's memory and traffic. The metric `simplex_limit_hits_total` counts how often each is reached."""

from __future__ import annotations

VIEWS_AHEAD_MAX = 16
"""Maximum number of views that an accepted vote, proposal or wake message may be ahead of this node. Certificates have no limit."""
VOTE_VIEWS_BEHIND_MAX = 64
"""Maximum number of past views whose votes are kept in memory. It bounds memory use while finality is stalled."""
ROOTS_PER_VOTER_MAX = 2
"""Maximum number of conflicting votes stored per validator, vote kind and view. Two are enough to prove a double vote."""
PROPOSALS_PER_VIEW_MAX = 3
PARENTS_PER_PROPOSAL_MAX = 4
"""Maximum number of candidate parent certificates kept per proposal. Peers that relay a proposal could attach a wrong one."""
PROPOSAL_BYTES_HELD_MAX = 16 * 1024 * 1024
"""Maximum total size in bytes of the blocks in pending proposals. Further proposals are stored without the block, to be fetched later."""
CERTIFIED_VIEWS_MAX = 65_536
"""Maximum number of certificates that a consensus engine stores. Beyond it, those before the newest notarized block are evicted."""
RESEND_VIEWS_MAX = 64
"""Maximum number of recent views whose votes a node retransmits."""
RESPONDED_PEERS_MAX = 1024
"""Size of the table that remembers when we last helped each lagging peer catch up, so that we do not reply to it too often."""
REPORTED_MAX = 4096
"""Maximum number of double votes remembered, as (view, validator), so that each is reported only once."""
CERTIFICATES_PER_RESPONSE_MAX = 256
VIEWS_PER_REQUEST_MAX = (CERTIFICATES_PER_RESPONSE_MAX - 1) // 2
"""Number of views whose certificates always fit a response. A view can have two, and the peer adds its newest finalization."""
RECENT_REQUESTS_MAX = 1024
"""Maximum number of recent requests for blocks or certificates that are remembered, so that they are not repeated too soon."""
RECENT_VOTE_VIEWS = 3
"""Monitoring counts a member as online if it voted in the current view or in this many before it."""
