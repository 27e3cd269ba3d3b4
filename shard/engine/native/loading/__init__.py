"""Loads the native interpreter into this process. The entry point is `load_interpreter`."""

from shard.engine.native.loading.linking import Resume
from shard.engine.native.loading.loader import load_interpreter

__all__ = ["Resume", "load_interpreter"]
