"""Fast balance and nonce updates for simple transactions. Each update writes the account only once."""

from __future__ import annotations

from shard.engine.state.account import EMPTY_ACCOUNT, Account
from shard.engine.state.accounts import Accounts


class FastAccounts(Accounts):
    """`Accounts` with shortcuts that skip the undo log for a transaction's fee payments and plain transfers."""

    def charge(self, sender: bytes, payer: Account, amount: int) -> None:
        """Debit `amount` wei from `sender`, whose current account is `payer`, and increment its nonce. This bypasses the undo log."""
        if sender not in self.before:
            self.before[sender] = payer
        self._accounts[sender] = Account(payer.nonce + 1, payer.balance - amount, payer.storage_root, payer.code_hash)

    def begin_call(self, sender: bytes, payer: Account, amount: int, *warm: bytes) -> None:
        """Debit `amount` wei for gas from `sender` (current account: `payer`), increment its nonce, and mark the `warm` addresses warm."""
        self._undo.append(("account", sender, payer))
        self.charge(sender, payer, amount)
        self.warm_addresses.update(warm)

    def credit(self, address: bytes, amount: int) -> None:
        """Add `amount` wei to an account, bypassing the undo log. Call it only once the transaction can no longer revert."""
        old = self._accounts[address] if address in self._accounts else self.get(address)
        if address not in self.before:
            self.before[address] = old
        account = old or EMPTY_ACCOUNT
        balance = account.balance + amount
        assert balance < 2**256, "balance out of range"
        self._accounts[address] = Account(account.nonce, balance, account.storage_root, account.code_hash)
