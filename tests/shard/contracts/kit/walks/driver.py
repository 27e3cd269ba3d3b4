"""The parts that all walks share: choosing steps, checking the end, reporting a failure and counting what was covered."""

from collections import Counter
from itertools import product
from random import Random

from tests.shard.contracts.kit.walks.assets import ASSETS, TOKENS, create_asset
from tests.shard.contracts.kit.walks.ledger import Ledger
from tests.shard.contracts.kit.walks.network import Account, Network, Remote
from tests.shard.contracts.kit.walks.payees import PAYEES

WEALTH = 10**8
"""The whole tokens with which each user starts."""


class WalkFailed(AssertionError):
    """A contract broke a rule. The first line says which, and the others list the calls."""


def step(weight=1):
    """Mark a method as a kind of step. It gets a random user, and returns whether it had an effect."""

    def mark(method):
        method.weight = weight
        return method

    return mark


class Walk:
    """One random walk. A subclass defines `deploy`, its steps and `leave`.

    The seed selects the kind of `payee`, who gets the contract's income, and of `asset`, in which it is paid. `token` is a second ERC-20.
    """

    shards = 1
    asset_kinds = ASSETS
    payee_kinds = PAYEES

    def __init__(self, version, seed):
        self.version, self.seed = version, seed
        self.version_number = int(version.partition("-")[0].partition("_v")[2] or 1)
        self.is_careless = seed % 5 < 2
        """Whether users first specify receivers that would lose a payment. If all did, that fault would hide a planted version's others."""
        self.random = Random(seed)
        self.network = Network(self.shards)
        self.covered = Counter()
        self.stranded = Counter()
        """By asset: the donations that the contract never promised to accept, and that must stay in it."""

    def deploy(self):
        """Deploy `self.version`, and return the contract."""
        raise NotImplementedError

    def leave(self):
        """Let everybody take out whatever is theirs."""
        raise NotImplementedError

    def check(self):
        """Assert what must hold after every step."""

    def rounding(self, asset):
        """Return the units that may stay in the contract, apart from stranded donations."""
        return 0

    def tolerance(self, asset):
        """Return the units by which a party's gain may differ from the ledger."""
        return 0

    def amount(self, asset):
        """Return a few units, an odd amount of any size, or up to 500 whole tokens."""
        most = self.random.choice([2000, 10 ** self.random.randint(1, len(str(asset.unit)) + 2)])
        return self.random.choice([self.random.randint(1, most), self.random.randint(1, 500) * asset.unit])

    def donate(self, asset, shard=0):
        """Transfer an asset straight to the contract, and return the amount."""
        amount = self.amount(asset)
        asset.give(self.contract.at, amount, shard)
        return amount

    def misdirect(self, caller, contract, asset, call):
        """Try to pay the contract itself, and to pay coins to the caller's alias. `call(to)` returns a method and its arguments."""
        if not self.is_careless:
            return
        if asset.is_coins and isinstance(caller, Remote):
            assert not caller.call(contract, *call(caller.address)), "the contract paid coins to the caller's alias"
        assert not caller.call(contract, *call(contract.at)), "the contract paid itself"

    def strand(self, assets):
        """Donate one of the assets for which the contract has no use."""
        asset = self.random.choice(assets)
        self.stranded[asset] += self.donate(asset)
        return True

    @classmethod
    def steps(cls):
        return {name: member.weight for name in dir(cls) if hasattr(member := getattr(cls, name), "weight")}

    @classmethod
    def goals(cls):
        """Return everything that must succeed at least once over the seeds."""
        payees = [f"paying {kind.name}" for kind in cls.payee_kinds]
        return {*cls.steps(), *cls.asset_kinds, *payees, "a step from another shard"}

    def run(self, length):
        """Take `length` steps, leave and check the end. Return what was covered."""
        try:
            self._set_up()
            for name in self.random.choices(list(self.steps()), list(self.steps().values()), k=length):
                self._take(name)
            self.network.log.append("everybody leaves")
            self.leave()
            self._check_end()
        except Exception as error:
            replay = f"python -m {__package__} {self.version} --first-seed {self.seed} --seeds 1 --steps {length}"
            lines = [f"{self.version}, seed {self.seed}: {error}".partition("\n")[0], f"Replay it with: {replay}", *self.network.log]
            raise WalkFailed("\n".join(lines)) from error
        return self.covered

    def _set_up(self):
        lap, place = divmod(self.seed, len(self.payee_kinds))
        payee_kind = self.payee_kinds[place]
        self.asset = create_asset(self.network, self.asset_kinds[(lap + place) % len(self.asset_kinds)])
        self.token = create_asset(self.network, self.random.choice([kind for kind in TOKENS if kind != self.asset.name]))
        self.coins = self.asset if self.asset.is_coins else create_asset(self.network, "coins")
        self.assets = list(dict.fromkeys([self.asset, self.token, self.coins]))
        self.payee = payee_kind(self.network, self.asset, self.token)
        self.users = [Account(self.network, "alice"), Account(self.network, "bob"), Remote(self.network, "remote")]
        self.contract = self.deploy()
        for user in self.users:
            for asset in (asset for asset in self.assets if not asset.is_coins):
                asset.give(user.address, WEALTH * asset.unit)
                asset.approve(user, self.contract)
        self.ledger = Ledger([*self.users, self.payee], self.assets)
        self.network.log.append("the walk begins")

    def _take(self, name):
        user = self.random.choice(self.users)
        remote = self.users[-1]
        before = remote.successes
        if getattr(self, name)(user):
            self.covered[name] += 1
            self.covered["a step from another shard"] += remote.successes > before
        self.check()

    def _check_end(self):
        self.payee.pass_on(self.assets)
        for asset in self.assets:
            left, bound = asset.balance(self.contract) - self.stranded[asset], self.rounding(asset)
            assert left >= 0, f"somebody took {-left} of the donated {asset.name}"
            assert left <= bound, f"{left} of {asset.name} stay behind, but rounding explains only {bound}"
        self.ledger.check(lambda party, asset: self.tolerance(asset) + (self.payee.rounding if party is self.payee else 0))
        self.covered[self.asset.name] += 1
        self.covered[f"paying {self.payee.name}"] += self.ledger.gain(self.payee, self.asset) > 0

    def pay_owner(self, method, asset):
        """Have the payee paid with `method(asset, to)`, after a stranger has tried to get the payment. Return whether there was any."""
        if not self.contract.has(method, 2):
            return False
        stranger = self.users[0]
        assert not stranger.call(self.contract, method, asset.at, stranger.wallet), "a stranger took the owner's income"
        owner = self.payee.caller
        if not owner:
            return stranger.call(self.contract, method, asset.at, self.payee.address)
        assert not stranger.call(self.contract, method, asset.at, owner.address), "a stranger can pay an alias"
        self.misdirect(owner, self.contract, asset, lambda to: (method, asset.at, to))
        return owner.call(self.contract, method, asset.at, owner.wallet)


