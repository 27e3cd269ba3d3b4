"""How the chains of `shardnet dev` behave. All tests share one process."""

import json
import select
import socket
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from websockets.sync.client import connect

from benchmarks.load.stage import call
from benchmarks.paired.dev import order_call, orders_code
from node.controls.controls import MINED_BLOCKS_MAX
from primitives.dev_accounts import TEST_ACCOUNTS
from shard.contracts import OUTBOX_CONTRACT
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import ENDLESS, RECEIVER, SENDER, Dev, running, wait_until
from tests.waiting import HANG_TIMEOUT_SECONDS

LOOP = "0x" + "ee" * 20
COIN = 10**18
GAS_LIMIT = 10**10
"""A call of `ENDLESS` needs minutes to use this much gas, so it cannot finish during a pause of the test."""
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


@pytest.fixture(scope="module")
def shared() -> Iterator[Dev]:
    with running("--allowed-hosts", "other,chain;chain.test", "--gas-limit", str(GAS_LIMIT)) as dev:
        yield dev


@pytest.fixture
def dev(shared: Dev) -> Iterator[Dev]:
    yield shared
    shared("evm_setAutomine", True)
    shared("anvil_reset")


def post(method: str, *arguments: object) -> bytes:
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": arguments}).encode()
    return b"POST / HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body)


def open_socket(dev: Dev) -> socket.socket:
    return socket.create_connection(("127.0.0.1", urlsplit(dev.url).port), timeout=HANG_TIMEOUT_SECONDS)


def test_each_sent_transaction_is_finalized_in_its_own_block_before_the_call_returns(dev: Dev) -> None:
    for number in (2, 3):
        assert dev("eth_getTransactionReceipt", dev.send())["blockNumber"] == hex(number)
    assert dev.heights() == [3, 1]
    assert dev("eth_getBlockByNumber", "finalized", False)["number"] == "0x3"


def test_transaction_after_a_nonce_gap_is_queued_and_mined_once_the_gap_closes(dev: Dev) -> None:
    early = dev.send(ahead=1)
    assert (dev("eth_getTransactionReceipt", early), dev.heights()) == (None, [1, 1])
    dev.send()
    assert dev("eth_getTransactionReceipt", early)["status"] == "0x1"


def test_send_of_a_cross_shard_call_waits_until_the_callback_has_run(dev: Dev) -> None:
    orders = bytes.fromhex(dev("eth_getTransactionReceipt", dev.send(b"", 0, orders_code(), 2_000_000))["contractAddress"][2:])
    sent = dev.send(orders, COIN, order_call(RECEIVER))
    assert dev.heights() == [4, 2]
    assert dev("shard_getCrossShardTransaction", sent)["receipts"][0]["returned"]["delivery"]["status"] == "0x1"


def test_dev_settle_delivers_messages_without_mining_pooled_transactions(dev: Dev) -> None:
    dev("evm_setAutomine", False)
    dev.send_across(5)
    dev("evm_mine")
    waiting = dev.send(shard=1)
    assert dev.balance(RECEIVER, 1) == 0
    dev("dev_settle")
    assert (dev.balance(RECEIVER, 1), dev("eth_getTransactionReceipt", waiting, shard=1)) == (5, None)


def test_end_of_an_epoch_adds_no_unrequested_shard_blocks_or_transactions(dev: Dev) -> None:
    dev.client.batch([("dev_mine", (hex(57),))], "/beacon")
    for _ in range(4):
        dev.send()
        assert len(dev("eth_getBlockByNumber", "finalized", False)["transactions"]) == 1
    dev("dev_settle")
    assert (dev("beacon_getHead")["epoch"], dev.heights()) == ("0x1", [5, 1])
    dev("dev_jumpEpoch")
    dev("dev_settle")
    assert len(dev("eth_getBlockByNumber", "latest", False, shard=1)["transactions"]) == 2, "the settlements of both epochs"


