"""Limits of the JSON-RPC server (docs/reference/json-rpc.md#limits).

A client is one IP address, or one /64 of IPv6. Local clients, those on a loopback address, are exempt from rates and `CLIENT_*` limits.
Hits are reported to `RpcObserver.limit_hit`. The label is the limit's name in lower case, unless its docstring gives another.
"""

from __future__ import annotations

from p2p.limits import Rate

CONNECTIONS_MAX = 512
"""Maximum open connections on all ports; more are closed at once. `node.open_files` lowers it if file descriptors are scarce."""
LOCAL_CONNECTIONS = 32
"""Connections reserved for local clients, so that the operator can always reach the node."""
CLIENT_CONNECTIONS_MAX = 128
"""Maximum open connections per client; more are closed at once."""
CONNECTION_CALLS_RATE = Rate(200, 2_000)
"""Calls per second and burst size per connection. Excess calls get HTTP 429, or -32005 over WebSocket.

A wallet makes a few calls per second, and an explorer page a few hundred at once.
"""
CLIENT_CALLS_RATE = Rate(800, 8_000)
"""Calls per second and burst size per client, over all its connections. Opening a connection costs one call.

The rate is above a network's throughput (533 transactions per second), so that one machine can load it fully.
"""
CONNECTION_REFUSALS_RATE = Rate(20, 200)
"""Rate at which one connection may send requests that the rate limiter rejects. Beyond it the connection is closed (WebSocket: 1008)."""
CLIENT_REFUSALS_RATE = Rate(80, 800)
"""Rate at which one client may send requests that the rate limiter rejects. Beyond it the client's new connections are closed at once."""
HEAVY_CALL_COST = 5
"""Rate-limit cost, in ordinary calls, of a method that executes, searches or traces. A request's total is capped at the burst size."""
BYTES_PER_CALL = 64 * 1024
"""Request bytes that count as one call against the rate limit. The first socket read is free; discarded bytes count too."""
PART_COST = 0.1
"""Rate-limit cost, in calls, of each socket read of a request after the first, and of each non-final frame of a WebSocket message."""
SHORT_PART_BYTES = 1024
"""Each body chunk shorter than this, except the first and last, counts as a call against the rate limit. Only abusive clients send many."""
COMMAS_FREE_MAX = 20_000
"""Commas that a request may contain at no extra cost. A batch of a thousand calls has a few thousand."""
COMMAS_PER_CALL = 100
"""Commas that count as one call against the rate limit in a body with over `COMMAS_FREE_MAX`. Commas predict the work of parsing it."""
REFUSAL_BYTES = 4096
"""When a batch is rejected, every this many bytes of its error response count as one more request against the limit on rejections."""
OVERDRAFT_BURSTS_MAX = 2
"""Maximum debt of a rate limit's token bucket, in multiples of its burst size. At this debt the connection is closed, as are new ones."""
CLIENTS_REMEMBERED_MAX = 4096
"""Maximum disconnected clients whose token buckets are still tracked. The client closest to a full bucket is evicted first."""
CONNECTION_REQUESTS_MAX = 100_000
"""Requests after which a connection is closed. A connection's requests are handled one at a time."""
REQUESTS_IN_FLIGHT_MAX = 256
"""Maximum HTTP requests handled at once; more get -32005."""
LOCAL_REQUESTS_IN_FLIGHT = 32
"""In-flight requests reserved for local clients."""
CLIENT_REQUESTS_IN_FLIGHT_MAX = 64
"""Maximum in-flight requests per client; more get -32005."""
EXECUTIONS_QUEUED_MAX = 64
"""Maximum running or queued executions, such as eth_call and eth_estimateGas, per shard; more get -32005."""
CLIENT_EXECUTIONS_MAX = 6
"""Maximum concurrent simulated calls and traces per client, over all shards; more get -32005.

It equals the number of connections that a browser opens, and is less than the 9 calls that a shard's executor accepts.
"""

