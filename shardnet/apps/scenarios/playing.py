"""Runs a scenario: funds its actors, plays it, and checks the balances. Several copies can run in parallel."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from random import Random

from eth_account import Account as Keys

from primitives.api.network import NetworkSize
from primitives.dev_accounts import FAUCET_ACCOUNT, TEST_ACCOUNTS
from primitives.hashing import keccak256
from shard.contracts.artefacts import DEPLOYER
from shardnet.apps.scenarios.account import Account, Accounts
from shardnet.apps.scenarios.books import Books, is_sound, summary, with_network
from shardnet.apps.scenarios.chain import GAS, NotPlayed, ScenarioShard, WrongNetwork
from shardnet.apps.scenarios.contracts import COINS
from shardnet.apps.scenarios.parameters import Value, declared
from shardnet.apps.scenarios.report import COIN, Cell, Story, Table
from shardnet.apps.scenarios.script import Script, built_in
from shardnet.apps.scenarios.stage import Actor, Contract, Order, Party, Stage, fund, no_key
from shardnet.client.api.parameters import get_parameters
from shardnet.client.api.reading import parse
from shardnet.client.format import with_checksum
from shardnet.client.gas import rules_of
from shardnet.client.rpc import BatchClient

ACTOR_COINS = 100 * COIN
"""The wei that each scenario actor receives as initial funding on each shard."""
START = "shardnet start --data-dir .shardnet-usual"
"""The command that we suggest when the current network's gas limit is too low for a scenario. It starts a default network."""
THREADS_MAX = 32
"""Maximum number of copies of a scenario that execute at the same time. Further copies wait."""
HOME = 0
"""Revenue-splitting contracts make their payouts on the scenario's first shard."""


@dataclass(frozen=True, slots=True)
class PlayOptions:
    """The scenario to run, and the options to run it with."""

    name: str
    key: str
    """The secret key of the account that funds the actors."""
    seed: int = 1
    load: int = 0
    """Number of parallel copies of the scenario per shard, for load tests. With 0, a single copy runs, on the first shard."""
    seconds_max: float = 120.0
    """The timeout for one transaction or message, in seconds."""
    validator_key: Callable[[int], bytes] = no_key
    """Callback that maps a validator's index to its secret key. Scenarios use it to sign as a validator, for example to vote."""
    agrees: Callable[[str], bool] = lambda question: False
    """Callback that asks the user to confirm an irreversible action, such as slashing a validator."""
    parameters: Mapping[str, Value] = field(default_factory=dict)
    """Values that replace the defaults of the scenario's parameters, by name. `parameters.Setting.parse` validates a user's text."""
    script: Script | None = None
    """The script to run. By default it is the built-in scenario `name`."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """The report and the accounts that result from running a scenario."""

    name: str
    story: Story
    """The scenario's report. If several copies ran in parallel, it is that of the first copy."""
    accounts: dict[str, Accounts]
    """Every party's income and spending, by currency, summed over all parallel copies of the scenario."""
    plays: int
    transactions: int
    """The number of transactions that the actors sent."""
    adds_up: bool
    actors: Sequence[str] = ()
    """The names in `accounts` that belong to actors, rather than to contracts or the network."""
    contracts: Sequence[Contract] = ()
    """The deployed contracts. If several copies ran in parallel, they are those of the first copy."""
    parameters: Mapping[str, str] = field(default_factory=dict)
    """The value of every parameter in this run, as a user would write it."""

    def lines(self) -> list[str]:
        """Return the outcome as lines of text. The last line says whether the accounts add up."""
        found = self.story_lines() + self.describe_copies()
        for money, accounts in self.accounts.items():
            found += [*summary(accounts, money).lines(), ""]
        return [*found, *self.mismatches(), f"adds up: {'yes' if self.adds_up else 'no'}"]

    def story_lines(self) -> list[str]:
        """Return the scenario's own tables and conclusions, and its contracts, as lines of text."""
        found = [line for table in self.story.tables for line in (*table.lines(), "")]
        found += [*self.story.notes, self.story.lesson, ""]
        rows: list[tuple[Cell, ...]] = [(each.source, with_checksum(each.address), each.purpose) for each in self.contracts]
        return [*found, *Table(("contract", "address", "purpose"), rows).lines(), ""] if rows else found

    def describe_copies(self) -> list[str]:
        """Return the lines that introduce the accounts if several copies of the scenario ran, and otherwise no lines."""
        if self.plays == 1:
            return []
        return [f"The report above describes one copy of the scenario. The amounts below are the sums of all {self.plays} copies.", ""]

    def mismatches(self) -> list[str]:
        """Return a sentence for each balance that differs from the recorded payments, and for income that has no counterpart."""
        balances = [
            _describe_mismatch(name, account.error, money)
            for money, accounts in self.accounts.items()
            for name, account in accounts.items()
            if account.error
        ]
        wholes = {money: sum(accounts.values(), Account()) for money, accounts in self.accounts.items()}
        return balances + [_describe_outsider(whole, money) for money, whole in wholes.items() if whole.earned != whole.spent]

    def as_json(self) -> dict[str, object]:
        return {
            "scenario": self.name,
            "ok": self.adds_up,
            "plays": self.plays,
            "transactions": self.transactions,
            "lesson": self.story.lesson,
            "notes": list(self.story.notes),
            "tables": [table.as_json() for table in self.story.tables],
            "accounts": {money: summary(accounts, money).as_json() for money, accounts in self.accounts.items()},
            "parameters": dict(self.parameters),
            "contracts": [
                {"name": each.name, "source": each.source, "address": each.address, "purpose": each.purpose} for each in self.contracts
            ],
        }


