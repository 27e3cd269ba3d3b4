"""The fast engine checks its deadline regularly, whatever a loop does, and an interruption leaves no state behind."""

import pytest

from primitives.errors import Interrupted
from shard.engine.fast import FastEngine
from shard.engine.native.machine.layout import SLICE_GAS
from tests.shard.engine.support import Shard, address

TARGET = b"\xe7" * 20
STEPS = {
    "nothing": "", "SLOAD": "5a5450", "SSTORE": "5f5f55", "TSTORE": "5a5a5d", "KECCAK256": "6110005f2050", "LOG0": "5f5fa0",
    "EXP": "5f1960030a50", "MULMOD": "5a5f195f190950", "CALLDATACOPY": "6110005f5f37", "MCOPY": "6110005f5f5e", "BALANCE": "303150",
    "EXTCODECOPY": "5f5f5f303c", "BLOCKHASH": "5f4050", "precompile": "5f5f5f5f60045afa50", "CREATE": "5f5f5ff050",
    "recursion": "5f5f5f5f30611000fa50",
}  # fmt: skip
"""The body of each endless loop."""
GAS = 1_000_000


class Asked:
    """A meter that counts its checks, and interrupts at check number `last`."""

    def __init__(self, last=10**9):
        self.count, self.last = 0, last

    def __call__(self):
        self.count += 1
        if self.count >= self.last:
            raise Interrupted("call_deadline_ms")


def looping(name, **parameters):
    return Shard({TARGET: bytes.fromhex("5b" + STEPS[name] + "5f56")}, engine=FastEngine, **parameters)


@pytest.mark.parametrize("name", STEPS)
def test_deadline_is_checked_after_each_slice_of_gas(name):
    shard, asked = looping(name), Asked()
    assert shard.send(shard.begin(), 0, TARGET, gas=GAS, meter=asked).gas_used == GAS
    assert asked.count >= GAS // SLICE_GAS - 2


@pytest.mark.parametrize("name", STEPS)
def test_endless_loop_is_interrupted_and_changes_no_state(name):
    shard = looping(name, gas_limit=2**40)
    block = shard.begin()
    for last in (1, 2, 7, 50):
        with pytest.raises(Interrupted):
            block.apply(shard.transaction(0, TARGET, 1, gas=2**40, nonce=0), address(0), Asked(last))
    assert block.finish().state_root == shard.begin().finish().state_root
