"""A node that hosts only shard 0, and joined through one peer, serves shard 1's endpoints through its peers."""

import json
import urllib.request
from collections.abc import Iterator
from typing import Any

import pytest
import requests
from web3 import HTTPProvider, Web3
from web3.middleware import ExtraDataToPOAMiddleware

from primitives.dev_accounts import COIN
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from tests.e2e.accounts import GWEI, known_account, new_account
from tests.e2e.harness import NodeCluster, balance, make_options, run_command, running, try_call, wait_for
from tests.e2e.joining.guest import Guest, joining
from tests.e2e.sockets import check_filters, check_notifications
from tests.waiting import HANG_TIMEOUT_SECONDS


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with running(tmp_path_factory.mktemp("partial") / "network", make_options(nodes=2, validators_per_node=2)) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def guest(cluster: NodeCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Guest]:
    with joining(cluster, tmp_path_factory.mktemp("guest") / "node", shards="0") as guest:

        def ready() -> bool:
            with guest.client() as client:
                network = try_call(client, "shard_getNetwork")
            return network is not None and network["ready"] is True

        wait_for("readiness of the guest", ready)
        yield guest


@pytest.fixture
def web3(guest: Guest) -> Iterator[Any]:
    with requests.Session() as session:
        w3 = Web3(HTTPProvider(guest.url("/shard/1"), session=session))
        w3.middleware_onion.inject(ExtraDataToPOAMiddleware, layer=0)
        yield w3


def send(w3: Any, account: Any, **fields: Any) -> Any:
    wanted = {
        "chainId": w3.eth.chain_id,
        "nonce": w3.eth.get_transaction_count(account.address, "pending"),
        "gas": 21_000,
        "maxFeePerGas": 20 * GWEI,
        "maxPriorityFeePerGas": GWEI,
    } | fields
    raw = account.sign_transaction(wanted).raw_transaction
    return w3.eth.wait_for_transaction_receipt(w3.eth.send_raw_transaction(raw), HANG_TIMEOUT_SECONDS)


@pytest.mark.timeout(480)
def test_node_signs_for_a_test_account_on_a_shard_that_it_does_not_host(guest: Guest, web3: Any) -> None:
    call = {"from": known_account(9).address, "to": new_account().address, "value": hex(COIN)}
    with guest.client() as client:
        hashes = client.batch([("dev_sendTestTransaction", (call,))] * 3, "/shard/1")
    assert [web3.eth.wait_for_transaction_receipt(each, HANG_TIMEOUT_SECONDS)["status"] for each in hashes] == [1, 1, 1]


@pytest.mark.timeout(480)
def test_wallet_can_use_a_shard_that_the_node_does_not_host(cluster: NodeCluster, guest: Guest, web3: Any) -> None:
    sender, receiver = known_account(0), new_account()
    assert web3.eth.chain_id == 735_701
    before = web3.eth.get_balance(sender.address)
    assert before > 1000 * COIN
    receipt = send(web3, sender, to=receiver.address, value=COIN)
    assert receipt["status"] == 1
    # Each request may be forwarded to another peer, which need not have the block yet.
    for node in range(cluster.options.nodes):
        peer = cluster.client(node, 1)
        wait_for("the transfer at every peer", lambda peer=peer: balance(peer, receiver.address) == COIN)
    assert web3.eth.get_balance(receiver.address) == COIN
    assert web3.eth.get_block(receipt["blockNumber"])["hash"] == receipt["blockHash"]
    with guest.client() as client:
        shards = client.call("shard_getBalances", receiver.address)["shards"]
        assert [int(entry["balance"], 16) for entry in shards] == [0, COIN]
        assert [entry["hosted"] for entry in client.call("shard_getNetwork")["shards"]] == [True, False]
    assert not (guest.folder / "shard-1").exists()
    assert (guest.folder / "shard-0").exists()


@pytest.mark.timeout(480)
def test_message_to_an_unhosted_shard_is_tracked_until_delivered(guest: Guest) -> None:
    sender, receiver = known_account(1), new_account()
    with requests.Session() as session:
        w3 = Web3(HTTPProvider(guest.url("/shard/0"), session=session))
        w3.middleware_onion.inject(ExtraDataToPOAMiddleware, layer=0)
        call = OUTBOX_CONTRACT.encode_call("transfer", 1, bytes.fromhex(receiver.address[2:]))
        outbox = Web3.to_checksum_address(OUTBOX)
        receipt = send(w3, sender, to=outbox, value=5, gas=300_000, data="0x" + call.hex())
    name = "0x" + bytes(receipt["transactionHash"]).hex()
    with guest.client() as client:

        def delivered() -> bool:
            told = try_call(client, "shard_getCrossShardTransaction", name)
            return told is not None and told["receipts"][0]["state"] == "delivered"

        wait_for("delivery on the shard that is not hosted", delivered)


