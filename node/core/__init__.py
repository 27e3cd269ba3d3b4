"""The node's pure core: a state machine that turns events into effects, without a clock, socket, disk or randomness.

The entry point is `node.core.core.Core`, which the daemon and the simulator both drive (docs/contributing/architecture.md#core-and-driver).
One call is one turn: the core routes the events to its chains, runs their consensus engines until all are idle, gives each shard's executor
its next job, and returns the effects. `node.core.effects` defines both events and effects. Each chain asks its policy in
`node.core.production` when to build a block, and with what.

Invariants:
- The same events, times and stored records always produce the same effects.
- The driver writes a turn's `Persist` effects first, so no vote is sent before it is on disk.
- A node whose supply checks fail casts no vote until it restarts.
"""
