"""Every command that sends outlasts temporary errors, and never advises a second payment."""

import click
import pytest

from shardnet.cli.main import cli
from shardnet.client.rpc import Client
from shardnet.client.sent import guard
from tests.shardnet.cli.sending.cases import CASES, funded_zk
from tests.shardnet.cli.sending.world import RETRY_ADVICE

pytestmark = [pytest.mark.long, pytest.mark.timeout(600)]

SEND_NOTHING = {
    *("call", "trace", "status", "can-stop", "pool drop", "pool list", "balance", "token balance", "audit", "gov list", "stake list"),
    *("stake show", "pay list", "pay send", "bridge status", "rollup status", "zk status", "placement advise", "placement choose"),
    *("placement show", "placement simulate", "upgrade"),
}
SERVICES = {"pay serve", "pay hub", "pay watch", "bridge up", "rollup start", "rollup watch", "zk start"}
"""They run until they are stopped. `tests/shardnet/apps/following` tests that they send nothing twice."""
TESTED_BELOW = {"zk send", "scenario run"}
SLOW_GROUPS = ("bridge", "rollup", "zk")
"""Their cases start services, so the gate runs only the test of the outage."""


def commands_with_a_node(command, words=()):
    if isinstance(command, click.Group):
        for name in command.list_commands(None):
            yield from commands_with_a_node(command.get_command(None, name), (*words, name))
    elif any("--rpc" in parameter.opts for parameter in command.params):
        yield " ".join(words)


def test_each_command_with_a_node_has_a_case_or_sends_nothing():
    assert sorted(commands_with_a_node(cli)) == sorted([*CASES, *SEND_NOTHING, *SERVICES, *TESTED_BELOW])


def prepared(world, name):
    words = f"{name} {CASES[name].prepare(world)}"
    assert not world.proxy.accepted
    return words


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.release] * name.startswith(SLOW_GROUPS)) for name in CASES])
def test_command_succeeds_although_every_second_request_fails(world, name):
    words = prepared(world, name)
    world.proxy.loses_response = name != "faucet"
    assert world.run(words) == (0, "")
    assert world.proxy.failed
    assert len(world.proxy.accepted) == CASES[name].transactions
    assert not any(map(RETRY_ADVICE.search, world.warnings))


@pytest.mark.parametrize("name", CASES)
def test_command_reports_its_transaction_if_an_outage_outlasts_it(world, name):
    words = prepared(world, name)
    world.proxy.healthy_sends = CASES[name].preparations
    world.proxy.is_outage = True
    code, error = world.run(words)
    assert code == 1
    assert f"{world.proxy.accepted[-1]} was sent, so do not repeat the command" in error
    assert ": check it with " in error
    assert ("does only what is missing" in error) == CASES[name].is_resumable
    assert not RETRY_ADVICE.search(error)


@pytest.mark.parametrize(("name", "options"), [("send", "--to 3"), pytest.param("withdraw", "", marks=pytest.mark.release)])
def test_operation_on_a_zk_rollup_counts_as_sent_once_the_operator_has_it(world, monkeypatch, name, options):
    words = f"zk {name} {funded_zk(world)} --amount 1 {options}"

    def interrupt(*_):
        raise KeyboardInterrupt

    def note_sent(*arguments):
        guard.note_sent(*arguments)
        monkeypatch.setattr(Client, "_post", interrupt)

    monkeypatch.setattr("shardnet.apps.zk.wallet.note_sent", note_sent)
    code, error = world.run(words)
    monkeypatch.undo()
    assert code == 1
    assert "the operation with nonce 0 was sent, so do not repeat the command: check the account with" in error


def test_scenario_succeeds_although_every_second_request_fails(world, monkeypatch):
    monkeypatch.setattr("shardnet.apps.scenarios.chain.POLL_SECONDS", 0.001)
    assert world.run("scenario run art") == (0, "")
    assert world.proxy.failed
