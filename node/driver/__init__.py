"""The I/O side of the core: delivers events to it and performs its effects (docs/contributing/architecture.md#core-and-driver).

The entry point is `node.driver.loop.CoreLoop`. Each iteration passes queued events to the core, writes the resulting records to
`store`, and then performs the other effects. `block_work` turns effects into executor requests.
Other parts of the node reach the loop through `inbox`, and report the faults of peers to `penalties`.
Outside the loop, `shard_rotation` adds and drops shards, `state_sync` downloads a shard's state, `outgoing_sync` its undelivered receipts,
and `storage_sync` the storage of moving contracts. `replacement` decides whether a downloaded state replaces a shard's database.

Invariants:
- Each iteration syncs its durable records to disk before it performs any other effect.
- Slow work runs in separate tasks and returns to the core as an event.
- Downloaded state is verified by hash before it is used.
- An outdated database stays in use until its replacement is complete.
"""
