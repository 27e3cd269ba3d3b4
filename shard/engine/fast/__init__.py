"""The fast engine, which translates hot contract code to Python (docs/decisions/0016-the-fast-engine.md).

`dispatch` is a frame's main loop. Cold code is decoded by `decoding` and run by `stretches`. `programs` caches the decoded code and decides
when it is hot, and `translation` then generates Python for it. Both forms call the functions in `step_table` for complex instructions.

Results must match the reference engine exactly. Every uncommon case falls back to the reference code.
"""

from shard.engine.fast.engine import FastEngine

__all__ = ["FastEngine"]
