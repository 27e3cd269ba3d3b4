import pytest
from eth_abi import encode

from shardnet.testing import Reverted, Step

FEE, CALL_GAS = 10**16, 150_000
RESERVE = 1_000_000
PROCEEDS = 996
"""The tokens that the first 1,000 USD buy."""


class Market:
    """A pool on shard 1, and a trader with 2,000 USD on shard 0."""

    def __init__(self, net):
        self.provider, self.trader = net.accounts[:2]
        self.usd = net.deploy_everywhere("TestToken", args=["USD"])
        self.gold = net.deploy_everywhere("TestToken", args=["GLD"])
        self.pool = net.deploy("Pool", args=[self.usd.address, self.gold.address], shard=1)
        for asset in (self.usd, self.gold):
            asset.on[1].write.mint(self.provider, 2 * RESERVE)
            asset.on[1].write.approve(self.pool, 2 * RESERVE)
        self.pool.write.add(RESERVE, RESERVE, 0)
        self.usd.on[0].write.mint(self.trader, 2000)

    def swap(self, minimum=PROCEEDS, coins=FEE):
        usd, pool, trader = self.usd, self.pool, self.trader
        data = encode(["uint256", "address"], [minimum, trader])
        return usd.on[0].write.sendAndCallWithCoins(1, pool, 1000, coins, data, CALL_GAS, 0, trader, value=coins + FEE, sender=trader)

    def holdings(self):
        return self.usd.on[0].read.balanceOf(self.trader), self.gold.on[0].read.balanceOf(self.trader)

    def coins(self):
        return sum(twin.shard.balance(self.trader) for twin in self.usd.on)

    def owed(self):
        return self.pool.read.owed(self.gold, 0, self.trader)

    def settle(self):
        for twin in (*self.usd.on, *self.gold.on):
            for event in twin.events("SentTo"):
                *_, amount = twin.read.unsettled(event.args["id"])
                if amount:
                    twin.write.settle(event.args["id"])

    def retry(self):
        if self.owed():
            self.pool.write.retry(self.gold, 0, self.trader, value=FEE)


@pytest.fixture
def market(shardnet):
    return Market(shardnet)


def test_trader_pays_for_the_reply(shardnet, market):
    before = market.coins()
    sent = market.swap()
    receipts = [sent.receipt, *(message.receipt for message in shardnet.wait_for_messages(sent))]
    assert market.holdings() == (1000, PROCEEDS)
    assert before - market.coins() == sum(int(each["gasUsed"], 16) * int(each["effectiveGasPrice"], 16) for each in receipts)
    assert market.pool.shard.balance(market.pool.address) == 0


@pytest.mark.parametrize(
    ("minimum", "coins", "reason"), [(PROCEEDS + 1, FEE, "less than asked for"), (1, 1, "FeeShort"), (1, 0, "TokensRefused")]
)
def test_failed_swap_returns_the_tokens_and_the_coins(shardnet, market, minimum, coins, reason):
    before = market.coins()
    call, _ = shardnet.wait_for_messages(market.swap(minimum, coins))
    assert reason in call.reason
    assert market.holdings() == (2000, 0)
    assert before - market.coins() < FEE // 10
    assert market.pool.read.reserves(market.usd) == RESERVE


def test_failed_payout_is_owed_and_sent_again(shardnet, market):
    shardnet.hold_messages()
    market.swap()
    shardnet.deliver_message(0, 1)
    shardnet.fail_message(1, 0, "skip")
    shardnet.release_messages()
    assert (market.holdings(), market.owed()) == ((1000, 0), PROCEEDS)
    market.pool.write.remove(market.pool.read.shares(market.provider), 0, 0)
    market.retry()
    assert (market.holdings(), market.owed()) == ((1000, PROCEEDS), 0)
    with pytest.raises(Reverted, match="nothing is owed"):
        market.pool.write.retry(market.gold, 0, market.trader, value=FEE)


def test_local_swaps_and_liquidity(market):
    pool, usd, gold = market.pool, market.usd, market.gold
    with pytest.raises(Reverted, match="less than asked for"):
        pool.write.swap(usd, 1000, PROCEEDS + 1)
    with pytest.raises(Reverted, match="not an asset"):
        pool.write.swap(market.trader, 1000, 0)
    pool.write.swap(usd, 1000, PROCEEDS)
    assert gold.on[1].read.balanceOf(market.provider) == RESERVE + PROCEEDS
    pool.write.swap(gold, PROCEEDS, 993)
    with pytest.raises(Reverted, match="too few shares"):
        pool.write.add(1000, 5000, 1000)
    pool.write.add(1000, 5000, 999)
    assert [pool.read.reserves(asset) for asset in (usd, gold)] == [RESERVE + 7 + 1000, RESERVE + 999]
    with pytest.raises(Reverted, match="too few shares"):
        pool.write.remove(1, 0, 0, sender=market.trader)
    pool.write.remove(pool.read.shares(market.provider), 0, 0)
    assert [asset.on[1].read.balanceOf(pool) for asset in (usd, gold)] == [1001, 1000]


def test_trader_has_the_payment_or_the_proceeds_whatever_fails(shardnet, market):
    def nothing_is_lost():
        assert market.holdings() in ((2000, 0), (1000, PROCEEDS))
        for asset in (market.usd, market.gold):
            assert asset.on[1].read.balanceOf(market.pool) == market.pool.read.reserves(asset)

    swaps = Step("swaps", market.swap, shard=0)
    moves_price = Step("moves the price", lambda: market.pool.write.swap(market.usd, 10_000, 0), shard=1)
    recover = [Step("settles", market.settle), Step("retries", market.retry, shard=1)]
    shardnet.explore({"trader": [swaps], "provider": [moves_price]}, nothing_is_lost, failures_max=2, recover=recover)
