"""Limits of the JSON-RPC server (docs/reference/json-rpc.md#limits).

A client is one IP address, or one /64 of IPv6. Rate limits and `CLIENT_*` limits do not apply to clients on a loopback address.
`RpcObserver.limit_hit` counts how often each limit is reached. The label is the constant's name in lower case, unless noted otherwise.
"""

from __future__ import annotations

from p2p.limits import Rate

CONNECTIONS_MAX = 512
"""Maximum number of open connections on all ports; more are closed at once. `node.open_files` lowers it to fit the open-file limit."""
LOCAL_CONNECTIONS = 32
"""Number of connections reserved for clients on a loopback address, so that the operator can always reach the node."""
CLIENT_CONNECTIONS_MAX = 256
"""Maximum open connections per client; more are closed at once."""
CONNECTION_CALLS_RATE = Rate(200, 2_000)
"""Calls per second and burst size per connection. Excess calls get HTTP 429, or -32005 over WebSocket.

A wallet makes a few calls per second, and an explorer page a few hundred at once.
"""
CLIENT_CALLS_RATE = Rate(800, 8_000)
"""Rate limit for one client over all its connections, as (calls per second, burst). Opening a connection counts as one call.

The rate is above the network's capacity of 533 transactions per second, so that a single machine can run a full load test.
"""
CONNECTION_REFUSALS_RATE = Rate(20, 200)
"""A connection whose requests are rate-limited more often than this (per second, burst) is closed. The WebSocket close code is 1008."""
CLIENT_REFUSALS_RATE = Rate(80, 800)
"""A client whose requests are rate-limited more often than this (per second, burst) has its connections closed."""
HEAVY_CALL_COST = 5
"""Number of ordinary calls that one expensive call, such as eth_call, a log search or a trace, counts as against the rate limit."""
BYTES_PER_CALL = 64 * 1024
"""Rate-limit cost of large requests: one extra call per this many bytes received after the first socket read, even if discarded."""
PART_COST = 0.1
"""Rate-limit cost, in calls, of each extra piece of a request that arrives in pieces.

A piece is one socket read or one WebSocket frame. A request that arrives in one piece costs nothing extra.
"""
SHORT_PART_BYTES = 1024
"""An HTTP body chunk smaller than this costs the client one extra call of its rate limit. The body's first chunk is exempt."""
COMMAS_FREE_MAX = 20_000
"""A request body with more commas than this costs extra rate-limit tokens. The comma count is a cheap estimate of the parsing work.

For comparison, a batch of 1,000 calls has a few thousand commas.
"""
COMMAS_PER_CALL = 100
"""A request body that is expensive to parse (over `COMMAS_FREE_MAX` commas) costs one call of the rate limit per this many commas."""
REFUSAL_BYTES = 4096
"""A rejected WebSocket request counts as one extra rejection for every this many bytes of its error response.

A client with too many rejections is disconnected. Size counts because rejecting a large batch is more work than rejecting one call.
"""
OVERDRAFT_BURSTS_MAX = 2
"""How far a client may overdraw its rate limit, as a multiple of the burst size. A client that gets this far is disconnected."""
CLIENTS_REMEMBERED_MAX = 4096
"""Maximum number of disconnected clients whose rate-limit state is kept. The client closest to a full allowance is forgotten first."""
CONNECTION_REQUESTS_MAX = 100_000
"""Maximum number of requests served on one HTTP connection before the server closes it."""
REQUESTS_IN_FLIGHT_MAX = 640
"""Maximum number of HTTP and WebSocket requests handled at the same time. Further requests get error -32005."""
LOCAL_REQUESTS_IN_FLIGHT = 32
"""Number of slots for concurrent requests that are reserved for clients on a loopback address."""
CLIENT_REQUESTS_IN_FLIGHT_MAX = 256
"""Maximum number of one client's requests handled at the same time. Further requests get error -32005."""
EXECUTIONS_QUEUED_MAX = 512
"""Maximum number of expensive calls, such as eth_call and traces, running or queued per shard. Further calls get error -32005."""
CLIENT_EXECUTIONS_MAX = 224
"""Maximum number of concurrent expensive calls, such as eth_call and traces, per client. Further calls get error -32005.

A web page makes up to 200 at once, and all users behind a proxy or Docker's published ports are one client. The executor lets quick calls
overtake slow ones (node/executors/call_scheduler.py).
"""
CLIENT_NEW_CALLS_MAX = 8
NEW_CALL_SECONDS = 1.0
"""A client's slow call counts as new for this long. While it has `CLIENT_NEW_CALLS_MAX` new calls running, further calls wait.

The executor needs 100 ms to classify a call as slow. So one client's endless calls delay another's quick call by under a second.
"""

