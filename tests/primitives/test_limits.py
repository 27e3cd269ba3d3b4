"""The limits on messages follow from one number, and an upgrade to rules 4 raises them."""

import pytest

from primitives.blocks import INBOUND_PER_BLOCK_MAX
from primitives.forks import GENESIS_VERSION
from primitives.limits import MESSAGES_PER_BLOCK, MESSAGES_PER_BLOCK_MAX, WIDE_LIMITS, BlockLimits, limit_parameters
from primitives.parameters import Parameters
from primitives.receipts import RECEIPT_DATA_BYTES_MAX, RECEIPT_FIXED_BYTES
from primitives.upgrades import version_of
from shard.inbound_budget import deliveries_max

RULES_4 = version_of(4, "osaka")


def made(rules_version, messages=None):
    return Parameters(rules_version=rules_version, gas_limit=200_000_000, **limit_parameters(rules_version, messages))


def test_rules_before_4_keep_their_limits():
    assert made(3) == made(3, MESSAGES_PER_BLOCK) == Parameters(rules_version=3, gas_limit=200_000_000)
    assert made(3).limits(GENESIS_VERSION) == made(2).limits(version_of(3, "amsterdam")) == (500, 200_000, 10_000)


def test_rules_4_have_the_widest_limits_from_genesis_and_after_an_upgrade():
    assert made(4).limits(GENESIS_VERSION) == made(2).limits(RULES_4) == made(3, 7).limits(RULES_4) == (4096, 1_638_400, 40_960)
    assert made(4) == made(4, MESSAGES_PER_BLOCK_MAX)
    assert MESSAGES_PER_BLOCK_MAX == INBOUND_PER_BLOCK_MAX


def test_upgrade_lowers_no_limit():
    limits = Parameters(rules_version=3, channel_backlog_max=100_000).limits(RULES_4)
    assert limits == WIDE_LIMITS._replace(channel_backlog_max=100_000)


def test_later_fork_keeps_the_limits_of_a_genesis_with_rules_4():
    assert made(4, 100).limits(version_of(4, "amsterdam")) == BlockLimits(100, 200_000, 10_000)


@pytest.mark.parametrize("rules_version", [2, 3, 4])
@pytest.mark.parametrize("messages", [1, 501, 1366, MESSAGES_PER_BLOCK_MAX])
def test_no_related_limit_binds_before_the_chosen_one(rules_version, messages):
    parameters = made(rules_version, messages)
    limits = parameters.limits(GENESIS_VERSION)
    assert limits.receipts_per_block_max == messages <= deliveries_max(parameters, GENESIS_VERSION)
    assert limits.outbox_bytes_per_block_max >= max(messages * RECEIPT_FIXED_BYTES, RECEIPT_FIXED_BYTES + RECEIPT_DATA_BYTES_MAX)
    assert limits.channel_backlog_max >= 10 * messages
