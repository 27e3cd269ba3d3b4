"""Random calls of real contracts on both engines: the kit, and Uniswap v3 if npm has installed it."""

import collections
import functools
import json
import random
from typing import NamedTuple

from eth_abi import encode
from eth_abi.grammar import TupleType, parse

from primitives.hashing import keccak256
from shard.contracts.artefacts import abi_type, artefact
from shard.engine.fast import FastEngine
from tests.e2e.clients import PACKAGES
from tests.shard.engine.fast.twins import Twins
from tests.shard.engine.support import Shard, address

UNISWAP = PACKAGES / "@uniswap"
UNISWAP_ARTIFACTS = {
    "factory": UNISWAP / "v3-core/artifacts/contracts/UniswapV3Factory.sol/UniswapV3Factory.json",
    "pool": UNISWAP / "v3-core/artifacts/contracts/UniswapV3Pool.sol/UniswapV3Pool.json",
    "router": UNISWAP / "v3-periphery/artifacts/contracts/SwapRouter.sol/SwapRouter.json",
    "positions": UNISWAP / "v3-periphery/artifacts/contracts/NonfungiblePositionManager.sol/NonfungiblePositionManager.json",
    "quoter": UNISWAP / "v3-periphery/artifacts/contracts/lens/QuoterV2.sol/QuoterV2.json",
}
HAS_UNISWAP = all(path.is_file() for path in UNISWAP_ARTIFACTS.values())
USERS = tuple(address(i) for i in range(3))
FEES = (500, 3000)
NEVER = 2**40
"""A deadline that never passes."""


class Contract(NamedTuple):
    address: bytes
    abi: list

    def call(self, name: str, *arguments: object) -> tuple[bytes, bytes]:
        """Return the receiver and data of a call."""
        function = next(entry for entry in self.abi if entry.get("name") == name and len(entry["inputs"]) == len(arguments))
        types = [abi_type(each) for each in function["inputs"]]
        return self.address, keccak256(f"{name}({','.join(types)})".encode())[:4] + encode(types, arguments)


class World:
    """A shard with deployed contracts. Its users hold two tokens, which every contract may spend."""

    def __init__(self) -> None:
        self.shard = Shard(engine=FastEngine, rules_version=3)
        self.first_chain = self.shard.parameters.chain_id(0)
        self.contracts: list[Contract] = []
        self.tokens: list[Contract] = []
        self.tokens = sorted(self.deploy_kit("token", "Token", "T", 10**33, USERS[0], 0, self.first_chain) for _ in range(2))
        for token in self.tokens:
            for user in USERS[1:]:
                self.send(*token.call("transfer", user, 10**32))

    def send(self, to: bytes | None, data: bytes, sender: int = 0):
        """Mine one transaction, which must succeed, and return its outcome."""
        block = self.shard.begin()
        outcome = self.shard.send(block, sender, to, 0, data, 8_000_000)
        assert outcome.status, len(self.contracts)
        self.shard.finish(block)
        return outcome

    def deploy(self, abi: list, bytecode: bytes, *arguments: object) -> Contract:
        types = [abi_type(each) for entry in abi if entry["type"] == "constructor" for each in entry["inputs"]]
        contract = Contract(self.send(None, bytecode + encode(types, arguments)).contract_address, abi)
        self.contracts.append(contract)
        for token in self.tokens:
            for sender in range(len(USERS)):
                self.send(*token.call("approve", contract.address, 2**255), sender)
        return contract

    def deploy_kit(self, name: str, *arguments: object) -> Contract:
        return self.deploy(list(artefact(name).abi), artefact(name).bytecode, *arguments)

    def random_call(self, chance: random.Random, contract: Contract, function: dict) -> tuple[bytes, bytes, int]:
        """Return the receiver, data and value of a call with random arguments of the right types."""
        arguments = [self._random_value(chance, parse(abi_type(each))) for each in function["inputs"]]
        value = chance.choice((0, 1000, 10**18)) if function["stateMutability"] == "payable" else 0
        return *Contract(contract.address, [function]).call(function["name"], *arguments), value

    def _random_value(self, chance: random.Random, kind) -> object:
        if kind.is_array:
            length = kind.arrlist[-1][0] if kind.arrlist[-1] else chance.randrange(4)
            return [self._random_value(chance, kind.item_type) for _ in range(length)]
        if isinstance(kind, TupleType):
            return tuple(self._random_value(chance, component) for component in kind.components)
        if kind.base == "address":
            return chance.choice(chance.choice((USERS, USERS, [each.address for each in self.tokens], [c.address for c in self.contracts])))
        if kind.base == "bool":
            return chance.random() < 0.5
        if kind.base == "string":
            return "x" * chance.randrange(40)
        if kind.base == "bytes":
            return chance.randbytes(kind.sub or chance.choice((0, 4, 65, 100)))
        number = chance.choice((0, 0, 1, 1, 2, 100, 10**6, 10**18, chance.getrandbits(chance.randrange(1, 257)), -1)) % 2**kind.sub
        return number - 2**kind.sub if kind.base == "int" and number >> (kind.sub - 1) else number


