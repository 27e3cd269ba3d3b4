"""A portion of a backlog is valid, makes progress, and marks only excused sources as missing."""

from hypothesis import given
from hypothesis import strategies as st

from node.core.receipts.portions import portion_of
from primitives.blocks import sources_of
from primitives.forks import GENESIS_VERSION
from primitives.receipts import EMPTY_CHANNEL
from shard.inbound import check_inbound, choose_inbound, choose_more
from tests.node.core.receipts.test_backlog import GENESIS, SOURCES, sent

PARAMETERS = GENESIS.parameters.model_copy(update={"inbound_bytes_max": 30_000})
CHANNEL = st.tuples(st.sampled_from([1, 5, 100]), st.sampled_from([0, 1000, 4096]))


@given(st.tuples(CHANNEL, CHANNEL, CHANNEL), st.integers(1, 5), st.integers(1, 40_000), st.sets(st.sampled_from(SOURCES)))
def test_portion_is_a_valid_delivery(channels, height, bytes_max, excused):
    backlogs = {source: sent(source, *channel) for source, channel in zip(SOURCES, channels, strict=True)}
    available = {source: receipts for source, (receipts, _) in backlogs.items()}
    place = height, [EMPTY_CHANNEL] * 5, [backlogs[source][1][-1] if source in SOURCES else EMPTY_CHANNEL for source in range(5)]
    portion = portion_of(*place, available, PARAMETERS, GENESIS_VERSION, bytes_max=bytes_max, excused=excused)
    required, missing = choose_inbound(*place, portion, PARAMETERS)
    delivered = (*required, *choose_more(*place, portion, required, PARAMETERS, GENESIS_VERSION))
    assert delivered
    assert set(sources_of(missing)) <= excused
    assert check_inbound(*place, delivered, missing, PARAMETERS, shard=0, version=GENESIS_VERSION, available=available) == {}
    if excused == set(SOURCES):
        assert sum(len(receipt.encode()) for receipt in delivered[:-1]) < bytes_max
