"""The Python API against `shardnet dev`, whose sends do not wait for their messages here."""

import pytest

import shardnet.testing
from primitives.dev_accounts import COIN, FAUCET_ACCOUNT
from primitives.errors import UserError
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.testing import Reverted, connect, start_network
from tests.shardnet.testing.artifacts import ECHO, PAIR, TICKETS, parameters, write_artifact

pytestmark = pytest.mark.network
FEE = COIN // 10


def send_to_outbox(network, *call, value):
    return network.shards[0].send("0x" + OUTBOX.hex(), OUTBOX_CONTRACT.encode_call(*call), value=value)


def test_wait_for_messages_returns_a_cross_shard_call_and_its_result_with_their_outcomes(network):
    tickets, buyer = network.deploy_everywhere(TICKETS), network.accounts[1]
    sent = tickets.on[2].write.buy(2, value=2 * COIN + FEE, sender=buyer)
    call, result = network.wait_for_messages(sent)
    assert [(each.kind, each.source, each.destination, each.reason) for each in (call, result)] == [
        ("call", 2, 1, None),
        ("result", 1, 2, None),
    ]
    assert repr(tickets.on[2].write.buy) == "buy"
    assert (call.sender, call.to, call.amount, call.no_code) == (tickets.address, tickets.address, 2 * COIN, False)
    assert call.events[0] == ("Sold", {"buyer": buyer, "count": 2}, tickets.address)
    assert sent.events[-1].args["id"].hex() == call.id[2:]
    assert [each.read.ticketsOf(buyer) for each in tickets.on] == [0, 2, 0]
    assert (tickets.on[2].read.orders(call.id), network.shards[1].balance(tickets)) == (2, 2 * COIN)

    call, result = network.wait_for_messages(tickets.on[0].write.buy(2, value=2 * COIN + FEE).hash)
    assert (call.success, call.reason, call.error, result.success) == (False, "SoldOut(2, 1)", ("SoldOut", (2, 1)), True)
    assert "SoldOut(2, 1)" in repr(call)


def test_wait_for_messages_reports_the_outcome_of_each_kind_of_message(network):
    tickets, alice = network.deploy_everywhere(TICKETS), network.accounts[0]
    (transfer,) = network.wait_for_messages(send_to_outbox(network, "transfer", 1, alice, value=5))
    assert (transfer.kind, transfer.amount, transfer.success) == ("transfer", 5, True)
    assert type(transfer.amount) is int
    data = bytes.fromhex("ffffffff")
    call, refund = network.wait_for_messages(send_to_outbox(network, "send", 1, tickets.address, 7, 50_000, alice, data, value=FEE))
    assert (call.reason, call.error, refund.kind, refund.to) == ("execution reverted", None, "refund", alice)
    (call,) = network.wait_for_messages(send_to_outbox(network, "send", 1, "0x" + "77" * 20, 0, 50_000, alice, data, value=FEE))
    assert (call.success, call.no_code) == (True, True)


def test_local_revert_raises_with_the_decoded_error(network):
    shop, alice = network.deploy_everywhere(TICKETS).on[1], network.accounts[0]
    for attempt in (lambda: shop.read.sell(alice, 1), lambda: shop.write.sell(alice, 1), lambda: shop.write.sell(alice, 1, gas=100_000)):
        with pytest.raises(Reverted, match=r"on shard 1: NotRemoteCall\(0x") as caught:
            attempt()
        assert caught.value.error == ("NotRemoteCall", (alice,))
    with pytest.raises(Reverted, match="UnknownShard"):
        shop.write.buy(1, value=2 * COIN)
    with pytest.raises(Reverted, match="out of gas"):
        shop.write.sell(alice, 1, gas=22_500)


def test_a_write_to_a_shard_without_the_contract_sends_nothing(network):
    snapshot = network.snapshot()
    tickets = network.contract_at(TICKETS, network.deploy(TICKETS, shard=1).address)
    here = network.shards[0]
    for attempt in (lambda: tickets.on[0].write.buy(1, value=COIN, gas=100_000), lambda: here.send(tickets, b"\1", value=COIN)):
        with pytest.raises(UserError, match=r"shard 0 has no contract at 0x\w+, so nothing was sent: call it on shard 1"):
            attempt()
    assert here.balance(tickets) == 0
    with pytest.raises(UserError, match="check the address"):
        network.contract_at(TICKETS, "0x" + "00" * 20).on[0].write.buy(1, value=COIN)
    for address, code in (("0x" + "00" * 19 + "04", None), (network.accounts[5], "0xef0100" + "11" * 20)):  # a precompile, a delegation
        if code:
            here.rpc("dev_setCode", address, code)
        network.contract_at(TICKETS, address).on[0].write.buy(1)
    # Coins may go to an address before its contract, and a plain address may get any data.
    here.send(tickets, value=1)
    here.send(tickets.address, b"\1", value=1)
    assert here.balance(tickets) == 2
    network.revert(snapshot)
    with pytest.raises(UserError, match="deploy it again"):
        tickets.on[1].write.buy(1, value=COIN)


