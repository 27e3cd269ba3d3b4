"""dev_sendTestTransaction signs only with the public test keys, and only where the network hands out coins to everybody."""

import json
from contextlib import asynccontextmanager

import pytest
import trio
from coincurve import PrivateKey
from eth_account import Account

from node.backend.backend import NodeBackend
from node.rpc.errors import BUSY, INTERNAL, INVALID_PARAMS, METHOD_NOT_FOUND, REVERTED, SERVER
from node.rpc.forwarding.routing import PEER_METHODS
from node.rpc.limits import HEAVY_CALL_COST, TEST_SEND_WAIT_SECONDS_MAX
from node.rpc.methods.registry import QUEUED
from node.rpc.transport.app import RpcRouter
from node.rpc.transport.origins import OriginGuard
from p2p.messages import decode_request
from primitives.dev_accounts import COIN, FAUCET_ACCOUNT, TEST_ACCOUNTS
from primitives.genesis import GenesisAccount
from shard.transactions import decode_transaction, recover_sender
from tests.node.peers.test_forwarding import Guest, call, host, saying, silent
from tests.node.rpc.fake import GENESIS, Client, FakeNode
from tests.node.rpc.fuzzing.fixed_arguments import VALUES
from tests.node.rpc.test_error_table import CHAIN_ID, REVERTS, RICH, TO, real_node

METHOD = "dev_sendTestTransaction"
TRANSFER = {"from": TEST_ACCOUNTS[3].address, "to": TO, "value": "0x5"}


def funded(*accounts, balance=COIN):
    return tuple(GenesisAccount(address=bytes.fromhex(each.address[2:]), balance=balance) for each in accounts)


PUBLIC = funded(*TEST_ACCOUNTS, FAUCET_ACCOUNT)


def fake_node(accounts=PUBLIC, **parameters):
    node = FakeNode()
    node.genesis = GENESIS.model_copy(update={"accounts": accounts, "parameters": GENESIS.parameters.model_copy(update=parameters)})
    return node


def client_of(node, **options):
    client = Client(node=node)
    client.app = RpcRouter(node, version="t", allowed_hosts=[], observe=client.observer, **options)
    return client


async def offered(client):
    return {int(each["index"], 16): each["address"] for each in (await client.result("shard_getNetwork"))["testAccounts"]}


@asynccontextmanager
async def public_node():
    async with real_node(more_accounts=PUBLIC) as client:
        yield client


async def test_transaction_is_signed_for_the_endpoints_shard_with_estimated_gas():
    async with public_node() as client:
        sent = await client.result(METHOD, TRANSFER | {"input": "0x01", "nonce": None}, path="/shard/1")
        raw = await client.result("eth_getRawTransactionByHash", sent, path="/shard/1")
        found = await client.result("eth_getTransactionByHash", sent, path="/shard/1")
        assert Account.recover_transaction(raw) == TRANSFER["from"]
        assert [found[name] for name in ("chainId", "type", "to", "value", "input")] == [hex(CHAIN_ID + 1), "0x2", TO, "0x5", "0x01"]
        assert 21_000 < int(found["gas"], 16) < 22_000
        reserved = 2 * int(await client.result("eth_gasPrice", path="/shard/1"), 16)
        assert 0.99 * reserved < int(found["maxFeePerGas"], 16) <= reserved


async def test_two_nodes_sign_different_transactions_for_equal_requests(monkeypatch):
    monkeypatch.setattr(NodeBackend, "runs_all_validators", lambda self: False)
    async with public_node() as one, public_node() as other:
        assert await one.result(METHOD, TRANSFER) != await other.result(METHOD, TRANSFER)


async def test_concurrent_and_batched_requests_get_consecutive_nonces():
    async with public_node() as client:
        async with trio.open_nursery() as nursery:
            for _ in range(5):
                nursery.start_soon(client.result, METHOD, TRANSFER)
            nursery.start_soon(client.post, [call(i, METHOD, TRANSFER) for i in range(3)])
        assert await client.result("txpool_status") == {"pending": "0x8", "queued": "0x0"}


async def test_transaction_that_would_revert_is_not_sent():
    async with public_node() as client:
        assert (await client.error(METHOD, TRANSFER | {"to": REVERTS}))[0] == REVERTED
        assert (await client.result("txpool_status"))["pending"] == "0x0"


async def test_standard_methods_still_know_no_accounts():
    async with public_node() as client:
        assert await client.result("eth_accounts") == []
        assert (await client.error("eth_sendTransaction", TRANSFER))[0] == SERVER


async def test_no_value_of_a_field_causes_an_internal_error():
    async with public_node() as client:
        for name in ("from", "to", "value", "data", "input", "gas", "chainId"):
            for value in VALUES:
                response = await client.call(METHOD, TRANSFER | {name: value})
                assert response.get("error", {}).get("code") != INTERNAL, (name, value)


@pytest.mark.parametrize(
    "name", ["authorizationList", "accessList", "nonce", "gasPrice", "maxFeePerGas", "maxPriorityFeePerGas", "type", "blobs", "x" * 999]
)
async def test_other_fields_are_rejected(name):
    client = client_of(fake_node())
    code, message = await client.error(METHOD, TRANSFER | {name: [{"chainId": "0x0", "address": TO, "nonce": "0x1"}]})
    assert (code, f"the field {name[:40]} is not supported" in message) == (INVALID_PARAMS, True)
    assert client.shard.submitted == []


