"""`stake` and `gov` on `shardnet dev`, and messages to the beacon chain."""

import json
import re
import subprocess
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path

import pytest
from websockets.sync.client import connect

from primitives.economy import COIN, STAKING
from primitives.errors import UserError
from shard.contracts import STAKING_CONTRACT
from shardnet import testing
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import SENDER, Dev, running
from tests.waiting import HANG_TIMEOUT_SECONDS


@pytest.fixture(scope="module")
def shared() -> Iterator[Dev]:
    with running() as dev:
        yield dev


@pytest.fixture
def dev(shared: Dev) -> Iterator[Dev]:
    yield shared
    shared("anvil_reset")


@pytest.fixture
def command(dev: Dev, capsys: pytest.CaptureFixture[str]):
    def output(words: str) -> str:
        code, printed = run(*words.split(), "--rpc", dev.url), capsys.readouterr()
        assert code == 0, printed
        return printed.out

    return output


def staking(dev: Dev, method: str, *arguments: object, coins: int = 0) -> str:
    return dev.send(STAKING, coins * COIN, STAKING_CONTRACT.encode_call(method, *arguments))


def delegate(dev: Dev, validator: int, coins: int) -> int:
    """Return the order's number."""
    return int(dev("eth_getTransactionReceipt", staking(dev, "delegate", validator, coins=coins))["logs"][0]["topics"][3], 16)


def pass_epochs(dev: Dev, count: int) -> None:
    for _ in range(count):
        dev("dev_jumpEpoch")
        dev("dev_settle")


@pytest.mark.long
def test_stake_commands_show_and_settle_an_old_order_behind_32_newer_orders(dev: Dev, command) -> None:
    first, later = delegate(dev, 0, 500), set[int]()
    while len(later - {first}) < 32:
        pass_epochs(dev, 1)
        later.add(delegate(dev, 0, 1))
    pass_epochs(dev, 4)
    for order in sorted(later - {first})[:-1]:
        staking(dev, "settle", order, 0, SENDER)
    (entry,) = dev("beacon_getDelegations", SENDER)
    assert [int(ticket["order"], 16) for ticket in entry["tickets"]] == [max(later), first]
    assert f"order {first} of 500.00 coins can be settled" in command("stake show 0")
    assert command("stake settle --from 0 --validator 0").count("settled order") == 2
    assert "order" not in command("stake show 0")


@pytest.mark.long
def test_first_example_of_the_guide_delegates_and_withdraws_a_part(command) -> None:
    example = (ROOT / "docs/guide/staking.md").read_text().partition("```sh\n")[2].partition("```")[0]
    _, delegated, shown, withdrawn = (command(line.removeprefix("shardnet ")) for line in example.splitlines())
    assert "on shard 1 has delegated 500 coins to validator 0" in delegated
    assert "validator 0" in shown
    assert "coins back" in withdrawn
    assert "validator 0" in command("stake show 3")


@pytest.mark.long
def test_fully_undelegated_stake_is_no_longer_listed(dev: Dev, command) -> None:
    delegated = command("stake delegate --from 0 --validator 0 --value 3.3")
    assert f"{SENDER.lower()} on shard 0 has delegated 3.3 coins to validator 0" in delegated.lower()
    assert "coins back" in command("stake undelegate --from 0 --validator 0")
    assert dev("beacon_getDelegations", SENDER) == []
    assert command("stake show 0") == "no delegations\n"


def test_coins_delegated_to_a_nonexistent_validator_are_shown_and_returned(dev: Dev, command) -> None:
    order = delegate(dev, 99, 5)
    assert f"validator 99: 0.00 coins; order {order} of 5.00 coins" in command("stake show 0")
    settled = command("stake settle --from 0 --validator 99")
    assert "validator 99 could not take the delegation of 5 coins" in settled
    assert "got 5 coins back" in settled
    assert command("stake show 0") == "no delegations\n"


