"""WebSocket subscriptions and polled filters (docs/reference/json-rpc.md#websocket).

`hub` is the entry point. It routes the node's events to one `stream` per shard and to `cross_shard`. A stream reads each block once through
`source`, encodes each result once, and queues it in every subscriber's `session`. `pacing` makes long bursts yield to the event loop.
A slow subscriber is disconnected when its queue overflows. Polled `filters` need no queue: each records how far its client has read.
"""
