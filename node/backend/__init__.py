"""The boundary between JSON-RPC and the node.

`interface`, `beacon_interface` and `controls_interface` define the protocols that JSON-RPC is written against, and `values` their
results. `node.backend.backend.NodeBackend` implements them from the core's heads, the node's store and the executors. `feed` pushes new
heads and pooled transactions to subscriptions. `probes` builds the contents of /health and /ready. `replays` estimates the time to
catch up.

Invariants:

- Results are immutable, and synchronous methods never block.
- Block tags resolve against the core's heads, although an executor may be one block ahead.
- A lookup by transaction hash returns a result only once its block is at or below `latest`.
"""
