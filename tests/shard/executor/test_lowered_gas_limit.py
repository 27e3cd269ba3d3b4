"""Optional deliveries follow a gas limit that a developer has lowered."""

import pytest

from shard.operations import BlockField
from tests.shard.executor.blocks.test_terms import set_block
from tests.shard.executor.crossing import BURNER, Chain
from tests.shard.executor.support import LOGGER, receipts
from tests.shard.executor.test_optional_usage import calls


def limited(gas_limit, rules=4, **parameters):
    chain = Chain(rules, **{"gas_limit": 150_000_000, "developer_controls": True, **parameters})
    chain.mine(set_block(chain.genesis, 0, BlockField.GAS_LIMIT, gas_limit))
    return chain


@pytest.mark.parametrize("rules", [3, 4])
def test_calls_take_half_of_the_lowered_limit(rules):
    chain = limited(6_000_000, rules)
    chain.inbound[1] = calls(8, BURNER)
    assert [(len(chain.mine()), chain.gas_used) for _ in range(3)] == [(3, 3_000_000), (3, 3_000_000), (2, 2_000_000)]


def test_optional_credits_take_half_of_the_lowered_limit():
    chain = limited(420_000, inbound_bytes_max=5000)
    chain.inbound[1] = receipts(30)
    assert [len(chain.mine()) for _ in range(2)] == [20, 10]


@pytest.mark.parametrize("rules", [3, 4])
def test_light_calls_still_share_one_block(rules):
    chain = limited(6_000_000, rules)
    chain.inbound[1] = calls(20)
    assert len(chain.mine()) == 20


@pytest.mark.parametrize("gas_limit", [100_000, 1_500_000])
def test_call_that_reserves_more_than_the_share_runs_as_a_required_one(gas_limit):
    chain = limited(gas_limit)
    chain.inbound[1] = calls(3)
    assert [[(record.to, record.status) for record in chain.mine()] for _ in range(3)] == [[(LOGGER, 1)]] * 3
