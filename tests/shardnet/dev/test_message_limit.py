"""The options --rules and --messages-per-block of `dev`."""

from contextlib import closing

import pytest
import trio

from node.core.records import GENESIS_KEY, genesis_marker
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import StartupRefused
from primitives.forks import GENESIS_VERSION
from primitives.rules import NEWEST
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.outbox import OUTBOX_FULL
from shardnet.client.abis import Abis
from shardnet.dev.files.state_file import SavedState, StateFile
from shardnet.dev.genesis import make_genesis
from shardnet.dev.network import DevNetwork
from shardnet.dev.output.lines import format_record
from shardnet.dev.output.records import Record
from shardnet.dev.settings import Settings
from tests.node.rpc.test_pruned import RECEIVER, SENDER, Node
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.test_sequencer import running

GENESIS_3 = make_genesis(Settings(rules=3), TEST_ACCOUNTS[:1])


async def test_chosen_rules_and_limit_apply_also_after_a_reset(caplog):
    transfer = {
        "to": "0x" + OUTBOX.hex(),
        "value": "0x1",
        "data": "0x" + OUTBOX_CONTRACT.encode_call("transfer", 1, bytes.fromhex(RECEIVER[2:])).hex(),
    }
    async with running(make_genesis(Settings(messages_per_block=1), TEST_ACCOUNTS[:1])) as node:
        await node("anvil_reset")
        await node("anvil_impersonateAccount", SENDER)
        await node.send_across()
        assert int((await node("eth_getBlockByNumber", "latest", False, shard=1))["gasUsed"], 16) == 10_500
        await node("evm_setAutomine", False)
        for _ in range(2):
            await node("eth_sendTransaction", {"from": SENDER, "gas": hex(200_000), **transfer})
        await node("evm_mine")
        assert len((await node("eth_getBlockByNumber", "latest", False))["transactions"]) == 1
        (warning,) = node.network.metrics.health_fields(is_public=True)["warnings"]
    assert "a higher --messages-per-block" in warning
    assert f"outbox_full {warning}" in caplog.messages


def test_new_network_gets_the_newest_rules():
    assert make_genesis(Settings(), TEST_ACCOUNTS[:1]).parameters.rules_version == NEWEST


@pytest.mark.parametrize(
    ("version", "given", "said"),
    [
        (GENESIS_VERSION, {}, None),
        (GENESIS_VERSION, {"rules": 3, "messages_per_block": 500}, None),
        (GENESIS_VERSION, {"rules": 4}, r"--rules 3, not 4: leave --rules out \(then `shardnet upgrade --rules 4`"),
        (GENESIS_VERSION, {"messages_per_block": 4096}, r"500, not 4096: leave --messages-per-block out \(then `shardnet upgrade"),
        (41, {"rules": 3, "messages_per_block": 500}, None),
        (41, {"rules": 4, "messages_per_block": 4096}, None),
        (41, {"messages_per_block": 2000}, r"500 \(an upgrade has since raised it to 4096\), not 2000: leave --messages-per-block out, or"),
    ],
)
def test_state_file_resumes_with_its_first_or_its_present_options(tmp_path, version, given, said):
    store = {GENESIS_KEY: genesis_marker(GENESIS_3.root, version)}
    with closing(StateFile(tmp_path / "state")) as file:
        file.save(SavedState(GENESIS_3.to_json(), 1, [{}, {}, store], [[], []]))
    with closing(StateFile(tmp_path / "state")) as file:
        if said is None:
            assert file.load(Settings(**given)) is not None
        else:
            with pytest.raises(StartupRefused, match=said):
                file.load(Settings(**given))


@pytest.mark.parametrize(
    ("given", "version"),
    [
        ({}, GENESIS_VERSION),
        ({"rules": 3}, GENESIS_VERSION),
        ({"rules": 4, "resumed_hardfork": "amsterdam"}, 42),
        ({"messages_per_block": 4096}, 41),
    ],
)
async def test_reset_of_a_resumed_state_returns_to_the_version_that_the_options_name(given, version):
    network = DevNetwork(GENESIS_3, Settings(**given))
    async with trio.open_nursery() as nursery:
        await network.start(nursery)
        await Node(network)("anvil_reset")
        assert network.core.beacon.upgrades.active == version
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("option", ["--rules=2", f"--rules={NEWEST + 1}", "--messages-per-block=0"])
def test_bad_value_gets_one_sentence(capsys, option):
    assert run("dev", "--port=0", option) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert option.partition("=")[0] in line


def test_log_of_a_refused_message_names_the_option():
    record = Record(kind="transaction", sender=OUTBOX, to=OUTBOX, error="reverted", revert_data=OUTBOX_FULL)
    assert "--messages-per-block" in format_record(record, Abis)