BODY_BYTES_MAX = 5 * 1024 * 1024
"""Maximum size of a request body; larger ones get HTTP 413."""
BODY_DRAINED_BYTES_MAX = 32 * 1024 * 1024
"""Maximum bytes of an oversized body that are read and discarded, so that the sender can receive the 413."""
DISCARD_TIMEOUT_SECONDS = 5.0
"""Time for which the rest of a body above `BODY_DRAINED_BYTES_MAX` is read and dropped after the response (metric `unread_seconds_max`)."""
BODIES_BYTES_MAX = 64 * 1024 * 1024
"""Maximum total size of the request bodies being received; beyond it requests get -32005."""
CLIENT_BODIES_BYTES_MAX = 16 * 1024 * 1024
"""Maximum total size of the request bodies being received from one client; beyond it requests get -32005."""
ANSWERS_BYTES_MAX = 256 * 1024 * 1024
"""Maximum total size of the responses being sent. A response that would exceed it is replaced by -32005."""
CLIENT_ANSWERS_BYTES_MAX = 64 * 1024 * 1024
"""Maximum total size of the responses being sent to one client. A response that would exceed it is replaced by -32005."""
BODY_TIMEOUT_SECONDS = 20.0
"""Time allowed from the end of a request's headers to the end of its body (`body_seconds_max`)."""
HTTP_READ_BYTES = 64 * 1024
"""Maximum bytes per read from an HTTP connection."""
HEAD_BYTES_MAX = 16 * 1024
"""Maximum size of the request line and headers."""
HEAD_TIMEOUT_SECONDS = 10.0
"""Time allowed from a request's first byte to the end of its headers (`head_seconds_max`)."""
IDLE_TIMEOUT_SECONDS = 75.0
"""Time for which a connection may stay idle between two requests."""
DISCONNECT_CHECK_SECONDS = 0.5
"""Interval between checks for disconnected clients. A request is cancelled if two in a row find its client gone (`gone_seconds_max`)."""
WRITE_TIMEOUT_SECONDS = 10.0
"""Time a client has to read each `WRITE_CHUNK_BYTES` of a response (`write_seconds_max`)."""
WRITE_CHUNK_BYTES = 256 * 1024
SHUTDOWN_TIMEOUT_SECONDS = 2.0
"""Time that in-flight requests get to finish when the server stops."""
ACCEPT_BACKLOG_MAX = 512
"""Connections that the kernel queues until the server accepts them."""

NESTING_MAX = 16
"""Maximum depth of arrays and objects in a request. A batch of calls with access lists has depth seven."""
BRACKETS_UNCHECKED_MAX = 500
"""A body with at most this many opening brackets skips the depth check, because the decoder can handle that depth."""
BATCH_CALLS_MAX = 1000
BATCH_TIMEOUT_SECONDS = 10.0
"""Time after which no further call of a batch is started; the remaining calls get -32002 (`batch_seconds_max`)."""
PEER_BATCH_TIMEOUT_SECONDS = 4.0
"""Time after which no more calls of a peer's batch start. It is short so that a last call of 5 s still ends before the peer gives up."""
BATCH_CALLS_PER_TURN = 16
"""Calls of a batch that run before yielding to the event loop, since some handlers never yield."""
BATCH_CALLS_AT_ONCE_MAX = 256
"""Maximum calls of a batch that are passed to a method's batch handler together."""
ITEMS_PER_TURN = 64
"""Transactions or logs that are rendered before yielding to the event loop."""
RENDERED_BYTES_PER_TURN = 256 * 1024
"""Bytes of logs that are rendered before yielding to the event loop. A single log is never split."""
RESPONSE_BYTES_MAX = 25 * 1024 * 1024
"""Maximum size of a batch response. The call that would exceed it, and all later ones, get -32003."""
SINGLE_RESPONSE_BYTES_MAX = 64 * 1024 * 1024
"""Maximum size of the response to a single call, enough for a full block's logs and receipts; larger ones become -32003."""

