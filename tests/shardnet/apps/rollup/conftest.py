"""A rollup on a shard without a network."""

import pytest

from tests.shardnet.apps.rollup.lab import USER, Lab
from tests.shardnet.apps.rollup.node import Node

COIN = 10**18


@pytest.fixture
def lab():
    made = Lab()
    made.node = Node(made.world)
    made.deposit(USER, 5 * COIN)
    return made
