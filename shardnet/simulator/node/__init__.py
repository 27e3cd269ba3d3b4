"""A simulated node: the real core over in-memory databases, driven on simulated time.

The entry point is `SimulatedNode`. It holds the parts that outlast a crash: the operator's `settings`, the data `folder` and the `clock`.
Each start creates a new `process`, as on a real machine, so no state in memory survives a restart.

The process plays the daemon's driver. Messages arrive and leave through its `port`. Every call to the core waits in `turns`, which stores
the call's records before its other effects are performed. Executor `jobs` take simulated time, and return as events. `hosting` adds and
removes shards, and `admission` checks transactions as the daemon does.
"""

from shardnet.simulator.node.simulated import SimulatedNode

__all__ = ["SimulatedNode"]