def test_snapshots_nest_and_cover_all_shards(dev: Dev) -> None:
    first = dev("evm_snapshot")
    dev.send_across(1)
    second = dev("evm_snapshot")
    undone = dev.send_across(2)
    third = dev("evm_snapshot")
    assert dev("evm_revert", second)
    assert (dev.balance(RECEIVER, 1), dev("eth_getTransactionReceipt", undone), dev("evm_revert", third)) == (1, None, False)
    dev.send_across(4)
    assert dev.balance(RECEIVER, 1) == 5
    assert dev("evm_revert", first)
    assert (dev.balance(RECEIVER, 1), dev.heights(), dev("evm_revert", first)) == (0, [1, 1], False)


def test_revert_clears_pooled_transactions_and_next_timestamp_on_all_shards(dev: Dev) -> None:
    for change in (lambda: dev.send(shard=1, ahead=1), lambda: dev("evm_setNextBlockTimestamp", 2**33, shard=1), lambda: None):
        snapshot = dev("evm_snapshot")
        dev.send()
        change()
        assert dev("evm_revert", snapshot)
        assert dev("txpool_status", shard=1) == {"pending": "0x0", "queued": "0x0"}
        dev.send_across()
        assert int(dev("eth_getBlockByNumber", "latest", False, shard=1)["timestamp"], 16) < 2**33
    assert (dev.heights(), dev.balance(RECEIVER, 0), dev.balance(RECEIVER, 1)) == ([4, 4], 0, 3)


def test_quick_requests_are_served_while_several_calls_loop_forever(dev: Dev) -> None:
    dev("anvil_setCode", LOOP, "0x" + ENDLESS.hex())
    with ExitStack() as stack:
        callers = [stack.enter_context(open_socket(dev)) for _ in range(5)]
        for caller in callers:
            caller.sendall(post("eth_call", {"to": LOOP}))
        assert dev("eth_gasPrice")
        for _ in range(3):
            assert dev("eth_call", {"to": "0x" + "00" * 19 + "04", "data": "0x1234"}) == "0x1234"
        assert not select.select(callers, [], [], 0)[0]


def test_endless_call_blocks_neither_other_requests_nor_a_revert(dev: Dev) -> None:
    dev("anvil_setCode", LOOP, "0x" + ENDLESS.hex())
    snapshot = dev("evm_snapshot")
    with open_socket(dev) as caller:
        caller.sendall(post("eth_call", {"to": LOOP}))
        dev.send_across()
        assert dev.balance(RECEIVER, 1) == 1
        assert dev("eth_call", {"to": "0x" + "00" * 19 + "04", "data": "0x1234"}) == "0x1234"
        assert not select.select([caller], [], [], 0)[0]
        assert dev("evm_revert", snapshot)
        assert b"chains_reverted" in caller.recv(4096)


@pytest.mark.long
@pytest.mark.real_time  # The other shard must finish before the slow transaction does.
def test_slow_transaction_is_mined_without_blocking_other_shards(dev: Dev) -> None:
    dev("anvil_setCode", LOOP, "0x" + ENDLESS.hex())
    before = dev.heights()
    with open_socket(dev) as sender:
        sender.sendall(post("eth_sendRawTransaction", dev.signed(bytes.fromhex(LOOP[2:]), gas=20_000_000)))
        dev.send(shard=1)
        assert dev.heights() == [before[0], 2]
        sent = json.loads(sender.recv(4096).partition(b"\r\n\r\n")[2])["result"]
    receipt = dev("eth_getTransactionReceipt", sent)
    assert (int(receipt["gasUsed"], 16), int(receipt["blockNumber"], 16)) == (20_000_000, before[0] + 1)


