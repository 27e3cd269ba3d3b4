"""The fast engine, which translates hot contract code to Python (docs/decisions/0016-the-fast-engine.md).

`interpreter` runs cold code, `programs` decides what is hot, and `translation` generates Python for it.
Results must match the reference engine exactly. Every uncommon case falls back to the reference code.
"""

from shard.engine.fast.engine import FastEngine

__all__ = ["FastEngine"]