BODY_BYTES_MAX = 5 * 1024 * 1024
"""Maximum size of a request body; larger ones get HTTP 413."""
BODY_DRAINED_BYTES_MAX = 32 * 1024 * 1024
"""Maximum number of bytes to read and discard from a rejected request. Closing with unread data could lose the error response."""
DISCARD_TIMEOUT_SECONDS = 5.0
"""Maximum time spent reading and discarding an oversized request body after the error response has been sent.

Closing the socket at once could make the client lose that response. The metric label is `unread_seconds_max`.
"""
BODIES_BYTES_MAX = 64 * 1024 * 1024
"""Maximum total size of the request bodies being received; beyond it requests get -32005."""
CLIENT_BODIES_BYTES_MAX = 16 * 1024 * 1024
"""Maximum total size of the request bodies being received from one client; beyond it requests get -32005."""
HELD_BYTES_MAX = 128 * 1024 * 1024
"""Maximum total size of the large requests that have arrived and are being handled; beyond it they get -32005."""
CLIENT_HELD_BYTES_MAX = 32 * 1024 * 1024
"""Maximum total size of one client's large requests that are being handled; beyond it they get -32005."""
SMALL_REQUEST_BYTES = 64 * 1024
"""A request of at most this size does not count toward `HELD_BYTES_MAX`, so that large ones cannot lock out ordinary calls."""
ANSWERS_BYTES_MAX = 256 * 1024 * 1024
"""Maximum total size of the responses being sent. A response that would exceed it is replaced by -32005."""
CLIENT_ANSWERS_BYTES_MAX = 64 * 1024 * 1024
"""Maximum total size of the responses being sent to one client. A response that would exceed it is replaced by -32005."""
BODY_TIMEOUT_SECONDS = 20.0
"""Time allowed for a request's body to arrive after its headers. The metric label is `body_seconds_max`."""
HTTP_READ_BYTES = 64 * 1024
"""Maximum bytes per read from an HTTP connection."""
HEAD_BYTES_MAX = 16 * 1024
"""Maximum size of the request line and headers."""
HEAD_TIMEOUT_SECONDS = 10.0
"""Time allowed for a request's headers to arrive after its first byte. The metric label is `head_seconds_max`."""
IDLE_TIMEOUT_SECONDS = 75.0
"""Maximum time that an HTTP connection may stay idle between two requests before it is closed."""
DISCONNECT_CHECK_SECONDS = 0.5
"""Interval between checks for clients that have hung up. A request is cancelled if two checks in a row find its client gone.

The metric label is `gone_seconds_max`.
"""
WRITE_TIMEOUT_SECONDS = 10.0
"""Time allowed for a client to read each chunk of a response, of size `WRITE_CHUNK_BYTES`. The metric label is `write_seconds_max`."""
WRITE_CHUNK_BYTES = 256 * 1024
SHUTDOWN_TIMEOUT_SECONDS = 2.0
"""Time that in-flight requests get to finish when the server stops."""
ACCEPT_BACKLOG_MAX = 512
"""Maximum number of connections that the kernel queues until the server accepts them."""

