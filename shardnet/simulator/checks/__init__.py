"""Invariants that are checked on the honest nodes after every batch of events (docs/reference/simulator.md#checks).

- `agreement`: each height has one final block, with the same result on every node
- `value`: the supply balances to the wei, and receipts are delivered at most once, in channel order
- `conduct`: no honest node is penalized or slashed, and every equivocating validator is slashed
- `progress`: blocks become final once the faults end, and memory stays bounded
- `repeats`: with low limits, no node downloads or executes the same item over and over
- `versions`: an upgrade needs a quorum, reaches every shard, and stops the nodes that do not know it
- `history`: pruning removes what has expired, and nothing that is still needed
"""

from shardnet.simulator.checks.facade import Checks

__all__ = ["Checks"]
