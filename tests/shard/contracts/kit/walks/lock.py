"""The lock's owner gets every token and coin that was filled in or transferred, and none of it early. Nothing is lost to rounding."""

from tests.shard.contracts.kit.walks.assets import TOKENS
from tests.shard.contracts.kit.walks.driver import Walk, step


class LockWalk(Walk):
    asset_kinds = TOKENS

    def deploy(self):
        self.delay = self.random.choice([0, 50])
        self.duration = self.random.choice([1, 97, 10**6])
        self.start = self.network.home.time + self.delay
        return self.network.deploy(self.version, self.asset.at, self.payee.address, self.delay, self.duration)

    @step(2)
    def fill(self, user):
        amount = self.amount(self.asset)
        user.must(self.contract, "fill", amount)
        self.ledger.move(user, self.payee, self.asset, amount)
        return True

    @step()
    def transfer_its_token(self, user):
        self.ledger.add(self.payee, self.asset, self.donate(self.asset))
        return True

    @step()
    def donate_something_else(self, user):
        asset = self.random.choice([self.token, self.coins])
        self.ledger.add(self.payee, asset, self.donate(asset))
        return True

    @step(3)
    def release(self, user):
        return self.pay_owner("release", self.random.choice(self.assets))

    @step()
    def wait(self, user):
        self.network.wait(self.random.randint(1, self.duration // 3 + 10))
        return True

    def check(self):
        for asset in self.assets:
            total = self.ledger.expected(self.payee, asset)
            released = total - asset.balance(self.contract)
            assert released * self.duration <= total * max(0, self.network.home.time - self.start), "funds were released early"

    def leave(self):
        self.network.wait(self.delay + self.duration)
        (self.payee.caller or self.users[0]).call(self.contract, "release")
        for asset in self.assets:
            self.pay_owner("release", asset)