@pytest.mark.timeout(480)
def test_outcome_of_an_unhosted_shards_transaction_equals_that_of_a_full_node(cluster: NodeCluster, guest: Guest) -> None:
    sender, receiver = known_account(1), new_account()
    with requests.Session() as session:
        w3 = Web3(HTTPProvider(guest.url("/shard/1"), session=session))
        w3.middleware_onion.inject(ExtraDataToPOAMiddleware, layer=0)
        before = w3.eth.get_balance(sender.address)
        call = OUTBOX_CONTRACT.encode_call("callWithCallback", 0, receiver.address, 5, 50_000, 50_000, sender.address, b"")
        receipt = send(w3, sender, to=Web3.to_checksum_address(OUTBOX), value=COIN // 10, gas=400_000, data="0x" + call.hex())
        name = "0x" + bytes(receipt["transactionHash"]).hex()
        with guest.client() as client:
            wait_for("finalized outcome", lambda: (try_call(client, "shard_getOutcome", name) or {}).get("finalized"))
            outcome = client.call("shard_getOutcome", name)
            by_id = client.call("shard_getOutcome", outcome["messages"][-1]["id"])
        spent = before - w3.eth.get_balance(sender.address)
    full = cluster.client().call("shard_getOutcome", name)
    for field in ("origin", "shards", "payers"):
        assert outcome[field] == by_id[field] == full[field]
    (payer,) = outcome["payers"]
    assert (outcome["status"], [each["kind"] for each in outcome["messages"]]) == ("success", ["0x3", "0x4"])
    assert spent == int(payer["paid"], 16) - int(payer["refunded"], 16) == int(outcome["cost"], 16) + 5


@pytest.mark.timeout(480)
def test_subscriptions_and_filters_work_for_an_unhosted_shard(cluster: NodeCluster, guest: Guest) -> None:
    with guest.client("/shard/1") as client:
        check_notifications(guest.url("/shard/1"), client, cluster.client(1, 1), 1)
        check_filters(client, 1)


@pytest.mark.timeout(480)
def test_audit_passes_through_a_node_that_hosts_one_shard(guest: Guest) -> None:
    audit = run_command("audit", "--rpc", guest.url(), "--json")
    assert audit.returncode == 0, audit.stdout + audit.stderr


def test_metrics_and_health_cover_only_hosted_shards(guest: Guest) -> None:
    def get(path: str) -> bytes:
        with urllib.request.urlopen(f"http://127.0.0.1:{guest.metrics_port}{path}", timeout=HANG_TIMEOUT_SECONDS) as response:
            body: bytes = response.read()
        return body

    assert json.loads(get("/health"))["problems"] == []
    assert json.loads(get("/ready")) == {"ready": True}
    text = get("/metrics").decode()
    assert 'shardnet_head_height{chain="0",tag="latest"}' in text
    assert 'shardnet_head_height{chain="1"' not in text
    assert 'shardnet_rpc_forwarded_total{result="ok"}' in text


def test_status_lists_observers_next_to_the_nodes(cluster: NodeCluster, guest: Guest) -> None:
    asked = ("status", "--observer", guest.url(), "--observer", "http://127.0.0.1:1")
    told = json.loads(cluster.command(*asked, "--json").stdout)
    observer, silent = told["observers"]
    assert (silent["answers"], silent["ready"], silent["chains"]) == (False, False, [])
    assert (observer["answers"], observer["ready"], observer["rpc"]) == (True, True, guest.url())
    assert [chain["name"] for chain in observer["chains"]] == [chain["name"] for chain in told["nodes"][0]["chains"]]
    nodes = range(cluster.options.nodes)
    assert [node["peer"] for node in told["nodes"]] == [cluster.layout.peer_address(cluster.options, node) for node in nodes]
    table = cluster.command(*asked).stdout
    assert "observer 0" in table
    assert "observer 1" in table


@pytest.fixture
def acquainted(cluster: NodeCluster, guest: Guest) -> None:
    """Wait until the observer has discovered the peer that it was not configured with."""

    def connected() -> bool:
        with guest.client() as client:
            return int(client.call("net_peerCount"), 16) >= cluster.options.nodes

    wait_for("a connection with every node", connected)


@pytest.mark.timeout(480)
def test_restarted_observer_uses_discovered_peers_when_its_bootstrap_peer_is_down(
    cluster: NodeCluster, guest: Guest, acquainted: None
) -> None:
    cluster.kill(0)
    guest.kill()
    guest.start()

    def peers() -> int | None:
        with guest.client() as client:
            count = try_call(client, "net_peerCount")
        return None if count is None else int(count, 16)

    wait_for("a connection with the other node", lambda: peers() == 1)
    with guest.client("/shard/1") as client:
        account = known_account(0).address
        assert int(wait_for("balance from the other node", lambda: try_call(client, "eth_getBalance", account)), 16) > 0