@pytest.mark.parametrize("waiting", ["dev_settle", "evm_snapshot"])
def test_a_revert_ends_an_endless_exchange_of_messages(dev: Dev, waiting: str) -> None:
    for shard in (0, 1):
        # The code calls itself on the other shard, and pays the fee from its own balance.
        data = OUTBOX_CONTRACT.encode_call("send", 1 - shard, LOOP, 0, 200_000, LOOP, b"")
        code = bytes.fromhex(f"60{len(data):02x}60195f39 5f5f60{len(data):02x}5f 66{10**16:014x} 615a01 5af100")
        dev("anvil_setCode", LOOP, "0x" + (code + data).hex(), shard=shard)
        dev("anvil_setBalance", LOOP, hex(10**6 * COIN), shard=shard)
    snapshot = dev("evm_snapshot")
    with open_socket(dev) as sender, open_socket(dev) as waiter:
        sender.sendall(post("eth_sendRawTransaction", dev.signed(bytes.fromhex(LOOP[2:]))))
        wait_until("the first message", lambda: dev.heights()[1] >= 2, dev.process)
        waiter.sendall(post(waiting))
        height = dev.heights()[1]
        while dev.heights()[1] < height + 2:
            assert not select.select([sender, waiter], [], [], 0)[0]
        assert dev("evm_revert", snapshot)
        assert all(b"result" in each.recv(4096) for each in (sender, waiter))
    dev.send_across()
    assert (dev.heights(), dev.balance(RECEIVER, 1)) == ([2, 2], 1)


def test_snapshot_revert_drops_a_transaction_whose_sender_is_waiting_for_the_receipt(dev: Dev) -> None:
    snapshot = dev("evm_snapshot")
    with open_socket(dev) as sender:
        sender.sendall(post("eth_sendRawTransactionSync", dev.signed(ahead=1), 20_000))
        wait_until("the queued transaction", lambda: dev("txpool_status")["queued"] != "0x0", dev.process)
        assert dev("evm_revert", snapshot)
        assert b"was dropped" in sender.recv(4096)


def test_only_allowed_host_names_are_served(dev: Dev) -> None:
    for host, status in ((b"chain", b"200"), (b"chain.test:1", b"200"), (b"other.test", b"403")):
        with open_socket(dev) as client:
            client.sendall(post("eth_chainId").replace(b"localhost", host))
            assert client.recv(4096).split()[1] == status


def test_mining_many_blocks_does_not_block_other_requests_and_a_revert_aborts_it(dev: Dev) -> None:
    snapshot = dev("evm_snapshot")
    with open_socket(dev) as miner:
        miner.sendall(post("dev_mine", hex(MINED_BLOCKS_MAX)).replace(b"POST /", b"POST /beacon"))  # A shard would skip most blocks.
        wait_until("the first blocks", lambda: 20 < int(dev("beacon_getHead")["number"], 16) < MINED_BLOCKS_MAX, dev.process)
        assert dev("evm_revert", snapshot)
        assert b"chains_reverted" in miner.recv(4096)
    dev("anvil_mine", hex(200))
    assert dev.heights() == [201, 1]


def test_http_requests_may_be_split_or_pipelined(dev: Dev) -> None:
    request = post("eth_chainId")
    with open_socket(dev) as client, client.makefile("rb") as responses:
        for parts in ([request[:-9], request[-9:]], [request[:9], request[9:]], [request + request], [request]):
            for part in parts:
                client.sendall(part)
                dev("eth_chainId")  # Gives the server time to read this part alone.
            for _ in range(b"".join(parts).count(b"POST")):
                head = b"".join(iter(responses.readline, b"\r\n"))
                assert json.loads(responses.read(int(head.rpartition(b"content-length:")[2])))["result"] == hex(735_700)


