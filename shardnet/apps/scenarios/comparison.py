"""Compares runs of one scenario that differ in a single parameter."""

from __future__ import annotations

import csv
import io
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass

from primitives.support.texts import spreadsheet_text
from shardnet.apps.scenarios.account import Account
from shardnet.apps.scenarios.parameters import Setting, Value
from shardnet.apps.scenarios.playing import Outcome
from shardnet.apps.scenarios.report import Cell, Table
from shardnet.client.format import plain_coins

Results = dict[str, list[int]]
"""One amount in wei per compared value, by actor."""


def _net_income(account: Account) -> int:
    return account.earned - account.spent


def _change_before_gas(account: Account) -> int:
    return account.change + account.costs


@dataclass(frozen=True, slots=True)
class Comparison:
    """The outcomes of a scenario for several values of one parameter."""

    name: str
    setting: Setting
    outcomes: Mapping[Value, Outcome]

    @property
    def adds_up(self) -> bool:
        return all(outcome.adds_up for outcome in self.outcomes.values())

    def results(self) -> dict[str, Results]:
        """Return the actors' results by title: in each currency their net income, and their balance change if that differs."""
        found: dict[str, Results] = {}
        for money in self._currencies():
            income = self._measure(money, _net_income)
            change = self._measure(money, _change_before_gas)
            if income:
                found[f"Net income in {money} (earned minus spent)"] = income
            if change and change != income:
                found[f"Balance change in {money}, before gas"] = change
        return found

    def lines(self) -> list[str]:
        """Return the comparison as lines of text. The last line says whether the accounts of every run add up."""
        columns = (self.setting.name, *map(self.setting.show, self.outcomes))
        found: list[str] = []
        for title, results in self.results().items():
            rows: list[tuple[Cell, ...]] = [(actor, *amounts) for actor, amounts in results.items()]
            found += [*Table(columns, rows, title).lines(), ""]
        for value, outcome in self.outcomes.items():
            found += [f"{self.label(value)}: {mismatch}" for mismatch in outcome.mismatches()]
        return [*found, f"adds up: {'yes' if self.adds_up else 'no'}"]

    def label(self, value: Value) -> str:
        """Return the name of one run, such as "burn_percent=90"."""
        return f"{self.setting.name}={self.setting.show(value)}"

    def as_json(self) -> dict[str, object]:
        runs = [outcome.as_json() for outcome in self.outcomes.values()]
        return {"scenario": self.name, "ok": self.adds_up, "compared": self.setting.name, "runs": runs}

    def as_csv(self) -> str:
        """Return one row for each value, currency and actor. Amounts are in whole coins or tokens, with all their decimals."""
        written = io.StringIO()
        writer = csv.writer(written, lineterminator="\n")
        writer.writerow((self.setting.name, "currency", "actor", "earned", "spent", "net_income", "moved", "gas", "change"))
        for value, outcome in self.outcomes.items():
            for money, actor, account in _accounts_of_actors(outcome):
                amounts = (account.earned, account.spent, _net_income(account), account.moved, account.costs, account.change)
                writer.writerow((self.setting.show(value), spreadsheet_text(money), spreadsheet_text(actor), *map(plain_coins, amounts)))
        return written.getvalue()

    def _currencies(self) -> list[str]:
        return list(dict.fromkeys(money for outcome in self.outcomes.values() for money in outcome.accounts))

    def _measure(self, money: str, measure: Callable[[Account], int]) -> Results:
        """Return one measure of every actor's account, without the actors for whom it is always zero."""
        accounts = [outcome.accounts.get(money, {}) for outcome in self.outcomes.values()]
        actors = dict.fromkeys(actor for outcome in self.outcomes.values() for actor in outcome.actors)
        found = {actor: [measure(each.get(actor, Account())) for each in accounts] for actor in actors}
        return {actor: amounts for actor, amounts in found.items() if any(amounts)}


def _accounts_of_actors(outcome: Outcome) -> Iterator[tuple[str, str, Account]]:
    for money, accounts in outcome.accounts.items():
        for actor in outcome.actors:
            yield money, actor, accounts[actor]
