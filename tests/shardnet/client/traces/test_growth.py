"""The requests of a call tree, and those that read many counters, do not make the node's work grow faster than their input."""

from collections import Counter

import pytest

from shardnet.client.abis import Abis
from shardnet.client.api import views
from shardnet.client.rpc import REVERTED_CODE, CallRefused, Client
from shardnet.client.traces import names, replays
from shardnet.client.traces.mined import trace
from tests.e2e.harness import ROOT
from tests.shardnet.client.traces.network import COUNTER, FEE, FLOOD, NOBODY, REVERTER, Network, call, message

pytestmark = pytest.mark.long
FLOODED = 66


@pytest.fixture
def flooded(network: Network) -> str:
    """The hash of a transaction whose messages all arrive in one block."""
    return network.send(call(FLOOD, message(COUNTER, 100_000), 10 * FEE) | {"gas": hex(15_000_000)})


def count_calls(monkeypatch: pytest.MonkeyPatch, refused: str = "") -> Counter[str]:
    """Return a counter of the JSON-RPC calls from now on. The node appears to refuse the method `refused`."""
    counts = Counter[str]()
    batch = Client.batch_unguarded

    def counted(self, calls, path):
        counts.update(method for method, _ in calls)
        if calls[0][0] == refused:
            raise CallRefused(refused, -32005, "too large")
        return batch(self, calls, path)

    monkeypatch.setattr(Client, "batch_unguarded", counted)
    return counts


def test_a_block_full_of_messages_is_traced_once_and_gives_the_same_tree(network: Network, flooded: str, monkeypatch) -> None:
    counts = count_calls(monkeypatch)
    tree = trace(network.client, Abis(), flooded).to_json()
    assert counts["debug_traceBlockByHash"] == 1
    assert counts["debug_traceTransaction"] < FLOODED / 2
    assert counts["eth_getCode"] <= 4

    monkeypatch.undo()
    counts = count_calls(monkeypatch, refused="debug_traceBlockByHash")
    assert trace(network.client, Abis(), flooded).to_json() == tree
    assert (counts["debug_traceBlockByHash"], counts["debug_traceTransaction"]) == (1, 1 + FLOODED)


def test_traces_that_do_not_fit_the_cache_are_requested_singly(network: Network, flooded: str, monkeypatch) -> None:
    monkeypatch.setattr(replays, "RESPONSE_BYTES_MAX", 0)
    counts = count_calls(monkeypatch)
    trace(network.client, Abis(), flooded)
    assert counts["debug_traceTransaction"] == 1 + FLOODED


def test_a_label_does_not_compare_all_namesakes(monkeypatch: pytest.MonkeyPatch) -> None:
    shortened = []
    monkeypatch.setattr(names, "abbreviated", lambda address: shortened.append(address) or address[-4:])
    known = names.Names()
    labels = [known.label("Pair", f"0x{number:040x}") for number in range(100)]
    assert labels[-1] == "Pair@0063"
    assert len(shortened) <= 2 * len(labels)


def test_one_call_reads_many_numbers(network: Network, monkeypatch: pytest.MonkeyPatch) -> None:
    # The code returns the size of its call data plus the first word.
    network.shards[0].call("dev_setCode", NOBODY, "0x5f3536015f5260205ff3")
    calls = [number.to_bytes(32) + bytes(number % 40) for number in range(98)]
    counts = count_calls(monkeypatch)
    assert views.read_numbers(network.shards[0], NOBODY, calls, "latest") == [number + 32 + number % 40 for number in range(98)]
    assert counts == {"eth_call": 1}
    assert views.read_numbers(network.shards[0], NOBODY, [], "latest") == []


@pytest.mark.parametrize("code", ["0x", "0x601f5ff3", "0x60405ff3"], ids=["no code", "short", "long"])
def test_a_result_of_another_size_is_no_number(network: Network, code: str) -> None:
    network.shards[0].call("dev_setCode", NOBODY, code)
    assert views.read_numbers(network.shards[0], NOBODY, [bytes(36)], "latest") is None


@pytest.mark.parametrize("address", [REVERTER, COUNTER], ids=["reverts", "writes"])
def test_a_failing_function_reverts_the_whole_read(network: Network, address: str) -> None:
    with pytest.raises(CallRefused) as raised:
        views.read_numbers(network.shards[0], address, [bytes(4)], "latest")
    assert raised.value.code == REVERTED_CODE


def test_the_kit_has_the_same_program() -> None:
    source = (ROOT / "shardnet/kit/src/views.js").read_text()
    assert f'READER = "0x{views.READER.hex()}"' in source
    assert f'PROGRAM = "0x{bytes(views._PROGRAM).hex()}"' in source
