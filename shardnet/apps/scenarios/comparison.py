"""Compares runs of one scenario that differ in a single parameter."""

from __future__ import annotations

import csv
import io
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from primitives.support.texts import spreadsheet_text
from shardnet.apps.scenarios.account import Account
from shardnet.apps.scenarios.parameters import Setting, Value
from shardnet.apps.scenarios.playing import Outcome
from shardnet.apps.scenarios.report import SHOWN_MIN, Cell, Table
from shardnet.client.format import plain_coins

Results = dict[str, list[int]]
"""One amount in wei per compared value, by account name."""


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
        """Return the results by title: in each currency the net incomes, and the actors' balance changes if those differ."""
        actors = list(dict.fromkeys(actor for outcome in self.outcomes.values() for actor in outcome.actors))
        found: dict[str, Results] = {}
        for money in self._currencies():
            income = self._measure(money, actors, _net_income)
            change = self._measure(money, actors, _change_before_gas)
            if income:
                found[f"Net income in {money} (earned minus spent)"] = income | self._income_of_others(money, actors)
            if change and change != income:
                found[f"Balance change in {money}, before gas"] = change
        return found

    def lines(self) -> list[str]:
        """Return the comparison as lines of text. The last line says whether the accounts of every run add up."""
        columns = (self.setting.name, *map(self.setting.show, self.outcomes))
        found = next(iter(self.outcomes.values())).describe_copies()
        for title, results in self.results().items():
            rows: list[tuple[Cell, ...]] = [(actor, *amounts) for actor, amounts in results.items()]
            found += [*Table(columns, rows, title).lines(), ""]
        if not self.results():
            found += ["No actor earned, spent or moved anything.", ""]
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
        """Return one row for each value, currency and account. Amounts are in whole coins or tokens, with all their decimals."""
        written = io.StringIO()
        writer = csv.writer(written, lineterminator="\n")
        writer.writerow((self.setting.name, "currency", "account", "earned", "spent", "net_income", "moved", "gas", "change"))
        for value, outcome in self.outcomes.items():
            for money, name, account in _all_accounts(outcome):
                amounts = (account.earned, account.spent, _net_income(account), account.moved, account.costs, account.change)
                writer.writerow((self.setting.show(value), spreadsheet_text(money), spreadsheet_text(name), *map(plain_coins, amounts)))
        return written.getvalue()

    def _currencies(self) -> list[str]:
        return list(dict.fromkeys(money for outcome in self.outcomes.values() for money in outcome.accounts))

    def _measure(self, money: str, names: Iterable[str], measure: Callable[[Account], int]) -> Results:
        """Return one measure of the named accounts, without those for which it is always zero."""
        accounts = [outcome.accounts.get(money, {}) for outcome in self.outcomes.values()]
        found = {name: [measure(each.get(name, Account())) for each in accounts] for name in names}
        return {name: amounts for name, amounts in found.items() if any(amounts)}

    def _income_of_others(self, money: str, actors: Sequence[str]) -> Results:
        """Return the net income of contracts and burned tokens, which makes each column add up to zero. Leave out rounding remainders."""
        names = [name for outcome in self.outcomes.values() for name in outcome.accounts.get(money, {}) if name not in actors]
        found = self._measure(money, names, _net_income)
        return {name: amounts for name, amounts in found.items() if max(map(abs, amounts)) >= SHOWN_MIN}


def _all_accounts(outcome: Outcome) -> Iterator[tuple[str, str, Account]]:
    for money, accounts in outcome.accounts.items():
        for name, account in accounts.items():
            yield money, name, account
