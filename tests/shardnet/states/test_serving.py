"""The model gives steps and checks the responses of the real chains."""

import json
from functools import partial

import pytest
from eth_account import Account

from primitives.dev_accounts import TEST_ACCOUNTS
from shardnet.client.rpc import CallRefused
from shardnet.dev.exploring.model.methods import READS, WRITES
from tests.shardnet.states.support import call_data, seen_by, users

pytestmark = [pytest.mark.long, pytest.mark.e2e]
DEV_OPTIONS = ("--base-fee", "7")
STRANGER = "0x" + "77" * 20
UNREAL = {"blockHash", "blockTimestamp", "parentHash", "stateRoot", "timestamp", "extraData", "requestsHash", "parentBeaconBlockRoot"}
"""The fields that depend on the clock, the beacon chain or the running hashes."""
UNREAL |= {"beacon", "shards", "ready", "peers", "reverts"}
"""The fields of shard_getNetwork that the model leaves out."""
UNREAL_OF_BLOCKS = UNREAL | {"hash", "mixHash", "size"}
TYPED = {"types": {"EIP712Domain": [], "Note": [{"name": "n", "type": "uint8"}]}, "primaryType": "Note", "domain": {}, "message": {"n": 1}}


def without_unreal(value):
    if isinstance(value, dict):
        unreal = UNREAL_OF_BLOCKS if "stateRoot" in value else UNREAL
        return {key: without_unreal(each) for key, each in value.items() if key not in unreal}
    return [without_unreal(each) for each in value] if isinstance(value, list) else value


def use_every_method(probes):
    """Return the methods and their responses."""
    responses = []
    alice = probes.network.accounts[0]
    probe = probes.there.address

    def ask(method, *arguments):
        try:
            result = probes.far.rpc(method, *arguments)
        except CallRefused as error:
            result = [error.code, error.message, error.data]
        # The clock's offset counts from the start of the search.
        responses.append((method, "" if "increaseTime" in method else json.dumps(without_unreal(result), sort_keys=True)))
        return result

    def call(function, *words):
        return {"from": alice, "to": probe, "data": "0x" + call_data(function, *words).hex()}

    for prefix in ("dev", "anvil", "hardhat"):
        ask(f"{prefix}_setBalance", STRANGER, hex(10**18))
        ask(f"{prefix}_setNonce", STRANGER, "0x5")
        ask(f"{prefix}_setCode", "0x" + "78" * 20, "0x5f5ffd")
        ask(f"{prefix}_setStorageAt", probe, "0x2", f"0x{9:064x}")
        ask(f"{prefix}_mine", 2)
    for method in ("dev_increaseTime", "evm_increaseTime", "anvil_increaseTime"):
        ask(method, 5)
    ask("evm_mine")
    ask("eth_sendTransactionSync", call("set(bool)", True))
    ask("eth_sendUnsignedTransaction", call("add()") | {"from": STRANGER})
    for method in ("eth_sendRawTransaction", "eth_sendRawTransactionSync"):
        signed = ask("eth_signTransaction", call("log()"))
        ask(method, signed)
    ask("eth_sendRawTransaction", signed)
    too_much = {"chainId": probes.far.chain_id, "nonce": 0, "gas": 21_000, "gasPrice": 10, "to": probe, "value": 10**40}
    ask("eth_sendRawTransaction", "0x" + bytes(Account.sign_transaction(too_much, TEST_ACCOUNTS[7].key).raw_transaction).hex())
    ask("eth_sendTransaction", call("add()") | {"from": STRANGER})
    ask("eth_sendTransactionSync", call("work(uint256)", 40_000))
    failed = ask("eth_sendTransaction", call("addIfClosed()") | {"gas": hex(100_000)})
    for method in ("eth_getTransactionByHash", "eth_getTransactionReceipt"):
        ask(method, failed)
        ask(method, "0x" + "00" * 32)
    ask("debug_traceTransaction", failed, {"tracer": "callTracer"})
    ask("debug_traceCall", {"data": "0x5f5ffd", "gas": hex(100_000)}, "latest", {"tracer": "callTracer"})
    for method in ("eth_call", "eth_estimateGas", "eth_fillTransaction"):
        ask(method, call("add()"))
        ask(method, call("addIfClosed()"))
        ask(method, call("unknown()"))
    for block in ("latest", "pending", "earliest", hex(probes.height + 1), "0xffff"):
        for method in ("eth_getBalance", "eth_getCode", "eth_getTransactionCount", "shard_getImplementations"):
            ask(method, STRANGER, block)
        ask("eth_getStorageAt", probe, "0x2", block)
        ask("eth_call", call("mark()"), block)
        ask("eth_getBlockReceipts", block)
        ask("eth_getBlockByNumber", block, True)
    ask("eth_getLogs", {"fromBlock": "0x0", "address": probe})
    ask("eth_sign", alice, "0x01")
    ask("personal_sign", "0x01", alice)
    ask("eth_signTypedData_v4", alice, TYPED)
    for method in "eth_accounts eth_chainId net_version web3_clientVersion eth_gasPrice eth_maxPriorityFeePerGas eth_baseFee".split():
        ask(method)
    ask("eth_blockNumber")
    ask("shard_getNetwork")
    return tuple(responses)


def test_every_method_responds_as_on_the_real_chains(probes):
    explore = partial(probes.explore, users(alice=[probes.asks("add()")]))
    (real,), _ = seen_by(explore, partial(use_every_method, probes), search="delays")
    (model,), _ = seen_by(explore, partial(use_every_method, probes))
    assert {method for method, _ in model} == READS | WRITES
    assert [pair for pair in zip(model, real, strict=True) if pair[0] != pair[1]] == []


def test_a_step_may_deploy(probes):
    deploys = partial(probes.network.deploy, "Bell", shard=1, salt=7)
    start = probes.network.snapshot()
    address = deploys().address
    probes.network.revert(start)
    scenario = users(alice=[probes.if_open(deploys)], bob=[probes.opens])
    assert probes.seen(scenario, lambda: probes.far.rpc("eth_getCode", address, "latest") != "0x") == {False, True}
