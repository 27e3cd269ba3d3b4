"""The trace_* methods of `dev`, compared with anvil's results for the same transactions."""

from contextlib import closing

import pytest

from shardnet.client.rpc import CallRefused, Client
from tests.shardnet.dev.real_anvil import running_real_anvil
from tests.shardnet.dev.support import RECEIVER, SENDER, running

CALL, CALLCODE, DELEGATECALL, STATICCALL = "f1", "f2", "f4", "fa"
LOCATION = {"blockHash", "blockNumber", "transactionHash"}
GAS = hex(3_000_000)


def at(number: int) -> str:
    return "0x" + f"{number:02x}" * 20


def calling(opcode: str, to: str, value: int = 0) -> str:
    """Return code that calls `to` with one byte of data."""
    return "5f5f60015f" + (f"60{value:02x}" if opcode in (CALL, CALLCODE) else "") + f"73{to[2:]}61ffff{opcode}50"


def creating(opcode: str, init: str) -> str:
    size = len(init) // 2
    return f"{0x5F + size:02x}{init}5f52{'5f' * (opcode == 'f5')}60{size:02x}60{32 - size:02x}6001{opcode}50"


STORES, REVERTS, DESTRUCTS, HEIR = at(0xA1), at(0xA2), at(0xA3), at(0xEE)
HALTS = ("fe", "0c", "5b5f56", "5f56", "50", "60015f5f3e", "5b5f5f56")
CALLS, FAILURES, CREATIONS, NESTED, PRECOMPILES, CLEARS = (at(0xB0 + number) for number in range(6))
CODES = {
    STORES: "5f546001015f5560205ff3",
    REVERTS: "60015f5560045ffd",
    DESTRUCTS: f"73{HEIR[2:]}ff",
    CLEARS: "5f54155f55",
    **{at(0xC0 + number): code for number, code in enumerate(HALTS)},
    CALLS: "".join(calling(opcode, STORES, 1) for opcode in (CALL, DELEGATECALL, STATICCALL, CALLCODE)),
    FAILURES: "".join(calling(CALL, to, 2) for to in (REVERTS, DESTRUCTS, *(at(0xC0 + number) for number in range(len(HALTS))))),
    CREATIONS: creating("f0", "60015f5560015ff3")
    + creating("f5", "60015ff3")
    + creating("f0", "60015ffd")
    + creating("f0", "33ff")
    + creating("f0", "60ef5f5360015ff3"),
    NESTED: calling(DELEGATECALL, FAILURES).replace("61ffff", "5a") + calling(CALL, CALLS, 9).replace("61ffff", "5a") + calling(CALL, HEIR),
    PRECOMPILES: calling(CALL, "0x" + "00" * 19 + "04", 1) + calling(CALL, "0x" + "00" * 19 + "08", 1),
}
TRANSACTIONS = [
    *({"to": to} for to in (HEIR, CALLS, FAILURES, CREATIONS, NESTED, PRECOMPILES, REVERTS, at(0xC0), CLEARS, CLEARS)),
    *({"data": "0x" + init} for init in ("60015f5560015ff3" + "00" * 70, "60015ffd", "fe", "")),
]


