"""The fast engine (docs/contributing/decisions/engines.md).

It extends the reference engine. Contract code runs in the native interpreter (`shard.engine.native`), and common transactions take
shortcuts (`block`). Results must match the reference engine exactly.
"""

from shard.engine.fast.engine import FastEngine

__all__ = ["FastEngine"]
