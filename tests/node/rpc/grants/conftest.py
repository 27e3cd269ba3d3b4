import random
from functools import partial

import pytest
import trio

from node.rpc.grants import waiting
from tests.node.rpc.grants.network import Network


@pytest.fixture
async def start(nursery, monkeypatch):
    trio.lowlevel.current_clock().autojump_threshold = 0
    monkeypatch.setattr(waiting, "random", random.Random(1))
    return partial(Network, nursery)
