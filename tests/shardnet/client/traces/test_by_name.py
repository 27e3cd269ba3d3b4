"""`send` and `call` take a function and its arguments, and `send --trace` waits for the whole tree."""

import json
import re
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.economy import COIN, STAKING
from primitives.evm.proxies import IMPLEMENTATION_SLOT
from shard.contracts import OUTBOX, STAKING_CONTRACT
from shardnet.client.rpc import ShardClient
from shardnet.client.traces.waiting import MessageWaiter
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.client.traces.network import FORWARDER, ME, NOBODY, REVERTER, SHOP, TICKETS_FILE, Network, buy, call, message
from tests.shardnet.client.traces.test_commands import nodes
from tests.waiting import HANG_TIMEOUT_SECONDS

Command = Callable[..., tuple[str, str]]
ECHO = "0x6004360380" + "60045f375ff3"
"""Code that returns its arguments."""
SEND = ("send", "--from", 0, "--timeout", HANG_TIMEOUT_SECONDS)


@pytest.fixture
def command(network: Network, capsys: Captured) -> Command:
    def run_command(name: str, *words: object, code: int = 0) -> tuple[str, str]:
        found = run(name, "--rpc", network.url, "--abi", TICKETS_FILE, *words)
        printed = capsys.readouterr()
        assert found == code, printed
        return printed.out, printed.err

    return run_command


def states(output: str) -> list[tuple[str, str]]:
    (tree,) = (line["tree"] for line in map(json.loads, output.splitlines()) if line.get("step") == "trace")
    return [(each["kind"], each["state"]) for each in nodes(tree, "message")]


def test_send_by_name_prints_the_whole_tree_and_call_reads_the_result(network: Network, command: Command) -> None:
    before = int(network.shards[1].call("eth_blockNumber"), 16)
    out, err = command(*SEND, "--to", SHOP, "--value", 2.1, "buy", 2, "--trace")
    assert all(part in out for part in ("included in block", "Tickets.sell{value: 2}", "event Completed("))
    assert err == ""
    assert command("call", "--to", SHOP, "--shard", 1, "sold") == ("2\n", "")
    assert command("call", SHOP, "ticketsOf(address)(uint)", 0, "--shard", 1) == ("2\n", "")
    assert command("call", SHOP, "sold", "--shard", 1, "--block", before) == ("0\n", "")
    assert json.loads(command("call", SHOP, "SEATS", "--json")[0]) == {
        "function": "SEATS()",
        "output": f"0x{3:064x}",
        "values": [{"name": "", "type": "uint256", "value": "3"}],
    }


def test_trace_waits_for_a_second_hop_and_reports_its_failure(command: Command) -> None:
    data = message(REVERTER, 50_000, shard=0).hex()
    options = ("--to-shard", 1, "--gas", 400_000, "--value", 0.1, "--data", data, "--wait", "finalized")
    out, err = command(*SEND, FORWARDER, *options, "--trace", "--json", code=1)
    assert states(out)[:3] == [("call", "delivered"), ("call", "delivered"), ("refund", "delivered")]
    assert err == "error: the transaction succeeded, but a message failed: the tree shows why\n"


def test_trace_shows_why_a_transaction_was_not_sent(command: Command) -> None:
    out, err = command(*SEND, SHOP, "buy(uint)", 1, "--trace", code=1)
    assert all(part in out for part in ("not sent", "Tickets.buy(1) ✗", "Outbox.callWithCallback(", "FeeShort("))
    assert "nothing was sent" in err


@pytest.mark.parametrize(("wait", "code"), [("included", 0), ("finalized", 1)])
def test_trace_does_not_wait_for_held_messages(network: Network, command: Command, wait: str, code: int) -> None:
    network.client.call("dev_holdMessages", True)
    try:
        out, err = command(*SEND, 1, "--value", 1, "--to-shard", 1, "--wait", wait, "--trace", code=code)
    finally:
        network.client.call("dev_holdMessages", False)
    assert "transfer to shard 1, held" in out
    assert err.startswith("a message is held: ")


