"""The node daemon: one process that runs consensus, drives the shard executors and serves JSON-RPC.

The entry point is `node.daemon.run`, which takes a `node.config.NodeConfig`. `node.wiring` builds the stores, the executors and
the core from it, and `node.components` all other parts.

Gossip, peer responses and executor results reach `node.driver` as events. The driver passes them to `node.core`, which returns effects. The
driver performs those on the store, the network and `node.executors`. Transactions enter the pools through `node.admission`. `node.rpc`
reads the node only through `node.backend`.

Invariants (docs/contributing/architecture.md#core-and-driver):

- The core is pure: it has no clock, randomness or I/O, so the simulator runs the same code.
- The durable records from a batch of events reach the disk before any message caused by that batch is sent.
- Shard blocks never execute on the event loop.
"""
