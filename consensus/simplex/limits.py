"""Limits on a consensus engine's memory and traffic. The metric `simplex_limit_hits_total` counts how often each is reached."""

from __future__ import annotations

VIEWS_AHEAD_MAX = 16
"""Votes, proposals and wake messages are accepted at most this many views ahead of the current one. Certificates have no such limit."""
VOTE_VIEWS_BEHIND_MAX = 64
"""Maximum number of past views whose votes are kept in memory. It bounds memory use while finality is stalled."""
ROOTS_PER_VOTER_MAX = 2
"""Maximum number of conflicting votes stored per validator, kind and view. Two are enough as evidence."""
PROPOSALS_PER_VIEW_MAX = 3
"""Maximum number of distinct proposals stored per view."""
PARENTS_PER_PROPOSAL_MAX = 4
"""Maximum candidate parent certificates per proposal. Several are kept because a relaying peer could swap in a wrong one."""
PROPOSAL_BYTES_HELD_MAX = 16 * 1024 * 1024
"""Maximum total bytes of the blocks in pending proposals. Beyond it, a proposal is stored without its block, which is fetched later."""
CERTIFIED_VIEWS_MAX = 65_536
"""Maximum number of certificates stored above the newest finalization. The oldest are evicted first."""
RESEND_VIEWS_MAX = 64
"""Number of recent views for which a node retransmits its votes."""
RESPONDED_PEERS_MAX = 1024
"""Maximum number of peers tracked to rate-limit the finalizations sent to lagging peers."""
REPORTED_MAX = 4096
"""Maximum number of (view, validator) pairs tracked to avoid reporting the same evidence twice."""
CERTIFICATES_PER_RESPONSE_MAX = 256
"""Maximum number of certificates returned for one peer request."""
RECENT_REQUESTS_MAX = 1024
"""Maximum number of recent fetch requests tracked to avoid repeating them."""
