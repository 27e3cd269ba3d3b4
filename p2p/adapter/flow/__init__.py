"""Shares a slow link between votes and bulk data (docs/contributing/decisions/slow-links.md).

Each `stream` splits its writes into frames, and the connection's `writer` decides whose frame is next. `meter` notices that a link is slow.
Requests get their `deadlines` and their `quotas` here. Gossip waits in an `outbound` queue, and leaves it through two `lanes`.
"""