LOGS_ADDRESSES_MAX = 1000
LOGS_TOPICS_MAX = 1000
"""Maximum alternatives at one position of a topic filter."""
TOPIC_POSITIONS_MAX = 4
FEE_HISTORY_BLOCKS_MAX = 1024
FEE_HISTORY_PERCENTILES_MAX = 100
STORAGE_VALUES_MAX = 1024
"""Maximum storage keys per eth_getStorageValues call, over all accounts."""
PROOF_SLOTS_MAX = 1024
"""Maximum storage keys per eth_getProof call."""
ACCESS_LIST_ENTRIES_MAX = 10_000
"""Maximum addresses plus storage keys in the access list of a call object."""
AUTHORIZATIONS_MAX = 1_000
"""Maximum EIP-7702 authorizations in a call object."""
OVERRIDE_ENTRIES_MAX = 10_000
"""Maximum accounts plus storage words in the state overrides of a call."""
OVERRIDE_BYTES_MAX = 1024 * 1024
"""Maximum total size of the code in the state overrides of a call."""
OTS_PAGE_MAX = 100
"""Maximum transactions per page of an ots_* method. A search also returns the rest of the page's last block."""
SIMULATED_BLOCKS_MAX = 256
"""Maximum blocks per eth_simulateV1 call, including the empty blocks that fill gaps; more get -38026."""
SIMULATED_CALLS_MAX = 1000
"""Maximum calls per eth_simulateV1 request, over all blocks; more get -38026."""
FAUCET_WINDOW_SECONDS = 60.0
"""Length of the sliding window of the faucet's rate limits."""
FAUCET_GRANTS_MAX = 120
"""Maximum faucet grants per window, over all shards of a node; more get -32005."""
FAUCET_GRANTS_PER_ADDRESS_MAX = 10
"""Maximum faucet grants per recipient and window, over all shards; more get -32005."""
FAUCET_NONCE_TRIES_MAX = 4
"""Attempts to send a faucet grant when other transactions keep taking its nonce."""
MESSAGES_PER_TRANSACTION_MAX = 64
"""Maximum messages that shard_getCrossShardTransaction reports for one transaction."""
BEACON_BLOCKS_MAX = 32
"""Maximum beacon blocks that beacon_getCrosslinks or beacon_getEvidence scans. Decoding one can take 20 ms."""
BEACON_BLOCKS_DEFAULT = 20
POOL_LISTED_MAX = 5_000
"""Maximum transactions that txpool_content and txpool_inspect list; a fuller pool gives -32003."""
POOL_LISTED_BYTES_MAX = 8 * 1024 * 1024
"""Maximum total size of the signed transactions that a txpool_* method lists; more gives -32003."""
INDEX_BITS = 32
"""Maximum bit length of a transaction index in a block."""
ACCOUNTS_PER_PAGE_MAX = 1_000
"""Maximum accounts per page of shard_getAccountsPage."""