NESTING_MAX = 16
"""Maximum depth of arrays and objects in a request. A batch of calls with access lists has depth seven."""
BRACKETS_UNCHECKED_MAX = 500
"""The nesting check is skipped for a JSON body with at most this many opening brackets. Such a body cannot overflow the stack."""
JSON_VALUES_MAX = 1_000_000
"""Maximum number of values in a request, where an array or object counts as four. The largest body of access lists has 730,000."""
BATCH_CALLS_MAX = 1000
BATCH_TIMEOUT_SECONDS = 10.0
"""Time limit of a JSON-RPC batch. Calls that have not started by then get error -32002. The metric label is `batch_seconds_max`."""
PEER_BATCH_TIMEOUT_SECONDS = 4.0
"""In a peer's JSON-RPC batch, no call starts after this time. The peer gives up after 10 s, which leaves the last call time to finish."""
BATCH_CALLS_PER_TURN = 16
"""Number of calls in a JSON-RPC batch that run before yielding to the event loop. Some handlers never yield by themselves."""
BATCH_CALLS_AT_ONCE_MAX = 256
"""Maximum number of calls from a JSON-RPC batch that are passed to a handler together, for methods that support this."""
ITEMS_PER_TURN = 64
"""Number of transactions, logs or records that are converted to JSON before yielding to the event loop."""
RENDERED_BYTES_PER_TURN = 256 * 1024
"""Number of bytes of logs that are converted to JSON before yielding to the event loop. A single log is never split."""
RESPONSE_BYTES_MAX = 25 * 1024 * 1024
"""Maximum size of the response to a JSON-RPC batch. The call that would exceed it, and all later calls, get error -32003."""
SINGLE_RESPONSE_BYTES_MAX = 64 * 1024 * 1024
"""Maximum size of the response to a single call, enough for a full block's logs and receipts; larger ones become -32003."""
DEV_TRACE_BYTES_MAX = 250 * 1024 * 1024
"""Maximum size of a debug_trace* result, and so of a single response, in `shardnet dev`.

Test tools request the memory at every step, and have no option to omit it. The limit is below `ANSWERS_BYTES_MAX`.
"""

LOGS_ADDRESSES_MAX = 1000
LOGS_TOPICS_MAX = 1000
"""Maximum number of alternative topics that a log filter may list for one topic position."""
TOPIC_POSITIONS_MAX = 4
FEE_HISTORY_BLOCKS_MAX = 1024
FEE_HISTORY_PERCENTILES_MAX = 100
STORAGE_VALUES_MAX = 1024
"""Maximum storage keys per eth_getStorageValues call, over all accounts."""
PROOF_SLOTS_MAX = 1024
"""Maximum storage keys per eth_getProof call."""
ACCESS_LIST_ENTRIES_MAX = 10_000
"""Maximum number of addresses and storage keys, counted together, in the access list of a call object."""
AUTHORIZATIONS_MAX = 1_000
"""Maximum EIP-7702 authorizations in a call object."""
OVERRIDE_ENTRIES_MAX = 10_000
"""Maximum number of accounts and storage slots, counted together, in the state overrides of a call."""
SYNC_SEND_MS_DEFAULT = 8_000
"""Default wait of eth_sendRawTransactionSync."""
SYNC_SEND_MS_MAX = 20_000
"""Longest wait of eth_sendRawTransactionSync for a receipt."""
OVERRIDE_BYTES_MAX = 1024 * 1024
"""Maximum total size of the code in the state overrides of a call."""
OTS_PAGE_MAX = 100
"""Maximum number of transactions per page in the Otterscan (ots_*) methods. A search may return more, to avoid splitting a block."""
SIMULATED_BLOCKS_MAX = 256
"""Maximum blocks per eth_simulateV1 call, including the empty blocks that fill gaps; more get -38026."""
SIMULATED_CALLS_MAX = 1000
"""Maximum calls per eth_simulateV1 request, over all blocks; more get -38026."""
SIMULATED_MESSAGES_MAX = 1024
"""Maximum number of messages that shard_simulateTransaction lists and delivers. Its result is then marked as incomplete."""
SIMULATED_BYTES_MAX = 4 * 1024 * 1024
"""shard_simulateTransaction skips further messages once the output and log data of its deliveries exceed this size."""
SIMULATION_SECONDS_MAX = 4.0
"""shard_simulateTransaction starts no delivery after this time. The last one then has time to end before a peer gives up."""
FAUCET_WINDOW_SECONDS = 60.0
"""Length of the sliding window of the faucet's rate limits."""
FAUCET_GRANTS_MAX = 120
"""Maximum number of faucet transfers within `FAUCET_WINDOW_SECONDS`, over all shards of a node. Further requests get error -32005."""
FAUCET_GRANTS_PER_ADDRESS_MAX = 10
"""Maximum number of faucet transfers to one address within `FAUCET_WINDOW_SECONDS`, over all shards. Further requests get -32005."""
FAUCET_SIMULATIONS_MAX = 2 * FAUCET_GRANTS_MAX
"""Maximum number of simulated grants to contracts within `FAUCET_WINDOW_SECONDS`, refused ones included. Further requests get -32005."""
FAUCET_WAIT_SECONDS_MAX = 50.0
"""Longest wait of dev_faucet for a block, after which it returns error 4. Proxies commonly give up after 60 s."""
FAUCET_PROMISES_MAX = 1024
"""Maximum number of grants that a node follows after their response, over all shards. Further requests wait for their block."""
FAUCET_REPLACED_SECONDS = 300.0
"""Time in which a repeated request returns a grant that was paid under a new hash. web3.py and viem wait up to 180 s for a receipt."""
FAUCET_PROOF_BLOCKS_MAX = 128
"""Number of a peer's newest finalized blocks in which the faucet looks for the transaction that has used a nonce.
A forwarded transfer waits behind a nonce gap for the same number of blocks."""
FAUCET_NONCE_TRIES_MAX = 4
"""Number of attempts to send a faucet transfer. An attempt fails if another transaction takes its nonce first."""
TEST_SEND_WAIT_SECONDS_MAX = 5.0
"""Longest wait of dev_sendTestTransaction for the same account's earlier requests. The request then gets -32005, and sends nothing."""
MESSAGES_PER_TRANSACTION_MAX = 64
"""Maximum number of cross-shard messages that shard_getCrossShardTransaction reports for one transaction."""
OUTCOME_MESSAGES_MAX = 1024
"""Maximum number of messages that shard_getOutcome checks. It lists their children as unchecked."""
OUTCOME_BYTES_MAX = 1024 * 1024
"""shard_getOutcome checks no further message once the log data of its receipts, which includes the messages, exceeds this size."""
OUTCOME_SECONDS_MAX = 4.0
"""shard_getOutcome checks no further message after this time."""
OUTCOME_ANCESTORS_MAX = 16
"""Maximum number of messages that shard_getOutcome follows backwards from a message's id."""
BEACON_BLOCKS_MAX = 32
"""Maximum number of beacon blocks that one beacon_getCrosslinks or beacon_getEvidence call scans. Decoding a block can take 20 ms."""
BEACON_BLOCKS_DEFAULT = 20
POOL_LISTED_MAX = 5_000
"""Maximum number of transactions that txpool_content and txpool_inspect list. If the pool has more, they return error -32003."""
POOL_LISTED_BYTES_MAX = 8 * 1024 * 1024
"""Maximum total size of the signed transactions that a txpool_* method lists; more gives -32003."""
INDEX_BITS = 32
"""Maximum bit length of a transaction index in a block."""
ACCOUNTS_PER_PAGE_MAX = 1_000
"""Maximum accounts per page of shard_getAccountsPage."""

