"""From version 3, a market sends an NFT to a contract only if that contract accepts it."""

import pytest

from tests.shard.contracts.kit import hostile
from tests.shard.contracts.kit.remote import ALIAS, App
from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN, HOSTILE, World
from tests.shard.engine.support import address

SELLER, BUYER = 0, 1
RECEIVER = b"\xc7" * 20
PRICE = 100


class Fair:
    """A market on which NFTs 1 and 2 are on offer."""

    def __init__(self, codes=None):
        self.world = World(codes)
        self.market = self.world.deploy("kit/market_v3", address(SELLER), 0, False)
        self.art = self.world.deploy("kit/nft", "Art", "ART", address(SELLER), 0, FIRST_CHAIN, address(SELLER), 0)
        self.world.must(SELLER, self.art, "setApprovalForAll", self.market, True)
        for number in (1, 2):
            self.world.must(SELLER, self.art, "mint", address(SELLER), "")
            self.world.must(SELLER, self.market, "offer", self.art, number, COINS, PRICE, address(SELLER))

    def deliver(self, to):
        """Buy one NFT for `to`, and take the other one back to it. Return both statuses."""
        bought = self.world.act(BUYER, self.market, "buy", self.art, 1, COINS, PRICE, to, value=PRICE)
        return bought.status, self.world.act(SELLER, self.market, "takeBack", self.art, 2, to).status


@pytest.mark.parametrize("code", ["00", "5f5ffd", "60205ff3"], ids=["ignores the call", "reverts", "returns another value"])
def test_nft_stays_on_offer_if_the_receiving_contract_does_not_accept_it(code):
    fair = Fair({RECEIVER: bytes.fromhex(code)})
    assert fair.deliver(RECEIVER) == (0, 0)
    assert fair.deliver(address(BUYER)) == (1, 1)


def test_nft_cannot_be_delivered_to_the_market_itself():
    fair = Fair()
    assert fair.deliver(fair.market) == (0, 0)


def test_contract_that_accepts_nfts_gets_them():
    fair = Fair({RECEIVER: hostile.nft_receiver()})
    assert fair.deliver(RECEIVER) == (1, 1)
    assert fair.art.ask("balanceOf", RECEIVER) == 2


def test_buyer_on_another_shard_can_hold_the_nft_on_its_alias_and_pass_it_on():
    fair = Fair()
    app = App(fair.world)
    app.call(fair.market, "buy", fair.art, 1, COINS, PRICE, ALIAS, value=PRICE)
    app.call(fair.art, "transferFrom", ALIAS, address(BUYER), 1)
    assert fair.art.ask("ownerOf", 1) == "0x" + address(BUYER).hex()


def test_nft_without_safe_transfer_can_be_taken_back_but_not_to_the_zero_address():
    """The collection reverts in `safeTransferFrom`. In every other function, it checks nothing and returns its caller."""
    fair = Fair({HOSTILE: bytes.fromhex("5f3560e01c6342842e0e14601557335f5260205ff35b5f5ffd")})
    fair.world.must(SELLER, fair.market, "offer", HOSTILE, 1, COINS, PRICE, address(SELLER))
    assert fair.world.reason(SELLER, fair.market, "takeBack", HOSTILE, 1, bytes(20)) == "no receiver"
    fair.world.must(SELLER, fair.market, "takeBack", HOSTILE, 1, address(SELLER))
