"""Two threads may decode a type for the first time together, as the watchtowers of two shards do when `pay hub` restarts.

msgspec before 0.23 let the second thread use a half-built description of the type, which ended the process with a segmentation fault.
"""

import subprocess
import sys

import pytest

from tests.waiting import HANG_TIMEOUT_SECONDS

PROGRAM = """
from __future__ import annotations
import dataclasses, threading, msgspec
from primitives.support.stored_values import from_json

def decode():
    print(from_json(b'{{"inner": {{"x": 1}}, "last": 2}}', Outer).last)

second = threading.Thread(target=decode)

def interrupted():
    if second.ident is None:
        second.start()
        second.join(1)  # A library that makes the second thread wait is right too.
    return int

class Inner(msgspec.Struct):
    x: interrupted()

{declaration}
    inner: Inner
    last: int

decode()
second.join()
"""


@pytest.mark.parametrize(
    "declaration", ["class Outer(msgspec.Struct):", "@dataclasses.dataclass\nclass Outer:"], ids=["struct", "dataclass"]
)
def test_a_thread_decodes_a_type_that_another_thread_is_still_analysing(declaration):
    command = [sys.executable, "-c", PROGRAM.format(declaration=declaration)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert (done.returncode, "".join(done.stdout.split()), done.stderr) == (0, "22", "")