def test_subscribers_are_notified_of_new_heads_and_finality(dev: Dev) -> None:
    with connect(dev.info["shards"][0]["ws"], proxy=None, open_timeout=HANG_TIMEOUT_SECONDS) as websocket:
        for method, kind in (("eth_subscribe", "newHeads"), ("shard_subscribe", "finalized")):
            websocket.send(json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": [kind]}))
            assert "result" in json.loads(websocket.recv(HANG_TIMEOUT_SECONDS))
        dev.send()
        heard = [json.loads(websocket.recv(HANG_TIMEOUT_SECONDS)) for _ in range(2)]
    assert {(each["method"], each["params"]["result"]["number"]) for each in heard} == {
        ("eth_subscription", "0x2"),
        ("shard_subscription", "0x2"),
    }


def test_subscribers_are_notified_of_every_block_of_a_run(dev: Dev) -> None:
    with connect(dev.info["shards"][0]["ws"], proxy=None, open_timeout=HANG_TIMEOUT_SECONDS) as websocket:
        websocket.send(json.dumps({"jsonrpc": "2.0", "id": 1, "method": "eth_subscribe", "params": ["newHeads"]}))
        assert "result" in json.loads(websocket.recv(HANG_TIMEOUT_SECONDS))
        dev("anvil_mine", hex(300))
        heard = [json.loads(websocket.recv(HANG_TIMEOUT_SECONDS))["params"]["result"] for _ in range(300)]
    assert [int(header["number"], 16) for header in heard] == list(range(2, 302))
    assert heard[-1]["hash"] == dev("eth_getBlockByNumber", "latest", False)["hash"]


def test_dev_serves_metrics_and_health(dev: Dev) -> None:
    dev.send()
    with OPENER.open(dev.info["metrics"]) as metrics, OPENER.open(dev.info["explorer"] + "health") as health:
        assert 'shardnet_head_height{chain="0",tag="latest"} 2.0' in metrics.read().decode()
        assert json.load(health)["status"] == "ok"


def test_a_receipt_proof_is_verified_offline(dev: Dev, tmp_path: Path) -> None:
    (message,) = dev("shard_getCrossShardTransaction", dev.send_across())["receipts"]
    (tmp_path / "proof").write_text(json.dumps(dev("shard_getReceiptProof", message["id"])))
    with OPENER.open(dev.info["explorer"] + "genesis.json") as genesis:
        (tmp_path / "genesis").write_bytes(genesis.read())
    assert run("verify-receipt", str(tmp_path / "proof"), "--genesis", str(tmp_path / "genesis")) == 0


@pytest.mark.long
def test_a_contract_moves_with_its_storage(dev: Dev) -> None:
    orders = dev("eth_getTransactionReceipt", dev.send(b"", 0, orders_code(), 2_000_000))["contractAddress"]
    options = ("--from", "0", "--epochs", "1", "--timeout", HANG_TIMEOUT_SECONDS, "--rpc", dev.url)
    assert run("placement", "apply", "--move", f"{orders}=1", *options) == 0
    owner = dev("eth_call", {"to": orders, "data": "0x" + call("owner()").hex()}, shard=1)
    assert int(owner, 16) == int(SENDER, 16)


def test_commands_that_wait_for_finality_or_epochs_complete_on_dev(dev: Dev, capsys: pytest.CaptureFixture[str]) -> None:
    for words in (
        "send --from 0 --to 1 --value 1 --wait finalized",
        "send --from 0 --to 1 --value 1 --to-shard 1 --wait finalized",
        "stake delegate --from 1 --validator 0 --value 100",
        "audit",
        "status",
    ):
        assert run(*words.split(), "--rpc", dev.url) == 0, capsys.readouterr()
    said = capsys.readouterr().out
    assert "settled order" in said
    assert f"{TEST_ACCOUNTS[1].address} on shard 0 has delegated 100 coins to validator 0" in said


def test_reset_mines_the_first_block_even_without_automine() -> None:
    with running("--no-mining") as dev:
        dev("anvil_reset")
        assert (dev.heights(), dev("eth_syncing"), dev("anvil_getAutomine")) == ([1, 1], False, False)


def test_rejected_host_name_gets_an_error_that_names_the_option(dev: Dev) -> None:
    for url in (dev.url, dev.info["explorer"]):
        request = urllib.request.Request(url, headers={"Host": "unlisted.test"})
        with pytest.raises(urllib.error.HTTPError, match="403") as rejected:
            OPENER.open(request, timeout=HANG_TIMEOUT_SECONDS)
        with rejected.value as response:
            assert b"add this host name to --allowed-hosts" in response.read()
