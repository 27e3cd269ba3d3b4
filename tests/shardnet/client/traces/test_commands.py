"""`trace` and `send` show what happened on all shards, decoded with the project's ABIs."""

import json
from collections.abc import Iterator
from typing import Any

import pytest
from msgspec.structs import replace

from primitives.dev_accounts import COIN
from primitives.receipts import alias_of
from shardnet.client import tracker
from shardnet.client.abis import Abis
from shardnet.client.api.messages import simulate_transaction
from shardnet.client.rpc import CallRefused, Client
from shardnet.client.traces import mined, waiting
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.client.traces.network import (
    COUNTER,
    FEE,
    FLOOD,
    FORWARDER,
    ME,
    NOBODY,
    REVERTER,
    SHOP,
    STINGY,
    TICKETS,
    TICKETS_FILE,
    TWICE,
    Network,
    ask,
    buy,
    call,
    message,
    send,
)


@pytest.fixture
def command(network: Network, capsys: Captured):
    def run_command(*words: object, code: int = 0) -> str:
        assert run(*words, "--rpc", network.url, "--abi", TICKETS_FILE) == code
        printed = capsys.readouterr()
        return printed.out + printed.err

    return run_command


def nodes(tree: dict[str, Any], kind: str) -> Iterator[dict[str, Any]]:
    if tree["type"] == kind:
        yield tree
    for child in tree["children"]:
        yield from nodes(child, kind)


def test_tracing_any_hash_of_a_cross_shard_call_shows_the_whole_call_tree_and_its_custom_error(network: Network, command) -> None:
    network.send(buy(2))
    name = network.send(buy(2))
    text, status = command("trace", name), network.status(name)
    parts = ["Tickets.buy{value: 2.1}(2)", "Outbox.callWithCallback", "call to shard 1", "✗ reverted: SoldOut(2, 1)", "result to shard 0"]
    places = [text.index(part) for part in (*parts, "Tickets.onCrossShardResult(", "event Completed(", "event Ordered(")]
    assert places == sorted(places)
    assert command("trace", status["id"]) == command("trace", status["returned"]["id"]) == text
    tree = json.loads(command("trace", name, "--json"))
    (failed,) = (each for each in nodes(tree, "call") if each["error"])
    assert (failed["contract"], failed["function"]["name"], failed["reason"]) == ("Tickets", "sell", "SoldOut(2, 1)")
    assert [(each["kind"], each["state"]) for each in nodes(tree, "message")] == [("call", "delivered"), ("result", "delivered")]


def test_trace_includes_a_second_hop_and_its_refund(network: Network, command) -> None:
    name = network.send(send(FORWARDER, 400_000, message(REVERTER, 50_000, shard=0), amount=FEE))
    messages = list(nodes(json.loads(command("trace", name, "--json")), "message"))
    assert [(each["kind"], each["destination"]) for each in messages] == [("call", 1), ("call", 0), ("refund", 1)]
    text = command("trace", messages[-1]["id"])
    assert name in text
    assert "reverted: too [2J late" in text


def test_trace_marks_failed_callbacks_and_addresses_without_code(network: Network, command) -> None:
    text = command("trace", network.send(ask(NOBODY, 50_000, 21_000)))
    assert all(part in text for part in ("no code at this address", "✗ out of gas", "event CallbackFailed("))


def test_trace_shows_pending_and_in_flight_steps(network: Network, command) -> None:
    network.client.call("dev_setAutomine", False)
    try:
        name = network.shards[0].call("eth_sendTransaction", buy(1))
        assert "still pending" in command("trace", name)
        network.shards[0].call("evm_mine")
        assert "call to shard 1, in flight" in command("trace", name)
    finally:
        network.client.call("dev_setAutomine", True)


@pytest.mark.parametrize(("count", "data"), [(2, "true, (2))"), (4, "false, SoldOut(4, 3))")])
def test_a_callbacks_data_is_decoded_by_the_function_that_was_called(network: Network, command, count: int, data: str) -> None:
    dry_run = ("send", "--from", 0, "--to", SHOP, "--value", count + 0.1, "--data", buy(count)["data"], "--dry-run")
    assert data in command(*dry_run, code=int(count == 4))
    name = network.send(buy(count))
    assert data in command("trace", name)
    (callback,) = (each for each in nodes(json.loads(command("trace", name, "--json")), "call") if "outcome" in each)
    assert callback["outcome"]["arguments"][0]["value"] == str(count)
    assert callback["function"]["arguments"][2]["value"].startswith("0x")


def test_return_values_of_an_unknown_function_stay_hex_in_the_callback(network: Network, command) -> None:
    assert "true, 0x0000…0001)" in command("trace", network.send(ask(COUNTER, 150_000, 100_000)))


