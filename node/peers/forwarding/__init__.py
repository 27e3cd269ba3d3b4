"""Forwards JSON-RPC calls to peers over libp2p, and serves theirs (docs/contributing/decisions/forwarding.md).

A call gets the answer of a hosting node, or an error that says to retry.

- `forwarder`: the entry point. It splits calls into batches, and repeats a batch while peers are busy.
- `batch`: chooses the peers for one batch, and merges their results.
- `lagging`: judges the results of peers that may lack the requested blocks.
- `kinds`: says which calls are slow, and which depend on the pool.
- `hosts`: the peers of a shard, best first.
- `host`: one peer's copy of one shard, which must agree with what clients have been shown (`node.rpc.forwarding.shown`).
- `line`: the queue, the limits and the shared requests for one peer.
- `liveness`: tells a silent peer from a busy one.
- `exchange`: one request, and the reasons why it can fail.
- `large`: fetches a result that does not fit into one response.
- `encoding`: the bodies of requests and responses.
- `server`: serves the calls of peers.
"""
