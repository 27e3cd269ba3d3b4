"""Each backer pays its share of the milestones that it and a majority have approved, and gets the rest back. Nothing stays behind."""

from collections import Counter, defaultdict
from fractions import Fraction

from tests.shard.contracts.kit.walks.driver import PurseWalk, step

OPEN, REVIEW, PATIENCE = 1_000, 1_000, 5_000


class FundWalk(PurseWalk):
    """The payee is the creator."""

    def deploy(self):
        self.parts = [self.random.randint(1, 100) for _ in range(self.random.randint(1, 5))]
        self.pledges = Counter()
        self.approvers = defaultdict(set)
        goal = self.random.choice([1, 1, 1, 300 * self.asset.unit])
        review = [REVIEW] if self.version_number >= 3 else []
        return self.network.deploy(self.version, self.payee.address, self.asset.at, goal, OPEN, PATIENCE, self.parts, *review)

    @step(5)
    def pledge(self, user):
        amount = self.amount(self.asset)
        if not user.call(self.contract, "pledge", amount, value=self.asset.value(amount)):
            return False
        self.pledges[user] += amount
        return True

    @step()
    def cancel_pledge(self, user):
        if self.version_number < 3 or not user.call(self.contract, "leave"):
            return False
        del self.pledges[user]
        return True

    @step(6)
    def approve(self, user):
        """Let one user approve, or all of them."""
        return sum(map(self.vote, self.random.choice([[user], self.users]))) > 0

    @step()
    def approve_late(self, user):
        """Approve a milestone that already has its majority."""
        passed = self.contract.ask("milestone")
        return passed > 0 and sum(self.vote(each, self.random.randrange(passed)) for each in self.users) > 0

    def vote(self, user, milestone=None):
        current = self.contract.ask("milestone")
        milestone = current if milestone is None else milestone
        before = self.contract.ask("left")
        if not user.call(self.contract, "approve", milestone):
            return False
        self.approvers[milestone].add(user)
        payers = [user] if milestone < current else []
        if self.contract.ask("milestone") > current:
            payers = self.approvers[milestone]
            assert 2 * sum(self.pledges[each] for each in payers) > self.pledges.total(), "a minority released a milestone"
        shares = {backer: Fraction(self.pledges[backer] * self.parts[milestone], sum(self.parts)) for backer in payers}
        released = before - self.contract.ask("left")
        assert released <= sum(shares.values()) + len(self.users), "a majority released the share of a backer who had not approved"
        for backer, share in shares.items():
            self.ledger.move(backer, self.payee, self.asset, share)
        return True

    @step(2)
    def refund(self, user):
        return user.call(self.contract, "refund", self.random.choice(self.users).address)

    @step(4)
    def wait(self, user):
        """Let a period pass, but usually not before two backers have pledged."""
        if len(self.pledges) < 2 and self.random.random() < 0.9:
            return False
        self.network.wait(self.random.choice([OPEN, OPEN + REVIEW]))
        return True

    @step()
    def donate_anything(self, user):
        return self.strand(self.assets)

    def leave(self):
        self.network.wait(OPEN + REVIEW + PATIENCE)
        for user in self.users:
            self.users[0].call(self.contract, "refund", user.address)
        self.withdraw_all()

    def tolerance(self, asset):
        """Each backer's share of each milestone is rounded."""
        return len(self.parts) * len(self.users) if asset is self.asset else 0
