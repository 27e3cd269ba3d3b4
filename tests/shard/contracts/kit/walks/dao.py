"""Members get their locked tokens back, and all other funds are treasury, which only a quorum can spend. Nothing stays behind."""

from collections import Counter
from dataclasses import dataclass, field

from tests.shard.contracts.kit.walks.driver import WEALTH, PurseWalk, step

VOTING, DELAY = 1_000, 100


@dataclass
class Proposal:
    number: int
    receiver: object
    asset: object
    amount: int
    votes: Counter = field(default_factory=Counter)


class DaoWalk(PurseWalk):
    """The payee and the users get grants. Before version 3, a DAO has no minimum quorum and can grant only coins."""

    def deploy(self):
        self.votes = self.random.choice([asset for asset in self.assets if not asset.is_coins])
        self.fee = self.random.choice([0, 7, 10**18])
        self.quorum_min = 10 * self.votes.unit
        self.treasury = Counter()
        self.tickets, self.proposals = {}, []
        minimum = [self.quorum_min] if self.version_number >= 3 else []
        return self.network.deploy(self.version, self.votes.at, self.fee, VOTING, DELAY, self.random.choice([0, 2_000]), *minimum)

    def pay_in(self, user, amount):
        self.ledger.add(user, self.coins, -amount)
        self.treasury[self.coins] += amount

    @step()
    def fill(self, user):
        amount = self.amount(self.coins)
        is_paid = user.call(self.contract, "fill", value=amount) if self.random.random() < 0.5 else user.pay(self.contract, amount)
        self.pay_in(user, amount * is_paid)
        return is_paid

    @step(2)
    def income(self, user):
        asset = self.random.choice(self.assets)
        self.treasury[asset] += self.donate(asset)
        return True

    @step(3)
    def lock(self, user, amount=0):
        amount = amount or self.amount(self.votes)
        user.must(self.contract, "lock", amount)
        self.tickets[self.contract.ask("ticketCount")] = user, amount
        return True

    @step()
    def unlock(self, user):
        """Try to unlock any ticket, also somebody else's."""
        ticket = self.random.choice(list(self.tickets) or [1])
        if not user.call(self.contract, "unlock", ticket, user.wallet):
            return False
        del self.tickets[ticket]
        return True

    @step(3)
    def propose(self, user):
        """Propose a part of the treasury, all of it, or more."""
        asset = self.random.choice(self.assets)
        amount = self.treasury[asset] * self.random.choice([1, 2, 4]) // 4 + self.random.choice([0, 0, 0, 1])
        return self.submit(user, asset, amount)

    def submit(self, user, asset, amount):
        if self.version_number < 3 and not asset.is_coins:
            return False
        receiver = self.payee if asset is self.asset else self.random.choice(self.users)
        user.must(self.contract, "propose", receiver.address, amount, "", *([] if asset.is_coins else [asset.at]), value=self.fee)
        self.pay_in(user, self.fee)
        self.proposals.append(Proposal(self.contract.ask("proposalCount"), receiver, asset, amount))
        return True

    @step(4)
    def vote(self, user):
        """Vote on the newest proposal with up to three tickets."""
        tickets = self.random.sample(list(self.tickets), min(3, len(self.tickets))) if self.proposals else []
        return sum(self.cast(ticket, self.random.random() < 0.8) for ticket in tickets) > 0

    def cast(self, ticket, is_in_favour):
        owner, amount = self.tickets[ticket]
        if not owner.call(self.contract, "vote", self.proposals[-1].number, ticket, is_in_favour):
            return False
        self.proposals[-1].votes[is_in_favour] += amount
        return True

    @step(2)
    def execute(self, user):
        """Let all votes end, and try to execute the latest proposals, also those that have been paid."""
        self.network.wait(VOTING + DELAY)
        executed = [proposal for proposal in self.proposals[-4:] if user.call(self.contract, "execute", proposal.number)]
        for proposal in executed:
            assert proposal.votes[True] > proposal.votes[False], "a proposal was paid without a majority, or twice"
            assert proposal.votes[True] >= self.quorum_min, "a tiny stake has spent the treasury"
            assert proposal.amount <= self.treasury[proposal.asset], "a grant has used locked tokens or other grants"
            proposal.votes.clear()
            self.treasury[proposal.asset] -= proposal.amount
            self.ledger.add(proposal.receiver, proposal.asset, proposal.amount)
        return bool(executed)

    def leave(self):
        """Let a large holder grant the whole treasury, and then unlock all tickets."""
        founder = self.users[0]
        self.execute(founder)
        self.proposals.clear()
        self.lock(founder, WEALTH * self.votes.unit // 2)
        for asset in sorted(self.assets, key=lambda asset: asset.is_coins):
            amount = self.contract.ask("treasury") + self.fee if asset.is_coins else self.treasury[asset]
            if self.submit(founder, asset, amount):
                assert self.cast(max(self.tickets), True), "the founder cannot vote"
        self.execute(founder)
        for ticket, (owner, _) in self.tickets.items():
            owner.must(self.contract, "unlock", ticket, owner.wallet)
        self.withdraw_all()
