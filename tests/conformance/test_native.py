"""The state tests really run in the native interpreter."""

from collections import Counter

import pytest

from shard.engine.fast.block import FastBlock
from shard.engine.native.host import Counts
from shard.engine.reference.code import Code
from tests.conformance.state import FOLDERS, NATIVE_CASES, posts_of
from tests.needs import NEEDS_VECTORS
from tests.shard.engine.state_tests import run

SHORTCUT_CASES = {"Prague": 569, "Osaka": 242}
"""Number of the native cases that take the fast block's shortcut for simple calls."""


@NEEDS_VECTORS
@pytest.mark.parametrize("fork", FOLDERS)
def test_every_state_test_that_executes_code_does_so_natively(fork: str, monkeypatch: pytest.MonkeyPatch) -> None:
    seen: Counter[str] = Counter()
    instructions, shortcut = Code.__iter__, FastBlock._call
    monkeypatch.setattr(Code, "__iter__", lambda code: seen.update(in_py_evm=len(code)) or instructions(code))
    monkeypatch.setattr(FastBlock, "_call", lambda *given, **named: seen.update(shortcut=1) or shortcut(*given, **named))
    counts = Counts()
    for _, test, post in posts_of(fork):
        run(test, post, counts=counts)
    assert (counts.messages, seen["shortcut"]) == (NATIVE_CASES[fork], SHORTCUT_CASES[fork])
    assert (counts.reruns, seen["in_py_evm"]) == (0, 0)
