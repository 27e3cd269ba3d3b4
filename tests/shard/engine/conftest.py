"""Every test runs on both engines."""

from tests.shard.engine import support
from tests.shard.engine.fast.engines import both_engines

engine = both_engines(support)
