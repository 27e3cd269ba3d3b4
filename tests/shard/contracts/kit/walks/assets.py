"""The kinds of money in a walk: coins, the cross-shard token, and plain ERC-20s with 18 and 6 decimals."""

import json

from eth_abi import encode

from shard.contracts.build import EXAMPLES
from tests.shard.contracts.kit.walks.network import Account
from tests.shard.contracts.kit.world import COINS, FIRST_CHAIN, Contract, plain

TOKENS = ("cross-shard token", "plain token", "six-decimal token")
ASSETS = ("coins", *TOKENS)
UNLIMITED = 2**256 - 1
SUPPLY = 10**12
"""In whole tokens."""


class Coins:
    name, at, unit, is_coins = "coins", COINS, 10**18, True

    def __init__(self, network):
        self.network = network

    def balance(self, account):
        return sum(world.balance(account) for world in self.network.worlds)

    def give(self, to, amount, shard=0):
        """Give coins that come from outside the walk."""
        self.network.log.append(f"{self.network.show(to)} gets {amount} wei from another shard")
        self.network.credit(self.network.worlds[shard], to, amount)

    def approve(self, owner, spender):
        pass

    def value(self, amount):
        """Return the wei to attach to a call that pays `amount`."""
        return amount


class Token:
    """An ERC-20 with the same address on every shard."""

    is_coins = False

    def __init__(self, network, kind):
        self.network, self.name = network, kind
        self.unit = 10**6 if kind == "six-decimal token" else 10**18
        self.bank = Account(network, "bank")
        deploy = self._deploy_cross_shard if kind == "cross-shard token" else self._deploy_plain
        self.contracts = [deploy(world) for world in network.worlds]
        self.contract = self.contracts[0]
        self.at = self.contract.at
        network.names[self.at] = kind
        assert 10 ** self.contract.ask("decimals") == self.unit
        if kind == "cross-shard token":
            self._spread()

    def _deploy_cross_shard(self, world):
        return world.deploy("token", "Gold", "GLD", SUPPLY * self.unit, self.bank.address, 0, FIRST_CHAIN, i=self.bank.number)

    def _deploy_plain(self, world):
        code = json.loads((EXAMPLES / "swap" / "token.json").read_text())["bytecode"]
        if self.unit == 10**6:
            # The body of decimals() begins with PUSH1 18, PUSH1 64, MSTORE.
            code = code.replace("6012604052", "6006604052")
        outcome = self.bank.send(world, None, 0, bytes.fromhex(code[2:]) + encode(["uint256"], [SUPPLY * self.unit]))
        return Contract(world, EXAMPLES / "swap" / "token", outcome.contract_address)

    def _spread(self):
        """Move a part of the supply to each other shard."""
        for shard in range(1, len(self.contracts)):
            fee = self.contract.ask("quoteTo", shard)
            self.bank.must(self.contract, "sendTo", shard, self.bank.address, SUPPLY * self.unit // 4, value=fee)
        self.network.deliver_all()

    def balance(self, account):
        return sum(contract.ask("balanceOf", plain(account)) for contract in self.contracts)

    def give(self, to, amount, shard=0):
        """Give tokens that come from outside the walk."""
        self.bank.must(self.contracts[shard], "transfer", to, amount)

    def approve(self, owner, spender):
        for contract in self.contracts:
            owner.must(contract, "approve", spender, UNLIMITED)

    def value(self, amount):
        return 0


def create_asset(network, kind):
    return Coins(network) if kind == "coins" else Token(network, kind)
