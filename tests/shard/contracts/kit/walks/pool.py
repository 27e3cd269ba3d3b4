"""A pool pays what the constant product and its two fees say, and every provider gets its part of the reserves.

The first deposit creates 1,000 shares that belong to nobody. Only their part of the reserves may stay behind.
"""

from collections import Counter
from fractions import Fraction
from math import ceil, isqrt

from tests.shard.contracts.kit.walks.assets import TOKENS
from tests.shard.contracts.kit.walks.driver import PurseWalk, step
from tests.shard.contracts.kit.walks.network import Remote

LOCKED_SHARES = 1_000


class PoolWalk(PurseWalk):
    """The pool trades `asset`, in which it pays its fee, for `money`."""

    asset_kinds = TOKENS

    def deploy(self):
        self.money = self.random.choice([self.coins, self.token])
        self.liquidity_bp = self.random.choice([0, 25, 1000])
        self.fee_bp = self.random.choice([0, 5, 30, 100, 300, 1000])
        self.reserves = Counter()
        self.shares = Counter()
        return self.network.deploy(self.version, self.money.at, self.asset.at, self.payee.address, self.liquidity_bp, self.fee_bp)

    def pay_in(self, user, asset, amount):
        self.ledger.add(user, asset, -amount)
        self.reserves[asset] += amount

    @step(3)
    def add(self, user):
        amount, tokens, supply = self.amount(self.money), self.amount(self.asset), self.shares.total()
        if supply and self.random.random() < 0.8:
            tokens = min(amount * self.reserves[self.asset] // self.reserves[self.money] + 1, 10**4 * self.asset.unit)
        attached = self.money.value(amount)
        if not user.call(self.contract, "add", amount, tokens, 0, user.address, value=attached):
            return False
        if supply:
            made = min(amount * supply // self.reserves[self.money], tokens * supply // self.reserves[self.asset])
            self.shares[user] += made
            amount, tokens = (ceil(Fraction(made * self.reserves[asset], supply)) for asset in (self.money, self.asset))
        else:
            self.shares.update({None: LOCKED_SHARES, user: isqrt(amount * tokens) - LOCKED_SHARES})
        if isinstance(user, Remote):
            # The excess joins the message's refund.
            user.outside += attached - self.money.value(amount)
        for side, (asset, used) in enumerate({self.money: amount, self.asset: tokens}.items()):
            self.pay_in(user, asset, used)
            assert self.contract.ask("reserves", side) <= self.reserves[asset], "the pool kept the excess of a deposit"
        return True

    @step(2)
    def remove(self, user):
        assert not user.call(self.contract, "remove", self.shares[user] + 1, 0, 0, user.wallet), "somebody redeemed others' shares"
        return self.redeem(user, self.shares[user] // self.random.choice([1, 2, 7]))

    def redeem(self, user, shares):
        if not shares:
            return False
        self.misdirect(user, self.contract, self.money, lambda to: ("remove", shares, 0, 0, to))
        user.must(self.contract, "remove", shares, 0, 0, user.wallet)
        for asset in (self.money, self.asset):
            self.pay_in(user, asset, -(self.reserves[asset] * shares // self.shares.total()))
        self.shares[user] -= shares
        return True

    @step()
    def transfer_shares(self, user):
        receiver, shares = self.random.choice(self.users), self.shares[user] // 2
        user.must(self.contract, "transfer", receiver.address, shares)
        self.shares[user] -= shares
        self.shares[receiver] += shares
        return shares > 0

    @step(3)
    def buy(self, user):
        amount = self.amount(self.money)
        if not user.call(self.contract, "buy", amount, 0, user.wallet, value=self.money.value(amount)):
            return False
        tokens = self.output(self.money, amount - amount * self.liquidity_bp // 10_000, self.asset)
        self.pay_in(user, self.money, amount)
        self.pay_in(user, self.asset, -tokens)
        self.ledger.move(user, self.payee, self.asset, tokens * self.fee_bp // 10_000)
        return True

    @step(3)
    def sell(self, user):
        tokens = self.amount(self.asset)
        self.misdirect(user, self.contract, self.money, lambda to: ("sell", tokens, 0, to))
        if not user.call(self.contract, "sell", tokens, 0, user.wallet):
            return False
        fee = tokens * self.fee_bp // 10_000
        amount = self.output(self.asset, tokens - fee - tokens * self.liquidity_bp // 10_000, self.money)
        self.pay_in(user, self.asset, tokens - fee)
        self.pay_in(user, self.money, -amount)
        self.ledger.move(user, self.payee, self.asset, fee)
        return True

    def output(self, given, amount, wanted):
        """Return the most that can leave the pool for `amount` without lowering the product of the reserves."""
        return self.reserves[wanted] * amount // (self.reserves[given] + amount)

    @step()
    def donate_anything(self, user):
        return self.strand(self.assets)

    def leave(self):
        supply = self.shares.total() or 1
        self.locked_part = {asset: self.reserves[asset] * LOCKED_SHARES // supply for asset in self.assets}
        for user in self.users:
            self.redeem(user, self.shares[user])
        self.withdraw_all()

    def rounding(self, asset):
        """Each provider's last redemption also rounds down, by less than a unit."""
        return self.locked_part[asset] + len(self.users)
