"""WebSocket subscriptions and polled filters (docs/reference/json-rpc.md#websocket).

`hub` is the entry point. It routes the node's events to one `stream` per shard and to `cross_shard`. A stream reads each block once through
`source`, encodes each result once, and queues it in every subscriber's `session`. `pacing` keeps this from blocking the event loop.
A slow subscriber is disconnected when its queue overflows. `filters` store only a position, so they have no queue.
"""
