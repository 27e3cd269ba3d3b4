"""Jump destination analysis that runs once per contract, in linear time.

py-evm scans backwards from every destination, again in each frame, so that a call costing a hundred gas could take 50 ms.
"""

from __future__ import annotations

import functools
import operator
from itertools import accumulate, repeat
from typing import Any

from eth.vm.code_stream import CodeStream
from eth.vm.opcode_values import PUSH1, PUSH32

from primitives.forks import FORKS

CODE_BYTES_MAX = max(fork.prices.code_bytes_max for fork in FORKS)
"""Size limit of a contract's code in any fork."""
ANALYSES_MAX = 512
"""Maximum number of cached jump destination analyses. Each takes up to 64 KiB.

By default, one block's cross-shard calls cannot overflow the cache: their 1,000,000 gas reaches at most 384 contracts, at 2,600 each.
"""
LARGE_ANALYSES_MAX = 15
"""Cache size for jump destination analyses of code over 64 KiB. At most 15 such contracts fit in one request's state overrides (1 MiB)."""


def _decoder() -> list[Any]:
    """Return the first state of a decoder. A state lists the next state for each byte. State n has n bytes of PUSH data ahead."""
    states: list[list[Any]] = [[] for _ in range(PUSH32 - PUSH1 + 2)]
    states[0] += [states[byte - PUSH1 + 1 if PUSH1 <= byte <= PUSH32 else 0] for byte in range(256)]
    for ahead in range(1, len(states)):
        states[ahead] += [states[ahead - 1]] * 256
    return states[0]


_AT_OPCODE = _decoder()


def _opcode_marks(code: bytes) -> bytes:
    """Return 1 for each byte of the code that is an opcode, and 0 for each byte of PUSH data.

    No Python code runs per instruction. Otherwise a call of a 64 KiB contract would take far more time than its 2,600 gas pay for.
    """
    states = accumulate(code, operator.getitem, initial=_AT_OPCODE)
    return bytes(map(operator.is_, states, repeat(_AT_OPCODE, len(code))))


opcode_marks = functools.lru_cache(maxsize=ANALYSES_MAX)(_opcode_marks)
"""Cached jump destination analysis for code of up to `CODE_BYTES_MAX` bytes."""
opcode_marks_of_large = functools.lru_cache(maxsize=LARGE_ANALYSES_MAX)(_opcode_marks)
"""Jump destination analysis for larger init code and state overrides. It has a separate cache, so it never evicts real contracts."""


class Code(CodeStream):
    """A frame's code stream, which checks jump destinations against a cached analysis."""

    _marks = b""
    """The analysis, from the frame's first jump on. A lookup in the cache may compare the whole code, which is too slow for each jump."""

    def is_valid_opcode(self, position: int) -> bool:
        """Return whether `position` is a valid jump destination. py-evm calls this only where the byte is JUMPDEST."""
        code = self._raw_code_bytes
        if position >= len(code):
            return False
        if not self._marks:
            self._marks = opcode_marks(code) if len(code) <= CODE_BYTES_MAX else opcode_marks_of_large(code)
        return self._marks[position] == 1
