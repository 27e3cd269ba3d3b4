"""Bounds on one engine's memory and traffic. `simplex_limit_hits_total` counts the hits by limit name."""

from __future__ import annotations

VIEWS_AHEAD_MAX = 16
"""How many views ahead votes, proposals and wake messages are accepted. Certificates are accepted at any distance."""
VOTE_VIEWS_BEHIND_MAX = 64
"""How many past views retain their votes while nothing becomes final."""
ROOTS_PER_VOTER_MAX = 2
"""Maximum number of conflicting votes stored per validator, kind and view. Two are enough as evidence."""
PROPOSALS_PER_VIEW_MAX = 3
"""Maximum number of distinct proposals stored per view."""
PARENTS_PER_PROPOSAL_MAX = 4
"""Maximum number of parent certificates stored per proposed block. The leader does not sign them, so a relay could swap them."""
PROPOSAL_BYTES_HELD_MAX = 16 * 1024 * 1024
"""Maximum total size of the blocks in pending proposals. Further blocks are dropped from their proposals and fetched later by root."""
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