class Chain:
    """A node on which `TRANSACTIONS` are mined, two in each block."""

    def __init__(self, client: Client) -> None:
        self.call, self.hashes = client.call, []
        for address, code in CODES.items():
            self.call("anvil_setCode", address, "0x" + code)
        self.call("evm_setAutomine", False)
        self.call("evm_setIntervalMining", 0)
        self.call("evm_mine")
        self.first = int(self.call("eth_blockNumber"), 16) + 1
        for nonce, fields in enumerate(TRANSACTIONS):
            fees = {"gas": GAS, "maxFeePerGas": hex(10**11), "maxPriorityFeePerGas": "0x0", "nonce": hex(nonce)}
            self.hashes.append(self.call("eth_sendTransaction", {"from": SENDER, "value": "0x20", **fees, **fields}))
            if nonce % 2:
                self.call("evm_mine")
        self.blocks = [hex(self.first + number) for number in range(len(TRANSACTIONS) // 2)]

    def search(self, **fields):
        return without_location(self.call("trace_filter", {"fromBlock": hex(self.first), **fields}))


def without_location(items):
    return [{name: value for name, value in item.items() if name not in LOCATION} for item in items]


@pytest.fixture(scope="module")
def dev():
    with running() as started:
        yield started


@pytest.fixture(scope="module")
def ours(dev):
    return Chain(dev.client)


@pytest.fixture(scope="module")
def anvil():
    with running_real_anvil("--chain-id", "1337", "--no-mining", "--gas-limit", "30000000") as url, closing(Client(url)) as client:
        yield Chain(client)


@pytest.mark.parametrize("index", range(len(TRANSACTIONS)))
def test_trace_transaction_returns_the_same_frames_as_anvil(ours, anvil, index):
    frames, expected = (chain.call("trace_transaction", chain.hashes[index]) for chain in (ours, anvil))
    assert without_location(frames) == without_location(expected) != []
    receipt = ours.call("eth_getTransactionReceipt", ours.hashes[index])
    receipt["blockNumber"] = int(receipt["blockNumber"], 16)
    assert all(frame[name] == receipt[name] for frame in frames for name in LOCATION)


@pytest.mark.parametrize("kinds", [["trace", "stateDiff"], ["trace"], ["stateDiff"], []])
def test_block_replay_traces_match_those_of_anvil_except_for_fees(ours, anvil, kinds):
    def replays(chain):
        found = [replay for block in chain.blocks for replay in chain.call("trace_replayBlockTransactions", block, kinds)]
        assert [replay["transactionHash"] for replay in found] == chain.hashes
        for replay in found:
            if "stateDiff" in kinds:
                del replay["stateDiff"][SENDER.lower()]["balance"]
        return without_location(found)

    for replay, expected in zip(replays(ours), replays(anvil), strict=True):
        assert replay == expected


@pytest.mark.parametrize(
    "fields",
    [
        {},
        {"toAddress": [HEIR]},
        {"fromAddress": [DESTRUCTS, CREATIONS]},
        {"fromAddress": [CALLS], "toAddress": [HEIR]},
        {"fromAddress": [DESTRUCTS], "toAddress": [HEIR], "mode": "intersection"},
        {"after": 3, "count": 4},
        {"toBlock": "0x80", "count": 2},
    ],
)
def test_trace_filter_finds_the_same_frames_as_anvil(ours, anvil, fields):
    assert ours.search(**fields) == anvil.search(**fields) != []


def test_trace_block_and_replay_transaction_agree_with_the_other_trace_methods(ours):
    kinds, (first, second) = ["trace", "stateDiff"], ours.hashes[2:4]
    assert ours.call("trace_block", ours.first + 1) == ours.call("trace_transaction", first) + ours.call("trace_transaction", second)
    replay = ours.call("trace_replayTransaction", second, kinds)
    assert replay | {"transactionHash": second} == ours.call("trace_replayBlockTransactions", ours.blocks[1], kinds)[1]
    created = replay["trace"][1]["result"]["address"]
    assert [frame["traceAddress"] for frame in ours.search(toAddress=[created])] == [[0]]


def test_trace_call_equals_the_trace_of_the_mined_transaction(ours):
    call = {"from": SENDER, "value": "0x20", "gas": GAS, "to": FAILURES}
    traced = ours.call("trace_call", call, ["trace", "stateDiff"], ours.blocks[0])
    mined = ours.call("trace_replayTransaction", ours.hashes[2], ["trace", "stateDiff"])
    for each in (traced, mined):
        del each["stateDiff"][SENDER.lower()]["balance"]
    assert traced == mined


def test_delivered_message_has_a_trace_frame_and_a_state_diff(dev, ours):
    dev("evm_setAutomine", True)
    dev.send_across(7)
    (frame,) = dev("trace_filter", {"toAddress": ["0x" + RECEIVER.hex()]}, shard=1)
    assert (frame["action"]["from"], frame["action"]["value"]) == (SENDER.lower(), "0x7")
    changes = dev("trace_replayTransaction", frame["transactionHash"], ["stateDiff"], shard=1)["stateDiff"]
    assert changes["0x" + RECEIVER.hex()]["balance"] == {"*": {"from": "0x0", "to": "0x7"}}


def test_tracing_returns_null_for_unknown_transactions_or_blocks_and_an_empty_list_for_genesis(ours):
    assert ours.call("trace_transaction", "0x" + "11" * 32) is ours.call("trace_block", "0xffff") is None
    assert ours.call("trace_replayTransaction", "0x" + "11" * 32, []) is ours.call("trace_replayBlockTransactions", "0xffff", []) is None
    assert ours.call("trace_block", "0x0") == ours.call("trace_replayBlockTransactions", "earliest", ["trace"]) == []


@pytest.mark.parametrize(
    ("method", "arguments", "words"),
    [
        ("trace_call", [{}, ["vmTrace"]], "use debug_traceTransaction"),
        ("trace_call", [{}, ["trace"], "7"], "invalid argument 2"),
        ("trace_block", [-1], "invalid argument 0"),
        ("trace_filter", [{"fromBlock": "0x2", "toBlock": "0x1"}], "fromBlock must not be above toBlock"),
        ("trace_filter", [{"fromAddress": HEIR}], "field fromAddress: want an array"),
        ("trace_filter", [{"mode": "both"}], "field mode"),
        ("trace_filter", [{"count": 2**64}], "field count"),
    ],
)
def test_trace_methods_name_the_invalid_argument(ours, method, arguments, words):
    with pytest.raises(CallRefused, match=words):
        ours.call(method, *arguments)
