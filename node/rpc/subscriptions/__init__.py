"""WebSocket subscriptions and polled filters (docs/reference/json-rpc.md#websocket).

The module `hub` routes the node's events to `stream` (one per shard) and to `cross_shard`. A stream fetches each block through `source`,
encodes each notification once, and adds it to each subscriber's send queue (`session`). A subscriber whose queue overflows is disconnected.
`pacing` keeps bursts from blocking the event loop. Polled `filters` need no queue: each records how far its client has read.
After a reorg, both kinds of reader repeat their `reported` logs as removed. A subscriber that would miss an event is disconnected.
"""
