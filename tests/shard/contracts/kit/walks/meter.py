"""A provider gets what its users signed for, up to their deposits, and the users get the rest back. Nothing is lost to rounding."""

from collections import Counter

from tests.shard.contracts.kit.walks.driver import PurseWalk, step
from tests.shard.engine.support import key

NOTICE = 5


class MeterWalk(PurseWalk):
    """Balances are kept by user and provider. The remote user cannot sign, so it can only get its deposits back."""

    def deploy(self):
        self.deposited, self.used, self.periods = Counter(), Counter(), Counter()
        self.vouchers = []
        return self.network.deploy(self.version, NOTICE)

    def provider(self):
        return self.random.choice([self.payee, self.payee, self.users[-1]])

    @step(3)
    def deposit(self, payer):
        return self.prepay(payer, self.random.choice(self.users), self.provider())

    def prepay(self, payer, user, provider):
        amount = self.amount(self.asset)
        payer.must(self.contract, "deposit", user.address, provider.address, self.asset.at, amount, value=self.asset.value(amount))
        self.ledger.move(payer, user, self.asset, amount)
        self.deposited[user, provider] += amount
        return True

    @step(4)
    def redeem(self, caller):
        """Sign a voucher, and redeem either that or an older one, which may be void."""
        account = user, provider = self.random.choice(self.users[:-1]), self.provider()
        total = self.used[account] + self.amount(self.asset)
        digest = self.contract.ask("digest", user.address, provider.address, self.asset.at, total)
        signature = key(user.number).sign_recoverable(digest, hasher=None)
        self.vouchers.append((account, self.periods[account], total, signature[:64] + bytes([27 + signature[64]])))
        return self.present(caller, *self.random.choice([self.vouchers[-1], self.random.choice(self.vouchers)]))

    def present(self, caller, account, period, total, signature):
        due = max(0, min(total, self.deposited[account]) - self.used[account]) if period == self.periods[account] else 0
        self.used[account] += due
        self.ledger.move(*account, self.asset, due)
        return caller.call(self.contract, "redeem", *(party.address for party in account), self.asset.at, total, signature)

    @step(2)
    def close(self, user):
        return user.call(self.contract, "close", self.provider().address, self.asset.at)

    @step(2)
    def take_back(self, user):
        """Take a balance back. If there are vouchers for it, deposit again and try to redeem them."""
        account = user, provider = user, self.provider()
        if not user.call(self.contract, "takeBack", provider.address, self.asset.at, user.wallet):
            return False
        self.deposited[account] = 0
        self.used[account] = 0
        self.periods[account] += 1
        if void := [voucher for voucher in self.vouchers if voucher[0] == account]:
            self.prepay(user, *account)
            self.present(user, *void[-1])
        return True

    @step()
    def donate_anything(self, user):
        return self.strand(self.assets)

    def leave(self):
        for user, provider in self.deposited:
            user.call(self.contract, "close", provider.address, self.asset.at)
        self.network.wait(NOTICE)
        for user, provider in self.deposited:
            user.call(self.contract, "takeBack", provider.address, self.asset.at, user.wallet)
        self.withdraw_all()
