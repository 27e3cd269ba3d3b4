"""The payees of a walk: an account, a caller on another shard, or a library contract that passes its income on.

A contract counts as paid only with what has reached the accounts behind it. So income that is stuck in a payee fails the walk too.
"""

from itertools import product

from shard.contracts.library import FILES
from tests.shard.contracts.kit.walks.network import Account, Remote
from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN

PERIOD = 100


def connect_twins(courier, dao):
    """Let a DAO's twins accept income. Its home is shard 0."""
    for shard in range(1, len(courier.network.worlds)):
        courier.must(dao, "connect", shard, value=10**16)
    courier.network.deliver_all()


class AccountPayee:
    name, rounding = "an account", 0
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

    rounding = 0
    """The units of its income that may stay in it."""
    caller = None

    def __init__(self, network, asset, token):
        self.network = network
        self.own_token = token if asset.is_coins else asset
        """The token that the contract is deployed for."""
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
        # Coins go first, so that the refund of a token's fee stays behind, and does not count as income.
        courier = Account(self.network, "split's courier")
        for twin, asset in product(self.twins[1:], sorted(assets, key=lambda asset: not asset.is_coins)):
            fee = asset.contracts[1].ask("quoteTo", 0) if asset.name == "cross-shard token" else 0
            courier.call(twin, "sendHome", asset.at, value=fee)
        self.network.deliver_all()
        for twin, heir, asset in product(self.twins, self.heirs, assets):
            heir.call(twin, "withdraw", heir.address, asset.at, heir.wallet)

    def holds(self, asset):
        return sum(heir.holds(asset) for heir in self.heirs)


class LockPayee(ContractPayee):
    name = "a lock"

    def deployment(self):
        return "lock", self.own_token.at, self.heir.address, 0, PERIOD

    def pass_on(self, assets):
        self.network.wait(PERIOD)
        for twin, asset in product(self.twins, assets):
            self.heir.call(twin, "release", asset.at)


class DaoPayee(ContractPayee):
    """A DAO with one member. If its income is a token, that is also its voting token."""

    name = "a DAO"

    def __init__(self, network, asset, token):
        super().__init__(network, asset, token)
        connect_twins(self.courier, self.twins[0])

    def deployment(self):
        self.courier = Account(self.network, "DAO's courier")
        self.own_token.give(self.heir.address, 1)
        return "dao", self.own_token.at, 0, 2, 0, 5_000, 1, 0

    def pass_on(self, assets):
        home = self.twins[0]
        self.own_token.approve(self.heir, self.address)
        self.heir.must(home, "lock", 1)
        for (shard, twin), asset in product(enumerate(self.twins), assets):
            if amount := twin.ask("treasury", asset.at):
                self.grant(shard, asset, amount)
        self.heir.must(home, "unlock", 1, self.heir.address)

    def grant(self, shard, asset, amount):
        home = self.twins[0]
        self.heir.must(home, "propose", self.heir.address, amount, "", asset.at, shard)
        number = home.ask("proposalCount")
        self.heir.must(home, "vote", number, 1, True)
        self.courier.must(home, "execute", number, value=home.ask("executionFee", number))
        self.network.deliver_all()
        self.heir.must(self.twins[shard], "withdraw", self.heir.address, asset.at, self.heir.address)


class VaultPayee(ContractPayee):
    """A vault whose only staker arrives after the income. That staker is also its owner."""

    name, rounding = "a vault", 2

    def deployment(self):
        self.stake = 10**7 * self.own_token.unit
        for shard in range(len(self.network.worlds)):
            self.own_token.give(self.heir.address, self.stake, shard)
        return "vault", self.own_token.at, COINS, self.heir.address, 0, PERIOD

    def pass_on(self, assets):
        staker = self.heir.address
        self.own_token.approve(self.heir, self.address)
        for twin in self.twins:
            self.heir.must(twin, "deposit", self.stake, staker)
            self.network.wait(PERIOD)
            self.heir.must(twin, "redeem", twin.ask("balanceOf", staker), staker, staker)
            for asset in assets:
                self.heir.call(twin, "sweep", asset.at, staker)


PAYEES = (AccountPayee, RemotePayee, SplitPayee, LockPayee, DaoPayee, VaultPayee)