async def test_chain_id_of_another_shard_is_rejected():
    client = client_of(fake_node())
    assert "chainId does not match" in (await client.error(METHOD, TRANSFER | {"chainId": hex(CHAIN_ID + 1)}))[1]


@pytest.mark.parametrize("sender", [FAUCET_ACCOUNT.address, RICH.address, TEST_ACCOUNTS[0].address, TEST_ACCOUNTS[1].address])
async def test_only_public_accounts_with_coins_at_genesis_are_offered(sender):
    accounts = funded(TEST_ACCOUNTS[7], TEST_ACCOUNTS[3], FAUCET_ACCOUNT, RICH) + funded(TEST_ACCOUNTS[1], balance=0)
    client = client_of(fake_node(accounts))
    assert await offered(client) == {index: TEST_ACCOUNTS[index].address.lower() for index in (3, 7)}
    assert (await client.error(METHOD, TRANSFER | {"from": sender}))[1].startswith("unknown account")
    assert client.shard.submitted == []


async def test_account_that_pays_for_the_faucet_is_not_offered():
    client = client_of(fake_node(), faucet_key=PrivateKey.from_hex(TEST_ACCOUNTS[3].key[2:]))
    assert list(await offered(client)) == [0, 1, 2, 4, 5, 6, 7, 8, 9]
    assert (await client.error(METHOD, TRANSFER))[1].startswith("unknown account")


@pytest.mark.parametrize(
    ("make_client", "code", "cause"),
    [
        (lambda: client_of(fake_node(), faucet_key=None), SERVER, "faucet is turned off"),
        (lambda: client_of(fake_node(funded(RICH)), faucet_key=PrivateKey(RICH.key)), SERVER, "does not fund the public test accounts"),
        (lambda: client_of(fake_node(devnet=False)), METHOD_NOT_FOUND, "does not exist"),
    ],
    ids=["faucet off", "private network", "no devnet"],
)
async def test_method_is_refused(make_client, code, cause):
    client = make_client()
    assert await offered(client) == {}
    for sender in (TRANSFER["from"], RICH.address):
        error = await client.error(METHOD, TRANSFER | {"from": sender})
        assert (error[0], cause in error[1]) == (code, True)
    assert client.shard.submitted == []


async def test_web_page_that_is_not_allowed_cannot_send():
    client = client_of(fake_node(), origins=OriginGuard(["https://app.example"]))
    for origin, status in ((b"https://other.example", 403), (b"https://app.example", 200)):
        assert client.shard.submitted == []
        assert (await client.post(call(1, METHOD, TRANSFER), headers={b"origin": origin})).status == status
    assert len(client.shard.submitted) == 1


async def test_each_call_of_a_batch_is_limited_like_an_estimate():
    dispatcher = client_of(fake_node()).app.websocket({}, "/shard/0", None)
    charges = []
    for name in (METHOD, "eth_estimateGas"):
        assert name in QUEUED
        await dispatcher.dispatch(json.dumps([call(i, name, TRANSFER) for i in range(3)]).encode(), charges.append)
    assert charges == [3 * HEAVY_CALL_COST - 1] * 2  # The transport has charged one call already.


async def test_request_behind_a_stuck_one_gets_busy_and_other_accounts_still_send(autojump_clock):
    client = client_of(fake_node())
    submit, stuck = client.shard.submit, trio.Event()

    async def first_hangs(raw):
        client.shard.submit = submit
        stuck.set()
        await trio.sleep_forever()

    client.shard.submit = first_hangs
    async with trio.open_nursery() as nursery:
        nursery.start_soon(client.call, METHOD, TRANSFER)
        await stuck.wait()
        await client.result(METHOD, TRANSFER | {"from": TEST_ACCOUNTS[4].address})
        assert (await client.error(METHOD, TRANSFER))[0] == BUSY
        assert trio.current_time() == TEST_SEND_WAIT_SECONDS_MAX
        nursery.cancel_scope.cancel()
    assert len(client.shard.submitted) == 1
    await client.result(METHOD, TRANSFER)


def guest_of(peer):
    """Return a client of a node that has the test accounts, and whose shard 1 is run by `peer`."""
    guest, node = Guest(peer=peer), fake_node()
    node.shards[1] = None
    return client_of(node, remote=guest.forwarder, shown=guest.forwarder.shown)


async def test_peer_gets_only_the_signed_transaction():
    there = fake_node(())
    sent = await guest_of(host(there)).result(METHOD, TRANSFER, path="/shard/1")
    (transaction,) = map(decode_transaction, there.shards[1].submitted)
    assert (sent, recover_sender(transaction).hex()) == ("0x" + transaction.hash.hex(), TRANSFER["from"][2:].lower())
    assert METHOD not in PEER_METHODS


@pytest.mark.parametrize("result", [7, "seven", None, ["0x7"]])
async def test_peers_result_that_is_no_quantity_fails_the_request(result, autojump_clock):
    code, _ = await guest_of(saying(result=result)).error(METHOD, TRANSFER, path="/shard/1")
    assert code in (BUSY, SERVER)


async def test_send_without_a_peers_response_gives_the_hash_to_look_up(autojump_clock):
    there = fake_node(())
    answer = host(there)

    async def loses_response_to_send(payload):
        response = await answer(payload)
        return await silent(payload) if b"eth_sendRawTransaction" in decode_request(payload).body else response

    response = await guest_of(loses_response_to_send).call(METHOD, TRANSFER, path="/shard/1")
    assert f"look up 0x{decode_transaction(there.shards[1].submitted[0]).hash.hex()} " in response["error"]["advice"]
