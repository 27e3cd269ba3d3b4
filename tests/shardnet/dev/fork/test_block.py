"""A fork inherits the whole forked block: calls see it, and the next block is the one that the other chain makes."""

import pytest
from pydantic import ValidationError

from benchmarks.paired.fork_proxy import running_proxy
from primitives.parameters import Parameters
from shard.contracts import BEACON_ROOTS
from shard.engine.origin import HISTORY_SLOTS
from shardnet.client.rpc import CallRefused
from tests.shardnet.dev.fork.support import RICH, STORE, change_results, each, load, message, transact, word
from tests.shardnet.dev.support import SENDER, running

pytestmark = pytest.mark.long

INSTRUCTIONS = {
    "COINBASE": "41", "TIMESTAMP": "42", "NUMBER": "43", "PREVRANDAO": "44", "GASLIMIT": "45", "CHAINID": "46", "BASEFEE": "48",
    "BLOBBASEFEE": "4a", "BLOCKHASH": "6001430340",
}  # fmt: skip
"""Code that pushes each value that the EVM can read of its block."""
VIEWER = "0x" + "a1" * 20
VIEWER_CODE = "0x" + "".join(f"{code}5952" for code in INSTRUCTIONS.values()) + "595fa0595ff3"
"""Logs and returns the values of `INSTRUCTIONS`."""
MINER = "0x" + "c0" * 20
ROOTS = "0x" + BEACON_ROOTS.hex()
OWN_FIELDS = {"miner", "mixHash", "extraData", "parentBeaconBlockRoot", "requestsHash", "stateRoot", "hash"}
"""Header fields that a shard chooses itself (docs/reference/forks.md)."""
OWN_INSTRUCTIONS = {"COINBASE", "PREVRANDAO"}
LARGE_CHAIN_ID = 11_297_108_109


def seen(dev, block):
    output = dev("eth_call", {"to": VIEWER}, block)[2:]
    return {name: int(output[64 * index : 64 * index + 64], 16) for index, name in enumerate(INSTRUCTIONS)}


def differing(ours, theirs):
    return {name for name in ours.keys() | theirs.keys() if ours.get(name) != theirs.get(name)}


def head(dev):
    return dev("eth_getBlockByNumber", "latest", False)


def fork_with_header(fork, live, **fields):
    """Fork the live chain anew, as if its forked block had these fields. A field that is None is left out."""
    change_results(
        live.proxy, "eth_getBlockByNumber", lambda block: {name: value for name, value in (block | fields).items() if value is not None}
    )
    fork("anvil_reset", {"forking": {"blockNumber": live.number}})


def test_every_field_of_the_forked_block_and_of_its_descendants_equals_that_of_the_other_chain(fork):
    with running("--shards", "1", "--chain-id", "1", "--gas-limit", "2000000") as other, running_proxy(other.url) as proxy:
        other("anvil_setCode", VIEWER, VIEWER_CODE)
        other("anvil_setCoinbase", MINER)
        for tip in (3, 5):
            transact(other, None, "0xfe", gas=hex(1_900_000), maxPriorityFeePerGas=hex(tip))
        fork("anvil_reset", {"forking": {"jsonRpcUrl": proxy.url}})
        assert head(fork) == head(other)
        assert seen(fork, "latest") == seen(other, "latest")
        simulation = {"blockStateCalls": [{}, {}], "validation": True}
        assert differing(fork("eth_simulateV1", simulation)[0], other("eth_simulateV1", simulation)[0]) == {"stateRoot", "hash"}

        for step, gas in enumerate((1_900_000, 100_000, 1_000_000)):
            for count in (1, 2, 3, 100):
                arguments = (count, "latest", [10, 90])
                assert fork("eth_feeHistory", *arguments) == other("eth_feeHistory", *arguments)
            assert fork("eth_baseFee") == other("eth_baseFee")
            timestamp = int(head(other)["timestamp"], 16) + 10_000
            for dev in (fork, other):
                dev("evm_setNextBlockTimestamp", timestamp)
            # After the first block, the parents differ in `OWN_FIELDS`, and so do their hashes.
            assert differing(seen(fork, "pending"), seen(other, "pending")) <= OWN_INSTRUCTIONS | ({"BLOCKHASH"} if step else set())
            for dev in (fork, other):
                transact(dev, None, "0xfe", gas=hex(gas), maxFeePerGas=hex(10**10), maxPriorityFeePerGas="0x7")
            assert differing(head(fork), head(other)) == OWN_FIELDS | ({"parentHash"} if step else set())


def test_headers_of_inherited_blocks_are_their_blocks_without_the_body(fork, live):
    for number in (live.number - 1, live.number):
        block = fork("eth_getBlockByNumber", hex(number), False)
        header = fork("eth_getHeaderByNumber", hex(number))
        assert header == fork("eth_getHeaderByHash", block["hash"])
        assert header.items() <= block.items()
        assert (header["hash"], "transactions" in header) == (block["hash"], False)
    assert fork("eth_getHeaderByNumber", "pending") is None


def test_pending_is_the_next_block_before_the_fork_has_mined(fork, live):
    fork("evm_setAutomine", False)
    try:
        sent = fork("eth_sendTransaction", {"from": SENDER, "to": RICH})
        pending = fork("eth_getBlockByNumber", "pending", False)
        assert (pending["number"], pending["parentHash"], pending["transactions"]) == (hex(live.number + 1), live.block["hash"], [sent])
        assert fork("eth_getTransactionByBlockNumberAndIndex", "pending", "0x0")["hash"] == sent
        fork("anvil_dropTransaction", sent)
        assert fork("eth_getBlockTransactionCountByNumber", "pending") == "0x0"
    finally:
        fork("evm_setAutomine", True)


