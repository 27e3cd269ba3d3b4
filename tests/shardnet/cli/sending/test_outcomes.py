"""The advice of a command depends on what it knows about its transaction."""

import shlex
from itertools import chain, repeat

import pytest

from node.rpc.grants.remote import _MAY_BE_MINED
from primitives.dev_accounts import COIN, GRANT_WEI
from primitives.errors import InvalidConfig
from shardnet.cli.sending import sends
from shardnet.client.rpc import CallRefused, Client
from shardnet.client.scripts.forge import DryRun
from shardnet.client.sender import TransactionFailed
from shardnet.client.sent.guard import note_sent
from tests.shardnet.cli.sending.cases import RECEIVER
from tests.shardnet.cli.sending.proxy import FAILURES
from tests.shardnet.cli.sending.world import RETRY_ADVICE
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import SENDER

SEND = f"send --from 0 --to {RECEIVER} --value 7"


def received(world):
    return world.dev.balance(bytes.fromhex(RECEIVER[2:]))


@pytest.mark.parametrize("failure", FAILURES)
@pytest.mark.parametrize("is_mined", [True, False])
def test_lost_response_to_the_transaction_pays_once(world, failure, is_mined, monkeypatch):
    world.dev("dev_setAutomine", is_mined)
    monkeypatch.setattr("shardnet.client.tracker.explain_wait", lambda *_: world.stage.mine())
    world.proxy.loses_response = True
    world.proxy.failures = repeat(FAILURES[failure])
    assert world.run(SEND) == (0, "")
    assert received(world) == 7 * COIN
    assert world.warnings[0].endswith("still waiting, so do not repeat the command")


@pytest.mark.parametrize("failure", FAILURES)
def test_transaction_without_any_response_may_have_been_sent(world, failure):
    world.proxy.loses_response = True
    world.proxy.is_outage = True
    world.proxy.failures = repeat(FAILURES[failure])
    code, error = world.run(SEND)
    assert code == 1
    assert f"transaction {world.proxy.accepted[0]} may have been sent, so do not repeat the command" in error
    assert not RETRY_ADVICE.search(error)
    world.proxy.is_failing = False
    world.proxy.healthy_sends = 1
    assert run(*shlex.split(error.partition("check it with ")[2])[1:]) == 0


def test_outage_is_awaited_until_the_timeout(world):
    world.proxy.is_outage = True
    assert world.run(f"{SEND} --timeout 900")[0] == 1
    assert world.proxy.skipped_seconds in (1000, 1200)  # A failure on an old connection is repeated once more.


@pytest.mark.parametrize("failure", [None, FAILURES["slow peer"], {"code": -32000, "message": "txpool is full", "advice": _MAY_BE_MINED}])
def test_lost_response_of_the_faucet_is_not_requested_again(world, failure):
    world.proxy.failures = repeat(failure)
    world.proxy.loses_response = True
    code, error = world.run(f"faucet {RECEIVER}")
    assert (code, received(world)) == (1, GRANT_WEI)
    assert "the faucet's transfer may have been sent, so do not repeat the command: check the balance with" in error
    assert "repeat the request" not in error


def test_failure_before_the_transaction_still_advises_a_retry(world):
    world.proxy.is_failing = True
    world.proxy.is_outage = True
    world.proxy.failures = repeat(503)
    code, error = world.run(SEND)
    assert (code, error) == (1, f"{world.url} is out of service (HTTP 503): try again later")
    assert world.proxy.skipped_seconds < 1000


def test_permanent_error_ends_the_command_immediately(world):
    world.proxy.failures = chain([401], FAILURES.values())
    code, error = world.run(SEND)
    assert (code, world.proxy.failed) == (1, 1)
    assert f"{world.proxy.accepted[0]} was sent, so do not repeat the command" in error


def test_rejected_transaction_does_not_count_as_sent(world):
    world.prepare(SEND)
    code, error = world.run(f"{SEND} --nonce 0")
    assert code == 1
    assert "nonce too low" in error
    assert "do not repeat" not in error


def test_known_failure_keeps_its_message(world):
    world.dev("anvil_setCode", RECEIVER, "0x5f5ffd", shard=1)
    code, error = world.run(f"{SEND} --to-shard 1 --gas 100000 --wait finalized")
    assert code == 1
    assert "coins returned to" in error
    assert "do not repeat" not in error


