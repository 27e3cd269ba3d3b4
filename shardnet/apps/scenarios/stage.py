"""Where a scenario is played: its actors, its contracts, and what they do on the shards of a network."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Any

from eth_account import Account
from eth_account.signers.local import LocalAccount

from primitives.errors import InvalidConfig
from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.contracts.artefacts import DEPLOYER, Artefact, artefact, created_address
from shardnet.apps.scenarios.chain import GAS, TRANSFER_GAS, Chain, NotPlayed, Receipt, Transaction
from shardnet.client.rpc import BatchClient

QUOTE_PERCENT = 150
"""Of the price of a message: what is attached, as the base fee may rise until the block. The excess comes back."""


@dataclass(frozen=True, slots=True)
class Contract:
    """A contract of the kit, at one address of every shard that the scenario uses."""

    name: str
    address: str
    artefact: Artefact
    stage: Stage

    def ask(self, method: str, *arguments: object, shard: int = 0) -> Any:
        """What a view answers on a shard."""
        data = "0x" + self.artefact.call(method, plain(arguments)).hex()
        result = self.stage.chain(shard).ask("eth_call", {"to": self.address, "data": data}, "latest")
        return self.artefact.decode_result(method, len(arguments), bytes.fromhex(result[2:]))


@dataclass(slots=True, eq=False)
class Actor:
    """Somebody with an account, who lives on a shard."""

    name: str
    account: LocalAccount
    home: int
    stage: Stage
    nonces: dict[int, int] = field(default_factory=dict)
    """By chain number."""
    costs: int = 0
    """Wei paid for gas and messages."""
    income: int = 0
    """Wei that it earned from the network itself; below 0 what it lost."""

    @property
    def address(self) -> str:
        """In lower case."""
        return str(self.account.address).lower()

    def plans(self, contract: Contract, method: str, *arguments: object, value: int = 0, shard: int | None = None) -> Order:
        """A call for `Stage.together`."""
        data = contract.artefact.call(method, plain(arguments))
        words = f"{method} of {contract.name} by {self.name}"
        return Order(self, self.home if shard is None else shard, contract.address, value, data, words)

    def calls(self, contract: Contract, method: str, *arguments: object, value: int = 0, shard: int | None = None) -> Receipt:
        """Calls a contract of the actor's shard, or of the named one, and waits for the block."""
        return self.stage.together([self.plans(contract, method, *arguments, value=value, shard=shard)])[0]

    def pays(self, to: Actor | Contract, value: int, shard: int | None = None) -> Receipt:
        """Sends coins within a shard."""
        order = Order(self, self.home if shard is None else shard, to.address, value, b"", f"payment by {self.name}")
        return self.stage.together([order])[0]


Party = Actor | Contract
"""Who can have money."""


@dataclass(frozen=True, slots=True)
class Order:
    """What an actor is about to do."""

    actor: Actor
    shard: int
    to: str
    value: int
    data: bytes
    words: str
    gas: int = 0
    """Limit; 0: one that is enough for anything."""


def plain(value: Any) -> Any:
    """Arguments with actors and contracts replaced by their addresses."""
    if isinstance(value, list | tuple):
        return type(value)(plain(each) for each in value)
    return value.address if isinstance(value, Actor | Contract) else value


def no_key(validator: int) -> bytes:
    """Where no folder with keys is known.

    Raises:
        InvalidConfig: always.
    """
    raise InvalidConfig("--data-dir", f"nobody told where the key of validator {validator} is")


