"""A vault with a token and three funded accounts, for the tests of the vault."""

from tests.shard.contracts.kit.world import COINS, Contract, World
from tests.shard.engine.support import address

VAULT = "kit/vault_v2"
OWNER, LENDER, BORROWER = 0, 1, 2
LIQUIDATOR = OWNER
COIN = 10**18
YEAR = 31_536_000
SPREAD = 1000
VIRTUAL_SHARES = 10**6
SOMEBODY = b"\x5b" * 20
EVERYTHING = 2**255
_TOKEN = b"\x70" * 20
_MINTER = b"\x71" * 20


def _world_with_token():
    """Return a world with an ERC-1167 proxy of the bridge's token, whose decimals can be chosen, and a minter that forwards any call."""
    template = World().deploy("kit/bridged").at
    proxy = bytes.fromhex("363d3d373d3d3d363d73") + template + bytes.fromhex("5af43d82803e903d91602b57fd5bf3")
    world = World({_TOKEN: proxy, _MINTER: bytes.fromhex("365f5f375f5f365f5f73") + _TOKEN + bytes.fromhex("5af100")})
    world.deploy("kit/bridged")
    return world


class Place:
    """A token vault that lends against coins as collateral, at 100 % interest per year."""

    def __init__(self, rate_bp=10_000, price=4 * COIN, decimals=18):
        self.world = _world_with_token()
        self.token = Contract(self.world, "kit/bridged", _TOKEN)
        self.minter = Contract(self.world, "kit/bridged", _MINTER)
        self.world.must(OWNER, self.minter, "begin", COINS, "PBL", decimals)
        self.vault = self.world.deploy(VAULT, self.token, COINS, address(OWNER), rate_bp, SPREAD)
        for i in range(3):
            self.world.must(OWNER, self.minter, "crosschainMint", address(i), 10**40)
            self.world.must(i, self.token, "approve", self.vault.at, 2**256 - 1)
        self.do(OWNER, "setPrice", price)

    def do(self, i, method, *arguments, value=0):
        return self.world.must(i, self.vault, method, *arguments, value=value)

    def why(self, i, method, *arguments, value=0):
        return self.world.reason(i, self.vault, method, *arguments, value=value)

    def worth(self, i):
        return self.vault.ask("convertToAssets", self.vault.ask("balanceOf", address(i)))

    def deposit(self, i, amount):
        self.do(i, "deposit", amount, address(i))

    def leave(self, i):
        """Redeem all shares of an account, and return the tokens that it received."""
        before = self.token.ask("balanceOf", address(i))
        self.do(i, "redeem", self.vault.ask("balanceOf", address(i)), address(i), address(i))
        return self.token.ask("balanceOf", address(i)) - before

    def donate(self, amount):
        self.world.must(OWNER, self.token, "transfer", self.vault.at, amount)
        self.do(OWNER, "accrue")

    def borrow(self, i, amount, collateral):
        self.do(i, "pledge", collateral, value=collateral)
        self.do(i, "borrow", amount, address(i))


def lent(**options):
    """Return a vault with a loan of just under 280 tokens, the maximum for 100 coins of collateral worth 400 tokens."""
    place = Place(**options)
    place.deposit(LENDER, 1000 * COIN)
    place.borrow(BORROWER, 280 * COIN - 100, 100 * COIN)
    return place