class Kit(World):
    """The contracts of the kit."""

    def __init__(self) -> None:
        super().__init__()
        (money, token), owner, chain, word = (each.address for each in self.tokens), USERS[0], self.first_chain, b"\1" * 32
        gateway, bridged = self.deploy_kit("kit/gateway", owner, word), self.deploy_kit("kit/bridged")
        for name, arguments in {
            "nft": ("Things", "T", owner, 0, chain),
            "kit/beacon_light": (word, word, 3, 32, chain, 0, word, 100),
            "kit/dao_v3": (token, 1, 5, 1, 100, 1, 0),
            "kit/deal_v2": (),
            "kit/fund_v3": (owner, money, 10**6, 1000, 1000, [4000, 6000], 1),
            "kit/holders": (USERS, 2),
            "kit/lock": (token, owner, 1, 100),
            "kit/lockbox_v2": (gateway.address, bridged.address),
            "kit/market_v3": (owner, 100, False),
            "kit/meter_v2": (5,),
            "kit/nft": ("Things", "T", owner, 0, chain, owner, 100),
            "kit/payments": (chain,),
            "kit/pool_v2": (money, token, owner, 15, 15),
            "kit/rollup_v2": (77, owner, word, 10, 10, 1000),
            "kit/split_v3": (USERS, [1, 2, 3], 0, chain),
            "kit/vault_v2": (money, token, owner, 500, 100),
        }.items():
            self.deploy_kit(name, *arguments)


class Uniswap(World):
    """Two Uniswap v3 pools with liquidity, and the router, position manager and quoter."""

    def __init__(self) -> None:
        super().__init__()
        self.pair = first, second = [token.address for token in self.tokens]
        factory = self._deploy("factory").address
        self.router, self.quoter = self._deploy("router", factory, first), self._deploy("quoter", factory, first)
        self.positions = self._deploy("positions", factory, first, first)
        self.pools = []
        for fee in FEES:
            created = self.send(*self.positions.call("createAndInitializePoolIfNecessary", first, second, fee, 2**96))
            self.pools.append(Contract(created.logs[-1].address, json.loads(UNISWAP_ARTIFACTS["pool"].read_text())["abi"]))
            for ticks in (60_000, 120):
                self.send(*self._mint(fee, -ticks, ticks, 10**24 * ticks // 60_000))
        self.contracts += self.pools

    def _deploy(self, name: str, *arguments: object) -> Contract:
        compiled = json.loads(UNISWAP_ARTIFACTS[name].read_text())
        return self.deploy(compiled["abi"], bytes.fromhex(compiled["bytecode"][2:]), *arguments)

    def _mint(self, fee: int, low: int, high: int, amount: int) -> tuple[bytes, bytes]:
        return self.positions.call("mint", (*self.pair, fee, low, high, amount, amount, 0, 0, USERS[0], NEVER))

    def trade(self, chance: random.Random) -> tuple[bytes, bytes]:
        """Return the receiver and data of a swap, a quote or a change of liquidity. Large swaps cross ticks."""
        (sold, bought), fee, amount = chance.sample(self.pair, 2), chance.choice(FEES), int(10 ** chance.uniform(3, 23))
        user, position, low = chance.choice(USERS), chance.randint(1, 5), 60 * chance.randint(-20, 20)
        route = sold + FEES[0].to_bytes(3) + bought + FEES[1].to_bytes(3) + sold
        return chance.choice(
            (
                *[self.router.call("exactInputSingle", (sold, bought, fee, user, NEVER, amount, 0, 0))] * 4,
                *[self.router.call("exactOutputSingle", (sold, bought, fee, user, NEVER, amount, 2**255, 0))] * 2,
                self.router.call("exactInput", (route, user, NEVER, amount, 0)),
                self.quoter.call("quoteExactInputSingle", (sold, bought, amount, fee, 0)),
                self._mint(fee, low, low + 60 * chance.randint(1, 30), amount),
                self.positions.call("decreaseLiquidity", (position, amount, 0, 0, NEVER)),
                self.positions.call("collect", (position, user, amount, amount)),
                chance.choice(self.pools).call("increaseObservationCardinalityNext", chance.randint(1, 6)),
            )
        )


kit, uniswap = functools.cache(Kit), functools.cache(Uniswap)


def functions_of(contract: Contract) -> list[dict]:
    """Return the ABI entries of a contract's functions. Those that change state appear three times."""
    functions = [entry for entry in contract.abi if entry["type"] == "function"]
    return functions + 2 * [entry for entry in functions if entry["stateMutability"] not in ("view", "pure")]


def compare_kit(seed: int, calls: int = 60) -> collections.Counter[str]:
    """Compare the engines on random calls of a few functions of two contracts of the kit. Return the outcomes."""
    chance, world = random.Random(seed), kit()
    twins = Twins(chance, world.shard)
    chosen = [(contract, chance.choice(functions_of(contract))) for contract in chance.sample(world.contracts, 2) for _ in range(5)]
    for _ in range(calls):
        twins.compare(chance.choice((0, 0, 1, 2)), *world.random_call(chance, *chance.choice(chosen)))
    return twins.finish()


def compare_uniswap(seed: int, calls: int = 25) -> collections.Counter[str]:
    """Compare the engines on trades in Uniswap v3, and on a few calls with random arguments. Return the outcomes."""
    chance, world = random.Random(seed), uniswap()
    twins = Twins(chance, world.shard)
    for _ in range(calls):
        if chance.random() < 0.85:
            twins.compare(0, *world.trade(chance))
        else:
            contract = chance.choice(world.contracts)
            twins.compare(chance.randrange(3), *world.random_call(chance, contract, chance.choice(functions_of(contract))))
    return twins.finish()
