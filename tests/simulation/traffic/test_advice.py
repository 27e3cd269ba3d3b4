"""A replay that reaches a limit on messages names only the options that raise it."""

import re

import pytest

from shardnet.cli.verify.traffic.advice import advice_on
from shardnet.simulator.rules import RulesChoice
from shardnet.simulator.traffic.bottleneck import Limit
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.trace import Traffic

GAS_LIMIT = 150_000_000


@pytest.mark.parametrize(
    ("limit", "rules", "gas_limit", "count", "remedies"),
    [
        (Limit.OUTBOX, RulesChoice(3), GAS_LIMIT, "500", ["--messages-per-block", "--rules"]),
        (Limit.OUTBOX, RulesChoice(3, 900), GAS_LIMIT, "900", ["--messages-per-block"]),
        (Limit.OUTBOX, RulesChoice(4), GAS_LIMIT, "4,096", []),
        (Limit.DELIVERIES, RulesChoice(3), GAS_LIMIT, "1,365", ["--messages-per-block", "--rules"]),
        (Limit.DELIVERIES, RulesChoice(3), 4_200_000, "100", ["--gas-limit", "--rules"]),
        (Limit.DELIVERIES, RulesChoice(4), 4_200_000, "200", ["--gas-limit"]),
        (Limit.DELIVERIES, RulesChoice(4), GAS_LIMIT, "4,096", []),
    ],
)
def test_advice_names_the_limit_and_the_options_that_raise_it(limit, rules, gas_limit, count, remedies):
    fact, advice = advice_on(limit, Plan(1, Traffic([]), gas_limit=gas_limit, rules=rules)).split(": ")
    assert f" {count} messages" in fact
    assert re.findall(r"--[a-z-]+", advice) == remedies
