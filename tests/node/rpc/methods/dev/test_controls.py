"""Developer controls over JSON-RPC: their parameters, their aliases, and the networks that lack them."""

import gzip
import json

import pytest

from node.backend.controls_interface import Mining, UnsignedTransaction
from node.rpc.errors import INVALID_PARAMS
from node.rpc.methods.registry import ALIASES, EVERYWHERE, SHARD
from primitives.errors import ControlReason, InvalidControl
from shard.contracts import DEVELOPER
from shard.operations import BlockField, Operation, OperationKind, decode_operation
from tests.node.rpc.fake import Client, FakeNode


def make_client(devnet=True):
    node = FakeNode()
    node.genesis = node.genesis.model_copy(update={"parameters": node.genesis.parameters.model_copy(update={"devnet": devnet})})
    return Client(node=node)


HASH = "0x" + "01" * 32


K = OperationKind


def set_block(field, value):
    return ("operate", 0, Operation(OperationKind.BLOCK, DEVELOPER, value, slot=field))


@pytest.mark.parametrize(
    ("method", "arguments", "order", "answer"),
    [
        ("dev_mine", (), ("mine", 0, 1, 1), "0xb"),
        ("hardhat_mine", ("0x100", "0x3c"), ("mine", 0, 256, 60), "0x10a"),
        ("anvil_mine", (3,), ("mine", 0, 3, 1), "0xd"),
        ("anvil_mine", (1, 60), ("mine", 0, 1, 60, "spaces_first"), "0xb"),
        ("anvil_mine", ("3", 0), ("mine", 0, 3, 1), "0xd"),
        ("dev_jumpEpoch", (), ("jump_epoch",), "0x2"),
        ("evm_setAutomine", (True,), ("set_mining", Mining.AT_ONCE), True),
        ("evm_setAutomine", (False,), ("set_mining", Mining.HELD), True),
        ("dev_setAutomine", (False,), ("set_mining", Mining.PACED), True),
        ("evm_setIntervalMining", (5,), ("set_interval", 5000), True),
        ("evm_setIntervalMining", (5000,), ("set_interval", 5000), True),
        ("anvil_setIntervalMining", (60,), ("set_interval", 60_000), True),
        ("anvil_reset", ({"forking": {"blockNumber": None}},), ("reset",), True),
        ("evm_mine", ({"blocks": 4},), ("mine", 0, 4, 1), "0x0"),
        ("anvil_reset", (), ("reset",), True),
        ("hardhat_reset", ({"forking": None},), ("reset",), True),
        ("hardhat_dropTransaction", (HASH,), ("drop_transaction", 0, b"\x01" * 32), True),
        ("anvil_dropTransaction", (HASH,), ("drop_transaction", 0, b"\x01" * 32), HASH),
        ("anvil_dropTransaction", ("0x" + "02" * 32,), ("drop_transaction", 0, b"\x02" * 32), None),
        ("hardhat_setNextBlockBaseFeePerGas", ("0x0",), set_block(BlockField.BASE_FEE, 0), True),
        ("hardhat_setPrevRandao", ("0x" + "00" * 31 + "2a",), set_block(BlockField.PREV_RANDAO, 42), True),
        ("anvil_setCoinbase", ("0x" + "ab" * 20,), set_block(BlockField.COINBASE, int("ab" * 20, 16)), True),
        ("evm_setBlockGasLimit", ("0x1c9c380",), set_block(BlockField.GAS_LIMIT, 30_000_000), True),
        ("evm_snapshot", (), ("snapshot",), "0x11"),
        ("evm_revert", ("0x11",), ("revert", 17), True),
        ("anvil_revert", (18,), ("revert", 18), False),
        ("dev_increaseTime", (3600,), ("increase_time", 3600), "0xe10"),
        ("evm_increaseTime", ("0xe10",), ("increase_time", 3600), "0xe10"),
        ("anvil_increaseTime", ("3600",), ("increase_time", 3600), "0xe10"),
        ("evm_setNextBlockTimestamp", (1_900_000_000,), ("set_next_timestamp", 0, 1_900_000_000), True),
    ],
)
async def test_dev_rpc_method_sends_the_matching_command_to_the_node(method, arguments, order, answer):
    client = make_client()
    assert await client.result(method, *arguments) == answer
    assert client.node.controls.orders == [order]