@pytest.mark.parametrize("base_fee", ["0x0", None])
def test_fork_of_a_chain_without_base_fees_stays_free(fork, live, base_fee):
    fork_with_header(fork, live, baseFeePerGas=base_fee, gasLimit=hex(1_000_000), gasUsed=hex(1_000_000))
    for _ in range(2):
        assert transact(fork, None, "0xfe", gasPrice="0x0")["effectiveGasPrice"] == "0x0"
    message(fork, STORE, word(2) + word(7)[2:])
    assert (load(fork, 2), head(fork)["baseFeePerGas"]) == (7, "0x0")


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"difficulty": "0x2"}, {"PREVRANDAO": 2}),
        ({"difficulty": hex(2**200), "mixHash": word(9)}, {"PREVRANDAO": 9}),
        ({"gasLimit": hex(2**50)}, {"GASLIMIT": 2**50}),
        ({"gasLimit": hex(2**200), "gasUsed": hex(2**255)}, {"GASLIMIT": 2**63 - 1}),
        ({"gasLimit": "0x0", "gasUsed": None, "miner": 5, "mixHash": "none"}, {"GASLIMIT": 150_000_000, "COINBASE": 0, "PREVRANDAO": 0}),
    ],
)
def test_unusual_header_can_be_forked(fork, live, fields, expected):
    fork_with_header(fork, live, **fields)
    fork("anvil_setCode", VIEWER, VIEWER_CODE)
    assert seen(fork, "latest").items() >= expected.items()
    sent = fork("eth_sendTransaction", {"from": SENDER, "to": VIEWER})
    assert fork("eth_getTransactionReceipt", sent)["status"] == "0x1"
    message(fork, STORE, word(2) + word(7)[2:])
    assert load(fork, 2) == 7


def test_calls_and_simulated_blocks_fetch_neither_the_miner_nor_old_history(fork, live):
    def simulate():
        return fork("eth_simulateV1", {"blockStateCalls": [{"calls": [{"from": SENDER, "to": SENDER}]}]})

    far = hex(3 * HISTORY_SLOTS)
    change_results(live.proxy, "eth_getBlockByNumber", lambda _: live.block | {"miner": MINER, "number": far})
    fork("anvil_reset", {"forking": {"jsonRpcUrl": live.url}})
    live.proxy.requests.clear()
    assert fork("eth_call", {"from": SENDER, "to": SENDER, "gasPrice": hex(10**10)}, "latest") == "0x"
    assert simulate()[0]["miner"] == MINER
    fork("evm_mine")
    assert simulate()
    assert live.methods() == []


def test_beacon_roots_of_the_other_chain_remain_until_the_ring_overwrites_them(fork, live):
    def read(timestamp):
        return {"to": ROOTS, "data": word(timestamp)}

    then = int(live.block["timestamp"], 16)
    assert fork("eth_call", read(then), "latest") == live.block["parentBeaconBlockRoot"]
    fork("evm_mine")
    assert fork("eth_call", read(then), "latest") == live.block["parentBeaconBlockRoot"]
    # A simulated block has the root 0, which must replace the inherited one too.
    lap = then + HISTORY_SLOTS
    blocks = [{"blockOverrides": {"time": hex(lap)}}, {"calls": [read(lap)]}]
    assert fork("eth_simulateV1", {"blockStateCalls": blocks})[1]["calls"][0]["returnData"] == word(0)
    fork("evm_mine", lap)
    assert fork("eth_call", read(lap), "latest") == head(fork)["parentBeaconBlockRoot"]
    with pytest.raises(CallRefused, match="reverted"):
        fork("eth_call", read(then), "latest")


@pytest.mark.parametrize("is_malformed", [False, True])
def test_fee_history_begins_at_the_fork_while_the_provider_has_none(fork, live, is_malformed):
    fork("evm_mine")
    live.proxy.intercept = each(error={"code": -32601, "message": "no such method"})
    if is_malformed:
        change_results(live.proxy, "eth_feeHistory", lambda _: "0x1")
    history = fork("eth_feeHistory", 4, "latest", [50])
    share = int(live.block["gasUsed"], 16) / int(live.block["gasLimit"], 16)
    assert (history["oldestBlock"], history["gasUsedRatio"]) == (live.block["number"], [share, 0])
    live.proxy.intercept = lambda request: None
    assert fork("eth_feeHistory", 4, "latest", [50])["oldestBlock"] == hex(live.number - 2)
    live.proxy.requests.clear()
    fork("evm_mine")
    assert (fork("eth_feeHistory", 4, "latest", [50])["oldestBlock"], live.methods()) == (hex(live.number - 1), [])


def test_hash_of_a_sibling_does_not_name_the_forked_block(fork, live):
    change_results(live.proxy, "eth_getBlockByHash", lambda _: live.block | {"hash": word(1)})
    assert [fork("eth_getBlockByHash", each, False)["hash"] for each in (word(1), live.block["hash"])] == [word(1), live.block["hash"]]


def test_large_chain_id_is_kept_and_saved_but_no_node_accepts_it(live, tmp_path):
    change_results(live.proxy, "eth_chainId", lambda _: hex(LARGE_CHAIN_ID))
    for total in (1, 2):
        with running("--fork-url", live.url, "--no-storage-caching", "--state", str(tmp_path / "state")) as dev:
            assert [dev("eth_chainId", shard=shard) for shard in (0, 1)] == [hex(LARGE_CHAIN_ID), hex(LARGE_CHAIN_ID + 1)]
            dev.send_across(1)
            assert dev.balance(b"\x77" * 20, shard=1) == total
    with pytest.raises(ValidationError):
        Parameters(chain_id_base=LARGE_CHAIN_ID, developer_controls=True)