class Stage:
    """One play of a scenario.

    Scenarios name shards from 0 on. Where the network has fewer, shard s is its shard s mod `shard_count`.
    """

    def __init__(
        self, client: BatchClient, shard_count: int, shards_used: int, salt: bytes, seconds_max: float, first: int, lot: Random,
        tell: Callable[[str], None] = lambda sentence: None,
    ) -> None:  # fmt: skip
        """`salt` decides the accounts and addresses; shard 0 of the scenario is shard `first` of the network."""
        self._client, self._count, self._first, self._salt, self.seconds_max = client, shard_count, first, salt, seconds_max
        self._chains = {chain: Chain(client, chain, seconds_max) for chain in sorted({self.number(s) for s in range(shards_used)})}
        self.actors: list[Actor] = []
        self.contracts: list[Contract] = []
        self.lot = lot
        """Draws the same numbers in every play with the same seed."""
        self.tell = tell
        """Takes a sentence about what happens now."""
        self.validator_key: Callable[[int], bytes] = no_key
        self.agrees: Callable[[str], bool] = lambda question: False
        """Asks the user before something that cannot be undone."""

    def number(self, shard: int) -> int:
        """The network's number of a scenario's shard."""
        return (self._first + shard) % self._count

    def chain(self, shard: int) -> Chain:
        """The chain behind a scenario's shard."""
        return self._chains[self.number(shard)]

    @property
    def chains(self) -> list[Chain]:
        """Every shard that is used, once."""
        return list(self._chains.values())

    @property
    def network(self) -> list[Chain]:
        """Every shard that there is."""
        return [self._chains.get(number) or Chain(self._client, number, self.seconds_max) for number in range(self._count)]

    @property
    def parties(self) -> list[Party]:
        """Everybody who can have money."""
        return [*self.actors, *self.contracts]

    @property
    def first_chain(self) -> int:
        """Chain id of the network's shard 0, which tokens want to know."""
        chain = self.chains[0]
        return chain.chain_id - chain.shard

    def actor(self, name: str, shard: int = 0) -> Actor:
        """Somebody new. `fund` has to give coins to all before the play begins."""
        key = keccak256(self._salt + f"actor {len(self.actors)} {name}".encode())
        found = Actor(name, Account.from_key(key), shard, self)
        self.actors.append(found)
        return found

    def deploy(self, payer: Actor, name: str, *arguments: object) -> Contract:
        """Puts a contract of the kit at one address of every shard that the scenario uses."""
        found, salt = artefact(name), keccak256(self._salt + b"contract %d" % len(self.contracts))
        creation = found.creation(plain(arguments))
        contract = Contract(name.rpartition("/")[2], created_address(salt, creation), found, self)
        missing = [chain for chain in self.chains if chain.ask("eth_getCode", contract.address, "latest") == "0x"]
        shards = {chain: next(s for s in range(self._count) if self.number(s) == chain.shard) for chain in missing}
        self.together(Order(payer, shards[chain], DEPLOYER, 0, salt + creation, f"deployment of {name}") for chain in missing)
        self.contracts.append(contract)
        return contract

    def together(self, orders: Iterable[Order]) -> list[Receipt]:
        """Carries out many orders at once, and waits until all are in blocks.

        Raises:
            NotPlayed: one failed, or a shard took too long.
        """
        wanted = list(orders)
        by_chain: dict[int, list[int]] = {}
        for place, order in enumerate(wanted):
            by_chain.setdefault(self.number(order.shard), []).append(place)
        sent: list[tuple[Chain, list[int], list[Transaction], list[str]]] = []
        for number, places in by_chain.items():
            transactions = [self._transaction(wanted[place], number) for place in places]
            chain = self._chains[number]
            sent.append((chain, places, transactions, chain.send(transactions)))
        found: dict[int, Receipt] = {}
        for chain, places, transactions, hashes in sent:
            for place, receipt in zip(places, chain.receipts(transactions, hashes), strict=True):
                wanted[place].actor.costs += receipt.cost
                found[place] = receipt
        return [found[place] for place in range(len(wanted))]

    def refusal(self, order: Order) -> str:
        """Why a contract refuses what an actor would like to do. Nothing is sent.

        Raises:
            NotPlayed: it does not refuse it.
        """
        reason = self.chain(order.shard).refusal(order.actor.address, order.to, order.value, order.data)
        if reason is None:
            raise NotPlayed(f"{order.words} was to be refused, and is not: this scenario shows nothing")
        return reason

    def _transaction(self, order: Order, chain: int) -> Transaction:
        nonce = order.actor.nonces.get(chain, 0)
        order.actor.nonces[chain] = nonce + 1
        gas = order.gas or (GAS if order.data else TRANSFER_GAS)
        return Transaction(order.actor.account, nonce, order.to, order.value, order.data, order.words, gas)

    def cross(self, moves: Sequence[tuple[Actor, Contract, int]], source: int, target: int) -> None:
        """Takes tokens, or things that exist once, to their owners' accounts on another shard, and waits for the callbacks.

        Each move is an owner, a contract, and an amount or id. Where the network has one shard for both, nothing is to be done.
        """
        if self.number(source) == self.number(target):
            return
        orders = []
        for owner, contract, what in moves:
            price = contract.ask("quoteTo", self.number(target), shard=source) * QUOTE_PERCENT // 100
            orders.append(owner.plans(contract, "sendTo", self.number(target), owner, what, value=price, shard=source))
        for (owner, _, _), sent in zip(moves, self.together(orders), strict=True):
            owner.costs += self._message_cost(sent.hash)

    def wait(self, seconds: int, shard: int = 0) -> None:
        """Waits until blocks of a shard are so much later than now."""
        deadline, wanted = time.monotonic() + seconds + self.seconds_max, self.time(shard) + seconds
        while self.time(shard) < wanted:
            self.chain(shard).pause(deadline, "makes no blocks")

    def time(self, shard: int = 0) -> int:
        """Of a shard's newest block, in seconds since 1970."""
        return int(self.chain(shard).ask("eth_getBlockByNumber", "latest", False)["timestamp"], 16)

    def create_token(self, maker: Actor, name: str, symbol: str, supply: int, shard: int = 0) -> Contract:
        """An ERC-20 token on all shards; all of it is the maker's, on one of them."""
        return self.deploy(maker, "token", name, symbol, supply, maker, self.number(shard), self.first_chain)

    def send_coins(self, actor: Actor, value: int, source: int, target: int) -> None:
        """Takes coins to an actor's account on another shard, and waits until they are there."""
        if self.number(source) == self.number(target):
            return
        data = OUTBOX_CONTRACT.encode_call("transfer", self.number(target), actor.address)
        order = Order(actor, source, "0x" + OUTBOX.hex(), value, data, f"transfer to another shard by {actor.name}")
        self.arrival(self.together([order])[0].hash)

    def arrival(self, name: str) -> dict[str, Any]:
        """Waits until the message that a transaction sent is delivered, and its result is back if it asks for one.

        Raises:
            NotPlayed: that took too long.
        """
        deadline = time.monotonic() + self.seconds_max
        while True:
            status = self.chains[0].ask("shard_getCrossShardTransaction", name)
            message: dict[str, Any] | None = status["receipts"][0] if status and status["receipts"] else None
            is_back = message is not None and (message["callback"] is None or (message["returned"] and message["returned"]["delivery"]))
            if message is not None and message["delivery"] and is_back:
                return message
            self.chains[0].pause(deadline, "waits for a message")

    def _message_cost(self, name: str) -> int:
        """Wei that a message and its result cost on both shards; the rest of what was attached has come back."""
        message = self.arrival(name)
        back = message["returned"]
        if message["delivery"]["status"] != "0x1" or back["delivery"]["status"] != "0x1":
            raise NotPlayed("a message between shards did not succeed: run the scenario again")
        cost = 0
        for place, delivery in ((message["destination"], message["delivery"]), (message["source"], back["delivery"])):
            receipt = self._chains[int(place, 16)].ask("eth_getTransactionReceipt", delivery["transactionHash"])
            cost += int(receipt["gasUsed"], 16) * int(receipt["effectiveGasPrice"], 16)
        return cost


def fund(stages: Sequence[Stage], payer: LocalAccount, value: int) -> None:
    """Gives every actor coins on each shard that its play uses.

    Raises:
        NotPlayed: the payer has too few.
    """
    wanted: dict[int, list[str]] = {}
    chains = {chain.shard: chain for stage in stages for chain in stage.chains}
    for stage in stages:
        for chain in stage.chains:
            wanted.setdefault(chain.shard, []).extend(actor.address for actor in stage.actors)
    sent = []
    for number, addresses in wanted.items():
        chain = chains[number]
        if chain.balances([payer.address])[0] < len(addresses) * value * 2:
            need = len(addresses) * value * 2 // 10**18
            raise NotPlayed(f"{payer.address} has less than {need:,} coins on shard {number}: name a richer account with --from")
        nonce = int(chain.ask("eth_getTransactionCount", payer.address, "pending"), 16)
        payments = [Transaction(payer, nonce + i, to, value, b"", "payment of an actor", TRANSFER_GAS) for i, to in enumerate(addresses)]
        sent.append((chain, payments, chain.send(payments)))
    for chain, payments, hashes in sent:
        chain.receipts(payments, hashes)
