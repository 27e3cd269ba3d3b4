"""Shard executors for simulated nodes, behind the protocols in `interface`.

`reference` runs the real executor over an in-memory database. `standin` is much faster, for running many seeds. It produces real headers
and delivers cross-shard receipts in the real order, but `ledger` models its transactions without an EVM.
"""

from shardnet.simulator.executors.interface import Disk, Executor
from shardnet.simulator.executors.reference import ReferenceDisk
from shardnet.simulator.executors.standin import BlockCache, StandInDisk

EXECUTORS = ("reference", "fast", "both", "stand-in")

__all__ = ["EXECUTORS", "BlockCache", "Disk", "Executor", "ReferenceDisk", "StandInDisk"]
