"""Each payee gets its share of all income, whichever shard it arrived on. Nothing stays behind."""

from fractions import Fraction

from primitives.receipts import ReceiptKind
from tests.shard.contracts.kit.walks.driver import PurseWalk, step
from tests.shard.contracts.kit.walks.network import Account
from tests.shard.contracts.kit.world import FIRST_CHAIN


class SplitWalk(PurseWalk):
    """The payees are the users and `payee`. The home shard is 0."""

    shards = 2
    earnings_view = "due"

    def deploy(self):
        self.courier = Account(self.network, "courier")
        self.shares = {party: self.random.choice([1, 3, 70, 2**63]) for party in self.random.sample([*self.users, self.payee], 4)}
        contract = self.network.deploy(self.version, [party.address for party in self.shares], list(self.shares.values()), 0, FIRST_CHAIN)
        self.twins = self.network.twins[contract.at]
        return contract

    def earn(self, asset, amount):
        for party, share in self.shares.items():
            self.ledger.add(party, asset, Fraction(amount * share, sum(self.shares.values())))

    @step(2)
    def income_at_home(self, user):
        self.earn(self.asset, self.donate(self.asset))
        return True

    @step(2)
    def income_on_another_shard(self, user):
        self.earn(self.asset, self.donate(self.asset, shard=1))
        return True

    @step()
    def plain_payment(self, user):
        if not self.asset.is_coins:
            return False
        amount = self.amount(self.coins)
        assert user.pay(self.random.choice(self.twins), amount), "the split rejects a payment"
        self.ledger.add(user, self.coins, -amount)
        self.earn(self.coins, amount)
        return True

    @step(2)
    def send_home(self, user):
        return self.forward(self.asset)

    def forward(self, asset):
        fee = asset.contracts[1].ask("quoteTo", 0) if asset.name == "cross-shard token" else 0
        return self.courier.call(self.twins[1], "sendHome", asset.at, value=fee)

    @step(2)
    def deliver(self, user):
        """Deliver one message. If it is a token's callback, the unused fee becomes income."""
        if not self.network.in_flight:
            return False
        is_callback = self.network.in_flight[0].kind == ReceiptKind.RESULT
        before = self.coins.balance(self.contract)
        self.network.deliver()
        if is_callback:
            self.earn(self.coins, self.coins.balance(self.contract) - before)
        return True

    def leave(self):
        for asset in (self.asset, self.coins):
            self.forward(asset)
            while self.deliver(None):
                pass
        self.withdraw_all()

    def tolerance(self, asset):
        """On each shard, each payee's remainder goes to the payees after it."""
        return len(self.shares) * self.shards
