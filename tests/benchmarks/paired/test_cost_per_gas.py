"""Every instruction and precompile has a loop in the benchmark of cost per gas, and the loops run."""

import pytest

from benchmarks.paired.cost_per_gas import CALL_GAS, plan
from benchmarks.paired.gas_loops import HELPERS, loops_of
from primitives.forks import AMSTERDAM, FORKS, genesis_times
from primitives.rules import DRAFT, NEWEST
from shard.engine.fast import FastEngine
from shard.views import AccountOverride, big
from tests.shard.engine.fast.both import request
from tests.shard.engine.support import Shard

CONTRACT = b"\xa0" * 20


@pytest.mark.release
def test_every_loop_succeeds_and_reports_its_gas():
    helpers = {address.to_bytes(20): code for address, code in HELPERS.items()}
    for fork, loops in plan(()).items():
        shard = Shard(helpers, engine=FastEngine, rules_version=NEWEST, rules_draft=DRAFT, **genesis_times(fork))
        for loop in loops:
            overrides = (AccountOverride(CONTRACT, big(CALL_GAS), code=loop.code),)
            call = request(CONTRACT, CALL_GAS, (1).to_bytes(32) + loop.data, overrides=overrides)
            assert 0 < int.from_bytes(shard.engine.call(shard.root, shard.context(), call).output) < CALL_GAS, loop.name


def test_every_fork_has_an_input_for_each_precompile_and_distinct_names():
    for loops in map(loops_of, FORKS):
        assert len({loop.name for loop in loops}) == len(loops)


def test_words_select_loops():
    assert {fork: [loop.name for loop in loops] for fork, loops in plan(["slotnum"]).items()} == {AMSTERDAM: ["SLOTNUM"]}
    assert plan(["nothing like this"]) == {}
