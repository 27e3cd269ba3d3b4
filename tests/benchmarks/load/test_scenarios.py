"""Scenarios used as load profiles."""

import json
from types import SimpleNamespace

import pytest

from benchmarks.load import command
from tests.benchmarks.load.test_command import run
from tests.shardnet.apps.scenarios.network import PAYER, Network

PROFILE = ("--profile", "art", "--rpc", "http://127.0.0.1:1", "--from", PAYER)


@pytest.fixture
def network(monkeypatch):
    network = Network(1)
    monkeypatch.setattr(command, "running_network", lambda *place: SimpleNamespace(is_shardnet=False, require_chain_ids=lambda: None))
    monkeypatch.setattr(command, "Client", lambda url: network)
    monkeypatch.setattr(command, "SCENARIO_PLAYS", 1)
    return network


def test_scenario_profile_reports_the_number_of_transactions_it_sent(network, capsys):
    assert run(*PROFILE, "--json") == 0
    told = json.loads(capsys.readouterr().out)
    sent = sum(len(chain.receipts) for chain in network.chains) - 6
    assert (told["profile"], told["plays"], told["transactions"]) == ("art", 1, sent), "without the payments of the six actors"


def test_scenario_profile_rejects_the_rate_option(network, capsys):
    assert run(*PROFILE, "--rate", 5) == 2
    assert "this option does not apply when --profile names a scenario" in capsys.readouterr().err
