"""A fork takes its hard fork and its slot numbers from the forked block."""

import os
import zlib
from contextlib import closing, contextmanager

import msgspec
import pytest

from benchmarks.paired.fork_proxy import running_proxy
from primitives.errors import StartupRefused
from primitives.rules import NEWEST
from primitives.upgrades import version_of
from shardnet.client.abis import Abis
from shardnet.client.traces.mined import trace
from shardnet.dev.files.state_file import SIGNATURE, StateFile
from shardnet.dev.fork.hardfork import slot_of
from shardnet.dev.settings import Settings
from shardnet.testing.process import DevProcess
from tests.shardnet.dev.fork.support import NO_PAUSES, STORE, STORE_CODE, change_results, transact, word
from tests.shardnet.dev.support import SENDER, UNHURRIED_COMMAND, Dev, running

SLOT_LEAD = 7_000_000
SLOTNUM_CALL = {"data": "0x4b5f5260205ff3"}
NEW_ACCOUNT = {"from": SENDER, "to": "0x" + "ab" * 20, "value": "0x1"}
NEW_SLOT = {"from": SENDER, "to": STORE, "data": word(9) + word(1)[2:]}
CHANGED_SLOT = {"from": SENDER, "to": STORE, "data": word(1) + word(2)[2:]}
CLEARED_SLOT = {"from": SENDER, "to": STORE, "data": word(1) + word(0)[2:]}
OLD_ACCOUNT = {"from": SENDER, "to": "0x" + "cd" * 20, "value": "0x1"}


@pytest.fixture(scope="module")
def amsterdam():
    with running("--hardfork", "amsterdam", "--shards", "1") as dev:
        dev("anvil_setCode", STORE, STORE_CODE)
        dev("anvil_setStorageAt", STORE, "0x1", word(1))
        transact(dev, OLD_ACCOUNT["to"], value=1)
        yield dev


@contextmanager
def like_ethereum(dev):
    """Yield the URL of a proxy that serves the blocks of `dev` with Ethereum's field, and with slots that were missed."""

    def rename(block):
        return block | {"slotNumber": hex(int(block.pop("evmSlotNumber"), 16) + SLOT_LEAD)}

    with running_proxy(dev.url) as proxy:
        change_results(proxy, "eth_getBlockByNumber", rename)
        yield proxy.url


@contextmanager
def logged(folder, *options):
    """Run `dev` with its cache in `folder`. Afterwards, its warnings are in `dev.warnings`."""
    with (folder / "stderr").open("w+") as errors:
        environment = os.environ | {"XDG_CACHE_HOME": str(folder)}
        command = (*UNHURRIED_COMMAND, "dev", "--port", "0", "--quiet", *NO_PAUSES)
        with DevProcess(options, command=command, stderr=errors, env=environment) as started, closing((dev := Dev(started)).client):
            yield dev
        errors.seek(0)
        dev.warnings = [line for line in errors if "Amsterdam" in line]


def hardfork(dev, shard=0):
    return dev("anvil_nodeInfo", shard=shard)["hardFork"]


def slot_lead(dev, shard=0):
    return int(dev("eth_call", SLOTNUM_CALL, "latest", shard=shard), 16) - dev.heights()[shard]


@pytest.mark.parametrize(
    ("block", "slot"),
    [({}, None), ({"slotNumber": "0x0"}, 0), ({"evmSlotNumber": "0x1f"}, 31)]
    + [({"slotNumber": value}, None) for value in (None, 5, "", "0x", "-0x1", hex(2**64))],
)
def test_only_a_valid_slot_number_marks_amsterdam(block, slot):
    assert slot_of(block) == slot


