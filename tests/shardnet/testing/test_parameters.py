"""A parameter that is written as in the shell gets one sentence that says what to write."""

import re

import pytest

from tests.shardnet.testing.artifacts import TICKETS

pytestmark = pytest.mark.network


def test_habits_from_the_shell_get_advice(network):
    shard = network.shards[0]
    shop = network.deploy(TICKETS, shard=0)
    account = "must be an address, not an account's number: write shardnet.accounts[1]"
    wei = "value must be an integer of wei"
    for mistake, sentence in [
        (lambda: shop.write.buy(1, sender=1), f"sender {account}"),
        (lambda: shop.read.sold(sender="1"), f"sender {account}"),
        (lambda: network.deploy_everywhere(TICKETS, sender=1), f"sender {account}"),
        (lambda: shard.send(1, value=1), f"to {account}"),
        (lambda: shard.balance(1), f"account {account}"),
        (lambda: shop.write.buy(1, sender=b"\x01" * 32), "sender must be hexadecimal text, not bytes"),
        (lambda: shop.write.buy(1, value=1.01), wei),
        (lambda: shop.read.buy(1, value="1ether"), wei),
        (lambda: network.deploy(TICKETS, shard=0, value=1e18), wei),
        (lambda: shop.write.buy(1, gas=1e6), "gas must be an integer"),
        (lambda: network.deploy(TICKETS, shard="1"), "shard must be an integer"),
        (lambda: network.deploy(TICKETS, shard=0, salt=1.5), "salt must be an integer"),
        (lambda: network.deliver_message("0", 1), "source must be an integer"),
    ]:
        with pytest.raises(TypeError, match=re.escape(sentence)):
            mistake()