WEBSOCKETS_MAX = 384
"""Maximum WebSocket connections; more get HTTP 503. It is below `CONNECTIONS_MAX`, to leave room for HTTP."""
WEBSOCKET_CALLS_MAX = 8
"""Maximum number of requests handled at once per WebSocket connection. At this limit, reading pauses until a response is sent."""
WEBSOCKET_IDLE_TIMEOUT_SECONDS = 75.0
"""Maximum time that a WebSocket client may send nothing, not even a pong. The metric label is `websocket_silence_seconds_max`."""
WEBSOCKET_PING_SECONDS = 25.0
WEBSOCKET_CLOSE_TIMEOUT_SECONDS = 2.0
"""Time allowed for a WebSocket client to read the server's close frame and reply with its own."""
WEBSOCKET_FRAMES_AFTER_CLOSE_MAX = 256
"""Maximum number of frames that a client may send after the server starts closing its WebSocket. One more aborts the connection."""
WEBSOCKET_READ_BYTES = 16 * 1024
WEBSOCKET_FRAMES_PER_TURN = 64
"""Number of WebSocket frames that are processed before yielding to the event loop."""
SUBSCRIPTIONS_MAX = 128
"""Maximum subscriptions per connection; more get -32005."""
NOTIFICATIONS_QUEUED_MAX = 16_384
"""Maximum number of notifications waiting to be sent on one WebSocket. Beyond it, the connection is closed with code 1008.

Notifications that are held back until the client has its new subscription's id count too.
"""
NOTIFICATIONS_QUEUED_BYTES_MAX = 8 * 1024 * 1024
"""Maximum total size of the notifications queued on one WebSocket. Beyond it, the connection is closed with code 1008."""
NOTIFICATIONS_ALL_BYTES_MAX = 128 * 1024 * 1024
"""Maximum total size of the notifications queued on all WebSockets. Beyond it, the connection with the largest queue is closed (1008)."""
SUBSCRIPTIONS_ALL_MAX = 8192
"""Maximum subscriptions over all connections; more get -32005."""
CLIENT_SUBSCRIPTIONS_MAX = 2048
"""Maximum subscriptions per client; more get -32005."""
LOG_CHOICES_MAX = 1024
"""Maximum number of addresses and topics, counted together, in one connection's log subscriptions. Exceeding it gives error -32005."""
SUBSCRIBERS_PER_TURN = 256
"""Number of subscribers that are checked against an event, or notified of it, before yielding to the event loop."""
NOTIFIED_BYTES_PER_TURN = 256 * 1024
"""Number of bytes of notifications that are queued before yielding to the event loop."""
DRAIN_TIMEOUT_SECONDS = 0.25
"""Maximum total time spent waiting for slow subscribers to catch up, per burst of notifications.

A subscriber is slow while its send queue is more than half full. The metric label is `behind_seconds_max`.
"""
BLOCKS_PER_PASS = 64
"""Number of blocks that are reported to subscribers in one pass. A snapshot or revert can run between two passes."""
REPORTED_LOGS_BYTES_MAX = 16 * 1024 * 1024
"""Maximum size of the reported logs that a shard caches, to report them as `removed` after a reorg. The oldest are evicted."""
POOLED_QUEUED_MAX = 8192
"""Maximum number of recent pending transactions cached per shard for subscriptions and filters. The oldest are evicted."""
POOLED_QUEUED_BYTES_MAX = 32 * 1024 * 1024
"""Maximum size of a shard's cache of recent pending transactions. Subscriptions and filters read from this cache."""
POOLED_PAUSE_SECONDS = 0.5
"""Interval at which peers are polled for the pending transactions of a shard that this node does not serve."""
POOLED_OVERLAP_SECONDS = 2.0
"""Each poll for a peer's new pending transactions reaches back this much further than the previous poll's time.

Peers receive a transaction at different times. Without the overlap, switching to another peer could miss transactions.
"""
POOLED_ANSWER_BYTES_MAX = 4 * 1024 * 1024
"""Maximum size of the response to a peer that polls for pending transactions. The oldest transactions are left out to fit."""
BLOCK_HASHES_REMEMBERED_MAX = 1024
"""Number of recent block hashes cached per shard, for block filters and to detect reorgs. Older hashes are read from the shard."""
LIVE_READ_ATTEMPTS_MAX = 20
"""Number of attempts to read a new block in order to notify subscribers. If all fail, the read is retried at the next block."""
LIVE_READ_PAUSE_SECONDS = 0.25
REMOTE_FILTER_HASHES_MAX = 256
"""Maximum number of block hashes returned per filter poll if the shard is not hosted here. Each hash may cost a request to a peer."""
RECEIPTS_REMEMBERED_MAX = 4096
"""Maximum number of cross-shard messages per shard whose progress is tracked for subscribers. The oldest are evicted.

If blocks may send more messages than by default, it grows in proportion.
"""
SEPARATE_STATUSES_MAX = 64
"""Number of a block's deliveries whose status is read singly for subscribers. For more, all its transaction receipts are read at once."""
REMOTE_STATUSES_MAX = 400
"""Number of a block's transaction receipts that are requested from peers in one step, to learn the statuses of deliveries."""
POOLED_PER_TURN = 16
"""Number of pending transactions that are announced to subscribers before yielding to the event loop."""

FILTERS_MAX = 1024
"""Maximum filters per shard, over all clients; more get -32005."""
FILTER_CHOICES_MAX = 100_000
"""Maximum number of addresses and topics, counted together, in all log filters of one shard. Exceeding it gives error -32005."""
CLIENT_FILTERS_MAX = 256
"""Maximum number of polled filters that one client may have on one shard."""
CLIENT_FILTER_CHOICES_MAX = 25_000
"""Maximum number of addresses and topics, counted together, in one client's log filters on one shard."""
FILTER_TIMEOUT_SECONDS = 300.0
"""Time after which a filter expires if it is not polled. The metric label is `filter_seconds_max`."""
FILTER_HASHES_MAX = 10_000
"""Maximum number of block hashes per eth_getFilterChanges response. The next poll returns the rest."""
