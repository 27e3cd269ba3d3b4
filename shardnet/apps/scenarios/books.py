"""Audits a scenario run: checks that every party's balances match the payments that its contracts logged or its script recorded."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from primitives.hashing import keccak256
from shardnet.apps.scenarios.account import Account, Accounts
from shardnet.apps.scenarios.chain import ScenarioShard
from shardnet.apps.scenarios.contracts import BURN_ADDRESS, COINS, MOVED, PAID, Payment, payments
from shardnet.apps.scenarios.report import Cell, Table
from shardnet.apps.scenarios.stage import Contract, Party, Stage

TRANSFER = keccak256(b"Transfer(address,address,uint256)")
ZERO_ADDRESS = "0x" + "00" * 20


@dataclass(slots=True)
class Books:
    """Every party's income and spending in one scenario run. Create it after funding the actors and before deploying any contract."""

    stage: Stage
    opening: dict[str, int] = field(init=False)
    heights: dict[int, int] = field(init=False)
    """Each shard's height when bookkeeping started, by shard number. Payment events are read from that block on."""

    def __post_init__(self) -> None:
        self.heights = {chain.shard: int(chain.ask("eth_blockNumber"), 16) for chain in self.stage.chains}
        self.opening = self._balances(self.stage.actors)

    def _balances(self, parties: Iterable[Party]) -> dict[str, int]:
        """Return each party's balance in wei, summed over the scenario's shards."""
        addresses = [party.address for party in parties]
        by_chain = [chain.balances(addresses) for chain in self.stage.chains]
        return {address: sum(balances) for address, *balances in zip(addresses, *by_chain, strict=True)}

    def close(self) -> dict[str, Accounts]:
        """Close the books, and return every party's accounts by currency. The key is "coins" or a token's symbol."""
        found: dict[str, Accounts] = {"coins": self._close(COINS, self._balances(self.stage.parties))}
        for token in (contract for contract in self.stage.contracts if contract.is_currency):
            holders = [*(party.address for party in self.stage.parties), BURN_ADDRESS]
            balances = {holder: self._token_balance(token, holder) for holder in holders}
            symbol = str(token.ask("symbol"))
            found[f"{symbol} at {token.address}" if symbol in found else symbol] = self._close(token.address, balances)
        return found

    def _token_balance(self, token: Contract, holder: str) -> int:
        """Return an address's token balance, summed over the scenario's shards."""
        shards = {self.stage.number(shard): shard for shard in range(len(self.stage.chains))}
        return sum(token.ask("balanceOf", holder, shard=shard) for shard in shards.values())

    def _close(self, money: str, balances: Mapping[str, int]) -> Accounts:
        parties = self.stage.parties
        accounts = {address: Account() for address in balances}
        outside = Account()
        for address, amount in balances.items():
            accounts[address].change = amount - (self.opening.get(address, 0) if money == COINS else 0)
        for actor in self.stage.actors if money == COINS else ():
            accounts[actor.address].costs = actor.costs
            accounts[actor.address].earned = max(actor.income, 0)
            accounts[actor.address].spent = max(-actor.income, 0)
        for payment in self._payments(money):
            payer = accounts.get(payment.payer, outside)
            payee = accounts.get(payment.payee, outside)
            if payment.is_income:
                payer.spent += payment.amount
                payee.earned += payment.amount
            else:
                payer.moved -= payment.amount
                payee.moved += payment.amount
        for gain in (each for each in self.stage.realized if each.token == money):
            accounts[gain.payer] += Account(spent=gain.amount, moved=gain.amount)
            accounts[gain.payee] += Account(earned=gain.amount, moved=-gain.amount)
        found: dict[str, Account] = {}
        for party in parties:
            # Parties with the same name share one account.
            found[party.name] = found.get(party.name, Account()) + accounts[party.address]
        if BURN_ADDRESS in accounts:
            found["burned"] = found.get("burned", Account()) + accounts[BURN_ADDRESS]
        return found

    def _payments(self, money: str) -> list[Payment]:
        """Return the scenario's payments in one currency, as its script recorded them or the event logs show them."""
        own = [payment for payment in self.stage.recorded if payment.token == money]
        own += self._logged(money, [contract for contract in self.stage.contracts if not contract.is_bundled])
        bundled = self._logged(money, [contract for contract in self.stage.contracts if contract.is_bundled])
        return [*own, *bundled, *self._gifts(money, own)]

    def _logged(self, money: str, contracts: list[Contract]) -> Iterator[Payment]:
        for chain in self.stage.chains if contracts else ():
            logs = self._logs(chain, [contract.address for contract in contracts], [PAID, MOVED])
            yield from (payment for payment in payments(logs) if payment.token == money)

    def _gifts(self, money: str, booked: Iterable[Payment]) -> Iterator[Payment]:
        """Yield the token transfers that no contract is expected to log, unless they are `booked` already. Burning counts as spending.

        A bundled contract first takes the tokens itself, but a project's contract may transfer them straight from the payer to the payee.
        """
        contracts = {contract.address for contract in self.stage.contracts}
        bundled = {contract.address for contract in self.stage.contracts if contract.is_bundled}
        unmatched = Counter((payment.payer, payment.payee, payment.amount) for payment in booked)
        for chain in self.stage.chains if money != COINS else ():
            for log in self._logs(chain, [money], [TRANSFER]):
                payer, payee = ("0x" + topic[-40:] for topic in log["topics"][1:3])
                amount = int(log["data"], 16)
                # A project's contract need not log that tokens were minted to it, or that it burned some.
                is_mint_or_burn = not {ZERO_ADDRESS, BURN_ADDRESS}.isdisjoint((payer, payee))
                expected_to_log = bundled if is_mint_or_burn else contracts
                if unmatched[payer, payee, amount]:
                    unmatched[payer, payee, amount] -= 1
                elif expected_to_log.isdisjoint((payer, payee)):
                    yield Payment(payee == BURN_ADDRESS, "gift", payer, payee, money, amount)

    def _logs(self, chain: ScenarioShard, addresses: list[str], topics: list[bytes]) -> list[dict[str, Any]]:
        return chain.logs(addresses, [["0x" + topic.hex() for topic in topics]], self.heights[chain.shard])


def with_network(actors: Accounts, others: Accounts) -> Accounts:
    """Combine the accounts of the scenario's `actors` and of `others`, such as the treasury. The actors' fees become spending."""
    paid = {name: replace(account, spent=account.spent + account.costs, costs=0) for name, account in actors.items()}
    return paid | dict(others)


def is_sound(accounts: Accounts) -> bool:
    """Return whether the books balance: recorded payments explain every balance change, and total earnings equal total spending."""
    whole = sum(accounts.values(), Account())
    return not any(account.error for account in accounts.values()) and whole.earned == whole.spent


def summary(accounts: Accounts, money: str) -> Table:
    """Return a table of every party's earnings and spending in one currency. Each scenario's report ends with this table."""
    rows: list[tuple[Cell, ...]] = [
        (name, account.earned, account.spent, account.moved, account.costs, account.change)
        for name, account in accounts.items()
        if account != Account()
    ]
    whole = sum(accounts.values(), Account())
    rows.append(("all", whole.earned, whole.spent, whole.moved, whole.costs, whole.change))
    columns = (money, "earned", "spent", "moved", "gas", "change")
    # Optional columns are omitted if they are all zero.
    kept = [i for i in range(len(columns)) if i in (0, 1, 2, 5) or any(row[i] for row in rows)]
    return Table(tuple(columns[i] for i in kept), [tuple(row[i] for i in kept) for row in rows])