def perform(client: Callable[[], BatchClient], options: PlayOptions, tell: Callable[[str], None]) -> Outcome:
    """Run a scenario and check that all payments balance. Raise NotPlayed if the network is unsuitable or stalls.

    Several copies of the scenario may run in parallel. Only the first copy reports its progress.
    """
    script = options.script or built_in(options.name)
    if options.load and script.measures_network:
        raise WrongNetwork(f"scenario {options.name} measures the whole network, so parallel copies would distort it: leave out --load")
    script = script.configured(options.parameters)
    first_client = client()
    network = first_client.batch([("shard_getNetwork", ())])[0]
    count = int(parse("shard_getNetwork", network, NetworkSize).shard_count)
    payer = Keys.from_key(options.key)
    first = ScenarioShard(first_client, 0, options.seconds_max)
    if first.ask("eth_getCode", DEPLOYER, "latest") == "0x":
        raise NotPlayed("this network lacks the deployer contract: start a new one with shardnet start")
    needed = rules_of(first.ask("eth_getBlockByNumber", "latest", False)).prices.enough_for(GAS)
    if not script.measures_network and get_parameters(first.rpc).gas_limit < needed:
        raise WrongNetwork(
            f"the block gas limit is below the {needed:,} gas that this scenario's contracts need: start another network with {START}"
        )
    # The payer or its nonce differs each time, so a scenario can be run again, even after an interruption.
    nonce = int(first.ask("eth_getTransactionCount", payer.address, "pending"), 16)
    salt = keccak256(f"shardnet.scenario {options.name} {options.seed} {payer.address} {nonce}".encode())
    if all(payer.address != account.address for account in (*TEST_ACCOUNTS, FAUCET_ACCOUNT)):
        # The actors' keys follow from the salt, so they must be as secret as the key that funds them.
        salt = keccak256(salt + payer.key)
    stages: list[Stage] = []
    for number in range(max(1, options.load * count)):
        connection = first_client if number == 0 else client()
        place = (count, script.shards, keccak256(salt + b"%d" % number), options.seconds_max, number % count)
        # A file makes the same choices from whichever folder it is run, and so does a copy of a built-in scenario.
        lot = Random(f"{Path(options.name).stem} {options.seed}")
        stages.append(Stage(connection, *place, lot, tell if number == 0 else lambda sentence: None))
        stages[-1].validator_key = options.validator_key
        stages[-1].agrees = options.agrees
        stages[-1].project = script.project
    casts = [script.cast(stage) for stage in stages]
    actors = sum(len(stage.actors) for stage in stages)
    who = "1 actor gets" if actors == 1 else f"{actors} actors get"
    tell(f"{who} {ACTOR_COINS // COIN} coins on each shard that they use.")
    fund(stages, payer, ACTOR_COINS)

    def play(number: int) -> tuple[Story, dict[str, Accounts]]:
        return _play(script.play, stages[number], casts[number])

    if len(stages) == 1:
        plays = [play(0)]
    else:
        with ThreadPoolExecutor(THREADS_MAX) as threads:
            plays = list(threads.map(play, range(len(stages))))
    values = {name: setting.show(setting.default) for name, setting in declared(script.module).items()}
    return _outcome(options.name, plays, stages, values)


