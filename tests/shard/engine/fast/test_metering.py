"""The fast engine interrupts an endless loop as promptly as the reference engine, and leaves no state behind."""

import pytest

from primitives.errors import Interrupted
from shard.engine.fast.steps import hash_words
from shard.engine.fast.translator.translation import OWED_GAS_MAX, TRANSLATION_SIZE_MAX
from tests.shard.engine.fast.eager import EagerEngine
from tests.shard.engine.support import Shard, address

TARGET = b"\xe7" * 20
STEPS = {
    "nothing": "", "SLOAD": "5a5450", "SSTORE": "5f5f55", "KECCAK256": "5f5f2050", "LOG0": "5f5fa0", "EXP": "5a60030a50",
    "CALLDATACOPY": "5f5f5f37", "CODECOPY": "5f5f5f39", "MCOPY": "5f5f5f5e", "RETURNDATACOPY": "5f5f5f3e", "BALANCE": "303150",
    "EXTCODESIZE": "303b50", "EXTCODEHASH": "303f50", "EXTCODECOPY": "5f5f5f303c", "STATICCALL": "5f5f5f5f60045afa50",
}  # fmt: skip
"""Code of each loop's body. All but the first are expensive.

SLOAD reads another slot each time, because a slot that was just read costs nothing.
EXP has a variable exponent, because a small constant power is computed only once.
"""
GAS = 400_000


class Asked:
    """A meter that counts its checks, and interrupts at check number `last`."""

    def __init__(self, last=10**9):
        self.count, self.last = 0, last

    def __call__(self):
        self.count += 1
        if self.count >= self.last:
            raise Interrupted("call_deadline_ms")


def shards(step):
    codes = {TARGET: bytes.fromhex("5b" + step + "5f56")}
    return Shard(codes), Shard(codes, engine=EagerEngine)


@pytest.mark.parametrize("name", STEPS)
def test_fast_engine_checks_the_deadline_at_expensive_steps_and_in_loops(name):
    counts = []
    for shard in shards(STEPS[name]):
        asked = Asked()
        shard.send(shard.begin(), 0, TARGET, gas=GAS, meter=asked)
        counts.append(asked.count)
    reference, fast = counts
    if STEPS[name]:
        assert fast >= reference / 2
    else:
        # With only jumps, a translation loops internally for at most its maximum length in instructions.
        instructions = 3 * GAS / 12
        assert instructions / TRANSLATION_SIZE_MAX <= fast <= 3 * instructions / TRANSLATION_SIZE_MAX


@pytest.mark.parametrize("name", STEPS)
def test_interrupted_execution_changes_no_state(name):
    shard = shards(STEPS[name])[1]
    block = shard.begin()
    for last in (1, 2, 7, 50):
        with pytest.raises(Interrupted):
            shard.send(block, 0, TARGET, gas=GAS, meter=Asked(last))
        shard.nonces[0] = 0
    outcome = block.apply(shard.transaction(0, address(1), 1, gas=21_000), address(0))
    assert outcome.status == 1
    result = shard.finish(block)
    assert len(result.outcomes) == 1
    assert TARGET not in result.accounts or not result.accounts[TARGET].balance


def test_translated_code_stops_soon_after_running_out_of_gas():
    """Translated code pays for cheap instructions after it has run them. A frame without gas must not get many of them for free."""
    shard = Shard({TARGET: bytes.fromhex("5a" + "5f5260205f20" * 300 + "5f55")}, engine=EagerEngine)
    hash_words.cache_clear()
    assert not shard.send(shard.begin(), 0, TARGET, gas=21_010).status
    assert 0 < hash_words.cache_info().misses <= OWED_GAS_MAX / 36
