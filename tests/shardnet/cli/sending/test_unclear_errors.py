"""A command claims a payment only if it is its own, and reports a rejection only if the node has rejected the transaction."""

import pytest

from node.rpc.errors import _SENTENCES, _WORDS
from primitives.dev_accounts import COIN
from shardnet.client.rpc import CallRefused
from shardnet.client.sent.failures import may_have_run
from shardnet.client.sent.notice import without_retry_advice
from shardnet.client.sent.requests import FAUCET, OPERATION, RAW
from tests.shardnet.cli.sending.cases import CASES, RECEIVER, signer
from tests.shardnet.cli.sending.proxy import FAILURES, FULL_QUEUE, SECONDS_PER_FAILURE
from tests.shardnet.cli.sending.test_outcomes import SEND, received
from tests.shardnet.cli.sending.world import RETRY_ADVICE

GATEWAY_ERRORS = [{"code": -32603, "message": "internal error"}, {"code": -32000, "message": "upstream timed out, try again"}]
IN_DOUBT = "may have been sent, so do not repeat the command"


def intercept(world, method, *handlers):
    """Let each handler respond to one request for `method`. It gets a function that forwards it, and returns the reply's fields."""
    forward = world.proxy._respond
    remaining = list(handlers)
    world.proxy.healthy_sends = 99

    def respond(node, path, calls):
        if calls[0]["method"] != method or not remaining:
            return forward(node, path, calls)
        reply = remaining.pop(0)(lambda: forward(node, path, calls))
        return (reply, "") if isinstance(reply, int) else (200, [{"jsonrpc": "2.0", "id": call["id"], **reply} for call in calls])

    world.proxy._respond = respond


def instead(**reply):
    return lambda forward: reply


def afterwards(**reply):
    return lambda forward: forward() and reply


@pytest.mark.parametrize("failure", [FULL_QUEUE, FAILURES["busy"]], ids=["turned away", "lost"])
def test_rejection_that_says_already_is_no_duplicate(world, failure):
    propose = f"gov propose {signer(world)} --parameter burn_bp --value"
    world.prepare(f"{propose} 8000")
    intercept(world, OPERATION, instead(error=failure))
    code, error = world.run(f"{propose} 7000")
    assert code == 1
    assert error.startswith(f"{OPERATION} was refused: validator 1 already has an open proposal")
    assert (IN_DOUBT in error) == (failure is not FULL_QUEUE)


def test_command_that_was_turned_away_does_not_claim_the_same_payment_of_another(world):
    intercept(world, RAW, afterwards(error=FULL_QUEUE))  # To the node, this is another command with the same bytes.
    code, error = world.run(SEND)
    assert (code, received(world)) == (1, 7 * COIN)
    assert IN_DOUBT in error


def test_command_that_was_turned_away_sends_again(world):
    intercept(world, RAW, instead(error=FULL_QUEUE))
    assert (world.run(SEND), received(world)) == ((0, ""), 7 * COIN)


@pytest.mark.parametrize("method", ["shard_getDroppedTransaction", "txpool_contentFrom"])
def test_optional_read_is_not_repeated(world, method):
    def busy(_):
        world.proxy.skipped_seconds += SECONDS_PER_FAILURE
        world.stage.mine()
        return {"error": FULL_QUEUE}

    world.dev("dev_setAutomine", False)
    intercept(world, method, *[busy] * 9)
    assert world.run(f"{SEND} --wait included --timeout 900") == (0, "")
    assert world.proxy.skipped_seconds == SECONDS_PER_FAILURE


def test_response_that_is_lost_after_a_rate_limit_is_noticed(world):
    def hang_up(forward):
        forward()
        raise ConnectionResetError

    intercept(world, RAW, lambda _: 429, hang_up)
    assert (world.run(SEND), received(world)) == ((0, ""), 7 * COIN)


@pytest.mark.parametrize("failure", [*GATEWAY_ERRORS, {"code": -32099, "message": "oops"}])
def test_transaction_is_found_after_an_error_of_a_gateway(world, failure):
    intercept(world, RAW, afterwards(error=failure))
    assert (world.run(SEND), received(world)) == ((0, ""), 7 * COIN)


@pytest.mark.parametrize("failure", GATEWAY_ERRORS)
@pytest.mark.parametrize(("method", "words"), [(RAW, SEND), (FAUCET, f"faucet {RECEIVER}")])
def test_error_of_a_gateway_leaves_the_outcome_open(world, failure, method, words):
    intercept(world, method, instead(error=failure))
    code, error = world.run(words)
    assert code == 1
    assert IN_DOUBT in error
    assert not RETRY_ADVICE.search(error)


def test_every_rejection_of_the_node_is_known():
    messages = [*(words for each in _WORDS.values() for words in each), *(message for _, message in _SENTENCES.values())]
    assert [message for message in messages if may_have_run(RAW, CallRefused(RAW, -32000, message))] == []


def test_hash_of_signed_bytes_is_computed_locally(world):
    intercept(world, RAW, afterwards(result="0x12; echo hello"))
    assert world.run(SEND) == (0, "")


@pytest.mark.parametrize("result", [{"transactionHash": "0x12; echo hello", "nonce": "0x0"}, None])
def test_malformed_hash_of_the_faucet_is_not_printed(world, result):
    intercept(world, FAUCET, afterwards(result=result))
    code, error = world.run(f"faucet {RECEIVER}")
    assert code == 1
    assert IN_DOUBT in error
    assert "echo" not in error


def test_advice_to_choose_another_node_counts_as_advice_to_repeat_the_command():
    assert without_retry_advice("node 0 is not running, restart it; choose another node with --node") == "node 0 is not running, restart it"


def test_search_for_retry_advice_is_bounded():
    hostile = ", try again" * 1000 + "("
    assert without_retry_advice(f"busy: try again later; {hostile}") == f"busy; {hostile}"
    endless = ": try again" + "." * 1000
    assert without_retry_advice(endless) == endless


@pytest.mark.long
def test_ctrl_c_after_a_move_does_not_advise_finishing_it(world, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr("shardnet.apps.placement.apply.await_epochs", interrupt)
    world.proxy.healthy_sends = 99
    _, error = world.run(f"placement apply {CASES['placement apply'].prepare(world)}")
    assert "do not repeat the command: it is complete" in error
    assert "placement apply" not in error


@pytest.mark.long
def test_timeout_of_a_scenario_reports_a_transaction(world):
    def wait(_):
        world.proxy.skipped_seconds += SECONDS_PER_FAILURE
        return {"result": None}

    intercept(world, "eth_getTransactionReceipt", wait)
    code, error = world.run("scenario run art")
    assert code == 1
    assert error.partition("shardnet trace ")[2] in world.proxy.accepted