def _play(play: Callable[[Stage, dict[str, Actor]], Story], stage: Stage, cast: dict[str, Actor]) -> tuple[Story, dict[str, Accounts]]:
    books = Books(stage)
    story = play(stage, cast)
    stage.tell("Everybody withdraws what they earned.")
    pay_out(stage, stage.actors[0])
    accounts = books.close()
    return story, accounts | {"coins": with_network(accounts["coins"], story.others)} if story.others else accounts


def _outcome(name: str, plays: Sequence[tuple[Story, dict[str, Accounts]]], stages: Sequence[Stage], values: dict[str, str]) -> Outcome:
    together: dict[str, dict[str, Account]] = {}
    for _, by_money in plays:
        for money, accounts in by_money.items():
            sums = together.setdefault(money, {})
            for who, account in accounts.items():
                sums[who] = sums.get(who, Account()) + account
    is_right = all(is_sound(accounts) for _, by_money in plays for accounts in by_money.values())
    if plays[0][0].others:
        # Every existing coin belongs to somebody in this table, so the changes must sum to zero.
        is_right = is_right and not sum(account.change for account in together["coins"].values())
    return Outcome(
        name=name,
        story=plays[0][0],
        accounts=dict(together),
        plays=len(plays),
        transactions=sum(sum(actor.nonces.values()) for stage in stages for actor in stage.actors),
        adds_up=is_right,
        actors=tuple(dict.fromkeys(actor.name for actor in stages[0].actors)),
        contracts=tuple(stages[0].contracts),
        parameters=values,
    )


def _describe_mismatch(name: str, error: int, money: str) -> str:
    return f"{name} has {abs(error):,} wei {'more' if error > 0 else 'less'} of {money} than the payments say"


def _describe_outsider(whole: Account, money: str) -> str:
    paid = f"{abs(whole.spent - whole.earned):,} wei of {money} were paid {'to' if whole.spent > whole.earned else 'by'}"
    return f"{paid} an address that is neither an actor nor a contract of the scenario"


def pay_out(stage: Stage, hand: Actor) -> None:
    """Withdraw all coins and tokens that bundled contracts owe to the scenario's participants. Raise NotPlayed if a withdrawal fails.

    A payee that is a contract cannot send transactions, so the account `hand` withdraws on its behalf.
    """
    monies: tuple[str | Contract, ...] = (COINS, *(contract for contract in stage.contracts if contract.is_currency))
    stage.together(_earnings(stage, hand, monies))
    splits = [contract for contract in stage.contracts if contract.is_bundled and contract.name == "split"]
    for shard in _shards(stage):
        for split in splits if stage.number(shard) != stage.number(HOME) else ():
            if stage.chain(shard).balances([split.address])[0]:
                hand.calls(split, "sendHome", COINS, shard=shard)
    stage.together(
        _who(payee, hand).plans(split, "withdraw", payee, money, payee, shard=HOME)
        for split in splits
        for payee in stage.parties
        for money in monies
        if split.ask("due", payee, money, shard=HOME)
    )


def _who(payee: Party, hand: Actor) -> Actor:
    return payee if isinstance(payee, Actor) else hand


def _shards(stage: Stage) -> list[int]:
    """Return one scenario shard index for each network shard in use. On a small network, several indices refer to the same shard."""
    found: dict[int, int] = {}
    for shard in range(len(stage.chains)):
        found.setdefault(stage.number(shard), shard)
    return list(found.values())


def _earnings(stage: Stage, hand: Actor, monies: tuple[str | Contract, ...]) -> Iterator[Order]:
    """Build, but do not send, a withdrawal transaction for every amount that a contract owes to a participant."""
    for contract in (contract for contract in stage.contracts if contract.is_bundled and "owed" in contract.artefact.methods):
        for shard in _shards(stage):
            for payee in stage.parties:
                for money in monies:
                    if contract.ask("owed", payee, money, shard=shard):
                        yield _who(payee, hand).plans(contract, "withdraw", payee, money, payee, shard=shard)