def test_timeout_on_a_healthy_node_reports_the_transaction(world):
    world.dev("dev_setAutomine", False)
    world.proxy.healthy_sends = 1
    code, error = world.run(f"{SEND} --timeout 0.1")  # expires: nothing is mined
    assert code == 1
    assert f"{world.proxy.accepted[0]} was sent, so do not repeat the command" in error


@pytest.mark.parametrize("options", ["", "--trace --to-shard 1"])
@pytest.mark.parametrize(
    ("method", "fact"), [("eth_chainId", None), ("eth_sendRawTransaction", "may have been sent"), ("eth_getTransactionReceipt", "was sent")]
)
def test_ctrl_c_says_what_was_sent(world, monkeypatch, options, method, fact):
    post = Client._post

    def interrupted(client, path, body):
        response = post(client, path, body)
        if method.encode() in body:
            raise KeyboardInterrupt
        return response

    monkeypatch.setattr(Client, "_post", interrupted)
    world.proxy.healthy_sends = 1
    code, error = world.run(f"{SEND} {options}")
    assert code == 1
    assert error.startswith(f"stopped watching: transaction {world.proxy.accepted[0]} {fact}, so do not" if fact else "interrupted before")


@pytest.mark.long
def test_delegation_reports_both_transactions_and_the_command_that_finishes_it(world):
    world.proxy.healthy_sends = 1
    world.proxy.is_outage = True
    _, error = world.run("stake delegate --from 0 --validator 0 --value 100")
    first, second = world.proxy.accepted
    assert f"transaction {second} was sent after transaction {first}, so do not repeat the command" in error
    assert "stake settle --from KEY --validator 0" in error.partition("and finish with")[2]


@pytest.mark.long
def test_token_deployment_that_ends_before_the_last_shard_is_finished_by_the_same_command(world):
    world.proxy.loses_response = True
    world.proxy.is_outage = True
    assert "does only what is missing" in world.run("token deploy --from 0")[1]
    world.proxy.is_failing = False
    world.proxy.healthy_sends = 99
    assert world.run("token deploy --from 0") == (0, "")
    assert len(world.proxy.accepted) == 2


@pytest.mark.parametrize("sender", [SENDER, "0x" + "55" * 20], ids=["signed", "unsigned"])
def test_script_is_not_resumable(world, monkeypatch, tmp_path, sender):
    world.dev("anvil_setBalance", sender, hex(COIN))
    transaction = {"from": sender, "to": RECEIVER, "value": "0x1", "nonce": "0x0"}
    monkeypatch.setattr("shardnet.client.scripts.running.simulate", lambda *_: DryRun([{"transaction": transaction}], "", tmp_path))
    world.proxy.is_outage = True
    code, error = world.run("deploy Pay --script --shard 0 --chain-id 1")
    assert (code, received(world)) == (1, 1)
    assert f"{world.proxy.accepted[0]} was sent, so do not repeat the command: check it with" in error


def ending_with(error, count):
    @sends()
    def command():
        for number in range(count):
            note_sent(f"transaction {number}", "check it")
        raise error

    with pytest.raises(type(error)) as caught:
        command()
    return caught.value


def test_error_keeps_its_exit_code():
    error = ending_with(InvalidConfig("", "the queue is full: try again later"), 3)
    notice = "transaction 2 was sent after transaction 0 and 1 more, so do not repeat the command: check it"
    assert (error.exit_code, str(error)) == (2, f"the queue is full; {notice}")


@pytest.mark.parametrize("count", [1, 2])
def test_failed_transaction_warns_only_of_earlier_ones(count):
    assert ("do not repeat" in str(ending_with(TransactionFailed("it failed"), count))) == (count > 1)


def test_unexpected_error_also_reports_the_transaction(capsys):
    ending_with(OSError("the disk is full"), 1)
    assert "transaction 0 was sent, so do not repeat the command" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("method", "code", "message"),
    [
        ("debug_traceTransaction", -32002, "execution aborted (timeout = 5s)"),
        ("eth_getLogs", -32005, "query returned more than 10000 results"),
        ("eth_call", 3, "execution reverted: busy, try again"),
    ],
)
def test_call_that_would_fail_again_is_not_temporary(method, code, message):
    assert not CallRefused(method, code, message).is_temporary