def test_fork_follows_its_blocks_through_resets(amsterdam, live, tmp_path):
    calls = (NEW_ACCOUNT, OLD_ACCOUNT, NEW_SLOT, CHANGED_SLOT, CLEARED_SLOT, SLOTNUM_CALL)
    with logged(tmp_path, "--fork-url", amsterdam.url) as dev, like_ethereum(amsterdam) as ethereum:
        assert (dev.info["hardFork"], hardfork(dev), hardfork(dev, 1), slot_lead(dev)) == ("amsterdam", "amsterdam", "amsterdam", 0)
        assert [dev("eth_estimateGas", call) for call in calls] == [amsterdam("eth_estimateGas", call) for call in calls]
        assert int(transact(dev, NEW_ACCOUNT["to"], value=1)["gasUsed"], 16) == 204_600

        dev("anvil_reset", {"forking": {"jsonRpcUrl": live.url}})
        assert hardfork(dev) == "osaka"
        assert int(transact(dev, NEW_ACCOUNT["to"], value=1, gas=hex(21_000))["gasUsed"], 16) == 21_000
        assert "evmSlotNumber" not in dev("eth_getBlockByNumber", "latest", False)

        dev("anvil_reset", {"forking": {"jsonRpcUrl": ethereum}})
        forked = dev("eth_getBlockByNumber", "latest", False)
        assert int(forked["slotNumber"], 16) == int(dev("eth_call", SLOTNUM_CALL, "latest"), 16)
        created = transact(dev, None, "0x4b5f5500")["contractAddress"]
        slot = int(forked["slotNumber"], 16) + 1
        assert int(dev("eth_getStorageAt", created, "0x0", "latest"), 16) == slot
        assert [dev("eth_getBlockByNumber", "latest", full)["evmSlotNumber"] for full in (False, True)] == [hex(slot)] * 2
        assert (slot_lead(dev), slot_lead(dev, 1)) == (SLOT_LEAD, 0)

        dev("anvil_reset", {"forking": {"jsonRpcUrl": live.url}}, shard=1)
        assert hardfork(dev, 1) == "amsterdam"
        dev("hardhat_reset")
        assert hardfork(dev) == hardfork(dev, 1) == "osaka"
    [warning] = dev.warnings
    assert "shard 1 runs Amsterdam, but its forked block" in warning
    assert "is from before Amsterdam, so gas costs differ: all shards share one hard fork" in warning


def test_hardfork_option_wins_with_a_warning(amsterdam, tmp_path):
    with logged(tmp_path, "--fork-url", amsterdam.url, "--hardfork", "osaka") as dev:
        assert int(dev("eth_estimateGas", NEW_ACCOUNT), 16) == 21_000
    [warning] = dev.warnings
    assert "shard 0 runs Osaka, but its forked block" in warning
    assert "follows Amsterdam, so gas costs differ: leave out --hardfork" in warning


@pytest.mark.release
def test_state_file_keeps_its_hard_fork_also_offline(amsterdam, tmp_path):
    path = tmp_path / "chains"
    with like_ethereum(amsterdam) as url:
        options = ("--fork-url", f"{url}@{amsterdam.heights()[0]}", "--shards", "1", "--state", str(path))
        with logged(tmp_path, *options) as dev:
            assert slot_lead(dev) == SLOT_LEAD
        saved = path.read_bytes()

        # Release 0.3.0 forked every chain under Osaka, and saved neither field.
        old = msgspec.msgpack.decode(zlib.decompress(saved[len(SIGNATURE) :]))
        del old["inherits_amsterdam"], old["hardfork"]
        path.write_bytes(SIGNATURE + zlib.compress(msgspec.msgpack.encode(old)))
        with logged(tmp_path, *options) as dev:
            assert hardfork(dev) == "osaka"
        [warning] = dev.warnings
        assert "a state file keeps its hard fork" in warning

    path.write_bytes(saved)
    with closing(StateFile(path)) as file, pytest.raises(StartupRefused, match="was saved with --hardfork amsterdam, not osaka"):
        file.load(Settings(hardfork="osaka"))
    with logged(tmp_path, *options, "--hardfork", "amsterdam") as dev:
        assert (hardfork(dev), int(dev("eth_getBlockByNumber", "pending", False)["evmSlotNumber"], 16)) == (
            "amsterdam",
            amsterdam.heights()[0] + 1 + SLOT_LEAD,
        )
    assert not dev.warnings


def test_state_file_names_the_upgrade_and_a_reset_ends_on_the_fork_of_the_flag(tmp_path):
    path = tmp_path / "chains"

    def refusal(name):
        with closing(StateFile(path)) as file, pytest.raises(StartupRefused) as refused:
            file.load(Settings(hardfork=name))
        return str(refused.value)

    with running("--state", str(path)) as dev:
        before = path.read_bytes()
        dev("operator_acceptUpgrade", "", hex(version_of(NEWEST, "amsterdam")))
    upgraded = path.read_bytes()
    path.write_bytes(before)
    assert "`shardnet upgrade --hardfork amsterdam` changes it and keeps the chains" in refusal("amsterdam")
    assert "shardnet upgrade" not in refusal("prague")

    path.write_bytes(upgraded)
    with running("--state", str(path), "--hardfork", "amsterdam") as dev:
        for has_automine in (True, False):
            dev("evm_setAutomine", has_automine)
            dev("anvil_reset")
            assert [hardfork(dev, shard) for shard in (0, 1)] == ["amsterdam"] * 2
            assert dev("anvil_getAutomine") is has_automine
    with closing(StateFile(path)) as file:
        assert file.load(Settings(hardfork="amsterdam")) is not None


def test_trace_says_that_a_message_was_sent_before_the_fork(fork):
    with running() as original:
        sent = original.send_across()
        fork("anvil_reset", {"forking": {"jsonRpcUrl": original.url}})
        text = "\n".join(trace(fork.client, Abis(), sent).lines())
    assert "was sent before the fork: trace that hash on the original network" in text
