"""Engine selection by name. The engines give identical results, so every node may choose its own.

They are imported lazily: py-evm takes a second of CPU time to load, and only processes that execute blocks need it.
"""

from __future__ import annotations

from functools import partial
from importlib import import_module

from primitives.parameters import Parameters
from shard.engine.interface import Engine, NodeReader, ReplayFunction
from shard.engine.native.loading import preload_interpreter

ENGINES = ("reference", "fast")
"""Allowed values of a node's `engine` setting."""
DEFAULT_ENGINE = "fast"
ROLLUP_ENGINE = "rollup"
"""Name of the engine that executes rollup blocks. A shard node cannot select it as its `engine` setting.

Its results match those that a shard gets when it re-executes a challenged rollup block.
"""


def import_engine(name: str) -> None:
    """Import the modules of the named engine in advance, so that `make_engine` is quick. `name` is one of `ENGINES`."""
    import_module("shard.rollup.replay")
    import_module(f"shard.engine.{name}")


def preload_engine(name: str) -> str | None:
    """Load the native code of the named engine, so that no time limit includes that. Return the reason if that code cannot run."""
    return preload_interpreter() if name == "fast" else None


def replay_function(parameters: Parameters) -> ReplayFunction:
    """Return the function that the EVM engines use to re-execute a challenged rollup block."""
    from shard.rollup.replay import replay

    return partial(replay, has_fee_floor=parameters.rules.has_rollup_fee_floor)


def make_engine(name: str, parameters: Parameters, shard: int, reader: NodeReader) -> Engine:
    """Create the engine `name`, one of `ENGINES` or `ROLLUP_ENGINE`, for chain `shard`. It reads state from `reader`."""
    replay = replay_function(parameters)
    if name == ROLLUP_ENGINE:
        from shard.engine.reference.rollup import RollupEngine

        return RollupEngine(parameters, shard, reader, replay)
    if name == "fast":
        from shard.engine.fast import FastEngine

        return FastEngine(parameters, shard, reader, replay)
    from shard.engine.reference import ReferenceEngine

    return ReferenceEngine(parameters, shard, reader, replay)