async def test_anvil_load_state_accepts_plain_and_gzipped_dumps():
    account = {"nonce": 1, "balance": "0x5", "code": "0x6001", "storage": {"0x" + "00" * 31 + "07": "0x" + "00" * 31 + "09"}}
    state = {"block": {"number": "0x1"}, "accounts": {WHO: account, "0x" + DEVELOPER.hex(): account}, "best_block_number": 1}
    plain = json.dumps(state).encode()
    client = make_client()
    for raw in (plain, gzip.compress(plain)):
        assert await client.result("anvil_loadState", "0x" + raw.hex(), path="/shard/1") is True
    wanted = (
        "load",
        1,
        Operation(K.BALANCE, ADDRESS, 5),
        Operation(K.NONCE, ADDRESS, 1),
        Operation(K.CODE, ADDRESS, code=b"\x60\x01"),
        Operation(K.STORAGE, ADDRESS, 9, slot=7),
    )
    assert client.node.controls.orders == [wanted] * 2
    for raw in (b"", b"[]", b"\x1f\x8b\0", b'{"accounts":5}', plain[:-2]):
        assert "not a hex-encoded state dump" in (await client.error("anvil_loadState", "0x" + raw.hex()))[1]


@pytest.mark.parametrize(("slot", "word"), [("zz", "0x1"), ("", "0x1"), ("0x1", "zz"), ("0x1", ""), ("0x1", 1), ("0x1" + "0" * 64, "0x1")])
async def test_loading_a_state_rejects_an_invalid_storage_word(slot, word):
    state = {"accounts": {WHO: {"nonce": 1, "balance": "0x5", "storage": {slot: word}}}}
    assert (await make_client().error("anvil_loadState", "0x" + json.dumps(state).encode().hex()))[0] == INVALID_PARAMS


@pytest.mark.parametrize(("limit", "words"), [("STATE_BYTES_MAX", "the state is over 3 bytes"), ("OPERATIONS_MAX", "over 3 balances")])
async def test_loading_a_state_rejects_an_oversized_dump(limit, words, monkeypatch):
    monkeypatch.setattr(f"node.rpc.methods.dev.state_dump.{limit}", 3)
    state = {"accounts": {"0x" + "77" * 20: {"nonce": 0, "balance": "0x0", "storage": {"0x1": "0x1", "0x2": "0x2"}}}}
    code, message = await make_client().error("anvil_loadState", "0x" + gzip.compress(json.dumps(state).encode()).hex())
    assert (code, words in message) == (INVALID_PARAMS, True)


async def test_loading_a_state_rejects_deeply_nested_json_before_decoding():
    """The C decoder would recurse as deeply as the input nests."""
    client = make_client()
    for inner in (b"[" * 10_000 + b"]" * 10_000, b'{"a":' * 64 + b"1" + b"}" * 64):
        raw = b'{"blocks":%b,"accounts":{}}' % inner
        for packed in (raw, gzip.compress(raw)):
            code, message = await client.error("anvil_loadState", "0x" + packed.hex())
            assert (code, message) == (INVALID_PARAMS, "invalid argument 0: arrays and objects nest deeper than 64 levels")


async def test_automine_and_interval_getters_reflect_the_mining_mode():
    client = make_client()
    assert await client.result("anvil_getAutomine") is True
    await client.result("evm_setIntervalMining", 5)
    assert await client.result("anvil_getIntervalMining") == 5
    await client.result("evm_setAutomine", False)  # As in anvil, interval mining continues.
    assert client.node.controls.orders == [("set_interval", 5000)]
    await client.result("evm_setIntervalMining", 0)
    await client.result("evm_setAutomine", False)
    assert await client.result("hardhat_getAutomine") is False
    told = await client.result("anvil_nodeInfo")
    assert (told["currentBlockNumber"], told["environment"]["chainId"]) == ("0xa", 735_700)


@pytest.mark.parametrize(
    ("method", "argument", "words"),
    [
        ("evm_setIntervalMining", 500, "the interval is over 300 seconds"),
        ("hardhat_reset", {"forking": {"jsonRpcUrl": "http://x"}}, "this endpoint cannot fork another chain"),
        ("evm_setBlockGasLimit", 10**9, "start with a higher --gas-limit"),
    ],
)
async def test_unsupported_control_is_refused_with_a_remedy(method, argument, words):
    client = make_client()
    assert words in (await client.error(method, argument))[1]
    assert client.node.controls.orders == []


