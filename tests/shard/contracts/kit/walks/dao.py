"""Members get their locked tokens back, and all other funds are treasury, which only a quorum at home can spend. Nothing stays behind."""

from collections import Counter
from dataclasses import dataclass, field
from itertools import product

from tests.shard.contracts.kit.walks.driver import WEALTH, PurseWalk, step
from tests.shard.contracts.kit.walks.network import Account
from tests.shard.contracts.kit.walks.payees import connect_twins
from tests.shard.contracts.kit.world import compiled

VOTING, DELAY = 1_000, 100
EXECUTION = 14 * 86_400
HOME, AWAY = 0, 1


@dataclass
class Proposal:
    number: int
    receiver: object
    asset: object
    amount: int
    shard: int
    expires: int
    votes: Counter = field(default_factory=Counter)


class DaoWalk(PurseWalk):
    """The payee and the users get grants. Before version 3, a DAO has no minimum quorum and can grant only coins."""

    shards = 2

    def deploy(self):
        self.votes = self.random.choice([asset for asset in self.assets if not asset.is_coins])
        self.fee = self.random.choice([0, 7, 10**18])
        self.quorum_min = 10 * self.votes.unit
        self.treasury = Counter()
        self.tickets, self.proposals = {}, []
        minimum = [self.quorum_min] if self.version_number >= 3 else []
        self.has_home = any(each.get("name") == "homeShard" for each in compiled(f"kit/{self.version}")["abi"])
        home = [HOME] if self.has_home else []
        self.courier = Account(self.network, "courier")
        dao = self.network.deploy(self.version, self.votes.at, self.fee, VOTING, DELAY, self.random.choice([0, 2_000]), *minimum, *home)
        self.twins = self.network.twins[dao.at]
        if self.has_home:
            connect_twins(self.courier, dao)
        return dao

    def pay_in(self, user, amount, shard=HOME):
        self.ledger.add(user, self.coins, -amount)
        self.treasury[shard, self.coins] += amount

    def some_shard(self):
        """Return the shard of a payment. A third of the walks stay at home, so that a planted version shows its other faults."""
        return self.random.choice([HOME, AWAY]) if self.version_number >= 3 and self.seed % 3 else HOME

    @step()
    def fill(self, user):
        amount = self.amount(self.coins)
        shard = self.some_shard()
        if self.random.random() < 0.5:
            is_paid = user.pay(self.twins[shard], amount)
            self.pay_in(user, amount * is_paid, shard)
            return is_paid
        user.must(self.twins[shard], "fill", value=amount)
        self.network.deliver_all()
        self.pay_in(user, amount, HOME if self.has_home else shard)
        return True

    @step(2)
    def income(self, user):
        asset = self.random.choice(self.assets)
        shard = self.some_shard()
        self.treasury[shard, asset] += self.donate(asset, shard)
        return True

    @step()
    def send_home(self, user):
        """Forward an asset that can move. The unused part of a token's fee becomes income."""
        asset = self.random.choice([asset for asset in self.assets if self.treasury[AWAY, asset]] or self.assets)
        fee = asset.contracts[AWAY].ask("quoteTo", HOME) if asset.name == "cross-shard token" else 0
        before = self.coins.balance(self.contract)
        if not self.has_home or not self.courier.call(self.twins[AWAY], "sendHome", asset.at, value=fee):
            return False
        self.network.deliver_all()
        self.treasury[HOME, asset] += self.treasury.pop((AWAY, asset))
        self.treasury[AWAY, self.coins] += self.coins.balance(self.contract) - before
        return True

    @step()
    def lock_elsewhere(self, user):
        if self.some_shard() == HOME:
            return False
        self.votes.give(self.courier.address, 1, AWAY)
        self.votes.approve(self.courier, self.contract)
        assert not self.courier.call(self.twins[AWAY], "lock", 1), "a second shard has votes of its own"
        return True

    @step()
    def wait_long(self, user):
        self.network.wait(self.random.choice([EXECUTION // 2, EXECUTION]))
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
        shard = self.some_shard()
        amount = self.treasury[shard, asset] * self.random.choice([1, 2, 4]) // 4 + self.random.choice([0, 0, 0, 1])
        return self.submit(user, asset, amount, shard)

    def submit(self, user, asset, amount, shard):
        if (self.version_number < 3 and not asset.is_coins) or (shard == AWAY and not self.has_home):
            return False
        receiver = self.payee if asset is self.asset else self.random.choice(self.users)
        options = [] if asset.is_coins else [asset.at]
        if shard == AWAY:
            options = [asset.at, AWAY]
        expires = self.network.home.time + VOTING + DELAY + EXECUTION
        user.must(self.contract, "propose", receiver.address, amount, "", *options, value=self.fee)
        self.pay_in(user, self.fee)
        self.proposals.append(Proposal(self.contract.ask("proposalCount"), receiver, asset, amount, shard, expires))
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
        executed = [proposal for proposal in self.proposals[-6:] if self.is_paid_now(user, proposal)]
        for proposal in executed:
            assert proposal.votes[True] > proposal.votes[False], "a proposal was paid without a majority, or twice"
            assert proposal.votes[True] >= self.quorum_min, "a tiny stake has spent the treasury"
            assert proposal.amount <= self.treasury[proposal.shard, proposal.asset], "a grant has used locked tokens or other grants"
            proposal.votes.clear()
            self.treasury[proposal.shard, proposal.asset] -= proposal.amount
            self.ledger.add(proposal.receiver, proposal.asset, proposal.amount)
        return bool(executed)

    @step(2)
    def decide(self, user):
        """Take a proposal from start to end, which single steps rarely do."""
        return self.propose(user) and self.vote(user) and self.execute(user)

    def is_paid_now(self, user, proposal):
        """Execute a proposal, and return whether it was paid."""
        twin = self.twins[proposal.shard]
        before = twin.ask("owed", proposal.receiver.address, proposal.asset.at)
        is_old = self.network.home.time >= proposal.expires
        if proposal.shard == HOME:
            is_paid = user.call(self.contract, "execute", proposal.number)
        else:
            self.courier.call(self.contract, "execute", proposal.number, value=self.contract.ask("executionFee", proposal.number))
            self.network.deliver_all()
            is_paid = twin.ask("owed", proposal.receiver.address, proposal.asset.at) > before
        assert not (is_paid and is_old), "an old proposal was paid"
        return is_paid

    def leave(self):
        """Let a large holder grant the whole treasury, and then unlock all tickets."""
        founder = self.users[0]
        self.execute(founder)
        self.proposals.clear()
        self.treasury[HOME, self.asset] += self.donate(self.asset)
        self.lock(founder, WEALTH * self.votes.unit // 2)
        # The fees of all proposals go to the coins at home, so those come last.
        for shard, asset in product((AWAY, HOME), sorted(self.assets, key=lambda asset: asset.is_coins)):
            amount = self.contract.ask("treasury") + self.fee if (shard, asset) == (HOME, self.coins) else self.treasury[shard, asset]
            if amount and self.submit(founder, asset, amount, shard):
                assert self.cast(max(self.tickets), True), "the founder cannot vote"
        self.execute(founder)
        for ticket, (owner, _) in self.tickets.items():
            owner.must(self.contract, "unlock", ticket, owner.wallet)
        self.withdraw_all()
