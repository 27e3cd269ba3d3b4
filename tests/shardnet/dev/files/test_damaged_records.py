"""A state file whose compression is intact, but whose records are not."""

import subprocess
from contextlib import closing
from pathlib import Path

import msgspec
import pytest
from msgspec.structs import replace

from primitives.errors import StartupRefused
from shard.executor.store.schema import GENESIS_KEY, SKIPPED_TABLE, STATE_TABLE
from shard.executor.store.skipped import SkippedRange
from shardnet.dev.files.state_file import SavedState, StateFile
from tests.shardnet.dev.support import COMMAND, running
from tests.shardnet.dev.test_command import load
from tests.waiting import HANG_TIMEOUT_SECONDS


@pytest.fixture(scope="module")
def state(tmp_path_factory: pytest.TempPathFactory) -> SavedState:
    path = tmp_path_factory.mktemp("dev") / "state"
    with running("--state", str(path), "--shards", "1") as dev:
        dev("anvil_mine", 5000)
    return load(path)[1]


def save(path: Path, state: SavedState, key: bytes, value: bytes) -> None:
    with closing(StateFile(path)) as file:
        file.save(replace(state, databases=[state.databases[0] | {key: value}, state.databases[1]]))


def test_bad_record_of_skipped_blocks_is_refused(state: SavedState, tmp_path: Path) -> None:
    ((key, value),) = [item for item in state.databases[0].items() if item[0].startswith(SKIPPED_TABLE)]
    good = msgspec.msgpack.decode(value, type=SkippedRange)
    changes = [{"end": good.end + 1}, {"end": -1}, {"interval_s": -1}, {"interval_s": 2**63}, {"base_fees": ()}, {"state_root": b""}]
    changes += [{"before": replace(good.before, **change)} for change in ({"header": b""}, {"number": good.end}, {"hash": b""})]
    for bad in (b"", value[:-1], b"\x01", *(msgspec.msgpack.encode(replace(good, **change)) for change in changes)):
        save(tmp_path / "state", state, key, bad)
        with pytest.raises(StartupRefused, match="a record of skipped blocks is invalid"):
            load(tmp_path / "state")


def test_other_undecodable_record_gets_an_error_and_leaves_the_file_alone(state: SavedState, tmp_path: Path) -> None:
    path = tmp_path / "state"
    save(path, state, GENESIS_KEY, b"\x01")
    before = path.read_bytes()
    command = [*COMMAND, "dev", "-p", "0", "--state", path]
    refused = subprocess.run(command, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert (refused.returncode, "is damaged" in refused.stderr, "Traceback" in refused.stderr) == (2, True, False)
    assert path.read_bytes() == before


def test_garbled_trie_node_is_refused(state: SavedState, tmp_path: Path) -> None:
    key, value = next(item for item in state.databases[0].items() if item[0].startswith(STATE_TABLE) and len(item[1]) == 532)
    for bad in (b"", b"\x01", value[:-1], value[:100] + bytes([value[100] ^ 1]) + value[101:]):
        save(tmp_path / "state", state, key, bad)
        with pytest.raises(StartupRefused, match="does not match its hash"):
            load(tmp_path / "state")