WHO = "0x" + "ab" * 20
ADDRESS = b"\xab" * 20


@pytest.mark.parametrize(
    ("name", "arguments", "operation"),
    [
        ("setBalance", (WHO, "0xde0b6b3a7640000"), Operation(OperationKind.BALANCE, ADDRESS, 10**18)),
        ("setBalance", (WHO, str(10**24)), Operation(OperationKind.BALANCE, ADDRESS, 10**24)),
        ("setNonce", (WHO, 7), Operation(OperationKind.NONCE, ADDRESS, 7)),
        ("setCode", (WHO, "0x6001"), Operation(OperationKind.CODE, ADDRESS, code=b"\x60\x01")),
        ("setStorageAt", (WHO, "0x00ff", "0x" + "00" * 31 + "2a"), Operation(OperationKind.STORAGE, ADDRESS, 42, slot=255)),
    ],
)
async def test_account_setters_work_under_dev_anvil_and_hardhat_names(name, arguments, operation):
    client = make_client()
    for tool in ("dev", "anvil", "hardhat"):
        assert await client.result(f"{tool}_{name}", *arguments, path="/shard/1") is True
    assert client.node.controls.orders == [("operate", 1, operation)] * 3
    assert decode_operation(operation.encode()) == operation


@pytest.mark.parametrize(
    ("method", "arguments"),
    [
        ("dev_setBalance", (WHO, 2**256)),
        ("dev_setNonce", (WHO, 2**64)),
        ("dev_setCode", (WHO, "0x6")),
        ("dev_setBalance", ("0x12", 1)),
        ("dev_setStorageAt", (WHO, "0x0", "0x2a")),
        ("dev_autoImpersonateAccount", ("yes",)),
        ("evm_setAutomine", (1,)),
        ("dev_impersonateAccount", (7,)),
    ],
)
async def test_account_setters_reject_invalid_values(method, arguments):
    client = make_client()
    assert (await client.error(method, *arguments))[0] == -32602
    assert client.node.controls.orders == []


async def test_impersonated_account_sends_with_defaults_for_missing_fields():
    client = make_client()
    call = {"from": WHO, "to": "0x" + "22" * 20, "value": "0x7", "data": "0x01"}
    message = (await client.error("eth_sendTransaction", call))[1]
    assert message.startswith(f"{WHO} is not impersonated")
    await client.result("hardhat_impersonateAccount", WHO)
    assert await client.result("eth_sendTransaction", call, path="/shard/1") == "0x" + "5e" * 32
    base_fee = client.shard.heads().next_base_fee
    wanted = UnsignedTransaction(ADDRESS, b"\x22" * 20, 7, b"\x01", 21_000, 2 * base_fee + 10**9, 10**9, None, ())
    assert client.node.controls.orders == [("send", 1, wanted)]
    assert await client.result("eth_accounts") == [WHO]
    await client.result("hardhat_stopImpersonatingAccount", WHO)
    assert (await client.call("eth_sendTransaction", call))["error"]["data"] == "not_impersonated"
    await client.result("anvil_autoImpersonateAccount", True)
    await client.result("eth_sendTransaction", call)
    await client.result("anvil_autoImpersonateAccount", False)
    assert (await client.error("eth_sendTransaction", call))[0] == -32000


async def test_send_transaction_keeps_explicit_fees_nonce_and_gas():
    client = make_client()
    await client.result("dev_impersonateAccount", WHO)
    fees = {"maxFeePerGas": hex(10**10), "maxPriorityFeePerGas": "0x5", "nonce": "0x9", "gas": "0xffff"}
    await client.result("eth_sendTransaction", {"from": WHO, "input": "0x6000", **fees})
    await client.result("eth_sendTransaction", {"from": WHO, "to": WHO, "gasPrice": hex(10**10), "gas": "0xffff"})
    await client.result("eth_sendTransaction", {"from": WHO, "to": WHO, "maxFeePerGas": "0x9", "gas": "0xffff"})
    first, second, third = (wanted for _, _, wanted in client.node.controls.orders)
    assert first == UnsignedTransaction(ADDRESS, None, 0, b"\x60\x00", 0xFFFF, 10**10, 5, 9, ())
    assert (second.fee, second.tip) == (10**10, None)
    assert (third.fee, third.tip) == (9, 9)
    for wrong in ({"to": WHO}, {"from": WHO, "nonce": 7}, {"from": WHO, "chainId": "0x1"}, {"from": WHO, "authorizationList": []}, 7):
        refused = await client.call("eth_sendTransaction", wrong)
        assert "error" in refused or wrong == {"from": WHO, "authorizationList": []}


