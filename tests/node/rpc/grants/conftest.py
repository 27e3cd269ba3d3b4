import random
from functools import partial

import pytest
import trio

from node.rpc.grants import waiting
from tests.node.rpc.grants.network import Network
from tests.node.rpc.grants.observer import ObservedNetwork


@pytest.fixture
async def start(nursery, monkeypatch):
    trio.lowlevel.current_clock().autojump_threshold = 0
    monkeypatch.setattr(waiting, "random", random.Random(1))
    return partial(Network, nursery)


@pytest.fixture
async def observed(start, nursery, monkeypatch):
    async def without_thread(function, *arguments):  # The mock clock would jump while a thread runs.
        return function(*arguments)

    monkeypatch.setattr(trio.to_thread, "run_sync", without_thread)
    return partial(ObservedNetwork, nursery)