def test_the_data_of_a_held_message_is_the_input_of_its_delivery(network):
    tickets = network.deploy_everywhere(TICKETS)
    network.hold_messages()
    sent = tickets.on[0].write.buy(2, value=2 * COIN + FEE)
    for kind in ("call", "result"):
        with pytest.raises(UserError, match="is held"):
            network.wait_for_messages(sent)
        (held,) = network.held_messages()
        network.deliver_message(held.source, held.destination)
        delivery = network.shards[held.destination].rpc("eth_getTransactionByHash", held.id)
        assert (held.kind, "0x" + held.data.hex()) == (kind, delivery["input"])


@pytest.mark.parametrize(("failure", "reason"), [("skip", "not run: "), ("out-of-gas", "out of gas")])
def test_a_held_call_and_its_callback_can_fail(network, failure, reason):
    tickets = network.deploy_everywhere(TICKETS)
    network.hold_messages()
    sent = tickets.on[0].write.buy(2, value=2 * COIN + FEE)
    failed = [network.fail_message(0, 1, failure), network.fail_message(1, 0, failure)]
    assert [(each.kind, each.success, each.reason[: len(reason)]) for each in failed] == [
        ("call", False, reason),
        ("result", False, reason),
    ]
    assert [each.reason for each in network.wait_for_messages(sent)] == [each.reason for each in failed]
    assert network.trace(sent).text.count(reason) >= 2


def test_contract_calls_convert_values_and_resolve_overloads(network, tmp_path):
    def function(name, *kinds):
        return {"type": "function", "name": name, "inputs": parameters(*kinds), "outputs": parameters(*kinds)}

    abi = [
        function("all", "address", "bytes2", PAIR, "bool[2]"),
        function("none"),
        *(function("one", kind) for kind in ("uint8", "uint16", "string")),
    ]
    echo = network.deploy_everywhere(write_artifact(tmp_path, "Echo", ECHO, *abi))
    read = echo.on[0].read
    expected = (echo.address, b"\xab\xcd", ("é", [-1, 2]), [True, False])
    assert read.all(echo, "0xabcd", {"counts": (-1, 2), "label": "é"}, (True, False)) == read.all(*expected) == expected
    assert (read.none(), read.one("0x12"), read.one(300), read["one(uint8)"](0)) == (None, "0x12", 300, 0)
    with pytest.raises(TypeError, match=r"fit both one\(uint8\) and one\(uint16\)"):
        read.one(1)
    with pytest.raises(TypeError, match=r"do not fit none\(\)"):
        read.none(1)
    with pytest.raises(TypeError, match="argument 2 of all must be a bytes2, not '0xzz'"):
        read.all(echo, "0xzz", *expected[2:])
    with pytest.raises(AttributeError, match=r"Echo has no function two: .* all, none, one"):
        read.two()
    with pytest.raises(UserError, match="returned nothing"):
        network.contract_at(TICKETS, "0x" + "77" * 20).on[0].read.sold()


def test_each_deployment_gets_a_new_address_unless_a_salt_is_given(network):
    first, second = (network.deploy_everywhere(TICKETS).address for _ in range(2))
    assert first != second
    assert [network.deploy_everywhere(TICKETS, salt=salt).address for salt in (0, "0x01")] == [first, second]


def test_closing_a_second_client_leaves_the_network_running(network):
    snapshot = network.snapshot()
    with connect(network.shards[1].url) as other:
        sent = other.shards[2].send("0x" + "77" * 20, value=3, sender=FAUCET_ACCOUNT.key)
        assert other.wait_for_messages(bytes.fromhex(sent.hash[2:])) == []
    assert [shard.balance("0x" + "77" * 20) for shard in network.shards] == [0, 0, 3]
    network.revert(snapshot)
    with pytest.raises(UserError, match="no shard knows the transaction"):
        network.wait_for_messages(sent)
    with pytest.raises(UserError, match=r"snapshot \S+ does not exist"):
        network.revert(snapshot)


def test_network_startup_failure_reports_its_cause():
    with pytest.raises(UserError, match=r"did not start: invalid value for '--shards'"):
        start_network(shards=0)


def test_every_exported_name_can_be_imported():
    assert [getattr(shardnet.testing, name).__name__ for name in shardnet.testing.__all__] == shardnet.testing.__all__