async def test_evm_mine_accepts_a_timestamp():
    client = make_client()
    assert await client.result("evm_mine", 1_900_000_000, path="/shard/1") == "0x0"
    assert client.node.controls.orders == [("set_next_timestamp", 1, 1_900_000_000), ("mine", 1, 1, 1)]


async def test_beacon_endpoint_has_dev_controls_but_not_evm_mine():
    client = make_client()
    await client.result("dev_mine", 2, path="/beacon")
    await client.result("dev_setNextBlockTimestamp", 1_900_000_000, path="/beacon")
    assert client.node.controls.orders == [("mine", 2, 2, 1), ("set_next_timestamp", None, 1_900_000_000)]
    assert (await client.error("evm_mine", path="/beacon"))[0] == -32601


@pytest.mark.parametrize("value", ["x", "0x", "0x01", "-1", -1, 1.5, True, 2**64, "0x10000000000000000", "9" * 40, [], {}])
async def test_time_and_mining_controls_reject_invalid_numbers(value):
    client = make_client()
    for method in ("dev_mine", "evm_increaseTime", "evm_setNextBlockTimestamp"):
        assert (await client.error(method, value))[0] == -32602
    assert (await client.error("evm_mine", {"blocks": value}))[0] == -32602
    assert client.node.controls.orders == []


class Refusing(FakeNode):
    reason = ControlReason.NOT_GRANTED

    @property
    def controls(self):
        raise InvalidControl(self.reason, "no controls here: start a network of your own")

    @controls.setter
    def controls(self, value):
        del value


@pytest.mark.parametrize(("is_development", "is_observer"), [(False, False), (True, False), (True, True)])
async def test_observer_of_a_development_chain_serves_dump_state_but_an_ordinary_node_refuses(is_development, is_observer):
    node = Refusing()
    node.reason = ControlReason.NOT_ALONE if is_observer else ControlReason.NOT_GRANTED
    parameters = node.genesis.parameters.model_copy(update={"developer_controls": is_development})
    node.genesis = node.genesis.model_copy(update={"parameters": parameters})
    body = (await Client(node=node).post({"jsonrpc": "2.0", "id": 1, "method": "dev_dumpState"})).json
    assert (body.get("result"), body.get("error", {}).get("data")) == (("0x1f8b", None) if is_observer else (None, "not_granted"))


async def test_refused_control_returns_its_message_and_reason():
    client = Client(node=Refusing())
    assert client.observer.limits == []
    assert await client.result("eth_accounts") == []
    answer = await client.post({"jsonrpc": "2.0", "id": 1, "method": "dev_mine"})
    assert answer.json["error"] == {"code": -32000, "message": "no controls here: start a network of your own", "data": "not_granted"}


DEVELOPMENT = {name for name in SHARD if name.startswith(("dev_", "anvil_", "evm_", "hardhat_", "eth_sendTransaction", "eth_sendUnsigned"))}


@pytest.mark.parametrize("method", sorted(DEVELOPMENT))
async def test_dev_methods_do_not_exist_outside_a_devnet(method):
    code, message = await make_client(devnet=False).error(method, "0x1")
    assert (code, message) == (-32601, f"the method {method} does not exist/is not available")


async def test_rpc_discover_lists_dev_methods_only_on_a_devnet():
    for path, names in (("/shard/0", DEVELOPMENT), ("/beacon", DEVELOPMENT & EVERYWHERE.keys())):
        for devnet in (True, False):
            told = {method["name"] for method in (await make_client(devnet).result("rpc.discover", path=path))["methods"]}
            assert told & DEVELOPMENT == (names if devnet else set())
    assert "dev" not in await make_client(devnet=False).result("rpc_modules")


def test_every_alias_resolves_to_its_method():
    for alias, name in ALIASES.items():
        assert SHARD[alias] is SHARD[name]
