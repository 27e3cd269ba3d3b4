"""Jump destination analysis that runs once per contract, in linear time.

py-evm scans backwards from every destination, again in each frame, so that a call costing a hundred gas could take 50 ms.
"""

from __future__ import annotations

import functools
import re

from eth.vm.code_stream import CodeStream
from eth.vm.opcode_values import JUMPDEST, PUSH1, PUSH32

from primitives.forks import FORKS

CODE_BYTES_MAX = max(fork.prices.code_bytes_max for fork in FORKS)
"""Size limit of a contract's code in any fork."""
ANALYSES_MAX = 512
"""Maximum number of cached jump destination analyses. Each takes up to 64 KiB.

By default, one block's cross-shard calls cannot overflow the cache: their 1,000,000 gas reaches at most 384 contracts, at 2,600 each.
"""
LARGE_ANALYSES_MAX = 15
"""Cache size for jump destination analyses of code over 64 KiB. At most 15 such contracts fit in one request's state overrides (1 MiB)."""
_PUSHES = re.compile(b"|".join(b"\\x%02x[\\s\\S]{0,%d}" % (opcode, opcode - PUSH1 + 1) for opcode in range(PUSH1, PUSH32 + 1)))
_ZEROS = tuple(bytes(length) for length in range(PUSH32 - PUSH1 + 3))


def _without_pushes(code: bytes) -> bytes:
    """Return the code with every PUSH and its data zeroed, so that each remaining JUMPDEST byte is a valid destination."""
    return _PUSHES.sub(lambda push: _ZEROS[push.end() - push.start()], code)


without_pushes = functools.lru_cache(maxsize=ANALYSES_MAX)(_without_pushes)
"""Cached jump destination analysis for code of up to `CODE_BYTES_MAX` bytes."""
without_pushes_of_large = functools.lru_cache(maxsize=LARGE_ANALYSES_MAX)(_without_pushes)
"""Jump destination analysis for larger init code and state overrides. It has a separate cache, so it never evicts real contracts."""


class Code(CodeStream):
    """A frame's code stream, which checks jump destinations against a cached analysis."""

    __slots__ = ()

    def is_valid_opcode(self, position: int) -> bool:
        """Return whether `position` is a valid jump destination. py-evm calls this only where the byte is JUMPDEST."""
        code = self._raw_code_bytes
        if position >= len(code):
            return False
        analysed = without_pushes if len(code) <= CODE_BYTES_MAX else without_pushes_of_large
        return analysed(code)[position] == JUMPDEST
