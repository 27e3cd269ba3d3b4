"""A fork shows and caches only the data of its own block, and reruns from its cache."""

import random

import pytest
import trio

from node.rpc.errors import RpcError
from primitives.errors import OriginFailed
from shardnet.dev.fork.cache import Cache
from shardnet.dev.fork.forwarding import NamedBlock, forward
from shardnet.dev.fork.pin import find_pin
from shardnet.dev.fork.remote import Remote, account_keys, word_key
from shardnet.dev.fork.waiting import Waits
from tests.shardnet.dev.fork.stub import answers, error, http, provider_of
from tests.shardnet.dev.fork.support import RICH, calls_of, word

FORKED = 5
NEWEST = 9
NOT_FOUND = {"error": {"code": -32000, "message": "header not found"}}
LOGS = ("eth_getLogs", [{"fromBlock": "0x0", "toBlock": hex(FORKED)}])
HASH_HABITS = {
    "heeds": None,
    "takes it for latest": {"result": hex(NEWEST)},
    "null": {"result": None},
    "invalid argument": {"error": {"code": -32602, "message": "invalid argument 1"}},
    "unknown error": {"error": {"code": -32603, "message": "?"}},
    "not found": NOT_FOUND,
}


def chain(newest=NEWEST, for_hash=None):
    """Return the responses of a node. A block's hash, and every value in its state, is its number."""

    def answer(method, params):
        if method == "eth_chainId":
            return {"result": "0x1"}
        if method == "eth_getBlockByNumber":
            number = newest if params[0] == "latest" else int(params[0], 16)
            block = {"number": hex(number), "hash": word(number), "parentHash": word(0), "timestamp": "0x1"}
            return {"result": block if number <= newest else None}
        if method == "eth_getLogs":
            return {"result": [{"blockNumber": hex(number)} for number in range(min(newest, FORKED) + 1)]}
        if method == "eth_getTransactionReceipt":
            return {"result": {"blockNumber": hex(int(params[0], 16))} if int(params[0], 16) <= newest else None}
        if not isinstance(params[-1], dict):
            return {"result": word(min(newest, int(params[-1], 16)))}
        number = int(params[-1]["blockHash"], 16)
        return for_hash or ({"result": word(number)} if number <= newest else NOT_FOUND)

    return answer


def from_node(answer):
    return lambda request: http(200, answers(request, answer))


def serving_only(count, answer):
    """Return a provider that serves the first `count` calls of a batch, and limits the rate of the others."""

    def respond(request):
        left = iter(range(count))
        return http(200, answers(request, lambda *call: {"error": {"code": 429}} if next(left, None) is None else answer(*call)))

    return respond


def open_remote(stub, answer, **settings):
    stub.answer = answer
    provider = provider_of(stub.url, **settings)
    return Remote(provider, *find_pin(provider, FORKED), Cache(None, print), Waits(), prefetches=False)


def read(remote, slot):
    return int(remote.values([word_key(RICH, slot)])[0], 16)


def history(remote, *call, **options):
    return trio.run(lambda: forward(remote, *call, **options))


@pytest.mark.parametrize("habit", HASH_HABITS)
def test_state_is_that_of_the_named_block_however_the_provider_treats_a_hash(stub, habit):
    remote = open_remote(stub, chain(for_hash=HASH_HABITS[habit]))
    assert [read(remote, slot) for slot in range(5)] == [FORKED] * 5
    assert len(stub.requests) == (6 if habit == "heeds" else 9)
    block = NamedBlock(1, 3, bytes.fromhex(word(3)[2:]))
    assert history(remote, "eth_getBalance", [RICH, {"blockHash": word(3)}], block=block) == word(3)


def test_brief_fault_does_not_pass_for_heeding_a_hash(stub):
    remote = open_remote(stub, chain(for_hash=HASH_HABITS["takes it for latest"]))
    stub.faults = [error(-32000, "header not found")]
    assert [read(remote, slot) for slot in range(5)] == [FORKED] * 5