WEBSOCKETS_MAX = 384
"""Maximum WebSocket connections; more get HTTP 503. It is below `CONNECTIONS_MAX`, to leave room for HTTP."""
WEBSOCKET_CALLS_MAX = 8
"""Maximum messages handled at once per WebSocket connection. Reading pauses until a response has been sent."""
WEBSOCKET_IDLE_TIMEOUT_SECONDS = 75.0
"""Time without any byte from a client, despite pings, after which its WebSocket is dropped (`websocket_silence_seconds_max`)."""
WEBSOCKET_PING_SECONDS = 25.0
WEBSOCKET_CLOSE_TIMEOUT_SECONDS = 2.0
"""Time a client has to read the close frame and send its own."""
WEBSOCKET_FRAMES_AFTER_CLOSE_MAX = 256
"""Maximum client frames processed after the server has started closing; one more aborts the connection."""
WEBSOCKET_READ_BYTES = 16 * 1024
WEBSOCKET_FRAMES_PER_TURN = 64
"""WebSocket frames that are processed before yielding to the event loop."""
SUBSCRIPTIONS_MAX = 128
"""Maximum subscriptions per connection; more get -32005."""
NOTIFICATIONS_QUEUED_MAX = 16_384
"""Maximum queued notifications per connection, including those buffered until their subscription's id is sent; more close it (1008)."""
NOTIFICATIONS_QUEUED_BYTES_MAX = 8 * 1024 * 1024
"""Maximum size of a connection's queued notifications; more close it with code 1008."""
NOTIFICATIONS_ALL_BYTES_MAX = 128 * 1024 * 1024
"""Maximum size of the queued notifications of all connections. Beyond it the one with the most is closed with code 1008."""
SUBSCRIPTIONS_ALL_MAX = 8192
"""Maximum subscriptions over all connections; more get -32005."""
CLIENT_SUBSCRIPTIONS_MAX = 2048
"""Maximum subscriptions per client; more get -32005."""
LOG_CHOICES_MAX = 1024
"""Maximum addresses plus topics in the log subscriptions of one connection; more get -32005."""
SUBSCRIBERS_PER_TURN = 256
"""Subscribers that are matched or notified before yielding to the event loop."""
NOTIFIED_BYTES_PER_TURN = 256 * 1024
"""Bytes of notifications that are queued before yielding to the event loop."""
DRAIN_TIMEOUT_SECONDS = 0.25
"""Longest total pause in one block's notifications to let subscribers with over half-full queues catch up (metric `behind_seconds_max`)."""
HEADS_BEHIND_MAX = 64
"""Maximum backlog of blocks to notify. With a larger backlog, as during sync, only the newest block is notified."""
POOLED_QUEUED_MAX = 8192
"""Maximum recent pool transactions kept per shard for subscribers and filters. The oldest are evicted."""
POOLED_QUEUED_BYTES_MAX = 32 * 1024 * 1024
"""Maximum total size of the recent pool transactions kept per shard for subscribers and filters."""
POOLED_PAUSE_SECONDS = 0.5
"""Interval between polls of peers for the pool transactions of a shard that is not hosted here."""
POOLED_OVERLAP_SECONDS = 2.0
"""Time by which each poll of a peer's transaction pool overlaps the previous poll, because peers get a transaction at different times."""
POOLED_ANSWER_BYTES_MAX = 4 * 1024 * 1024
"""Maximum total size of the pool transactions in one response to a peer. The newest are preferred."""
BLOCK_HASHES_REMEMBERED_MAX = 1024
"""Recent block hashes cached per shard for block filters. Older ones are read from the shard."""
LIVE_READ_ATTEMPTS_MAX = 20
"""Attempts to read a block for subscribers. If all fail, the read is retried when the next block arrives."""
LIVE_READ_PAUSE_SECONDS = 0.25
REMOTE_FILTER_HASHES_MAX = 256
"""Maximum hashes per poll of a block filter on a shard that is not hosted here, where each may need a request to a peer."""
RECEIPTS_REMEMBERED_MAX = 4096
"""Maximum cross-shard receipts per shard whose next step (crosslink or arrival) subscribers still await. The oldest are evicted."""
POOLED_PER_TURN = 16
"""Pool transactions that are notified before yielding to the event loop."""

FILTERS_MAX = 1024
"""Maximum filters per shard, over all clients; more get -32005."""
FILTER_CHOICES_MAX = 100_000
"""Maximum addresses plus topics in all filters of one shard; more get -32005."""
CLIENT_FILTERS_MAX = 256
"""Maximum filters per client and shard."""
CLIENT_FILTER_CHOICES_MAX = 25_000
"""Maximum addresses plus topics in one client's filters on one shard."""
FILTER_TIMEOUT_SECONDS = 300.0
"""Time without a poll after which a filter expires (`filter_seconds_max`)."""
FILTER_HASHES_MAX = 10_000
"""Maximum hashes per eth_getFilterChanges response. The next poll returns the rest."""
