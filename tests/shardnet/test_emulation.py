"""Each earlier behaviour appears with the last release that had it, and not with the next one."""

import json
import re
import subprocess
from contextlib import ExitStack
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace

import pytest
import trio
import trio.testing

from benchmarks.load.command import load
from node.config import ENVIRONMENT_PREFIX
from node.emulation import RELEASES, Earlier, emulated_release, emulates
from primitives.errors import StartupRefused
from primitives.hashing import keccak256
from primitives.support.emulated import VARIABLE, WITH_HELPERS
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.cli.develop.abi_arguments import encode_arguments
from shardnet.client.abis import Abis
from shardnet.client.adapters.pending import describe_revert
from shardnet.client.rpc import CallRefused
from shardnet.testing.network import Network
from tests.e2e.clients import PACKAGES, require_installed
from tests.node.rpc.grants import network as grants
from tests.shardnet.dev.rpc.test_dialects import CONTRACT, HARDHAT, caller
from tests.shardnet.dev.support import COMMAND, RECEIVER, SENDER, running, running_anvil
from tests.waiting import HANG_TIMEOUT_SECONDS

ROOT = Path(__file__).parents[2]
VERSIONS = (ROOT / "docs/reference/versions.md").read_text()
HELD_IN_VIEM = """
import { createClient, http } from "viem";
import { heldMessages } from "./shardnet/kit/src/actions.js";
console.log((await heldMessages([createClient({ transport: http(process.argv[1], { timeout: 0 }) })]))[0].data);
"""
ERROR_IN_VIEM = """
import { decodeError } from "./shardnet/kit/src/errors.js";
const error = decodeError([], process.argv[1]);
console.log(error ? `${error.name}()` : process.argv[1]);
"""
LAYERZERO_ERROR = "LZ_Unauthorized()"
SELECTOR = keccak256(LAYERZERO_ERROR.encode())[:4]
NODES = "http://127.0.0.1:1", "http://127.0.0.1:2"


def output_of(*command):
    return subprocess.check_output(command, cwd=ROOT, text=True, timeout=HANG_TIMEOUT_SECONDS).strip()


def hashes_before_a_block(dev):
    async def request():
        async with trio.open_nursery() as nursery:
            network = grants.Network(nursery)
            await network.request(0, grants.ANN)
            nursery.cancel_scope.cancel()
        return len(network.responses)

    return trio.run(request, clock=trio.testing.MockClock(autojump_threshold=0))


def steps_of_small_deposit(dev):
    command = [*COMMAND, "stake", "deposit", "--from", "1", "--value", "10", "--keys", "keys.json", "--rpc", dev.url, "--json"]
    with TemporaryDirectory() as folder:
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS)
    return done.returncode, [line.get("step", "error") for line in map(json.loads, done.stdout.splitlines())]


def layerzero_reasons(dev):
    require_installed("viem", PACKAGES / "viem")
    return {
        Abis().reason(SELECTOR),
        describe_revert(SimpleNamespace(call=dev), Abis(), SimpleNamespace(app=SENDER), SELECTOR),
        output_of("node", "--input-type=module", "-e", ERROR_IN_VIEM, "0x" + SELECTOR.hex()),
    }


def loaded_nodes(dev):
    return load.make_context("load", [*(f"--rpc={url}" for url in NODES), "--from", "0x" + "11" * 32]).params["rpc"]


def quoted_string(dev):
    return encode_arguments([{"name": "", "type": "string"}], ['"hi"'])[64:].rstrip(b"\0")


def failed_sends(dev):
    dev("anvil_setCode", CONTRACT, "0x60015ffd")
    sent = {"from": SENDER, "to": CONTRACT}
    errors = [caller(dev.url, HARDHAT)("eth_sendTransaction", sent | gas)[1] for gas in ({}, {"gas": "0x10000"})]
    return {type(data) for data in errors}, dev("eth_getTransactionCount", SENDER, "latest")


def token_address(dev):
    output = output_of(*COMMAND, "token", "deploy", "--from", "0", "--rpc", dev.url, "--timeout", str(HANG_TIMEOUT_SECONDS), "--json")
    return json.loads(output.splitlines()[-1])["address"].lower()


def first_heights_of_anvil(dev):
    with running_anvil() as url:
        call = caller(url)
        first = call("eth_blockNumber")
        call("anvil_mine", 3)
        call("anvil_reset")
        return first, call("eth_blockNumber")


def mined_blocks_max(dev):
    with pytest.raises(CallRefused) as refusal:
        dev("dev_mine", 10**11)
    return int(re.search(r"the limit is (\d+)", str(refusal.value))[1])


def held_data(dev):
    require_installed("viem", PACKAGES / "viem")
    dev("dev_holdMessages", True)
    dev.send(OUTBOX, 10**17, OUTBOX_CONTRACT.encode_call("callWithCallback", 1, RECEIVER, 0, 50_000, 0xC350, RECEIVER, b"\xab"))
    with Network(dev.url, Path(__file__).parent) as network:
        return {"0x" + network.held_messages()[0].data.hex(), output_of("node", "--input-type=module", "-e", HELD_IN_VIEM, dev.url)}


def interval_seconds(dev):
    caller(dev.url, HARDHAT)("evm_setIntervalMining", 300)
    return dev("anvil_getIntervalMining")


def intervals_in_two_blocks(dev):
    before = dev("eth_getBlockByNumber", "latest", False)["timestamp"]
    dev("anvil_mine", 2, 10**6)
    return (int(dev("eth_getBlockByNumber", "latest", False)["timestamp"], 16) - int(before, 16)) // 10**6


