"""The terminal output of a `shardnet dev` process."""

import re
import subprocess

import pytest

from primitives.dev_accounts import COIN
from shard.contracts import DEVELOPER, OUTBOX, OUTBOX_CONTRACT
from shardnet.client.format import with_checksum
from shardnet.client.rpc import CallRefused
from tests.e2e.accounts import known_account
from tests.shardnet.dev.output.support import BUYER, LOGGER, SHOP, TICKETS, creation_of, logging_call, running_dev
from tests.shardnet.dev.support import COMMAND

PIPE_BYTES = 64 * 1024


@pytest.fixture(scope="module")
def session(tmp_path_factory):
    """Use one network in many ways, and stop it. Return its output by record, and what the tests need to find their records."""
    folder = tmp_path_factory.mktemp("project")
    with (folder / "stderr").open("wb") as stderr, running_dev(folder, stderr) as dev:
        dev.write_artifact("Tickets", TICKETS)
        shop, logger = dev.deploy_everywhere(SHOP.bytecode), dev.deploy_everywhere(creation_of(LOGGER))
        buy = SHOP.encode_call("buy", 2)
        found = {"shop": with_checksum(shop), "purchases": [dev.send(0, shop, buy, 21 * COIN // 10) for _ in range(2)]}
        snapshot = dev.shards[0].call("evm_snapshot")
        dev.send(0, logger, logging_call("before the revert"))
        dev.shards[0].call("evm_revert", snapshot)
        dev.shards[0].call("anvil_setBalance", logger, "0x1")
        dev.shards[0].call("anvil_setLoggingEnabled", False)
        dev.send(0, logger, logging_call("while logging is off"))
        dev.shards[0].call("hardhat_setLoggingEnabled", True)
        dev.send(0, logger, logging_call("after the revert"))
        dev.send(0, logger, logging_call("one\nshard 9 \x1b[2J\x07\u202e", fails=True))
        for to, data in ((logger, logging_call("delivered", fails=True)), (known_account(1).address, b"\1")):
            dev.send(0, "0x" + OUTBOX.hex(), OUTBOX_CONTRACT.encode_call("send", 1, to, 5, 100_000, BUYER.address, data), COIN)
        dev.send(0, known_account(2).address, buy)
        for method in ("eth_call", "eth_estimateGas"):
            dev.shards[1].call(method, {"to": logger, "data": "0x" + logging_call(f"passing {method}").hex()})
            for to, data in ((logger, logging_call(f"failing {method}", fails=True)), (shop, b"\xab" * 4)):
                with pytest.raises(CallRefused):
                    dev.shards[1].call(method, {"to": to, "data": "0x" + data.hex()})
        for _ in range(3):
            dev.shards[1].call("eth_call", {"to": logger, "data": "0x" + logging_call("repeated call").hex()})
        dev.process.terminate()
        assert (dev.process.wait(), dev.process.stdout.read()) == (0, b"")
    text = (folder / "stderr").read_text()
    return found | {"text": text, "records": [record.split("\n  ") for record in re.split(r"\n(?! )", text.strip())]}


def record_with(session, text):
    (record,) = [record for record in session["records"] if any(text in line for line in record)]
    return record


def test_transaction_output_shows_shard_block_gas_and_decoded_call(session):
    receipt = session["purchases"][0]
    heading, parties, call = record_with(session, receipt["transactionHash"])
    block, gas = int(receipt["blockNumber"], 16), int(receipt["gasUsed"], 16)
    assert heading == f"shard 0  block {block}  transaction {receipt['transactionHash']}  gas {gas:,}"
    assert (parties, call) == (f"from {BUYER.address}  to {session['shop']}  value 2.1", "call: Tickets.buy(2)")
    assert [record[2:] for record in session["records"][:2]] == [["deploy: Tickets()", f"created: Tickets at {session['shop']}"]] * 2


def test_a_failed_delivery_shows_its_custom_error_and_is_followed_by_its_callback(session):
    record = record_with(session, "reverted: SoldOut")
    assert re.fullmatch(r"shard 1  block \d+  message 0x\w{64} from shard 0  gas [\d,]+", record[0])
    assert record[2:] == [f"call: Tickets.sell({BUYER.address.lower()}, 2)", "failed: execution reverted: SoldOut(2, 1)"]
    callback = session["records"][session["records"].index(record) + 1]
    assert " callback " in callback[0]
    assert re.fullmatch(r"call: Tickets.onCrossShardResult\(0x\w{64}, false, SoldOut\(2, 1\)\)", callback[2])


def test_a_callback_shows_the_return_values_of_the_function_that_was_called(session):
    assert record_with(session, ", true, (2))")[2].startswith("call: Tickets.onCrossShardResult(")


def test_console_lines_appear_once_whether_or_not_the_code_fails(session):
    for text in ("before the revert", "after the revert", "delivered", "passing eth_call", "failing eth_call", "failing eth_estimateGas"):
        assert session["text"].count(f"  console.log: {text}\n") == 1, text
    assert "passing eth_estimateGas" not in session["text"]
    assert record_with(session, "failing eth_estimateGas")[0] == "shard 1  eth_estimateGas"
    assert record_with(session, "console.log: delivered")[-1] == "failed: execution reverted: delivered"
    assert " refund " in session["text"]


def test_repeated_call_prints_its_console_lines_each_time(session):
    assert session["text"].count("  console.log: repeated call\n") == 3


def test_contract_output_cannot_inject_terminal_escapes_or_forge_a_heading(session):
    lines = record_with(session, "console.log: one")[-3:]
    assert lines == ["console.log: one", "console.log: shard 9  [2J  ", "failed: execution reverted: one shard 9  [2J  "]


def test_calls_to_addresses_without_code_are_marked(session):
    marked = [record[1] for record in session["records"] if "has no code" in record[-1]]
    assert [re.search(r"to (\w+)", line)[1] for line in marked] == [known_account(1).address, known_account(2).address]


def test_terminal_output_hides_internal_transactions_and_calls_to_missing_functions(session):
    assert DEVELOPER.hex() not in session["text"].lower()
    assert record_with(session, "0xabababab")[0] == "shard 1  eth_estimateGas"


def test_nothing_is_printed_while_logging_is_off(session):
    assert "while logging is off" not in session["text"]


def test_unread_stderr_pipe_blocks_neither_the_chain_nor_the_exit(tmp_path):
    with running_dev(tmp_path, subprocess.PIPE, COMMAND) as dev:  # The exit needs the usual deadline for the output.
        logger = dev.deploy_everywhere(creation_of(LOGGER))
        assert dev.send(0, logger, logging_call("x" * PIPE_BYTES))["status"] == "0x1"
        assert dev.process.stderr.read(1)  # The thread has started a write that it cannot finish.
        for _ in range(3):
            assert dev.send(0, logger, logging_call("x" * PIPE_BYTES))["status"] == "0x1"
        dev.process.terminate()
        assert dev.process.wait() == 0
