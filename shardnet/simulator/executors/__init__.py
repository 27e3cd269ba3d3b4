"""What executes a simulated node's shard blocks: the real executor, or a stand-in of the same interface that serves for volume.

- `interface`: what a simulated node asks of either
- `reference`: the real executor over the reference or the fast EVM and a database in memory
- `standin`: accounts, transfers, receipts and calls without an EVM; headers, Summary and the inbound order are the real ones
"""

from shardnet.simulator.executors.interface import Disk, Executor
from shardnet.simulator.executors.reference import ReferenceDisk
from shardnet.simulator.executors.standin import BlockCache, StandInDisk

EXECUTORS = ("reference", "fast", "both", "stand-in")

__all__ = ["EXECUTORS", "BlockCache", "Disk", "Executor", "ReferenceDisk", "StandInDisk"]
