"""The shard executors that simulated nodes can use. The `interface` module defines what they have in common.

`reference` runs the real executor over an in-memory database. `standin` is a much faster fake, with real headers and the real order of
cross-shard receipts. In place of an EVM, it uses the simple transaction model in `ledger`, and the model of time in `machine`.
All nodes share its results through `block_cache`.
"""

from shardnet.simulator.executors.block_cache import BlockCache
from shardnet.simulator.executors.interface import Disk, Executor
from shardnet.simulator.executors.machine import Machine
from shardnet.simulator.executors.reference import ReferenceDisk
from shardnet.simulator.executors.standin import StandInDisk

__all__ = ["BlockCache", "Disk", "Executor", "Machine", "ReferenceDisk", "StandInDisk"]
