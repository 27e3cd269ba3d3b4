"""Runs the first examples of the guides in docs/apps that need only `shardnet dev`. tests/e2e runs those that need a node."""

import pytest

from shardnet.testing import start_network
from tests.e2e.app_guides import commands_of
from tests.e2e.harness import ROOT
from tests.shardnet.cli.test_commands import run
from tests.shardnet.kit.test_message_pages import blocks, shell

pytestmark = [pytest.mark.long, pytest.mark.e2e]

NEW_ACCOUNT = "0x" + "5e" * 20


def test_library_guide_sells_a_subscription_and_pays_its_provider(tmp_path):
    deployment, calls, _ = blocks((ROOT / "docs/apps/contracts.md").read_text(), "sh")
    with start_network(args=["--quiet"], folder=tmp_path) as network:
        *output, plan = shell(tmp_path, network.url, deployment + calls + "echo $PLAN").splitlines()
        assert "true" in output
        assert network.shards[0].balance(plan) == 5 * 10**17


def test_scenario_guide_lists_the_scenarios_and_runs_one(capsys):
    listing, playing = commands_of("scenarios.md")[:2]
    assert run(*listing) == 0
    with start_network(args=["--quiet"]) as network:
        assert run(*playing, "--rpc", network.url) == 0
    assert capsys.readouterr().out.splitlines()[-1] == "adds up: yes"


def test_amsterdam_guide_starts_a_chain_with_the_gas_that_it_states(tmp_path):
    ((command, *options),) = commands_of("amsterdam.md")
    assert command == "dev"
    with start_network(args=["--quiet", *options], folder=tmp_path) as network:
        gas = network.shards[0].rpc("eth_estimateGas", {"from": network.accounts[0], "to": NEW_ACCOUNT, "value": "0x1"})
    assert f"a transfer to a new account needs {int(gas, 16):,} gas" in (ROOT / "docs/apps/amsterdam.md").read_text()
