"""`--slots-in-an-epoch`: the tags `safe` and `finalized` lag as in anvil, and shardnet's own commands do not wait for them."""

import json
import time
from collections.abc import Iterator
from contextlib import closing

import pytest

from node.rpc.declarations import DECLARED
from node.rpc.methods.registry import SCHEMAS
from primitives.dev_accounts import TEST_ACCOUNTS
from shardnet.apps.payments.home import Home
from shardnet.client.blocks import final_block
from shardnet.client.rpc import Client, ShardClient
from shardnet.dev.rpc.lagging_tags import BLOCK_ARGUMENTS
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.real_anvil import running_real_anvil
from tests.shardnet.dev.support import RECEIVER, SENDER, Dev, running, running_anvil
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.long

SLOTS = 2
LAGS = {"safe": SLOTS, "finalized": 2 * SLOTS}
COUNTER = "0x" + "c0" * 20
COUNTING = "0x5f54600101805f555f5260205fa060205ff3"
"""Code that increments slot 0, and logs and returns the new value."""
CALL = {"from": SENDER, "to": COUNTER}
ARGUMENTS = {
    "address": COUNTER, "call": CALL, "slot": "0x0", "keys": ["0x0"], "count": "0x1", "index": "0x0", "page": 0, "size": 5,
    "traceTypes": ["trace"], "slotsByAddress": {COUNTER: ["0x0"]}, "simulation": {"blockStateCalls": [{"calls": [CALL]}]},
}  # fmt: skip
WITH_BLOCK = [name for name, declared in DECLARED.items() if {each.removesuffix("?") for each in declared.arguments} & BLOCK_ARGUMENTS]
OTHERWISE_TESTED = ("eth_newFilter", "shard_getBalances")


@pytest.fixture(scope="module")
def lagging() -> Iterator[Dev]:
    """A `dev` in which each block of shard 0 changes `COUNTER`."""
    with running("--slots-in-an-epoch", str(SLOTS)) as dev:
        dev("anvil_setCode", COUNTER, COUNTING)
        for _ in range(3 * SLOTS):
            dev("eth_sendTransaction", CALL | {"value": "0x1"})
        yield dev


def test_every_argument_that_takes_a_shards_tag_is_covered() -> None:
    assert {name for name, schema in SCHEMAS.items() if "finalized" in json.dumps(schema)} - BLOCK_ARGUMENTS == {"beaconBlock"}


@pytest.mark.parametrize("method", sorted(set(WITH_BLOCK) - set(OTHERWISE_TESTED)))
def test_every_method_reads_the_lagging_block(lagging: Dev, method: str) -> None:
    def at(block: object) -> object:
        given = ARGUMENTS | dict.fromkeys(BLOCK_ARGUMENTS, block) | {"filter": {"fromBlock": block, "toBlock": block}}
        return lagging(method, *(given.get(name.removesuffix("?")) for name in DECLARED[method].arguments))

    for tag, lag in LAGS.items():
        assert at(tag) == at(hex(lagging.heights()[0] - lag))


def test_tags_lag_in_objects_in_batches_and_on_each_shard(lagging: Dev) -> None:
    latest = int(lagging("eth_getBalance", COUNTER, "latest"), 16)
    calls = [("eth_getBalance", (COUNTER, block)) for block in ("safe", "finalized", {"blockNumber": "finalized"})]
    assert lagging.client.batch(calls, "/shard/0") == [hex(latest - lag) for lag in (SLOTS, 2 * SLOTS, 2 * SLOTS)]
    for path in ("/beacon", "/shard/1"):
        (found,) = lagging.client.batch([("shard_getBalances", (COUNTER, "safe"))], path)
        assert ([each["balance"] for each in found["shards"]], found["total"]) == ([hex(latest - SLOTS), "0x0"], hex(latest - SLOTS))