def test_trace_prints_the_tree_after_a_timeout(network: Network, command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    wait = MessageWaiter.wait
    monkeypatch.setattr(MessageWaiter, "wait", lambda self, deadline: wait(self, 0))
    monkeypatch.setattr(MessageWaiter, "_finish", lambda self, message: False)
    out, err = command(*SEND, SHOP, "--value", 1.1, "buy", 1, "--trace", code=1)
    assert "call to shard 1" in out
    assert "2 messages are not delivered after" in err


def test_trace_prints_the_tree_of_a_transaction_that_fails_once_mined(network: Network, command: Command) -> None:
    network.shards[0].call("dev_setCode", NOBODY, "0x3a600557005b5f5ffd")  # Reverts unless the gas price is 0, as in an estimate.
    out, err = command(*SEND, NOBODY, "f()", "--trace", code=1)
    assert "✗ reverted without a reason" in out
    assert "but failed there" in err


def test_trace_waits_for_the_beacon_chain(network: Network, command: Command) -> None:
    out, _ = command(*SEND, "0x" + STAKING.hex(), "topUp", 0, "--value", 10, "--trace", code=1)
    assert "rejected (not_the_owner)" in out
    owner = network.client.call("beacon_getStakes")["validators"][0]["owner"]
    shard = network.shards[0]
    shard.call("dev_setBalance", owner, hex(100 * COIN))
    shard.call("dev_impersonateAccount", owner)
    name = shard.call("eth_sendTransaction", call("0x" + STAKING.hex(), STAKING_CONTRACT.encode_call("topUp", 0), 10 * COIN, owner))
    waiter = MessageWaiter(network.client, shard.call("eth_getTransactionReceipt", name), needs_finality=False)
    assert len(waiter.pending) == 1
    waiter.wait(time.monotonic() + HANG_TIMEOUT_SECONDS)
    assert (len(waiter.pending), waiter.failed) == (0, [])


def test_waiter_keeps_a_message_that_is_in_flight(network: Network) -> None:
    network.client.call("dev_setAutomine", False)
    try:
        name = network.shards[0].call("eth_sendTransaction", buy(1))
        network.shards[0].call("evm_mine")
        waiter = MessageWaiter(network.client, network.shards[0].call("eth_getTransactionReceipt", name), needs_finality=False)
        waiter.wait(0)
        assert len(waiter.pending) == 1
    finally:
        network.client.call("dev_setAutomine", True)
    network.client.call("dev_settle")
    waiter.wait(0)
    assert (len(waiter.pending), waiter.held, waiter.failed) == (0, 0, [])


def test_call_prints_values_in_full_and_takes_negative_numbers(network: Network, command: Command) -> None:
    network.shards[0].call("dev_setCode", NOBODY, ECHO)
    types = "(int,(address,string)[],bytes,bool)"
    long = "0x" + "ab" * 300
    out, _ = command("call", NOBODY, f"f{types}{types}", -5, "[(0,'a,\x1b')]", long, "true", "--shard", 0)
    assert out.splitlines() == ["-5", f'[({TEST_ACCOUNTS[0].address}, "a,\\u001b")]', long, "true"]
    assert command("call", NOBODY, "f(int8)", "--", -1)[0] == "0x" + "ff" * 32 + "\n"
    assert command("call", NOBODY, "--data", "0x0000000012")[0] == "0x12\n"
    assert "does not fit the result's types" in command("call", NOBODY, "f()(uint)", code=1)[1]
    assert "-1 coins cannot be sent" in command("call", NOBODY, "f()", "--value", -1, code=2)[1]


def test_call_decodes_a_revert_and_says_that_a_write_changes_nothing(command: Command) -> None:
    out, err = command("call", SHOP, "sell", 0, 1, "--from", TEST_ACCOUNTS[0].key, "--json", code=1)
    assert err.startswith(f"error: sell(address,uint256) failed on shard 0 (reverted: NotRemoteCall({ME})): the function takes only")
    assert json.loads(out)["revert"]["name"] == "NotRemoteCall"
    assert "name a funded account" in command("call", SHOP, "buy", 1, "--value", 10**8, code=1)[1]
    assert "nothing was changed" in command("call", SHOP, "buy", 1, "--from", 0, "--value", 1.1)[1]


def test_name_is_found_behind_a_proxy_and_in_system_contracts(network: Network, command: Command) -> None:
    slot = IMPLEMENTATION_SLOT.hex()
    network.shards[0].call("dev_setCode", NOBODY, f"0x365f5f3760205f365f7f{slot}545af460205ff3")
    network.shards[0].call("dev_setStorageAt", NOBODY, f"0x{slot}", f"0x{int(SHOP, 16):064x}")
    assert command("call", NOBODY, "SEATS") == ("3\n", "")
    assert int(command("call", "0x" + OUTBOX.hex(), "quote", 1, 100_000)[0]) > 0


def test_contract_is_looked_up_on_the_shard_that_runs_it(network: Network, command: Command) -> None:
    network.shards[1].call("dev_setCode", NOBODY, network.shards[1].call("eth_getCode", SHOP, "latest"))
    problem = f"error: {NOBODY} has no code on shard 0, but has on shard 1: use --shard 1\n"
    assert command("call", NOBODY, "sold", code=1) == ("", problem)
    assert command(*SEND, NOBODY, "--value", 1, "buy(uint256)", 1, code=1) == ("", problem)
    assert "Tickets.SEATS() → 3" in command(*SEND, NOBODY, "SEATS", "--to-shard", 1, "--gas", 50_000, "--trace")[0]
    assert "Tickets.SEATS() → 3" in command(*SEND, NOBODY, "SEATS", "--to-shard", 1, "--dry-run")[0]
    assert "choose a later one with --block" in command("call", NOBODY, "sold", "--shard", 1, "--block", 0, code=1)[1]
    assert "shard 0 has no such block" in command("call", SHOP, "sold", "--block", 9999, code=1)[1]
    assert "none was found on another shard" in command("call", 5, "sold", code=1)[1]


@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        ((*SEND, SHOP, "sold"), "sold() only reads"),
        ((*SEND, SHOP, "takeBack", 0, 1, "--value", 1), "takeBack(address,uint256) is not payable: remove --value"),
        ((*SEND, SHOP, "buy", -1), "argument 1 (uint256 count): '-1' does not fit"),
        ((*SEND, SHOP, "buy", 1, "--data", "0x01"), "remove one of them"),
        ((*SEND, SHOP, "buy", 1, "--to-shard", 1), "add --gas"),
        ((*SEND, SHOP, "buy", 1, "--to-shard", 2, "--gas", 50_000), "--to-shard: there is no shard 2"),
        ((*SEND, SHOP, "0xd96a094a"), "give call data with --data"),
        ((*SEND, 1, 1.5), "give coins with --value"),
        ((*SEND, "--to", SHOP, SHOP, "buy", 1), "two addresses"),
        ((*SEND, "buy", 1), "missing option '--to'"),
        (("call", SHOP), "missing argument 'FUNCTION'"),
        (("call", SHOP, "sold", "--block", "newest"), "is not a block"),
    ],
)
def test_mistake_gets_one_sentence_and_sends_nothing(network: Network, command: Command, words: tuple, sentence: str) -> None:
    nonce = network.shards[0].call("eth_getTransactionCount", ME, "pending")
    out, err = command(*words, code=2)
    assert (out, err.count("\n")) == ("", 1)
    assert sentence in err
    assert network.shards[0].call("eth_getTransactionCount", ME, "pending") == nonce


