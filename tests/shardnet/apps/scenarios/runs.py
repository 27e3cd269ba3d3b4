"""Runs a scenario with changed parameters on an in-process network."""

from dataclasses import dataclass

from shardnet.apps.scenarios.playing import Outcome, PlayOptions, perform
from shardnet.apps.scenarios.script import built_in
from shardnet.cli.apps.scenario_parameters import parse_changes
from tests.shardnet.apps.scenarios.network import PAYER, Network


@dataclass
class Run:
    outcome: Outcome
    network: Network
    text: str
    """The narration and the report."""

    def account(self, who, money="coins"):
        return self.outcome.accounts[money][who]

    def row(self, label, table=0):
        """Return a row of one of the scenario's own tables, by column name."""
        found = self.outcome.story.tables[table]
        return dict(zip(found.columns, next(row for row in found.rows if row[0] == label), strict=True))


def run_scenario(name, *assignments, shards=2):
    """Run a scenario with the given values of --set, and require that its accounts add up."""
    network, told = Network(shards), []
    outcome = perform(lambda: network, PlayOptions(name, PAYER, parameters=parse_changes(built_in(name), assignments)), told.append)
    text = "\n".join([*told, *outcome.lines()])
    assert outcome.adds_up, text
    return Run(outcome, network, text)
