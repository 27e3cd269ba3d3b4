"""Shifts `time.time_ns`, the wall clock of a node, in every Python process with this folder on its PYTHONPATH.

CLOCK_SHIFT_FILE names a file that holds the shift in seconds. Replacing the file moves the clocks of all running nodes at once.
"""

import os
import time
from pathlib import Path

_SHIFT_FILE = Path(os.environ["CLOCK_SHIFT_FILE"])
_real_time_ns = time.time_ns


def _shifted_time_ns():
    return _real_time_ns() + int(_SHIFT_FILE.read_text()) * 10**9


time.time_ns = _shifted_time_ns
