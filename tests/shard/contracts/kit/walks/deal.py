"""A provider earns the price for each proof, and loses its collateral after three missed ones. Nothing is lost to rounding."""

from dataclasses import dataclass, field

from shardnet.apps.scenarios.trees import Tree, drawn_leaf
from tests.shard.contracts.kit.walks.driver import PurseWalk, step
from tests.shard.contracts.kit.walks.network import Caller
from tests.shard.contracts.kit.walks.payees import AccountPayee, RemotePayee
from tests.shard.contracts.kit.world import header_of

TREE = Tree([b"leaf %d" % i for i in range(5)])
MISSED_MAX = 3


@dataclass
class Deal:
    number: int
    client: Caller
    price: int
    collateral: int
    period_blocks: int
    periods: int
    began: int = 0
    proven: set[int] = field(default_factory=set)


class DealWalk(PurseWalk):
    """The payee is the provider. It must call `accept`, which no library contract can do."""

    asset_kinds = ("coins",)
    payee_kinds = (AccountPayee, RemotePayee)

    def deploy(self):
        self.offered, self.running = [], []
        return self.network.deploy(self.version)

    def period(self, deal):
        """Return the period of the next block."""
        return (self.network.home.shard.height - deal.began) // deal.period_blocks

    @step(2)
    def offer(self, user):
        collateral = self.random.choice([0, self.amount(self.coins), self.amount(self.coins)])
        terms = self.amount(self.coins), collateral, self.random.randint(2, 5), self.random.randint(1, 5)
        deal = Deal(self.contract.ask("dealCount") + 1, user, *terms)
        user.must(self.contract, "offer", self.payee.address, TREE.root, len(TREE.leaves), *terms, value=deal.price * deal.periods)
        self.offered.append(deal)
        return True

    @step(2)
    def accept(self, user):
        if not self.offered:
            return False
        deal = self.offered.pop()
        self.payee.caller.must(self.contract, "accept", deal.number, value=deal.collateral)
        deal.began = self.network.home.shard.height
        self.running.append(deal)
        return True

    @step()
    def take_back(self, user):
        """Try to take back any deal, also one that runs or has ended."""
        number = self.random.randint(0, self.contract.ask("dealCount"))
        if not user.call(self.contract, "takeBack", number):
            return False
        [deal] = [deal for deal in self.offered if deal.number == number and deal.client is user]
        self.offered.remove(deal)
        return True

    @step(5)
    def prove(self, user):
        if not self.running:
            return False
        deal = self.running[-1]
        period = self.period(deal)
        header = header_of(deal.began + 1 + period * deal.period_blocks)
        leaf = drawn_leaf(header, len(TREE.leaves))
        if not user.call(self.contract, "prove", deal.number, header, TREE.leaves[leaf], TREE.path(leaf)):
            return False
        assert period < deal.periods, "a proof was paid after the last period"
        assert period not in deal.proven, "a period was paid twice"
        deal.proven.add(period)
        self.ledger.move(deal.client, self.payee, self.coins, deal.price)
        return True

    @step(2)
    def settle(self, user):
        return bool(self.running) and self.end(user, self.random.choice(self.running))

    def end(self, user, deal):
        missed = len(set(range(min(deal.periods, self.period(deal)))) - deal.proven)
        if not user.call(self.contract, "settle", deal.number):
            return False
        if missed >= MISSED_MAX:
            self.ledger.move(self.payee, deal.client, self.coins, deal.collateral)
            self.covered["lost collateral"] += deal.collateral > 0
        self.running.remove(deal)
        return True

    @step()
    def donate_anything(self, user):
        return self.strand(self.assets)

    @classmethod
    def goals(cls):
        return super().goals() | {"lost collateral"}

    def leave(self):
        for deal in self.offered:
            deal.client.must(self.contract, "takeBack", deal.number)
        for deal in list(self.running):
            while self.period(deal) < deal.periods:
                self.network.home.shard.finish(self.network.home.shard.begin())
            assert self.end(deal.client, deal), "a finished deal cannot be settled"
        self.withdraw_all()
