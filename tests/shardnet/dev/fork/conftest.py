import json
from collections.abc import Iterator

import pytest

from benchmarks.load.stage import EXAMPLES
from benchmarks.paired.fork_market import call_data
from benchmarks.paired.fork_proxy import running_proxy
from primitives.dev_accounts import COIN
from tests.shardnet.dev.fork.stub import Stub, serving
from tests.shardnet.dev.fork.support import (
    NO_PAUSES,
    PROBE,
    PROBE_CODE,
    RICH,
    STORE,
    STORE_CODE,
    SUM,
    SUM_CODE,
    WHALE,
    Live,
    store,
    transact,
    word,
)
from tests.shardnet.dev.support import Dev, running


@pytest.fixture(scope="package")
def chain() -> Iterator[Live]:
    with running("--chain-id", "1", "--timestamp", "1730000000") as dev, running_proxy(dev.url) as proxy:
        for address, code in ((STORE, STORE_CODE), (PROBE, PROBE_CODE), (SUM, SUM_CODE)):
            dev("anvil_setCode", address, code)
        for slot in range(8):
            dev("anvil_setStorageAt", SUM, hex(slot), word(slot))
        dev("anvil_setBalance", RICH, hex(5 * COIN))
        dev("anvil_setBalance", WHALE, hex(10**29))
        dev("anvil_mine", 5)
        created = transact(dev, None, "0x60016000f3")
        shop = transact(dev, None, json.loads((EXAMPLES / "moving/shop.json").read_text())["bytecode"], gas=hex(10**7))["contractAddress"]
        for item in (7, 8):
            transact(dev, shop, call_data("buy", "uint256", item), 11 * item)
        earlier = store(dev, 1, 11)
        store(dev, 2, 22)
        block = dev("eth_getBlockByNumber", "latest", False)
        yield Live(dev, proxy, block, earlier, store(dev, 3, 33), created, shop)


@pytest.fixture
def live(chain: Live) -> Iterator[Live]:
    """The chain to fork, with its faults and recorded requests cleared."""
    chain.proxy.requests.clear()
    yield chain
    chain.proxy.intercept = lambda request: None


@pytest.fixture(scope="package")
def forked(chain: Live) -> Iterator[Dev]:
    with running("--fork-url", chain.url, "--fork-block-number", str(chain.number), "--no-storage-caching", *NO_PAUSES) as dev:
        yield dev


@pytest.fixture
def fork(forked: Dev, live: Live) -> Dev:
    """A new fork on shard 0, which has fetched nothing."""
    forked("anvil_reset", {"forking": {"jsonRpcUrl": live.url, "blockNumber": live.number}})
    live.proxy.requests.clear()
    return forked


@pytest.fixture
def stub() -> Iterator[Stub]:
    with serving(Stub()) as server:
        yield server
