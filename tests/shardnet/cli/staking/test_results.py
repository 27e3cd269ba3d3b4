"""How the staking commands print a node's results, including those of a newer or a faulty node."""

import json

import pytest

from shardnet.client.staking.tickets import Tickets
from tests.shardnet.cli.fake_rpc import FakeClient
from tests.shardnet.cli.test_commands import run
from tests.shardnet.staking_results import delegation, economy_result, proposal, stakes_result, validator_stake

NEWER = {"fieldOfANewerNode": "0x1"}
ERASE = "\x1bcerased"
TICKET = {"order": "0x1", "delegated": "0x5", "undelegated": "0x0", "ready": False}


@pytest.fixture
def results(monkeypatch):
    """The fake node's result for each method. A test may replace them."""
    results = {
        "shard_getNetwork": {"shardCount": "0x1"},
        "beacon_getStakes": stakes_result(**NEWER),
        "beacon_getProposals": [proposal(**NEWER)],
        "beacon_getDelegations": [delegation(tickets=[TICKET | NEWER], **NEWER)],
        "beacon_getEconomyHistory": [economy_result() | NEWER],
    }
    client = FakeClient({method: lambda *arguments, method=method: results[method] for method in results})
    for module in ("stake", "gov", "economy"):
        monkeypatch.setattr(f"shardnet.cli.staking.{module}.open_client", lambda *arguments: client)
    monkeypatch.setattr(Tickets, "claims", lambda tickets: 1)
    return results


@pytest.mark.parametrize(
    ("command", "method", "key"),
    [
        ("stake list", "beacon_getStakes", None),
        ("stake show 0", "beacon_getDelegations", "delegations"),
        ("gov list", "beacon_getProposals", "proposals"),
        ("economy", "beacon_getEconomyHistory", "epochs"),
    ],
)
def test_json_output_keeps_the_fields_of_a_newer_node(results, capsys, command, method, key):
    assert run(*command.split(), "--json") == 0
    printed = json.loads(capsys.readouterr().out)
    assert (printed if key is None else printed[key]) == results[method]


def test_stake_list_shows_a_pending_commission_and_the_status_of_each_validator(results, capsys):
    results["beacon_getStakes"]["validators"] = [
        validator_stake(stake=hex(10**21), votes="0x5", commission=hex(250), nextCommission=hex(700), nextCommissionEpoch=hex(12)),
        validator_stake(index="0x1", trust="0x0"),
        validator_stake(index="0x2", trust="0x0", leaving=True, slashed=True),
    ]
    assert run("stake", "list") == 0
    assert capsys.readouterr().out.splitlines()[:3] == [
        "validator 0: own stake 1,000.00, delegated 0.00, commission 2.5 %, 7 % from epoch 12, 100 % of the votes",
        "validator 1: own stake 0.00, delegated 0.00, commission 0 %, 0 % of the votes, idle",
        "validator 2: own stake 0.00, delegated 0.00, commission 0 %, 0 % of the votes, leaving, slashed",
    ]


def test_invalid_result_is_reported_with_the_name_of_its_field(results, capsys):
    results["beacon_getStakes"]["validators"][1]["stake"] = 5
    assert run("stake", "list") == 1
    assert "$.validators[1].stake" in capsys.readouterr().err


def test_policy_without_a_maximum_commission_is_an_invalid_result(results, capsys):
    del results["beacon_getStakes"]["policy"]["commission_max_bp"]
    assert run("stake", "list") == 1
    assert "invalid result for beacon_getStakes (`policy` lacks `commission_max_bp`)" in capsys.readouterr().err


def test_text_from_the_node_cannot_control_the_terminal(results, capsys):
    results["beacon_getStakes"]["policy"][ERASE] = "0x1"
    results["beacon_getProposals"] = [proposal(parameter=ERASE)]
    results["beacon_getEconomyHistory"] = [economy_result(flows=[(ERASE, ERASE, ERASE, 1)])]
    assert run("gov", "list") == run("economy") == 0
    printed = capsys.readouterr().out
    assert printed.count("erased") == 5
    assert "\x1b" not in printed
