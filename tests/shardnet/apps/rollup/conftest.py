"""A rollup on a shard without a network."""

import pytest

from tests.shardnet.apps.rollup.lab import USER, Lab
from tests.shardnet.apps.rollup.node import Node
from tests.waiting import HANG_TIMEOUT_SECONDS

COIN = 10**18


@pytest.fixture(autouse=True)
def no_transaction_timeout(monkeypatch):
    """Keep a busy machine from postponing a transaction to a later block."""
    monkeypatch.setattr("shard.time_limits.TRANSACTION_TIMEOUT_MS", 1000 * HANG_TIMEOUT_SECONDS)


@pytest.fixture
def lab():
    made = Lab()
    made.node = Node(made.world)
    made.deposit(USER, 5 * COIN)
    return made