def test_new_provider_must_show_anew_that_it_heeds_a_hash(stub):
    remote = open_remote(stub, chain())
    assert read(remote, 0) == FORKED
    stub.answer = chain(for_hash=HASH_HABITS["takes it for latest"])
    remote.use_provider(provider_of(stub.url))
    assert read(remote, 1) == FORKED


@pytest.mark.parametrize("habit", ["heeds", "null"])
@pytest.mark.parametrize(
    "lagging", [chain(newest=3), lambda *call: {"result": None}, lambda *call: NOT_FOUND], ids=["old", "null", "error"]
)
def test_lagging_nodes_change_no_result(stub, habit, lagging):
    remote = open_remote(stub, chain(for_hash=HASH_HABITS[habit]))
    for action, expected in (
        (lambda: find_pin(remote.provider, FORKED)[0], remote.pin),
        (lambda: read(remote, 0), FORKED),
        (lambda: read(remote, 1), FORKED),
        (lambda: len(history(remote, *LOGS)), FORKED + 1),
        (lambda: history(remote, "eth_getTransactionReceipt", [word(4)], "blockNumber"), {"blockNumber": "0x4"}),
    ):
        stub.faults = [from_node(lagging)] * 4
        assert action() == expected


def test_provider_without_batches_must_still_show_the_forked_block(stub):
    remote = open_remote(stub, chain(for_hash=HASH_HABITS["null"]))
    too_large = error(-32600, "batch too large")
    stub.faults = [lambda request: too_large(request) if len(calls_of(request)) > 1 else from_node(stub.answer)(request)] * 100
    assert read(remote, 0) == FORKED
    stub.answer = chain(newest=3, for_hash=HASH_HABITS["null"])
    with pytest.raises(OriginFailed, match="no longer has fork block"):
        read(remote, 1)
    assert remote.cache.get(word_key(RICH, 1)) is None


@pytest.mark.parametrize("count", [1, 2, 10])
def test_provider_that_serves_only_the_start_of_each_batch_is_usable(stub, count):
    answer = chain(for_hash=HASH_HABITS["null"])
    stub.faults = [serving_only(count, answer)] * 200
    remote = open_remote(stub, answer)
    assert set(remote.values([word_key(RICH, slot) for slot in range(30)])) == {word(FORKED)}
    assert stub.faults


@pytest.mark.parametrize("has_batches", [False, True])
def test_revert_counts_only_if_the_provider_shows_the_forked_block(stub, has_batches):
    remote = open_remote(stub, chain())
    revert = {"error": {"code": 3, "message": "execution reverted"}}
    stub.answer = lambda method, params: revert if method == "eth_call" else {"result": {"number": hex(FORKED), "hash": word(99)}}
    stub.faults = [serving_only(1, stub.answer) if has_batches else error(-32600, "batch too large")]
    with pytest.raises(OriginFailed, match="had a reorg"):
        history(remote, "eth_call", [{}, "0x1"])
    stub.answer = chain()
    assert history(remote, "eth_call", [{}, "0x1"]) == word(1)


def test_overload_with_the_code_of_a_revert_is_not_cached(stub):
    remote = open_remote(stub, chain())
    stub.faults = [error(3, "?", 503)] * 100
    with pytest.raises(OriginFailed, match="out of service"):
        history(remote, "eth_call", [{}, "0x1"])
    stub.faults = []
    assert history(remote, "eth_call", [{}, "0x1"]) == word(1)


@pytest.mark.parametrize("field", ["number", "timestamp", "baseFeePerGas"])
def test_block_with_a_negative_field_is_invalid(stub, field):
    block = chain()("eth_getBlockByNumber", ["latest"])["result"] | {field: "-0x1"}
    stub.answer = lambda method, params: {"result": "0x1" if method == "eth_chainId" else block}
    with pytest.raises(OriginFailed, match="an invalid block"):
        find_pin(provider_of(stub.url), None)