def test_quiet_deployment_prints_only_the_address(network: Network, capsys: Captured) -> None:
    assert run("deploy", "--quiet", TICKETS_FILE, "--rpc", network.url) == 0
    out, err = capsys.readouterr()
    assert (len(out), err) == (43, "")
    assert network.shards[1].call("eth_getCode", out.strip(), "latest") != "0x"


def test_negative_number_in_place_of_an_artifact_is_reported_as_written(capsys: Captured) -> None:
    assert run("deploy", -5) == 2
    assert capsys.readouterr().err.startswith("error: -5 does not exist")


def test_common_errors_and_an_amount_in_wei_get_advice(command: Command) -> None:
    for option in ("--json", "--dry-run"):
        err = command(*SEND, SHOP, "buy", 1, "--value", 1, option, code=1)[1]
        assert re.search(r"the message's fee is too small: attach at least 0\.0\d+ coins", err)
    remote = command(*SEND, SHOP, "sell", 0, 1, "--to-shard", 1, "--gas", 200_000, "--trace", code=1)[1]
    assert remote.startswith("NotTwin: the function trusts only its own address")
    for start in (SEND, ("call", "--from", 0)):
        assert "counts coins, not wei, so write 2.01 " in command(*start, SHOP, "buy", 2, "--value", 201 * 10**16, code=1)[1]