@pytest.mark.long
def test_undelegating_right_after_delegating_returns_the_coins(dev: Dev, command) -> None:
    command("stake delegate --from 0 --validator 0 --value 10")
    delegate(dev, 0, 2)
    printed = command("stake undelegate --from 0 --validator 0")
    assert "has delegated 2 coins" in printed
    assert "coins back" in printed
    assert dev("beacon_getDelegations", SENDER)[0]["tickets"] == []


def test_message_to_the_beacon_chain_is_reported_as_delivered_with_its_outcome(dev: Dev, command, tmp_path: Path) -> None:
    with connect(dev.info["shards"][0]["ws"], proxy=None, open_timeout=HANG_TIMEOUT_SECONDS) as socket:
        socket.send(json.dumps({"jsonrpc": "2.0", "id": 1, "method": "shard_subscribe", "params": ["receipts", {"source": "0x0"}]}))
        assert "result" in json.loads(socket.recv(HANG_TIMEOUT_SECONDS))
        rejected = staking(dev, "topUp", 99, coins=2)
        events = [json.loads(socket.recv(HANG_TIMEOUT_SECONDS))["params"]["result"] for _ in range(3)]
    assert [(event["event"], event.get("status")) for event in events] == [("sent", None), ("crosslinked", None), ("delivered", "0x0")]
    (status,) = dev("shard_getCrossShardTransaction", rejected)["receipts"]
    assert (status["state"], status["outcome"], status["beacon"]) == ("delivered", "failed", {"result": "not_the_owner"})
    block = status["delivery"]["block"]
    assert dev("beacon_getBlock", block["number"])["hash"] == block["hash"]
    assert f"message to the beacon chain, block {int(block['number'], 16)}, rejected (not_the_owner)" in command(f"trace {rejected}")
    with testing.connect(dev.url, tmp_path) as network:
        (message,) = network.wait_for_messages(rejected)
    assert (message.kind, message.success, message.reason) == ("beacon", False, "not_the_owner")

    delegate(dev, 0, 5)
    pass_epochs(dev, 2)
    topics = [None, None, f"0x{2:064x}"]
    order = dev("eth_getLogs", {"address": f"0x{0x5A01:040x}", "fromBlock": "0x0", "topics": topics})[-1]["topics"][1]
    (status,) = dev("shard_getCrossShardTransaction", order)["receipts"]
    assert (status["state"], status["outcome"], status["delivery"]["status"]) == ("delivered", "success", "0x1")


@pytest.mark.long
def test_viem_kit_waits_for_the_outcome_of_a_beacon_message(dev: Dev) -> None:
    require_installed("viem", PACKAGES / "viem")
    script = """
        import { connect } from "./shardnet/kit/src/index.js";
        const messages = await (await connect(process.argv[1])).waitForMessages(process.argv[2]);
        console.log(JSON.stringify(messages.map((one) => [one.kind, one.success, one.reason])));
    """
    words = ["node", "--input-type=module", "-e", script, dev.url, staking(dev, "topUp", 99, coins=2)]
    assert json.loads(subprocess.check_output(words, cwd=PACKAGES.parent, timeout=HANG_TIMEOUT_SECONDS)) == [
        ["beacon", False, "not_the_owner"]
    ]


def bond(dev: Dev) -> int:
    return int(dev("beacon_getStakes")["bond"], 16)


