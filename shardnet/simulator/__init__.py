"""A deterministic simulator that runs a whole network in one process (docs/contributing/testing.md#simulated-networks).

`run` simulates one seed and returns a report. Tests script a `World` directly. `drawn` derives a whole network from a seed, and `seeds`
runs many of those.

`world` orders all events on a simulated clock, and `faults` delays and drops messages. Each `node` drives the real `node.core` over
in-memory `storage` and `executors`, and sees the world only through `environment`. `workload`, `stakers` and `abusers` play the users.
`pruning` and `state_sync` take the place of the daemon's tasks of the same names, and `absences` lets a node fall behind pruning peers.
After every batch of events, `checks` tests the invariants on all honest nodes.

All randomness comes from the seed, and nothing reads a real clock. So the same arguments always give the same final blocks.
"""

from shardnet.simulator.faults import FAULTS
from shardnet.simulator.signatures import SIGNATURES
from shardnet.simulator.world import SimulationReport, World, run

__all__ = ["FAULTS", "SIGNATURES", "SimulationReport", "World", "run"]
