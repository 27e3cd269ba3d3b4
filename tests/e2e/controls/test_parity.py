"""The controls behave as anvil's and hardhat's, in `shardnet dev` and in `up --nodes 1`."""

import json
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from shard.contracts import BLOCK_HASHES, BLOCK_HASHES_CODE
from shardnet.client.rpc import CallRefused, Client
from tests.e2e.accounts import GWEI, known_account, next_nonce, sign
from tests.e2e.harness import make_options, running, wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

CHAIN_ID = 735_700
SOMEBODY, CONTRACT = "0x" + "5b" * 20, "0x" + "5c" * 20
REVERTS_WITH_42 = "0x602a5f5260205ffd"


@pytest.fixture(scope="module", params=["dev", "up"])
def url(request, tmp_path_factory):
    if request.param == "dev":
        yield request.getfixturevalue("dev_url")
        return
    with running(tmp_path_factory.mktemp("parity") / "network", make_options(nodes=1)) as cluster:
        yield cluster.options.url(0, 0)


@pytest.fixture
def client(url):
    with closing(Client(url, HANG_TIMEOUT_SECONDS)) as client:
        client.call("evm_setAutomine", True)
        yield client
        client.call("evm_setAutomine", True)


def transfer(client, skip=0, **fields):
    sender = known_account(1)
    return sign(sender, CHAIN_ID, next_nonce(client, sender) + skip, **{"to": SOMEBODY, "value": 1, "maxFeePerGas": 99 * GWEI} | fields)


def field_of(client, number, name):
    return int(client.call("eth_getBlockByNumber", number, False)[name], 16)


def block_of(client, sent):
    return client.call("eth_getTransactionReceipt", sent)["blockNumber"]