def test_trace_shows_a_call_that_lacks_the_balance(network: Network, command: Command) -> None:
    network.shards[0].call("dev_setCode", NOBODY, f"0x5f5f5f5f67{COIN:016x}335af15f5ffd")
    assert "{value: 1}() ✗ insufficient balance for transfer" in command(*SEND, NOBODY, "f()", "--trace", code=1)[0]


def test_trace_says_that_a_delegation_is_not_complete(command: Command) -> None:
    assert "(not complete: the order leaves" in command(*SEND, "0x" + STAKING.hex(), "delegate", 0, "--value", 10, "--trace")[0]


def test_call_names_what_it_cannot_decode(network: Network, command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    network.shards[0].call("dev_setCode", NOBODY, ECHO)
    assert "a string that is not UTF-8" in command("call", NOBODY, "f(bytes)(string)", "0xff", code=1)[1]
    network.shards[0].call("dev_setCode", NOBODY, "0x60205f5262080000602052620800405ff3")  # Returns 512 KiB of `bytes`.
    assert "524,352 bytes, which are too much to decode" in command("call", NOBODY, "f()(bytes)", code=1)[1]
    real = ShardClient.call
    for answer in ("0xzz", "0x1", None):
        monkeypatch.setattr(
            ShardClient, "call", lambda self, name, *rest, answer=answer: answer if name == "eth_call" else real(self, name, *rest)
        )
        assert "which is not hexadecimal" in command("call", NOBODY, "f()(uint)", code=1)[1]


def test_guessed_function_gets_coins_only_if_the_code_has_its_selector(network: Network, command: Command) -> None:
    shard = network.shards[0]
    shard.call("dev_setCode", NOBODY, "0x00")
    assert "write 'buy(uint256)' if you are sure" in command(*SEND, NOBODY, "buy", 1, "--value", 1, code=2)[1]
    assert shard.call("eth_getBalance", NOBODY, "latest") == "0x0"
    command(*SEND, NOBODY, "buy", 1)
    command(*SEND, NOBODY, "buy(uint256)", 1, "--value", 1)
    shard.call("dev_setCode", REVERTER, "0x63d96a094a00")
    shard.call("dev_setStorageAt", NOBODY, f"0x{IMPLEMENTATION_SLOT.hex()}", f"0x{int(REVERTER, 16):064x}")
    assert "is taken from Tickets" in command(*SEND, NOBODY, "buy", 1, "--value", 1)[1]


def test_code_that_several_artifacts_have_is_not_called_unknown(command: Command, tmp_path: Path) -> None:
    twin = tmp_path / "Twin.json"
    twin.write_text(json.dumps(json.loads(Path(TICKETS_FILE).read_text()) | {"contractName": "Twin"}))
    assert command("call", SHOP, "SEATS", "--abi", twin) == ("3\n", "")
    assert "warning" not in command(*SEND, SHOP, "buy", 1, "--value", 1.1, "--abi", twin)[1]
