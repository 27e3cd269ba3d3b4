"""`ChainClock` on a development chain, and on nodes that fail."""

from types import SimpleNamespace

import pytest

from shardnet.client.clock import ChainClock
from shardnet.client.rpc import CallRefused, ShardClient, Unreachable
from tests.shardnet.cli.fake_rpc import FakeClient
from tests.shardnet.dev.support import running

OLD, DAY = 1_700_000_000, 86_400


@pytest.fixture
def local(monkeypatch):
    """The machine's monotonic clock, which only the test moves."""
    found = SimpleNamespace(seconds=0, monotonic=lambda: found.seconds)
    monkeypatch.setattr("shardnet.client.clock.time", found)
    return found


def failing(error):
    def respond(*_):
        raise error

    return respond


def test_clock_follows_an_idle_chain_that_is_old_jumps_is_reverted_and_stands_still():
    with running("--timestamp", str(OLD)) as dev:
        clock = ChainClock(ShardClient(dev.client, 1))
        assert OLD <= clock.now() < OLD + DAY
        snapshot, heights = dev("evm_snapshot"), dev.heights()
        dev("evm_increaseTime", 10_000 * DAY)
        assert OLD + 10_000 * DAY <= clock.now() < OLD + 10_001 * DAY
        assert dev.heights() == heights
        dev("evm_revert", snapshot)
        assert OLD <= clock.now() < OLD + DAY
        dev("anvil_setBlockTimestampInterval", 7, shard=1)
        assert clock.now() == int(dev("eth_getBlockByNumber", "latest", False, shard=1)["timestamp"], 16) + 7


def test_reading_is_reused_for_a_second(local):
    client = FakeClient({"eth_call": lambda *_: f"0x{OLD + DAY * len(client.asked):064x}"})
    clock = ChainClock(ShardClient(client))
    assert clock.recent() == OLD + DAY
    local.seconds = 0.9
    assert clock.recent() == OLD + DAY
    local.seconds = 3
    assert (clock.estimate(), clock.recent()) == (OLD + DAY + 3, OLD + 2 * DAY)


@pytest.mark.parametrize("error", [Unreachable("down"), CallRefused("eth_call", -32005, "busy")], ids=["down", "busy"])
def test_clock_runs_on_while_the_node_fails_but_never_guesses_its_first_reading(local, error):
    client = FakeClient({"eth_call": failing(error)})
    clock = ChainClock(ShardClient(client))
    with pytest.raises(type(error)):
        clock.now()
    client.answers["eth_call"] = lambda *_: f"0x{OLD:064x}"
    clock.now()
    client.answers["eth_call"] = failing(error)
    for local.seconds in (0.5, 1, 1.5, 2):
        assert clock.now() == OLD + int(local.seconds)


@pytest.mark.parametrize("respond", [failing(CallRefused("eth_call", -32000, "no pending block")), lambda *_: "0x", lambda *_: None])
def test_chain_without_a_pending_block_has_the_time_of_its_latest(respond):
    block = {"number": "0x1", "hash": "0x1", "timestamp": hex(OLD)}
    assert ChainClock(ShardClient(FakeClient({"eth_call": respond, "eth_getBlockByNumber": lambda *_: block}))).now() == OLD
