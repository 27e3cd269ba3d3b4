"""The Python side of the native interpreter. `run_message` is the entry point."""

from shard.engine.native.host.execution import BlockRead, Counts, Inputs, OnBlockRead
from shard.engine.native.host.pool import run_blake2, run_message
from shard.engine.native.host.results import Result
from shard.engine.native.host.start import encode_block

__all__ = ["BlockRead", "Counts", "Inputs", "OnBlockRead", "Result", "encode_block", "run_blake2", "run_message"]