def test_own_commands_do_not_wait_for_the_lag(lagging: Dev, capsys: pytest.CaptureFixture[str]) -> None:
    options = ("--from", "0", "--shard", "1", "--to", "0x" + RECEIVER.hex(), "--value", "1", "--rpc", lagging.url, "--json")
    for more in ((), ("--trace",)):
        assert run("send", *options, "--wait", "finalized", *more) == 0
        assert '"finalized"' in capsys.readouterr().out
    shard = ShardClient(lagging.client, 1)
    network = lagging("shard_getNetwork")["shards"][1]
    assert final_block(shard).number == int(network["finalized"]["number"], 16) == lagging.heights()[1]
    assert shard.call("eth_getBlockByNumber", "finalized", False)["number"] == "0x0"


def test_upgrade_and_payment_channel_do_not_wait_for_the_lag() -> None:
    with running("--slots-in-an-epoch", "1000") as dev:
        assert run("upgrade", "--hardfork", "amsterdam", "--rpc", dev.url, "--yes") == 0
        home = Home(dev.client, 0)
        list(home.deploy(TEST_ACCOUNTS[0].key))
        assert home.state(bytes(32), "finalized") == home.state(bytes(32), "latest")


def observe(url: str) -> list[object]:
    """Mine, revert and poll filters, and return all block numbers that the tags have led to."""
    seen: list[object] = []
    with closing(Client(url, timeout=HANG_TIMEOUT_SECONDS)) as client:
        call = client.call

        def mine() -> None:
            # anvil's eth_sendTransactionSync sometimes misses the block, and then times out.
            sent = call("eth_sendTransaction", {"from": SENDER, "data": "0x5f5fa0"})
            deadline = time.monotonic() + HANG_TIMEOUT_SECONDS
            while call("eth_getTransactionReceipt", sent) is None:
                assert time.monotonic() < deadline, "the transaction was not mined"
            seen.extend(call("eth_getBlockByNumber", tag, False)["number"] for tag in LAGS)
            seen.extend(call("eth_getTransactionCount", SENDER, tag) for tag in LAGS)

        def note_logs(method: str, argument: object) -> None:
            seen.append([log["blockNumber"] for log in call(method, argument)])

        for _ in range(2 * SLOTS + 2):
            mine()
        snapshot = call("evm_snapshot")
        for first, last in (("finalized", "latest"), ("0x0", "safe"), ("finalized", "safe")):
            query = {"fromBlock": first, "toBlock": last}
            note_logs("eth_getLogs", query)
            id = call("eth_newFilter", query)
            for _ in range(2):
                note_logs("eth_getFilterChanges", id)
                note_logs("eth_getFilterLogs", id)
                mine()
        call("evm_revert", snapshot)
        mine()
    return seen


@pytest.mark.parametrize("slots", [0, SLOTS])
def test_tags_and_filters_equal_anvils(slots: int) -> None:
    with running_real_anvil("--slots-in-an-epoch", str(slots)) as theirs, running_anvil("--slots-in-an-epoch", str(slots)) as ours:
        assert observe(ours) == observe(theirs)


def test_tags_reach_forked_and_skipped_blocks(lagging: Dev) -> None:
    latest = lagging.heights()[0]
    with running("--fork-url", lagging.url, "--slots-in-an-epoch", "1") as fork:
        assert fork("eth_getBlockByNumber", "finalized", False)["number"] == hex(fork.heights()[0] - 2)
        assert fork("eth_getBalance", COUNTER, "finalized") == lagging("eth_getBalance", COUNTER, hex(min(latest, fork.heights()[0] - 2)))
    with running("--slots-in-an-epoch", "20000") as dev:
        dev("anvil_mine", hex(100_000))
        assert dev("eth_getBlockByNumber", "finalized", False)["number"] == hex(dev.heights()[0] - 40_000)
        assert dev("eth_getBalance", SENDER, "finalized") == dev("eth_getBalance", SENDER, "latest")