def mines_without_automine(dev):
    dev("evm_setAutomine", False)
    return dev("dev_getAutomine")


CASES = {
    Earlier.FAUCET_AT_ONCE: (hashes_before_a_block, 1, 0),
    Earlier.UNCHECKED_DEPOSIT: (steps_of_small_deposit, (1, ["sent", "included", "error"]), (1, ["error"])),
    Earlier.UNNAMED_ADAPTER_ERRORS: (layerzero_reasons, {"0x" + SELECTOR.hex()}, {LAYERZERO_ERROR}),
    Earlier.LAST_RPC_WINS: (loaded_nodes, NODES[1:], NODES),
    Earlier.QUOTED_STRINGS: (quoted_string, b'"hi"', b"hi"),
    Earlier.HARDHAT_2_FAILURES: (failed_sends, ({str}, "0x1"), ({dict}, "0x2")),
    Earlier.TOKEN_CODE: (token_address, "0xd5171ce0abd5eccb0d23e549344f1d2c69349f07", "0x2e798b6d937c099599d07d09cfa63eb4f06db487"),
    Earlier.ANVIL_BLOCK_1: (first_heights_of_anvil, ("0x1", "0x1"), ("0x0", "0x0")),
    Earlier.UNSKIPPED_BLOCKS: (mined_blocks_max, 100_000, 10**10),
    Earlier.ENCODED_HELD_DATA: (held_data, {"0x000000000000c350ab"}, {"0xab"}),
    Earlier.INTERVAL_SECONDS: (interval_seconds, 300, 0),
    Earlier.UNSPACED_FIRST_BLOCK: (intervals_in_two_blocks, 1, 2),
    Earlier.PACED_MINING: (mines_without_automine, True, False),
}
"""For each behaviour: a function that observes it, the earlier result, and the later one."""
IN_FORGE = {Earlier.HEIRS_ON_ONE_SHARD, Earlier.DIRECT_CALLS_OF_HEIRS, Earlier.DIRECT_BURNS}
"""tests/shardnet/kit/test_releases.py observes these."""


@pytest.fixture(scope="module")
def dev_of():
    """Return the `dev` of a release. The first call starts it in the caller's environment."""
    with ExitStack() as stack:
        yield cache(lambda release: stack.enter_context(running()))


@pytest.mark.long
@pytest.mark.parametrize("behaviour", [each for each in Earlier if each not in IN_FORGE], ids=lambda each: each.name)
def test_behaviour_ends_after_its_last_release(behaviour, dev_of, monkeypatch):
    observe, *expected = CASES[behaviour]
    seen = []
    for release in RELEASES[RELEASES.index(behaviour.last_release) :][:2]:
        monkeypatch.setenv(VARIABLE, release)
        dev = dev_of(release)
        seen.append(observe(dev))
        dev("dev_setAutomine", True)
        dev("dev_reset")
    assert seen == expected


@pytest.mark.release
@pytest.mark.parametrize("behaviour", [Earlier.HARDHAT_2_FAILURES, Earlier.UNNAMED_ADAPTER_ERRORS, Earlier.ENCODED_HELD_DATA], ids=str)
def test_emulation_with_helpers_reaches_the_node_and_both_clients(behaviour, monkeypatch):
    observe, earlier, _ = CASES[behaviour]
    monkeypatch.setenv(WITH_HELPERS, behaviour.last_release)
    with running() as dev:
        assert observe(dev) == earlier


def test_emulation_with_helpers_is_validated_and_yields_to_the_other_variable(monkeypatch):
    monkeypatch.setenv(WITH_HELPERS, "true")
    with pytest.raises(StartupRefused, match=f"^{WITH_HELPERS} names no release"):
        emulated_release()
    monkeypatch.setenv(WITH_HELPERS, "0.4.0\r")
    for value, expected in (("", "0.4.0"), (" ", "0.4.0"), ("0.6.0", "0.6.0")):
        monkeypatch.setenv(VARIABLE, value)
        assert emulated_release() == expected


def test_no_behaviour_differs_from_0_8_0_and_the_first_release_selects_all(monkeypatch):
    assert not any(map(emulates, Earlier))
    for release, expected in (("", False), ("0.10.0", False), ("0.9.0", False), ("0.8.0", False), ("0.1.0\r", True)):
        monkeypatch.setenv(VARIABLE, release)
        assert set(map(emulates, Earlier)) == {expected}


def test_only_forge_differs_from_0_7_0(monkeypatch):
    monkeypatch.setenv(VARIABLE, "0.7.0")
    assert set(filter(emulates, Earlier)) == IN_FORGE


def test_unknown_release_is_refused_before_a_command_starts(monkeypatch, tmp_path):
    monkeypatch.setenv(VARIABLE, "0.4")
    done = subprocess.run([*COMMAND, "init", tmp_path], capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS)
    assert (done.returncode, list(tmp_path.iterdir())) == (2, [])
    assert done.stderr.startswith(f"error: {VARIABLE} names no release: unset it, or set it to one of 0.1.0, ")


def test_released_nodes_do_not_take_the_variable_for_a_setting():
    assert not VARIABLE.startswith(ENVIRONMENT_PREFIX)
    assert not WITH_HELPERS.startswith(ENVIRONMENT_PREFIX)


def test_manual_lists_the_same_releases_and_behaviours():
    assert re.findall(r"^\|(\d+\.\d+\.\d+)[,|]", VERSIONS.partition("\n## ")[0], re.MULTILINE) == [*reversed(RELEASES)]
    assert re.findall(r"^\|([\d.]+)\|([^|]+)\|.*\|the variable", VERSIONS, re.MULTILINE) == [each.value for each in Earlier]
