"""A deterministic simulator that runs a whole network in one process (docs/contributing/testing.md#simulated-networks).

`run` simulates one seed and returns a report. Tests can also control a `World` directly. The `drawn` module generates a random network
configuration from a seed, and `seeds` simulates many such networks.

`world` orders events on a simulated clock, and `faults` delays and drops messages. `node` runs the real `node.core` on in-memory `storage`
and `executors`, and accesses the world only through the `environment` interface. `workload`, `stakers` and `abusers` simulate users.
The real state sync, shard rotation and pruning code runs on the scheduler in `runtime`.
`accidents` injects failures such as data loss. `overload` freezes or slows nodes, which can make a request (`exchange`) time out.
`upgrades` plays operators who adopt a new version. `congestion` sends more messages than blocks can hold.
`transport` moves messages of any size equally fast, and `links` gives it a bandwidth. `traffic` replays transfers and measures them.
After every batch of events, `checks` tests the invariants on all honest nodes.

All randomness comes from the seed, and nothing reads a real clock. So the same arguments always give the same final blocks.
"""

from shardnet.simulator.faults import FAULTS
from shardnet.simulator.runs import SimulationReport, run
from shardnet.simulator.signatures import SIGNATURES
from shardnet.simulator.world import World

__all__ = ["FAULTS", "SIGNATURES", "SimulationReport", "World", "run"]