def test_trace_and_send_say_that_a_message_is_held(network: Network, command) -> None:
    network.client.call("dev_holdMessages", True)
    name = network.send(buy(1))
    text = command("trace", name)
    assert "call to shard 1, held: " in text
    assert "dev_deliverMessage(0, 1)" in text
    network.client.call("dev_deliverMessage", 0, 1)
    messages = nodes(json.loads(command("trace", name, "--json")), "message")
    assert [(each["kind"], each.get("held")) for each in messages] == [("call", None), ("result", True)]
    transfer = ("send", "--from", 0, "--to", 1, "--to-shard", 1, "--value", 1)
    for words in (transfer, ("send", "--from", 0, "--to", SHOP, "--value", 1.1, "--data", buy(1)["data"])):
        text = command(*words)
        assert "the message is held: dev_deliverMessage(0, 1)" in text
        assert "--wait finalized" not in text
    text = command(*transfer, "--wait", "finalized", "--timeout", 0.1, code=1)  # expires: the message is never delivered
    assert "after 0.1 s: the message is held" in text


@pytest.mark.parametrize(("limit", "value", "words"), [("LINES_MAX", 1, "further calls and events"), ("DEPTH_MAX", 2, "further calls")])
def test_trace_command_reports_a_truncated_trace(
    network: Network, command, monkeypatch: pytest.MonkeyPatch, limit: str, value: int, words: str
) -> None:
    name = network.send(call(TWICE, message(COUNTER, 150_000)))
    monkeypatch.setattr(mined, limit, value)
    assert words in command("trace", name)


def test_trace_shows_the_revert_reason_even_if_the_node_cannot_trace(network: Network) -> None:
    class Untraced(Client):
        def batch(self, calls, path=None):
            if calls[0][0] == "debug_traceTransaction":
                raise CallRefused(calls[0][0], -32002, "execution aborted")
            return network.client.batch(calls, path)

    text = "\n".join(mined.trace(Untraced(network.url), Abis([TICKETS]), network.send(buy(4))).lines())
    assert all(part in text for part in ("SoldOut(4, 3)", "no inner calls: execution aborted", "event Completed("))


def test_trace_explains_a_dropped_transaction(network: Network, command) -> None:
    network.client.call("dev_setAutomine", False)
    try:
        call = {"from": buy(1)["from"], "to": NOBODY, "gas": hex(21_000)}
        call["nonce"] = network.shards[1].call("eth_getTransactionCount", call["from"], "pending")
        first, second = (network.shards[1].call("eth_sendTransaction", call | {"gasPrice": hex(gwei * 10**9)}) for gwei in (5, 10))
        text = command("trace", first, code=1)
        assert f"shard 1 dropped {first} because it was replaced" in text
        assert second in text
    finally:
        network.client.call("dev_setAutomine", True)


def test_trace_rejects_an_unknown_or_malformed_hash(command) -> None:
    unknown = command("trace", "0x" + "00" * 32, code=1)
    assert "no shard has a transaction or message" in unknown
    assert "a node that is down, do not send it again" in unknown
    assert "write 0x and 64 hex digits" in command("trace", "0x12", code=2)


def test_send_command_reports_why_a_call_failed(command) -> None:
    data = TICKETS.artefact().encode_call("sell", NOBODY, 1).hex()
    text = command("send", "--from", 0, "--to", SHOP, "--to-shard", 1, "--gas", 90_000, "--data", data, "--wait", "finalized", code=1)
    assert "error: the call failed on shard 1 (reverted: NotTwin(" in text
    assert "(execution reverted: NotRemoteCall(" in command("send", "--from", 0, "--to", SHOP, "--data", data, code=1)


def test_send_warns_when_a_message_sent_by_the_called_contract_fails(command) -> None:
    text = command("send", "--from", 0, "--to", SHOP, "--value", 4.1, "--data", buy(4)["data"])
    assert "warning: the call failed on shard 1 (reverted: SoldOut(4, 3))" in text


def test_send_command_reports_that_the_callback_address_has_no_code(command) -> None:
    text = command(
        "send",
        "--from",
        0,
        "--to",
        "0x" + "04".zfill(40),
        "--to-shard",
        1,
        "--gas",
        90_000,
        "--callback-gas",
        50_000,
        "--wait",
        "finalized",
    )
    assert "the call succeeded" in text
    assert "the callback ran nothing (no code at" in text


