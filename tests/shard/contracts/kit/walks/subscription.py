"""The provider gets the price of every period that has begun, and subscribers get the others back. Nothing is lost to rounding."""

from tests.shard.contracts.kit.walks.driver import PurseWalk, step


class SubscriptionWalk(PurseWalk):
    """The payee is the provider."""

    def deploy(self):
        self.price = self.amount(self.asset)
        self.period = self.random.choice([1, 3, 10, 86_400])
        self.starts = {user: [] for user in self.users}
        """The times at which each subscriber's paid periods begin."""
        return self.network.deploy(self.version, self.payee.address, self.asset.at, self.price, self.period)

    @step(3)
    def subscribe(self, user):
        periods, starts = self.random.choice([1, 2, 12]), self.starts[user]
        first = max(self.network.home.time, starts[-1] + self.period if starts else 0)
        user.must(self.contract, "subscribe", periods, value=self.asset.value(periods * self.price))
        starts += range(first, first + periods * self.period, self.period)
        self.ledger.move(user, self.payee, self.asset, periods * self.price)
        return True

    @step(2)
    def cancel(self, user):
        begun = [start for start in self.starts[user] if start <= self.network.home.time]
        refund = (len(self.starts[user]) - len(begun)) * self.price
        if not user.call(self.contract, "cancel"):
            return False
        self.starts[user] = begun
        self.ledger.move(self.payee, user, self.asset, refund)
        return refund > 0

    @step(2)
    def collect(self, user):
        return user.call(self.contract, "collect", self.random.choice(self.users).address)

    @step(2)
    def wait(self, user):
        self.network.wait(self.random.randint(1, 3 * self.period))
        return True

    @step()
    def donate_anything(self, user):
        return self.strand(self.assets)

    def leave(self):
        """Let some subscribers cancel, and the periods of the others run out."""
        for user in self.random.sample(self.users, self.random.randint(0, len(self.users))):
            self.cancel(user)
        self.network.wait(sum(map(len, self.starts.values())) * self.period)
        for user in self.users:
            self.users[0].must(self.contract, "collect", user.address)
        self.withdraw_all()