class PurseWalk(Walk):
    """A walk over a contract whose payees collect their earnings with `withdraw(account, token, to)`."""

    earnings_view = "owed"

    @step(2)
    def withdraw(self, user):
        """Let somebody withdraw its earnings, after `user` has tried to get them or to have them paid."""
        contract = self.random.choice(self.network.twins[self.contract.at])
        claims = product([self.payee, *self.users], self.assets)
        claims = [(party, asset) for party, asset in claims if contract.ask(self.earnings_view, party.address, asset.at)]
        if not claims:
            return False
        party, asset = self.random.choice(claims)
        if user is not party:
            user.call(contract, "withdraw", party.address, asset.at, self.random.choice([party.address, user.wallet]))
        return self.pay_out(party, contract, asset)

    def pay_out(self, party, contract, asset):
        caller = party if party in self.users else party.caller
        if caller:
            self.misdirect(caller, contract, asset, lambda to: ("withdraw", party.address, asset.at, to))
        return party.withdraw(contract, asset)

    def withdraw_all(self):
        """Let everybody withdraw on every shard, after a stranger has tried to pay their earnings to the aliases."""
        for contract, asset in product(self.network.twins[self.contract.at], self.assets):
            for party in (self.payee, self.users[-1]):
                self.users[0].call(contract, "withdraw", party.address, asset.at, party.address)
            for party in (self.payee, *self.users):
                self.pay_out(party, contract, asset)


def run_walks(walk, version, seeds, length):
    """Run a walk for each seed, and return the goals that none of them reached."""
    covered = Counter()
    for seed in seeds:
        covered += walk(version, seed).run(length)
    return walk.goals() - covered.keys()
