"""Limits on a consensus engine's memory and traffic. The metric `simplex_limit_hits_total` counts how often each is reached."""

from __future__ import annotations

VIEWS_AHEAD_MAX = 16
"""Votes, proposals and wake messages are accepted at most this many views ahead of the current one. Certificates have no such limit."""
VOTE_VIEWS_BEHIND_MAX = 64
"""Maximum number of past views whose votes are kept in memory. It bounds memory use while finality is stalled."""
ROOTS_PER_VOTER_MAX = 2
"""Maximum number of votes for different blocks that are stored per validator, vote kind and view. Two prove a double vote."""
PROPOSALS_PER_VIEW_MAX = 3
PARENTS_PER_PROPOSAL_MAX = 4
"""Maximum number of parent certificates kept for one proposal. Several are needed because a relaying peer could attach a wrong one."""
PROPOSAL_BYTES_HELD_MAX = 16 * 1024 * 1024
"""Maximum total size in bytes of the blocks in pending proposals. Further proposals are stored without the block, to be fetched later."""
CERTIFIED_VIEWS_MAX = 65_536
"""Maximum number of certificates stored for views after the newest finalized view. The oldest are evicted first."""
RESEND_VIEWS_MAX = 64
"""A node retransmits its votes for at most this many recent views."""
RESPONDED_PEERS_MAX = 1024
"""Replies to lagging peers (with the newest finalization) are rate-limited per peer. At most this many peers are tracked."""
REPORTED_MAX = 4096
"""Maximum number of double votes remembered, as (view, validator), so that each is reported only once."""
CERTIFICATES_PER_RESPONSE_MAX = 256
"""Maximum number of certificates returned for one peer request."""
RECENT_REQUESTS_MAX = 1024
"""Maximum number of recent requests for blocks or certificates that are remembered, so that they are not repeated too soon."""
