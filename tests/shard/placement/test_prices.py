"""The prices and limits of placement advice under each version of the rules. docs/guide/placement.md quotes them."""

from primitives.forks import GENESIS_VERSION
from primitives.parameters import Parameters
from shard.placement.figures import fullest
from shard.placement.measure import Totals
from shard.placement.prices import Limits
from shard.placement.record import steps_max_of

PARAMETERS = Parameters(gas_limit=100_000_000, inbound_gas_share_percent=50, inbound_call_gas_max=4_000_000)
BEFORE, AFTER = (Limits.of(PARAMETERS, version) for version in (GENESIS_VERSION, 41))


def test_prices_follow_the_rules():
    assert (BEFORE.switch_gas, BEFORE.price_of_calls(1, 9_000)) == (71_000, 100_000 + 25 * 80_000)
    assert (AFTER.switch_gas, AFTER.price_of_calls(1, 9_000)) == (40_100, 79_600 + 2 * 80_000)


def test_calls_with_generous_gas_limits_fill_a_block_only_before_rules_4():
    totals = Totals(blocks=1, credits_gas=1_000_000, calls_gas=2_000_000, counted=60_000_000)
    assert fullest(totals, BEFORE) == ("calls", 60_000_000, 4_000_000)
    assert fullest(totals, AFTER) == ("inbound", 3_000_000, 50_000_000)


def test_record_of_a_block_grows_with_the_messages_that_it_may_send():
    assert [steps_max_of(PARAMETERS.limits(version)) for version in (GENESIS_VERSION, 41)] == [4_096, 11_288]
