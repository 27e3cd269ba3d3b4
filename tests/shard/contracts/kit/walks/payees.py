"""The payees of a walk: an account, a caller on another shard, or a library contract that passes its income on.

A contract counts as paid only with what has reached the accounts behind it. So income that is stuck in a payee fails the walk too.
"""

from itertools import product

from shard.contracts.library import FILES
from tests.shard.contracts.kit.walks.assets import ASSETS, TOKENS
from tests.shard.contracts.kit.walks.network import Account, Remote
from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN

PERIOD = 100


class AccountPayee:
    name, accepts, rounding = "an account", ASSETS, 0
    kind = Account

    def __init__(self, network, asset, token):
        self.caller = self.kind(network, "payee")
        self.address = self.caller.address

    def withdraw(self, contract, asset):
        return self.caller.withdraw(contract, asset)

    def pass_on(self, assets):
        pass

    def holds(self, asset):
        return self.caller.holds(asset)


class RemotePayee(AccountPayee):
    name, kind = "a remote caller", Remote


class ContractPayee:
    """A library contract on every shard, whose income belongs to `heir`. It cannot call, so a stranger withdraws for it."""

    accepts = ASSETS
    rounding = 0
    """The units of its income that may stay in it."""
    caller = None

    def __init__(self, network, asset, token):
        self.network, self.asset, self.token = network, asset, token
        self.heir = Account(network, "heir")
        name, *arguments = self.deployment()
        self.address = network.deploy(FILES[name], *arguments, label=f"payee {name}").at
        self.twins = network.twins[self.address]

    def deployment(self):
        """Return the contract's name and the arguments of its constructor."""
        raise NotImplementedError

    def pass_on(self, assets):
        """Pay all its income to the accounts behind it."""
        raise NotImplementedError

    def withdraw(self, contract, asset):
        return self.heir.call(contract, "withdraw", self.address, asset.at, self.address)

    def holds(self, asset):
        return self.heir.holds(asset)


class SplitPayee(ContractPayee):
    name = "a split"

    def deployment(self):
        self.heirs = [self.heir, Remote(self.network, "remote heir")]
        return "split", [heir.address for heir in self.heirs], [2, 1], 0, FIRST_CHAIN

    def pass_on(self, assets):
        for twin, heir, asset in product(self.twins, self.heirs, assets):
            heir.call(twin, "withdraw", heir.address, asset.at, heir.wallet)

    def holds(self, asset):
        return sum(heir.holds(asset) for heir in self.heirs)


class LockPayee(ContractPayee):
    name, accepts = "a lock", TOKENS

    def deployment(self):
        return "lock", self.asset.at, self.heir.address, 0, PERIOD

    def pass_on(self, assets):
        self.network.wait(PERIOD)
        for twin in self.twins:
            self.heir.call(twin, "release")


class DaoPayee(ContractPayee):
    """A DAO with one member. If its income is a token, that is also its voting token."""

    name = "a DAO"

    def deployment(self):
        self.votes = self.token if self.asset.is_coins else self.asset
        for shard in range(len(self.network.worlds)):
            self.votes.give(self.heir.address, 1, shard)
        return "dao", self.votes.at, 0, 2, 0, 5_000, 1

    def pass_on(self, assets):
        self.votes.approve(self.heir, self.address)
        for twin in self.twins:
            self.heir.must(twin, "lock", 1)
            for asset in assets:
                if amount := twin.ask("treasury", asset.at):
                    self.grant(twin, asset, amount)
            self.heir.must(twin, "unlock", 1, self.heir.address)

    def grant(self, dao, asset, amount):
        self.heir.must(dao, "propose", self.heir.address, amount, "", asset.at)
        number = dao.ask("proposalCount")
        self.heir.must(dao, "vote", number, 1, True)
        self.heir.must(dao, "execute", number)
        self.heir.must(dao, "withdraw", self.heir.address, asset.at, self.heir.address)


class VaultPayee(ContractPayee):
    """A vault whose only staker arrives after the income."""

    name, accepts, rounding = "a vault", TOKENS, 2

    def deployment(self):
        self.stake = 10**7 * self.asset.unit
        for shard in range(len(self.network.worlds)):
            self.asset.give(self.heir.address, self.stake, shard)
        return "vault", self.asset.at, COINS, self.heir.address, 0, PERIOD

    def pass_on(self, assets):
        staker = self.heir.address
        self.asset.approve(self.heir, self.address)
        for twin in self.twins:
            self.heir.must(twin, "deposit", self.stake, staker)
            self.network.wait(PERIOD)
            self.heir.must(twin, "redeem", twin.ask("balanceOf", staker), staker, staker)


PAYEES = (AccountPayee, RemotePayee, SplitPayee, LockPayee, DaoPayee, VaultPayee)
