import pytest

COIN = 10**18
DONE = 2
REFUSED = 3


@pytest.fixture
def tickets(shardnet):
    return shardnet.deploy_everywhere("Tickets").on


def test_buys_on_one_shard_and_holds_on_the_other(shardnet, tickets):
    call, _ = shardnet.wait_for_messages(tickets[0].write.buy(2, value=3 * COIN))
    assert tickets[1].read.ticketsOf(shardnet.accounts[0]) == 2
    assert tickets[0].read.orders(call.id) == DONE


def test_refunds_an_order_that_is_sold_out(shardnet, tickets):
    shardnet.wait_for_messages(tickets[0].write.buy(2, value=3 * COIN))
    call, _ = shardnet.wait_for_messages(tickets[0].write.buy(2, value=3 * COIN))
    assert call.reason == "SoldOut(2, 1)"
    assert tickets[0].read.orders(call.id) == REFUSED
    assert shardnet.shards[0].balance(shardnet.accounts[0]) > 9997.9 * COIN


def test_pays_for_a_returned_ticket(shardnet, tickets):
    shardnet.wait_for_messages(tickets[0].write.buy(1, value=2 * COIN))
    shardnet.wait_for_messages(tickets[0].write.giveBack(1, value=COIN))
    assert shardnet.shards[0].balance(shardnet.accounts[0]) > 9999.9 * COIN
