"""`shardnet-anvil --state` keeps the chain's history in a file that is still an anvil dump."""

import json
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import StartupRefused
from shardnet.dev.files.anvil_state import AnvilStateFile, describe_lost_history, has_chains
from shardnet.dev.files.dump_file import back_up_foreign, encode_dump, load_dump
from shardnet.dev.files.state_file import SavedState
from shardnet.dev.genesis import make_genesis
from shardnet.dev.network import DevNetwork
from shardnet.dev.server import _load_option
from shardnet.dev.settings import Settings
from tests.shardnet.dev.support import ANVIL, SENDER, running_anvil
from tests.shardnet.dev.test_anvil_flags import CONTRACT, call
from tests.waiting import HANG_TIMEOUT_SECONDS

SETTINGS = Settings(shards=1, is_anvil=True)
GENESIS = make_genesis(SETTINGS, TEST_ACCOUNTS)
MONTH_SECONDS = 30 * 86_400


@pytest.fixture
async def state(nursery) -> SavedState:
    network = DevNetwork(GENESIS, SETTINGS)
    await network.start(nursery)
    return SavedState(GENESIS.to_json(), len(TEST_ACCOUNTS), [database.copy() for database in network.databases], [[]])


def load_and_save(path: Path, state: SavedState, settings: Settings = SETTINGS) -> SavedState | None:
    """Return the chains that a start finds in the file, and then save `state` twice."""
    with closing(AnvilStateFile(path)) as file:
        loaded = file.load(settings)
        file.save(state)
        file.save(state)
    return None if loaded is None else loaded[1]


async def test_dump_of_an_older_release_has_no_chains_and_needs_no_backup(state, tmp_path):
    path = tmp_path / "state.json"
    dump = encode_dump(GENESIS, state.databases[0])
    path.write_bytes(dump)
    assert describe_lost_history(path) is None
    assert (has_chains(path), load_and_save(path, state)) == (False, None)
    assert (has_chains(path), load_and_save(path, state)) == (True, state)
    assert json.loads(dump).items() < json.loads(path.read_bytes()).items()
    assert list(tmp_path.iterdir()) == [path]


async def test_reformatted_file_resumes_but_edited_accounts_replace_the_chains_after_a_backup(state, tmp_path):
    path = tmp_path / "state.json"
    load_and_save(path, state)
    contents = json.loads(path.read_bytes())
    path.write_text(json.dumps(contents, indent=2))
    assert describe_lost_history(path) is None
    assert load_and_save(path, state) == state
    contents["accounts"][SENDER.lower()]["balance"] = "0x1"
    edited = json.dumps(contents, separators=(",", ":"))
    path.write_text(edited)
    assert f"without blocks, receipts or logs: if you need those, keep the copy in {path}.bak" in str(describe_lost_history(path))
    assert load_and_save(path, state) is None
    assert (tmp_path / "state.json.bak").read_text() == edited


async def test_other_chain_id_is_refused_and_dump_state_backs_the_chains_up(state, tmp_path):
    path = tmp_path / "state.json"
    load_and_save(path, state)
    with pytest.raises(StartupRefused, match=r"not 5: leave --chain-id out, or replace --state with --load-state"):
        load_and_save(path, state, Settings(chain_id_base=5))
    back_up_foreign(path)
    assert has_chains(tmp_path / "state.json.bak")


async def test_truncated_file_is_reported_without_other_flags(state, tmp_path):
    path = tmp_path / "state.json"
    load_and_save(path, state)
    path.write_bytes(path.read_bytes()[:-9])
    assert describe_lost_history(path) is None
    option = _load_option(Settings(is_anvil=True, state_file=path, load_state=path))
    with pytest.raises(StartupRefused, match="is damaged, or is not a state file: restore it from a copy"):
        await load_dump(DevNetwork(GENESIS, SETTINGS), path, option)


@pytest.mark.release
def test_restart_keeps_blocks_receipts_logs_time_and_options(tmp_path):
    def history(url):
        blocks = [call(url, "eth_getBlockByNumber", tag, True) for tag in ("earliest", "0x1", "latest")]
        logs = call(url, "eth_getLogs", {"fromBlock": "earliest"})
        return blocks, logs, call(url, "eth_getTransactionReceipt", sent), call(url, "eth_chainId")

    with running_anvil("--state", str(tmp_path), "--chain-id", "5", "--gas-limit", "900000") as url:
        call(url, "anvil_setCode", CONTRACT, "0x5f5fa0")
        call(url, "evm_increaseTime", MONTH_SECONDS)
        call(url, "anvil_mine", 50)
        sent = call(url, "eth_sendTransaction", {"from": SENDER, "to": CONTRACT})
        before = history(url)
    assert len(before[1]) == 1
    with running_anvil("--state", str(tmp_path)) as url:
        assert history(url) == before
        call(url, "evm_mine")
        parent = before[0][-1]
        child = call(url, "eth_getBlockByNumber", "latest", False)
        assert (child["parentHash"], child["gasLimit"]) == (parent["hash"], hex(900_000))
        assert int(child["timestamp"], 16) > int(parent["timestamp"], 16)
        call(url, "anvil_reset")
        assert (call(url, "eth_blockNumber"), call(url, "eth_getCode", CONTRACT, "latest")) == ("0x0", "0x")
    command = [ANVIL, "-p", "0", "--state", tmp_path, "--chain-id", "31337"]
    refused = subprocess.run(command, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert (refused.returncode, "--load-state" in refused.stderr) == (2, True)
