"""Every test runs on both engines."""

from tests.shard.engine.fast.engines import both_engines
from tests.shard.executor import support

engine = both_engines(support)
