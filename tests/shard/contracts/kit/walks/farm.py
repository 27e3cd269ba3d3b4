"""Each second's emission goes to that second's stakers and the protocol, or back to the owner, and all stakes come back.

Less than one unit of the reward per staker may stay behind.
"""

from collections import Counter
from fractions import Fraction

from tests.shard.contracts.kit.walks.driver import PurseWalk, step


class FarmWalk(PurseWalk):
    """The farm emits `asset`, and the payee gets the protocol's share. The staked token may be `asset` too."""

    def deploy(self):
        self.owner = self.random.choice(self.users)
        self.staked = self.random.choice(self.assets)
        self.fee_bp = [1_000, 5_000, 0, 1][self.seed // 7 % 4]
        self.stakes = Counter()
        self.rate, self.since, self.ends = 0, 0, 0
        self.releases = 0
        return self.network.deploy(self.version, self.staked.at, self.asset.at, self.owner.address, self.payee.address, self.fee_bp)

    def emit(self):
        """Divide the emission up to the next block. Call this before any call that may change the stakes."""
        now = self.network.home.time
        amount = self.rate * max(0, min(now, self.ends) - self.since)
        self.since = now
        self.releases += 1
        if total := self.stakes.total():
            fee = amount * Fraction(self.fee_bp, 10_000)
            self.ledger.move(self.owner, self.payee, self.asset, fee)
            for staker, stake in self.stakes.items():
                self.ledger.move(self.owner, staker, self.asset, (amount - fee) * stake / total)

    @step(2)
    def start(self, user):
        amount, seconds = self.amount(self.asset), self.random.choice([1, 7, 100, 10**6])
        self.emit()
        if not self.owner.call(self.contract, "start", amount, seconds, value=self.asset.value(amount)):
            return False
        self.rate, self.ends = Fraction(amount, seconds), self.since + seconds
        return True

    @step(3)
    def stake(self, user):
        amount = self.amount(self.staked)
        self.emit()
        user.must(self.contract, "stake", amount, value=self.staked.value(amount))
        self.stakes[user] += amount
        return True

    @step(3)
    def unstake(self, user):
        assert not user.call(self.contract, "unstake", self.stakes[user] + 1, user.wallet), "somebody took another's stake"
        return self.take(user, self.stakes[user] // self.random.choice([1, 1, 3]))

    def take(self, user, amount):
        if not amount:
            return False
        self.emit()
        user.must(self.contract, "unstake", amount, user.wallet)
        self.stakes[user] -= amount
        return True

    @step(2)
    def claim(self, user):
        return user.call(self.contract, "claim", self.random.choice(self.users).address)

    @step(2)
    def wait(self, user):
        self.network.wait(self.random.choice([5, 50, 400_000]))
        return True

    @step()
    def donate_anything(self, user):
        return self.strand(self.assets)

    def leave(self):
        for user in self.users:
            self.take(user, self.stakes[user])
        self.network.wait(10**6)
        self.owner.must(self.contract, "claim", self.owner.address)
        self.withdraw_all()

    def rounding(self, asset):
        return len(self.users) if asset is self.asset else 0

    def tolerance(self, asset):
        """Whenever the stakes change, a unit of the emission and a unit of the fee can slip into the next interval."""
        return 2 * self.releases + 1 if asset is self.asset else 0
