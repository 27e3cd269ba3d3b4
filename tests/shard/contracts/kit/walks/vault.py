"""Nobody's shares lose value except through a bad loan, whose loss shows immediately, and all income reaches a lender or the owner.

Donations can arrive while there are no lenders. So the walk ends with a last lender, after whom two units may stay behind.
"""

from tests.shard.contracts.kit.walks.assets import TOKENS, UNLIMITED
from tests.shard.contracts.kit.walks.driver import WEALTH, Walk, step
from tests.shard.contracts.kit.walks.payees import AccountPayee, DaoPayee, RemotePayee

ONE = 10**18
MANY_SHARES = 10**40
VIRTUAL_SHARES = 10**6


class VaultWalk(Walk):
    """The payee is the owner. A library contract cannot set a price, so its vault does not lend."""

    asset_kinds = TOKENS
    payee_kinds = (AccountPayee, RemotePayee, DaoPayee)

    @classmethod
    def goals(cls):
        return super().goals() - {"paying a DAO"} | {"a donation to an empty vault", "a bad loan"}

    def deploy(self):
        self.collateral = self.random.choice([self.coins, self.token])
        self.spread = self.random.choice([1, 1_000, 86_400])
        self.price = 0
        self.share_value, self.supply, self.has_bad_loan = 0, 0, False
        rate_bp = self.random.choice([0, 500, 10_000])
        vault = self.network.deploy(self.version, self.asset.at, self.collateral.at, self.payee.address, rate_bp, self.spread)
        self.set_price(vault, self.random.choice([1, 20]) * self.asset.unit * ONE // self.collateral.unit)
        return vault

    def set_price(self, vault, price):
        if self.payee.caller:
            self.payee.caller.must(vault, "setPrice", price)
            self.price = price
        return self.price > 0

    def worth(self, user):
        return self.contract.ask("pledged", user.address) * self.price // ONE

    def debt(self, user):
        return self.contract.ask("debtOf", user.address)

    @step(3)
    def deposit(self, user, amount=0):
        amount = amount or self.amount(self.asset)
        self.misdirect(user, self.contract, self.asset, lambda to: ("deposit", amount, to))
        shares, rounding = self.contract.ask("previewDeposit", amount), self.contract.ask("previewMint", 1) + 1
        if not user.call(self.contract, "deposit", amount, user.address):
            return False
        self.check_entry()
        assert self.contract.ask("previewRedeem", shares) >= amount - rounding or self.has_bad_loan, "a deposit lost value"
        self.ledger.add(user, self.asset, -amount)
        return True

    @step()
    def mint(self, user):
        shares = self.contract.ask("previewDeposit", self.amount(self.asset)) + 1
        amount = self.contract.ask("previewMint", shares)
        if not user.call(self.contract, "mint", shares, user.address):
            assert self.has_bad_loan, "the vault rejects a deposit without a bad loan"
            return False
        self.check_entry()
        self.ledger.add(user, self.asset, -amount)
        return True

    def check_entry(self):
        """Assert that no loan is clearly bad, beyond rounding and the width of a bucket. The first version marks no loan down."""
        is_marked_down = any((self.debt(user) - 2) * 105 > (self.worth(user) + 2) * 101 for user in self.users)
        assert not is_marked_down or self.version_number == 1, "a deposit shares in the recovery of a bad loan"

    @step()
    def withdraw(self, user):
        self.misdirect(user, self.contract, self.asset, lambda to: ("withdraw", 1, to, user.address))
        amount = self.contract.ask("maxWithdraw", user.address) // self.random.choice([1, 2])
        user.must(self.contract, "withdraw", amount, user.wallet, user.address)
        self.ledger.add(user, self.asset, amount)
        return amount > 0

    @step(2)
    def redeem(self, user):
        victim = self.random.choice([each for each in self.users if each is not user])
        assert not user.call(self.contract, "redeem", 1, user.wallet, victim.address), "somebody redeemed another's shares"
        return self.cash_out(user, user, self.contract.ask("maxRedeem", user.address) // self.random.choice([1, 1, 2]))

    def cash_out(self, party, caller, shares):
        amount = self.contract.ask("previewRedeem", shares)
        part = shares * self.contract.ask("totalAssets") // (self.contract.ask("totalSupply") + VIRTUAL_SHARES)
        assert amount >= part, "a lender got less than its part"
        self.ledger.add(party, self.asset, amount)
        caller.must(self.contract, "redeem", shares, caller.wallet, caller.address)
        return shares > 0

    @step(2)
    def transfer_its_asset(self, user):
        self.donate(self.asset)
        self.covered["a donation to an empty vault"] += self.contract.ask("totalSupply") == 0
        return user.call(self.contract, "accrue") if self.random.random() < 0.5 else True

    @step()
    def donate_something_else(self, user):
        if self.version_number == 1:
            return self.strand([self.token, self.coins])
        asset = self.random.choice([self.token, self.coins])
        self.ledger.add(self.payee, asset, self.donate(asset))
        return True

    @step()
    def sweep(self, user):
        return self.pay_owner("sweep", self.random.choice(self.assets))

    @step(4)
    def borrow(self, user):
        """Pledge more collateral, and borrow nearly as much as it allows."""
        pledge = self.amount(self.collateral)
        user.must(self.contract, "pledge", pledge, value=self.collateral.value(pledge))
        amount = min(self.worth(user) * 69 // 100 - self.debt(user), self.contract.ask("totalAssets") // self.random.choice([1, 2, 5]))
        if amount <= 0 or not user.call(self.contract, "borrow", amount, user.wallet):
            return False
        self.ledger.add(user, self.asset, amount)
        return True

    @step()
    def repay(self, user):
        return self.pay_debt(user, self.random.choice(self.users), self.random.choice([UNLIMITED, self.amount(self.asset)]))

    def pay_debt(self, user, borrower, most):
        amount = min(most, self.debt(borrower))
        if amount:
            user.must(self.contract, "repay", borrower.address, most)
            self.ledger.add(user, self.asset, -amount)
        return amount > 0

    @step(2)
    def release(self, user):
        """Try to release all collateral, or all that the debt does not need."""
        needed = self.debt(user) * ONE * 100 // (69 * self.price) if self.price else 0
        amount = self.contract.ask("pledged", user.address) - self.random.choice([0, needed, needed])
        self.misdirect(user, self.contract, self.collateral, lambda to: ("release", 1, to))
        return amount > 0 and user.call(self.contract, "release", amount, user.wallet)

    @step(2)
    def liquidate(self, user):
        borrower = max(self.users, key=lambda each: self.debt(each) / (self.worth(each) + 1))
        is_due = self.debt(borrower) * 100 > self.worth(borrower) * 80
        cash, pledged = self.asset.balance(self.contract), self.contract.ask("pledged", borrower.address)
        if not user.call(
            self.contract, "liquidate", borrower.address, self.random.choice([UNLIMITED, self.amount(self.asset)]), user.wallet
        ):
            return False
        paid, seized = self.asset.balance(self.contract) - cash, pledged - self.contract.ask("pledged", borrower.address)
        assert is_due, "a covered loan was liquidated"
        assert seized * self.price * 100 <= paid * 105 * ONE, "a liquidator got more than its bonus"
        self.ledger.add(user, self.asset, -paid)
        self.ledger.move(borrower, user, self.collateral, seized)
        return True

    @step(2)
    def move_price(self, user):
        return self.set_price(self.contract, self.price * self.random.choice([30, 60, 85, 200]) // 100 + 1)

    @step(2)
    def wait(self, user):
        self.network.wait(self.random.choice([60, 86_400, 30 * 86_400]))
        return True

    def check(self):
        loans = [(self.debt(user), self.worth(user)) for user in self.users]
        recoverable = self.asset.balance(self.contract) + sum(min(loan) for loan in loans)
        assert self.contract.ask("totalAssets") <= recoverable + len(loans), "the first lender to leave can push a loss onto the others"
        has_bad_loan = any(debt * 105 > worth * 100 for debt, worth in loans)
        share_value, supply = self.contract.ask("convertToAssets", MANY_SHARES), self.contract.ask("totalSupply")
        loss = (self.share_value - share_value) * min(supply, self.supply) // MANY_SHARES
        assert loss <= 2 or has_bad_loan or self.has_bad_loan, f"the shares lost {loss} units without a bad loan"
        self.share_value, self.supply, self.has_bad_loan = share_value, supply, has_bad_loan
        self.covered["a bad loan"] += has_bad_loan

    def leave(self):
        for user in self.users:
            self.pay_debt(user, user, UNLIMITED)
            user.must(self.contract, "release", self.contract.ask("pledged", user.address), user.wallet)
        self.redeem_all()
        self.deposit(self.users[0], WEALTH * self.asset.unit // 2)
        self.redeem_all()
        for asset in self.assets:
            self.pay_owner("sweep", asset)

    def redeem_all(self):
        self.users[0].must(self.contract, "accrue")
        stake = self.contract.ask("convertToAssets", self.contract.ask("totalSupply"))
        self.network.wait(self.spread)
        if stake >= self.asset.unit:
            assert self.contract.ask("totalAssets") == self.asset.balance(self.contract), "a donation has not vested"
        holders = [(user, user) for user in self.users] + ([(self.payee, self.payee.caller)] if self.payee.caller else [])
        for party, caller in holders:
            self.cash_out(party, caller, self.contract.ask("balanceOf", caller.address))

    def rounding(self, asset):
        return 2 if asset is self.asset else 0
