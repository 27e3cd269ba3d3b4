"""Every declared method that takes a block treats a skipped block as it treats a mined empty one."""

import json
from typing import Any

import pytest

from node.rpc.declarations import DECLARED
from node.rpc.methods.registry import SHARD
from primitives.hashing import keccak256
from shard.contracts import BLOCK_HASHES
from shardnet.client.rpc import CallRefused
from tests.shardnet.dev.support import SENDER, Dev

HISTORY = "0x" + BLOCK_HASHES.hex()
READER = "0x" + "b1" * 20
READER_CODE = "0x435f52" + "42602052" + "48604052" + "6001430340606052" + "60805ff3"
"""Code that returns NUMBER, TIMESTAMP, BASEFEE and the parent's BLOCKHASH."""
HEAD = 20_001
SKIPPED = (1_000, 15_000)
"""Skipped blocks before and after EIP-2935's ring buffer has wrapped around. The base fee has stopped falling."""
MINED = HEAD - 100
BLOCK_ARGUMENTS = {"block", "numberOrTag", "blockNumber", "filter"}
NOT_BLOCKS = {
    "after", "amount", "assets", "beaconBlock", "callbackGas", "data", "depth", "destination", "enabled", "epoch", "failure", "from", "gas",
    "fromOrigin", "group",
    "hash", "id", "input", "interval", "nonce", "number", "options", "output", "pairs", "refundTo", "seconds", "shard", "source", "spender",
    "stream", "timeout", "timestamp", "to", "token", "topic", "uses", "validator", "version", "word",
    "blockOverrides", "config", "overrides",
}  # fmt: skip
"""Argument names that select no shard block, and need no value here. Methods for a block's hash are named `Block` or `Header`."""
VALUES = {
    "address": SENDER, "call": {"to": READER}, "count": "0x1", "full": False, "index": "0x0", "keys": [], "page": 0, "percentiles": [50],
    "simulation": {"blockStateCalls": [{"calls": [{"to": READER}]}]}, "size": 10, "slot": "0x0", "slotsByAddress": {READER: ["0x0"]},
    "traceTypes": ["trace"],
}  # fmt: skip
TAKE_ONLY_TAGS = {"shard_getBalances"}
OWN_FIELDS = {"stateRoot", "extraData", "parentBeaconBlockRoot", "mixHash", "size", "accountProof"}
"""Fields that differ between any two blocks, or that skipped blocks derive in their own way."""


def names_of(method: str) -> list[str]:
    return [name.removesuffix("?") for name in DECLARED[method].arguments]


def takes_block(method: str) -> bool:
    names = names_of(method)
    return bool(BLOCK_ARGUMENTS.intersection(names)) or ("hash" in names and ("Block" in method or "Header" in method))


@pytest.fixture(scope="module")
def chain(shared: Dev) -> Dev:
    shared("anvil_setCode", READER, READER_CODE)
    shared("hardhat_mine", hex(HEAD - 1), "0x1")  # The interval is that of simulated blocks.
    return shared


def block(dev: Dev, number: int) -> Any:
    return dev("eth_getBlockByNumber", hex(number), False)


def request(dev: Dev, method: str, number: int, *, by_hash: bool) -> Any:
    """Call a method at a block, and return its result or its error. With `by_hash`, use the block's hash where the method allows that."""
    found = block(dev, number)
    criteria = {"blockHash": found["hash"]} if by_hash and method == "eth_getLogs" else dict.fromkeys(("fromBlock", "toBlock"), hex(number))
    values = VALUES | {"numberOrTag": hex(number), "blockNumber": hex(number), "hash": found["hash"], "filter": criteria}
    values["block"] = found["hash"] if by_hash else hex(number)
    try:
        result = dev(method, *(values.get(name) for name in names_of(method)))
    except CallRefused as error:
        return {"error": error.message}
    return dev("eth_getFilterLogs", result) if method == "eth_newFilter" else result


def relative(dev: Dev, result: Any, number: int) -> Any:
    """Replace the numbers, times and hashes of block `number` and its neighbours by names. Equivalent results then become equal."""
    text = json.dumps(result)
    blocks = {offset: block(dev, number + offset) for offset in (-1, 0, 1)}
    # Hashes go first. After a word of zeros, the first digits of a hash could otherwise pass for a number.
    for offset, found in blocks.items():
        digits = found["hash"][2:]
        # Stack words and error messages leave out leading zeros.
        text = text.replace(digits, f"<hash {offset}>").replace(digits.lstrip("0"), f"<hash {offset}>")
    for offset, found in blocks.items():
        for name in ("number", "timestamp"):
            value = int(found[name], 16)
            text = text.replace(f"{value:064x}", f"<{name} {offset}>").replace(f'"{value:#x}"', f'"<{name} {offset}>"')
    return json.loads(text, object_hook=lambda fields: {name: None if name in OWN_FIELDS else value for name, value in fields.items()})


def test_every_argument_name_is_classified() -> None:
    assert {name for method in DECLARED for name in names_of(method)} <= BLOCK_ARGUMENTS | NOT_BLOCKS | VALUES.keys()


@pytest.mark.parametrize("method", sorted(filter(takes_block, SHARD.keys() & DECLARED.keys())))
def test_method_treats_a_skipped_block_like_a_mined_one(chain: Dev, method: str) -> None:
    def seen(number: int, by_hash: bool) -> Any:
        result = request(chain, method, number, by_hash=by_hash)
        assert (isinstance(result, dict) and "error" in result) == (method in TAKE_ONLY_TAGS), result
        if method in ("debug_getRawHeader", "debug_getRawBlock"):
            found = block(chain, number)
            return [found[name][2:] in result for name in ("parentHash", "stateRoot", "extraData", "timestamp", "mixHash")]
        if method == "eth_simulateV1":  # A simulated block has hashes of its own.
            (simulated,) = result
            result = [simulated["parentHash"], simulated["number"], simulated["timestamp"], simulated["calls"]]
        return relative(chain, result, number)

    assert [block(chain, number)["extraData"] == block(chain, number)["hash"] for number in (*SKIPPED, MINED)] == [True, True, False]
    for by_hash in (False, True):
        assert [seen(number, by_hash) for number in SKIPPED] == [seen(MINED, by_hash)] * len(SKIPPED)


@pytest.mark.parametrize("number", SKIPPED)
def test_proof_of_a_skipped_block_matches_its_state_root(chain: Dev, number: int) -> None:
    root_node = chain("eth_getProof", SENDER, [], hex(number))["accountProof"][0]
    assert "0x" + keccak256(bytes.fromhex(root_node[2:])).hex() == block(chain, number)["stateRoot"]


@pytest.mark.parametrize("base", [10, *SKIPPED, HEAD - 257, MINED])
def test_simulated_blocks_read_the_hashes_of_their_own_ancestors(chain: Dev, base: int) -> None:
    real = [max(0, base - 8_000), base - 1, base]
    calls = [{"to": HISTORY, "data": f"0x{number:064x}"} for number in (*real, base + 1, base + 2)]
    *made, last = chain("eth_simulateV1", {"blockStateCalls": [{}, {}, {"calls": calls}]}, hex(base))
    ancestors = [*(block(chain, number) for number in real), *made]
    assert [call["returnData"] for call in last["calls"]] == [each["hash"] for each in ancestors]
