"""A mistake in a workload or in the command gets one sentence."""

import json
from pathlib import Path

import pytest

from shardnet.testing.shards import Shard
from tests.benchmarks.workload.support import SETUP, bench

ACTION = SETUP + "def action_go(mill, user, shard, random):\n    "
"""The next statement is in line 5."""


def error_of(capsys, source, *options):
    Path("workload.py").write_text(source)
    code, output, errors = bench(capsys, "workload.py", "--users", "1", *options)
    assert (code != 0, output) == (True, ""), errors
    assert "Traceback" not in errors
    return errors.splitlines()[-1].removeprefix("error: ").removeprefix("option ")


@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("def setup(net, users)\n", "workload.py, line 1: SyntaxError"),
        ("", "workload.py has no function setup: add `def setup(net, users)`"),
        (SETUP, "workload.py has no action: define one, such as `action_swap(app, user, shard, random)`"),
        (SETUP + "def action_go(app, user): pass", "workload.py, line 4: action_go must take 4 arguments"),
        (SETUP + "async def action_go(a, b, c, d): pass", "workload.py, line 4: action_go must be a plain function"),
        (
            ACTION + "pass\nWEIGHTS = {'went': 1}",
            'workload.py: WEIGHTS must give each action a number that is not negative, as in {"go": 1}',
        ),
        (ACTION + "pass\nWEIGHTS = {'go': 0}", "workload.py: all WEIGHTS are 0"),
    ],
)
def test_a_mistake_in_the_file_needs_no_network(source, message, capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert error_of(capsys, source).startswith(message)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--rate", "5"], "--rate: this option needs a running network"),
        (["--rpc", "http://127.0.0.1:1", "--shards", "2"], "--shards: a running network has its own settings"),
        (["--cross", "10,x"], "invalid value for '--cross': 'x' is not a share"),
        (["--out", "."], "--out: workload.csv is not an earlier result"),
    ],
)
def test_options_that_cannot_work_are_rejected(options, message, capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("workload.csv").write_text("my,own,table\n")
    assert error_of(capsys, ACTION + "pass", *options).startswith(message)


@pytest.mark.release
@pytest.mark.usefixtures("project")
@pytest.mark.parametrize(
    ("statement", "message"),
    [
        ("pass", "line 4: action_go has returned without sending a transaction"),
        ("mill.on[shard].write.grnd(1)", "line 5: AttributeError: Mill has no function grnd"),
        ("print(mill.on[shard].write.grind(1).hash)", "line 5: a transaction is sent only after its action has returned"),
        ("mill.on[user.shard].write.jam(3)", "line 5: action_go always fails: reverted on shard 0: Jammed(3)"),
        ("mill.on[user.shard].write.jam(3, gas=50_000)", "line 5: action_go always fails: reverted on shard 0: Jammed(3)"),
        ("mill.on[user.shard].write.jam(shard - user.shard & 1)", "line 5: action_go always fails when `shard` is not the user's"),
        ("mill.on[shard].write.grind(1)", "line 5: the sender has too few coins on shard 1: send on `user.shard`"),
        ("mill.on[shard].write.grind(1, gas=50_000)", "line 5: the sender has too few coins on shard 1: send on `user.shard`"),
        ("mill.on[user.shard].write.grind(1, sender='0x' + 20 * '12')", "line 5: the key of 0x1212"),
        ("mill.on[user.shard].write.grind(1, gas=1000)", "line 5: the node has rejected this transaction: intrinsic gas too low"),
        ("mill.on[user.shard].write.grind(1, gas=10**9)", "line 5: this transaction does not fit in a block of 150,000,000 gas"),
        ("mill.on[user.shard].write.jamOn(1 - user.shard, 0, value=10**21, gas=10**6)", "line 5: the sender has too few coins left"),
        ("mill.on[user.shard].write.jamOn(1 - user.shard, 0)", "line 5: action_go always fails: reverted on shard 0: FeeShort("),
        ("while True: mill.on[shard].write.grind(1)", "line 5: an action may send at most 100 transactions"),
    ],
)
def test_a_mistake_in_an_action_is_reported_with_its_line(statement, message, capsys):
    assert error_of(capsys, ACTION + statement, "--shards", "2").startswith(f"workload.py, {message}")


@pytest.mark.release
@pytest.mark.usefixtures("project")
def test_a_call_to_a_shard_without_the_contract_is_a_mistake_even_with_a_gas_limit(capsys):
    source = ACTION.replace('deploy_everywhere("Mill")', 'contract_at("Mill", net.deploy("Mill", shard=0).address)')
    error = error_of(capsys, source + "mill.on[user.shard].write.grind(1, gas=50_000)", "--shards", "2")
    assert error.startswith("workload.py, line 5: shard 1 has no contract at 0x")


@pytest.mark.release
@pytest.mark.usefixtures("project")
def test_a_deployment_in_an_action_is_a_mistake_and_prints_stay_out_of_the_json(capsys):
    source = 'def setup(net, users): print("ready"); return net\ndef action_go(net, user, shard, random): net.deploy("Mill", shard=shard)'
    Path("workload.py").write_text(source)
    _, output, _ = bench(capsys, "workload.py", "--shards", "1", "--users", "1", "--json")
    assert json.loads(output)["error"].startswith("workload.py, line 2: an action cannot deploy contracts")


@pytest.mark.release
@pytest.mark.usefixtures("project")
def test_a_failure_is_reported_even_if_the_node_does_not_trace_it(capsys, monkeypatch):
    rpc = Shard.rpc
    monkeypatch.setattr(Shard, "rpc", lambda shard, method, *others: rpc(shard, method.replace("debug_", "unknown_"), *others))
    error = error_of(capsys, ACTION + "mill.on[shard].write.jam(3, gas=50_000)", "--shards", "1")
    assert error.startswith("workload.py, line 5: action_go always fails: 0x")
    assert "failed on shard 0, and the node does not say why" in error


@pytest.mark.release
@pytest.mark.usefixtures("project")
def test_a_setup_that_returns_nothing_is_named_as_the_cause(capsys):
    error = error_of(capsys, ACTION.replace("return ", "") + "mill.on[shard].write.grind(1)", "--shards", "1")
    assert error.endswith("setup has returned nothing, so let it return what the actions need")