def test_a_dry_run_sends_nothing(network: Network, command) -> None:
    before = network.shards[0].call("eth_blockNumber")
    text = command("send", "--from", 0, "--to", SHOP, "--value", 4 + FEE / COIN, "--data", buy(4)["data"], "--dry-run", code=1)
    assert all(part in text for part in ("SoldOut(4, 3)", "Tickets.onCrossShardResult(", "nothing was sent"))
    to_counter = ("send", "--from", 0, "--to", COUNTER, "--to-shard", 1, "--data", "0x01", "--dry-run")
    assert "has only 30,000" in command(*to_counter, "--gas", 30_000, code=1)
    delivered = list(nodes(json.loads(command(*to_counter, "--json").splitlines()[0]), "call"))[-1]
    assert delivered["gas_used"] <= delivered["gas_needed"] < 100_000
    assert network.shards[0].call("eth_blockNumber") == before


@pytest.mark.parametrize("options", [(), ("--dry-run",), ("--dry-run", "--to-shard", 1, "--gas", 100_000)])
def test_send_and_dry_run_name_an_inner_call_that_ran_out_of_gas(command, options) -> None:
    sending = ("send", "--from", 0, "--to", STINGY, "--value", 1, *options)
    assert "out of gas in an inner call" in command(*sending, code=1)
    assert "out of gas" not in command(*sending, "--data", "0x01", code=1)


def test_wait_finalized_fails_if_a_message_of_the_contract_does(network: Network, command) -> None:
    purchase = ("send", "--from", 0, "--to", SHOP, "--wait", "finalized")
    text = command(*purchase, "--value", 4.1, "buy", 4, code=1)
    assert "warning: the call failed on shard 1 (reverted: SoldOut(4, 3))" in text
    assert "the transaction succeeded, but a message failed: " in text
    assert "warning" not in command(*purchase, "--value", 1.1, "buy", 1)


def test_wait_finalized_fails_if_the_called_contract_sends_a_message_that_does(network: Network, command) -> None:
    network.shards[0].call("dev_setCode", NOBODY, "0x5f5ffd")
    relayed = ("--to", TWICE, "--to-shard", 1, "--gas", 1_000_000, "--value", 1, "--data", message(NOBODY, 60_000, shard=0).hex())
    text = command("send", "--from", 0, *relayed, "--wait", "finalized", code=1)
    assert "the call succeeded on shard 1" in text
    assert "the transaction succeeded, but 2 messages failed: " in text


def test_held_message_is_not_finalized(network: Network, command) -> None:
    network.client.call("dev_holdMessages", True)
    text = command("send", "--from", 0, "--to", SHOP, "--value", 1.1, "buy", 1, "--wait", "finalized", code=1)
    assert "a message is held: release with dev_holdMessages(false)" in text


def flood(network: Network, sender: str, accepted: int) -> tuple[object, ...]:
    """Return the command with which `sender` repeats a call to a contract that reverts once it has accepted that many calls."""
    network.shards[1].call("dev_setCode", NOBODY, f"0x5f548060{accepted:02x}11600c575f5ffd5b6001015f5500")
    return ("send", "--from", 0, "--to", sender, "--value", 1, "--data", message(NOBODY, 60_000).hex())


@pytest.mark.parametrize(("options", "code"), [((), 0), (("--trace",), 1)])
def test_failure_of_the_66th_message_is_shown(network: Network, command, options: tuple[str, ...], code: int) -> None:
    assert command(*flood(network, FLOOD, 65), *options, code=code).count("reverted without a reason") == 1


def test_dry_run_fails_if_the_66th_message_does(network: Network, command) -> None:
    text = command(*flood(network, FLOOD, 65), "--dry-run", code=1)
    # A slow machine reaches the simulation's time limit first.
    assert "reverted without a reason" in text or "reached its limit of time" in text


def test_warnings_about_messages_are_limited(network: Network, command, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(waiting, "WARNINGS_MAX", 1)
    text = command(*flood(network, TWICE, 0))
    assert (text.count("the call failed"), "further messages also failed" in text) == (1, True)


def test_incomplete_dry_run_is_no_success(network: Network, command, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tracker, "simulate_transaction", lambda rpc, call: replace(simulate_transaction(rpc, call), complete=False))
    assert "not every message was simulated" in command(*flood(network, TWICE, 2), "--dry-run", code=1)


def test_coins_of_an_alias_are_shown_as_a_transfer_to_its_owner(network: Network, command) -> None:
    network.shards[1].call("dev_setBalance", "0x" + alias_of(0, bytes.fromhex(ME[2:])).hex(), hex(7 * COIN))
    sending = ("send", "--from", 0, "--to", COUNTER, "--to-shard", 1, "--gas", 150_000)
    for option in ("--dry-run", "--trace"):
        text = command(*sending, option)
        assert ("7 coins for 0xf39f…2266 from its alias" in text, "refund to" in text) == (True, False)