def as_hardhat(url, method, *arguments):
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": arguments}).encode()
    request = urllib.request.Request(url, body, {"content-type": "application/json", "user-agent": "Hardhat 3.18.0"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=HANG_TIMEOUT_SECONDS) as response:
        return json.load(response)


def test_automine_mines_an_executable_transaction_before_the_send_returns_and_leaves_others_pooled(client):
    assert all(block_of(client, client.call("eth_sendRawTransaction", transfer(client))) for _ in range(3))
    batch = client.batch([("eth_sendRawTransaction", (transfer(client, skip),)) for skip in range(3)])
    assert all(block_of(client, sent) for sent in batch)
    for waiting in (transfer(client, skip=1), transfer(client, maxFeePerGas=1, maxPriorityFeePerGas=1)):
        sent = client.call("eth_sendRawTransaction", waiting)
        assert client.call("anvil_dropTransaction", sent) == sent


@pytest.mark.parametrize("mining", [("evm_setAutomine", True), ("evm_setAutomine", False), ("dev_setAutomine", False)], ids=str)
def test_next_user_transaction_gets_the_preset_timestamp_and_base_fee(client, mining):
    client.call(*mining)
    timestamp = field_of(client, "latest", "timestamp") + 5_000
    client.call("evm_setNextBlockTimestamp", timestamp)
    client.call("anvil_setNextBlockBaseFeePerGas", hex(7 * GWEI))
    client.call("anvil_setBalance", SOMEBODY, "0x5")
    sent = client.call("eth_sendRawTransaction", transfer(client))
    if not client.call("anvil_getAutomine"):
        client.call("evm_mine")
    number = wait_for("the receipt", lambda: client.call("eth_getTransactionReceipt", sent))["blockNumber"]
    assert (field_of(client, number, "timestamp"), field_of(client, number, "baseFeePerGas")) == (timestamp, 7 * GWEI)


def test_anvil_mine_adds_the_time_interval_to_its_first_block_unlike_hardhat_mine(client):
    client.call("evm_setAutomine", False)
    client.call("evm_mine")
    first = field_of(client, "latest", "number")
    client.call("evm_increaseTime", 5_000)
    client.call("anvil_mine", "0xa", hex(1_000))
    client.call("hardhat_mine", "0xa", hex(1_000))
    assert field_of(client, "latest", "number") == first + 20
    times = [field_of(client, hex(first + i), "timestamp") for i in range(21)]
    gaps = [later - times[i] for i, later in enumerate(times[1:])]
    assert (gaps[0] // 1_000, gaps[10] // 1_000) == (6, 0)
    assert gaps[1:10] == gaps[11:] == [1_000] * 9


def test_account_setters_accept_the_same_inputs_as_anvil(client):
    empty, word = "0x" + "5d" * 20, "0x" + "00" * 31 + "09"
    client.call("hardhat_setBalance", SOMEBODY, "0x000a")
    assert client.call("eth_getBalance", SOMEBODY, "0x00" + client.call("eth_blockNumber")[2:]) == "0xa"
    client.call("hardhat_setStorageAt", empty, "0x00", word)
    assert client.call("eth_getStorageAt", empty, "0x0", "latest") == word
    # It jumps over 40,000 bytes and returns slot 0.
    client.call("hardhat_setCode", empty, "0x619c4456" + "00" * 40_000 + "5b5f545f5260205ff3")
    assert client.call("eth_call", {"to": empty}) == word
    client.call("evm_setAccountNonce", empty, "0x07")
    assert client.call("eth_getTransactionCount", empty, "latest") == "0x7"
    for code in (REVERTS_WITH_42, "0x", "0x" + BLOCK_HASHES_CODE.hex()):
        client.call("hardhat_setCode", "0x" + BLOCK_HASHES.hex(), code)
        client.call("evm_mine")
        assert client.call("eth_getCode", "0x" + BLOCK_HASHES.hex(), "latest") == code


def test_sync_send_returns_the_receipt_or_times_out_with_the_hash(client):
    receipt = client.call("eth_sendRawTransactionSync", transfer(client))
    assert receipt == client.call("eth_getTransactionReceipt", receipt["transactionHash"])
    client.call("evm_setAutomine", False)
    with pytest.raises(CallRefused, match="still in the pool after 1 ms") as caught:
        client.call("eth_sendRawTransactionSync", transfer(client), 1)
    assert (caught.value.code, client.call("anvil_dropTransaction", caught.value.data)) == (4, caught.value.data)


@pytest.mark.real_time  # The block must be mined within the method's longest timeout, which is 20 s.
def test_sync_send_waits_until_its_transaction_is_mined(client, url):
    client.call("evm_setAutomine", False)
    with ThreadPoolExecutor(1) as threads, closing(Client(url, HANG_TIMEOUT_SECONDS)) as other:
        sending = threads.submit(other.call, "eth_sendRawTransactionSync", transfer(client), 20_000)
        wait_for("the transaction", lambda: client.call("txpool_status")["pending"] == "0x1")
        client.call("evm_mine")
        assert sending.result()["status"] == "0x1"


def test_hardhat_client_gets_the_version_string_and_revert_errors_that_it_expects(client, url):
    assert as_hardhat(url, "web3_clientVersion")["result"].startswith("anvil-compatible shardnet/v")
    client.call("anvil_setCode", CONTRACT, REVERTS_WITH_42)
    error = as_hardhat(url, "eth_sendRawTransaction", transfer(client, to=CONTRACT, gas=50_000))["error"]
    assert (error["code"], int(error["data"], 16)) == (3, 42)
    sent = client.call("eth_sendRawTransaction", transfer(client, to=CONTRACT, gas=50_000))
    assert client.call("eth_getTransactionReceipt", sent)["status"] == "0x0"


def test_hardhat_metadata_instance_id_changes_only_on_a_reset(client):
    before = client.call("hardhat_metadata")
    client.call("evm_mine")
    after = client.call("anvil_metadata")
    assert (after["chainId"], after["instanceId"]) == (CHAIN_ID, before["instanceId"])
    assert after["latestBlockHash"] == client.call("eth_getBlockByNumber", hex(after["latestBlockNumber"]), False)["hash"]
    client.call("hardhat_reset")
    assert client.call("hardhat_metadata")["instanceId"] != before["instanceId"]
