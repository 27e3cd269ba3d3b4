"""`shardnet dev` loads whatever it saves, and `--keep` bounds what there is to save."""

import json
import subprocess
import threading
from contextlib import closing
from pathlib import Path

import pytest
import trio
import trio.testing

from benchmarks.paired.dev import orders_code
from node.driver.pruning import Pruning
from node.executors.requests.reads import Account
from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.errors import StartupRefused, StorageFailed
from primitives.settings.retention import Retention
from shard.operations import Operation, OperationKind
from shard.views import small
from shardnet.dev.files.dump_file import back_up_foreign, encode_dump, load_dump
from shardnet.dev.files.state_file import SavedState, StateFile
from shardnet.dev.genesis import make_genesis
from shardnet.dev.network import DevNetwork
from shardnet.dev.settings import Settings
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import COMMAND, RECEIVER, SENDER, running
from tests.shardnet.dev.test_anvil_flags import FIRST_OF_MNEMONIC, MNEMONIC, WHALE
from tests.shardnet.dev.test_command import load
from tests.waiting import HANG_TIMEOUT_SECONDS

GENESIS = make_genesis(Settings(shards=1), TEST_ACCOUNTS)


@pytest.mark.long
def test_restart_keeps_the_options_and_a_pooled_impersonated_transaction(tmp_path: Path) -> None:
    path = tmp_path / "state"
    with running("--state", str(path), "--no-mining", "-m", MNEMONIC, "--gas-limit", "900000") as dev:
        dev("anvil_setBalance", WHALE, hex(COIN))
        dev("anvil_impersonateAccount", WHALE)
        sent = [dev("eth_sendTransaction", {"from": sender, "to": SENDER}) for sender in (WHALE, FIRST_OF_MNEMONIC)]
    with pytest.raises(StartupRefused, match="saved without --base-fee"):
        load(path, base_fee_wei=0)
    assert b"abandon" not in repr(load(path)).encode()
    command = [*COMMAND, "dev", "-p", "0", "--state", path]
    refused = subprocess.run(command, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert (refused.returncode, "--mnemonic" in refused.stderr) == (2, True)
    with running("--state", str(path), "-m", MNEMONIC) as dev:
        assert [dev("eth_getTransactionReceipt", each)["status"] for each in sent] == ["0x1", "0x1"]
        dev("anvil_reset")
        assert dev("eth_getBlockByNumber", "latest", False)["gasLimit"] == hex(900_000)


@pytest.mark.parametrize("value", [bytes(1_000_000), GENESIS.to_json().encode()], ids=["compressible", "ordinary"])
def test_saved_state_above_the_size_limit_can_be_loaded_again(value: bytes, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("shardnet.dev.files.state_file.STATE_BYTES_MAX", 1000)
    state = SavedState(GENESIS.to_json(), 10, [{b"key": value}, {}], [[]])
    with closing(StateFile(tmp_path / "state")) as file:
        file.save(state)
    assert load(tmp_path / "state")[1] == state


async def test_state_dump_above_the_json_rpc_limits_can_be_loaded_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, nursery) -> None:
    for limit in (
        "shard.executor.queries.dump.DUMP_BYTES_MAX",
        *(f"node.rpc.methods.dev.state_dump.{x}_MAX" for x in ("STATE_BYTES", "OPERATIONS")),
    ):
        monkeypatch.setattr(limit, 3)
    source, target = DevNetwork(GENESIS, Settings()), DevNetwork(GENESIS, Settings())
    for network in (source, target):
        await network.start(nursery)
    await source.backend.controls.operate(0, Operation(OperationKind.BALANCE, RECEIVER, 5))
    with pytest.raises(StartupRefused, match="cannot be read"):
        await load_dump(target, tmp_path / "dump")
    await trio.Path(tmp_path / "dump").write_bytes(encode_dump(GENESIS, source.databases[0].copy()))
    await load_dump(target, tmp_path / "dump")
    assert small((await target.backend.shard(0).request(Account("latest", RECEIVER))).balance) == 5


async def test_state_dump_finds_a_missing_storage_key_in_another_shards_database(nursery) -> None:
    network, slot = DevNetwork(GENESIS, Settings()), b"\x55" * 32
    await network.start(nursery)
    await network.backend.controls.operate(0, Operation(OperationKind.NONCE, RECEIVER, 1))
    await network.backend.controls.operate(0, Operation(OperationKind.STORAGE, RECEIVER, 5, slot=int.from_bytes(slot, "big")))
    whole = network.databases[0].copy()
    lacking = {key: value for key, value in whole.items() if value != slot}
    with pytest.raises(StorageFailed, match="--state"):
        encode_dump(GENESIS, lacking)
    assert encode_dump(GENESIS, lacking, whole) == encode_dump(GENESIS, whole)


@pytest.mark.long
def test_dump_includes_a_contract_that_moved_to_shard_0(tmp_path: Path) -> None:
    with running("--dump-state", str(tmp_path)) as dev:
        moved = dev("eth_getTransactionReceipt", dev.send(b"", 0, orders_code(), 2_000_000, shard=1), shard=1)["contractAddress"]
        dev("anvil_setStorageAt", moved, "0x" + "55" * 32, "0x" + "66" * 32, shard=1)
        options = ("--from", "0", "--epochs", "1", "--timeout", HANG_TIMEOUT_SECONDS, "--rpc", dev.url)
        assert run("placement", "apply", "--move", f"{moved}=0", *options) == 0
    assert json.loads((tmp_path / "state.json").read_text())["accounts"][moved]["storage"]["0x" + "55" * 32] == "0x" + "66" * 32


async def test_dump_backs_up_an_existing_file_only_if_another_program_wrote_it(tmp_path: Path, nursery) -> None:
    network, path, foreign = DevNetwork(GENESIS, Settings()), trio.Path(tmp_path / "dump"), b'{"block":{},"accounts":{}}'
    await network.start(nursery)
    for contents in (foreign, b"", encode_dump(GENESIS, network.databases[0].copy())):
        await path.write_bytes(contents)
        back_up_foreign(Path(path))
        assert await path.with_suffix(".bak").read_bytes() == foreign


@pytest.mark.long
async def test_revert_restores_blocks_that_were_pruned_to_limit_the_database_size(nursery, monkeypatch: pytest.MonkeyPatch) -> None:
    rounds: list[Pruning] = []

    async def run(pruning: Pruning) -> None:
        rounds.append(pruning)

    monkeypatch.setattr(Pruning, "run", run)
    monkeypatch.setattr("shardnet.dev.network.retention_of", lambda *_: Retention(1, 8))
    network = DevNetwork(GENESIS, Settings(keep="2m"))
    await network.start(nursery)
    controls, database, sizes = network.backend.controls, network.databases[0], []
    await controls.mine(0, 20, 1)
    snapshot, before = await controls.snapshot(), database.copy()
    for _ in range(4):
        await controls.mine(0, 256, 1)
        await rounds[0].prune()
        sizes.append((network.executors[0].head().begins, len(database.values)))
    assert sizes[-1][0] > 800
    # EIP-2935 and EIP-4788 add three slots per block until their rings are full. Without pruning, a block adds about 30 entries.
    assert sizes[-1][1] - sizes[1][1] < 512 * 16
    assert sum(map(len, database._undo)) <= len(database.values) + len(before)
    assert await controls.revert(snapshot)
    assert database.copy() == before
    await rounds[0].prune()
    assert await controls.mine(0, 1, 1) == 22


async def test_snapshot_revert_waits_until_the_block_worker_thread_is_idle(nursery) -> None:
    network, is_done = DevNetwork(GENESIS, Settings()), threading.Event()
    await network.start(nursery)
    controls, reverted = network.backend.controls, []
    snapshot = await controls.snapshot()

    async def revert() -> None:
        reverted.append(await controls.revert(snapshot))

    assert network.executors[0].blocks.submit(is_done.wait, lambda _: None) is None
    async with trio.open_nursery() as reverting:
        reverting.start_soon(revert)
        await trio.testing.wait_all_tasks_blocked()
        too_early = list(reverted)
        is_done.set()
    assert (too_early, reverted) == ([], [True])