@pytest.mark.long
def test_deposit_below_the_grown_minimum_sends_nothing_and_names_an_amount_that_works(dev: Dev, command, tmp_path: Path, capsys) -> None:
    first = bond(dev)
    pass_epochs(dev, 3)
    assert bond(dev) > first
    keys = tmp_path / "keys.json"
    deposit = ("stake", "deposit", "--from", 0, "--keys", keys, "--rpc", dev.url, "--value")
    shown = re.findall(r"needs ([\d,.]+) coins", command("stake list"))[0]
    assert 0 <= Decimal(shown) * COIN - bond(dev) < COIN // 100
    nonce = dev("eth_getTransactionCount", SENDER, "pending")
    assert run(*deposit, Decimal(first) / COIN) == 1
    refusal = capsys.readouterr().err
    assert f"the minimum deposit is now {shown} coins" in refusal
    assert run(*deposit, refusal.split()[-1], "--commission", 30.01) == 1
    assert "the maximum commission is now 30 %" in capsys.readouterr().err
    assert (keys.exists(), dev("eth_getTransactionCount", SENDER, "pending")) == (False, nonce)
    assert run(*deposit, refusal.split()[-1], "--commission", 30) == 0
    assert (tmp_path / ".gitignore").read_text() == "/keys.json\n"


@pytest.mark.long
def test_deposit_that_the_beacon_chain_finds_too_small_names_the_minimum(dev: Dev, tmp_path: Path, monkeypatch, capsys) -> None:
    monkeypatch.setattr("shardnet.cli.staking.stake.check_deposit", lambda *_: None)  # as if the minimum rose after the check
    assert run("stake", "deposit", "--from", 0, "--value", 1, "--keys", tmp_path / "keys.json", "--rpc", dev.url) == 1
    assert "refunded): the minimum deposit is now" in capsys.readouterr().err


@pytest.mark.long
def test_reduction_below_the_minimum_names_an_amount_that_works(dev: Dev, command, tmp_path: Path, capsys) -> None:
    keys = tmp_path / "keys.json"
    command(f"stake deposit --from 0 --value 2000 --keys {keys}")
    pass_epochs(dev, 2)
    reduce = ("stake", "reduce", "--validator", json.loads(keys.read_text())[0]["index"], "--keys", keys, "--rpc", dev.url, "--value")
    assert run(*reduce, 2000) == 1
    (most,) = re.findall(r"must keep the minimum stake, .* at most --value ([\d.]+),", capsys.readouterr().err)
    assert run(*reduce, Decimal(most) + Decimal("0.01")) == 1
    assert run(*reduce, most) == 0


@pytest.mark.long
def test_deposit_sends_nothing_if_another_command_creates_its_key_file_first(dev: Dev, tmp_path: Path, monkeypatch, capsys) -> None:
    keys = tmp_path / "keys.json"
    monkeypatch.setattr("shardnet.cli.staking.stake.check_shards", lambda *_: keys.write_text("another key"))
    nonce = dev("eth_getTransactionCount", SENDER, "pending")
    assert run("stake", "deposit", "--from", 0, "--value", 1000, "--keys", keys, "--rpc", dev.url) == 2
    assert "exists already: name a new file" in capsys.readouterr().err
    assert keys.read_text() == "another key"
    assert dev("eth_getTransactionCount", SENDER, "pending") == nonce


@pytest.mark.long
def test_deposit_keeps_its_key_file_only_if_it_may_have_been_sent(dev: Dev, tmp_path: Path, monkeypatch, capsys) -> None:
    keys = tmp_path / "keys.json"
    deposit = ("stake", "deposit", "--from", 5, "--keys", keys, "--rpc", dev.url, "--value")
    assert run(*deposit, 20_000) == 1
    assert "send less" in capsys.readouterr().err
    assert not keys.exists()

    def lose_response(*_: object) -> str:
        raise UserError("the response was lost")

    monkeypatch.setattr("shardnet.client.sender.TransactionSender.send", lose_response)
    assert run(*deposit, 2000) == 1
    assert "the response was lost" in capsys.readouterr().err
    assert json.loads(keys.read_text())[0]["secret_key"]


@pytest.mark.long
def test_undelegating_half_leaves_exactly_half_of_the_shares(dev: Dev, command) -> None:
    command("stake delegate --from 0 --validator 0 --value 500")
    command("stake undelegate --from 0 --validator 0 --percent 50")
    (entry,) = dev("beacon_getDelegations", SENDER)
    assert int(entry["shares"], 16) == 25 * 10**28
