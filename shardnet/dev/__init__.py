"""`shardnet dev`: all chains in one process, for developing and testing applications (docs/contributing/decisions/dev.md).

It runs the regular node's state machine (the core) with in-memory storage and no peers. Rules, state roots and signatures are real, so a
regular node can replay its blocks.

`server.run` is the entry point. It builds a `network.DevNetwork` and serves JSON-RPC, the explorer and metrics.

`sending` adds a transaction to the pool. Within the same request, `driver` runs the core until the block is final. `executor` builds the
block, and `worker` moves slow jobs to the background. `crosslinks` produces beacon blocks when a client asks for finalized data.
`snapshots` reverts the in-memory databases, and `server` saves them to disk with the `files` package.

`production` decides when blocks are due. `holding` pauses cross-shard messages, and delivers them one at a time on request.
`adapters` places the adapters of `--adapter`, and runs the jobs that had to wait. `exploring` serves the kits' `explore`.

Invariants:

- Only the event loop's thread accesses the core. No job blocks the loop for longer than a few times `worker.SLICE_SECONDS`.
- With automine, a shard's height changes only through a transaction, a message, or a request to mine.
- A snapshot is taken, restored or saved only while the driver is idle, so that all databases are consistent.
"""