@pytest.mark.parametrize("zero", ["0x", "0x0"])
def test_short_forms_of_zero_and_of_no_code_are_accepted(stub, zero):
    remote = open_remote(stub, lambda method, params: {"result": zero} if RICH in params else chain()(method, params))
    assert remote.values([*account_keys(RICH), word_key(RICH, 0)]) == ["0x0", "0x0", "0x", "0x0"]


def test_empty_results_and_reverts_of_history_are_repeated_offline(stub):
    special = {"eth_getLogs": {"result": []}, "eth_call": {"error": {"code": 3, "message": "execution reverted", "data": "0x12"}}}
    remote = open_remote(stub, lambda method, params: special.get(method) or chain()(method, params))
    for _ in range(2):
        assert history(remote, *LOGS) == []
        assert [history(remote, "eth_getTransactionReceipt", [word(number)], "blockNumber") for number in (7, 99)] == [None, None]
        with pytest.raises(RpcError) as revert:
            history(remote, "eth_call", [{}, "0x1"])
        assert (revert.value.code, revert.value.data) == (3, "0x12")
        stub.faults = [lambda request: http(502)] * 100


@pytest.mark.parametrize(
    ("fault", "is_used"),
    [
        (error(402, "no credits are left today", 402), True),
        (error(-32000, "busy", 503), True),
        (error(-32000, "?"), True),
        (lambda request: http(401), True),
        (from_node(chain(newest=3)), False),
    ],
)
def test_cached_block_stands_in_unless_the_provider_shows_that_it_lacks_it(stub, fault, is_used):
    stub.answer = chain()
    known = Cache(None, print)
    found = find_pin(provider_of(stub.url), FORKED, known)
    stub.faults = [fault] * 100
    if is_used:
        assert find_pin(provider_of(stub.url), FORKED, known) == found
    else:
        with pytest.raises(OriginFailed, match="has no block 5"):
            find_pin(provider_of(stub.url), FORKED, known)


def test_negative_block_counts_back_from_the_latest(stub):
    stub.answer = chain()
    assert [find_pin(provider_of(stub.url), back)[0].number for back in (-1, -NEWEST)] == [NEWEST - 1, 0]
    with pytest.raises(OriginFailed, match="only at block 9"):
        find_pin(provider_of(stub.url), -NEWEST - 1)


def random_fault(draw, answer):
    """Return a fault that spoils a whole response, or some of its calls."""

    def spoil(method, params):
        return draw.choice([answer(method, params), answer(method, params), NOT_FOUND, {}, {"error": {"code": 1, "message": "?"}}])

    whole = [lambda request: b"", lambda request: http(429), lambda request: http(502, b"<p>"), error(-32603, "?")]
    nodes = [spoil, chain(newest=3, for_hash=NOT_FOUND), lambda *call: {"result": None}]
    return draw.choice([*whole, *map(from_node, nodes)])


@pytest.mark.parametrize("habit", ["heeds", "takes it for latest"])
@pytest.mark.parametrize("seed", [0, 1, 2, 14, 41])
def test_random_brief_faults_change_no_result(stub, habit, seed):
    draw = random.Random(seed)
    answer = chain(for_hash=HASH_HABITS[habit])
    stub.faults = [random_fault(draw, answer) if draw.random() < 0.4 else from_node(answer) for _ in range(300)]
    remote = open_remote(stub, answer, fork_retries=20)
    for first in range(0, 200, 70):
        assert set(remote.values([word_key(RICH, first + slot) for slot in range(70)])) == {word(FORKED)}
    assert len(history(remote, *LOGS)) == FORKED + 1
    assert history(remote, "eth_getTransactionReceipt", [word(4)], "blockNumber") == {"blockNumber": "0x4"}
