"""A deterministic simulator that runs a whole network in one process (docs/contributing/testing.md#simulated-networks).

`run` simulates one seed and returns a report. Tests script a `World` directly. `drawn` derives a whole network from a seed, and `seeds`
runs many of those.

`world` orders all events on a simulated clock, and `faults` delays and drops messages. Each `node` drives the real `node.core` over
in-memory `storage` and `executors`, and sees the world only through `environment`. `workload`, `stakers` and `abusers` play the users.
The daemon's own state sync, shard rotation and pruning run on `runtime`, over `hosting`. `accidents` and faulty peers hinder nodes.
After every batch of events, `checks` tests the invariants on all honest nodes.

All randomness comes from the seed, and nothing reads a real clock. So the same arguments always give the same final blocks.
"""

from shardnet.simulator.faults import FAULTS
from shardnet.simulator.runs import SimulationReport, run
from shardnet.simulator.signatures import SIGNATURES
from shardnet.simulator.world import World

__all__ = ["FAULTS", "SIGNATURES", "SimulationReport", "World", "run"]
