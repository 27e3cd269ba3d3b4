"""The options of `shardnet dev`, its state file, and how it starts and stops."""

import os
import re
import socket
import subprocess
import sys
import zlib
from contextlib import closing
from pathlib import Path

import psutil
import pytest
from msgspec.structs import replace

from primitives.errors import StartupRefused, StorageFailed
from shardnet.client.rpc import CallRefused
from shardnet.dev.files.state_file import SIGNATURE, StateFile
from shardnet.dev.settings import Settings
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import COMMAND, RECEIVER, running, wait_until
from tests.waiting import HANG_TIMEOUT_SECONDS

FREE_DEFAULTS = (
    sys.executable,
    "-c",
    "import sys, shardnet.cli.main as cli, shardnet.dev.settings as s; s.DEFAULT_PORT = s.DEFAULT_METRICS_PORT = 0\n"
    "try: cli.main()\n"
    "finally: assert 'libp2p' not in sys.modules",
)
"""`shardnet` with free ports for its default ports. It fails if libp2p was imported."""


@pytest.fixture(scope="module")
def saved(tmp_path_factory: pytest.TempPathFactory) -> bytes:
    """A state file of three shards, with one message delivered and one transaction in the pool."""
    path = tmp_path_factory.mktemp("dev") / "state"
    path.with_name(".state.draft").write_text("left by a process that was killed while saving")
    with running("--state", str(path), "--shards", "3", "--accounts", "12", "--chain-id-base", "900", "--no-settle") as dev:
        dev.send_across(5)
        dev("dev_settle")
        assert dev.balance(RECEIVER, 1) == 5
        dev("evm_setAutomine", False)
        dev.send(value=3, shard=2)
        with pytest.raises(StartupRefused, match="another shardnet dev uses"):
            load(path)
    assert os.listdir(path.parent) == ["state"]
    return path.read_bytes()


def load(path: Path, **options: int) -> object:
    file = StateFile(path)
    try:
        return file.load(Settings(**options))
    finally:
        file.close()


@pytest.mark.real_start
def test_a_state_file_restores_options_chains_and_pools(saved: bytes, tmp_path: Path) -> None:
    (tmp_path / "state").write_bytes(saved)
    with running("--state", str(tmp_path / "state")) as dev:
        assert [shard["chainId"] for shard in dev.info["shards"]] == [900, 901, 902]
        last = dev.info["accounts"][11]["address"]
        assert (last, dev.balance(bytes.fromhex(last[2:]), 2)) == ("0x71bE63f3384f5fb98995898A86B02Fb2426c5788", 10**22)
        dev.send_across(1)
        assert (dev.balance(RECEIVER, 1), dev.balance(RECEIVER, 2), dev.heights()) == (6, 3, [3, 3, 2])
        with pytest.raises(CallRefused, match=r"exceeds the 1 block .* because the blocks up to 2 come from the state file"):
            dev("anvil_rollback", 2)
        dev("anvil_reset")
        assert (dev.balance(RECEIVER, 1), dev.heights()) == (0, [1, 1, 1])


def test_damaged_or_mismatched_state_file_is_refused(saved: bytes, tmp_path: Path) -> None:
    path, middle = tmp_path / "state", len(saved) // 2
    for content, options, problem in (
        (saved[:middle], {}, "is damaged"),
        (saved[:middle] + bytes([saved[middle] ^ 1]) + saved[middle + 1 :], {}, "is damaged"),
        (SIGNATURE, {}, "is damaged"),
        (SIGNATURE + zlib.compress(b"\x81\xa7genesis\xa1\xff"), {}, "is damaged"),
        (b'{"accounts": {}}', {}, "not a state file"),
        (saved, {"shards": 2}, "--shards 3, not 2"),
    ):
        path.write_bytes(content)
        with pytest.raises(StartupRefused, match=problem):
            load(path, **options)
        assert path.read_bytes() == content


@pytest.mark.parametrize("number", [1, 2, 3, 4])
def test_state_file_of_each_signature_opens_and_is_saved_with_the_newest(saved: bytes, tmp_path: Path, number: int) -> None:
    path = tmp_path / "state"
    path.write_bytes(b"shardnet dev state %d\n" % number + saved[len(SIGNATURE) :])
    _, state = load(path)
    with closing(StateFile(path)) as file:
        file.save(state)
    assert path.read_bytes().startswith(b"shardnet dev state 4\n")
    assert load(path)[1] == state


def test_internally_inconsistent_state_file_is_refused(saved: bytes, tmp_path: Path) -> None:
    path = tmp_path / "state"
    path.write_bytes(saved)
    _, state = load(path)
    for change in ({"databases": state.databases[1:]}, {"pools": [*state.pools, []]}, {"accounts": 10**9}):
        with closing(StateFile(path)) as file:
            file.save(replace(state, **change))
        with pytest.raises(StartupRefused, match="is damaged"):
            load(path)


def test_new_state_file_is_locked_on_load_and_leaves_no_files_if_never_saved(tmp_path: Path) -> None:
    with closing(StateFile(tmp_path / "state")) as file:
        assert file.load(Settings()) is None
        with pytest.raises(StartupRefused, match="another shardnet dev uses"):
            load(tmp_path / "state")
    assert not os.listdir(tmp_path)


@pytest.mark.long
def test_sigterm_stops_a_hanging_startup() -> None:
    program = (
        "import signal, trio, shardnet.cli.main as cli, shardnet.dev.network as n\n"
        "n.DevNetwork.start = lambda *_: signal.raise_signal(signal.SIGTERM) or trio.sleep_forever()\n"
        "cli.main()"
    )
    assert subprocess.run([sys.executable, "-c", program, "dev", "--port", "0"], timeout=HANG_TIMEOUT_SECONDS, check=False).returncode == 0


@pytest.mark.long
def test_refused_state_file_gives_a_one_line_error_and_is_left_unchanged(tmp_path: Path) -> None:
    (tmp_path / "state").write_text("my notes")
    ended = subprocess.run([*COMMAND, "dev", "--port", "0", "--state", "state"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (ended.returncode, ended.stderr.count("\n"), (tmp_path / "state").read_text()) == (2, 1, "my notes")


def test_failed_save_keeps_the_old_state_file(saved: bytes, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(descriptor: int) -> None:
        raise OSError(28, "No space left on device")

    (tmp_path / "state").write_bytes(saved)
    _, state = load(tmp_path / "state")
    state.pools.clear()
    monkeypatch.setattr("shardnet.dev.files.state_file.fsync", full)
    with pytest.raises(StorageFailed, match="No space left"):
        StateFile(tmp_path / "state").save(state)
    assert [path.read_bytes() for path in tmp_path.iterdir()] == [saved]


def test_commands_find_a_dev_network_on_the_default_port(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    with running("--block-time", "0.1", command=FREE_DEFAULTS) as dev:
        assert run("send", "--from", "0", "--to", "0x" + RECEIVER.hex(), "--value", "1") == 0
        assert (dev.balance(RECEIVER), run("status")) == (10**18, 0)
        wait_until("block 3", lambda: dev.heights()[1] >= 3, dev.process)
    capsys.readouterr()
    assert run("status") == 2
    assert re.search("there is no network .*shardnet dev.* --rpc", capsys.readouterr().err)


@pytest.mark.long
def test_port_in_use_gives_a_one_line_error() -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        ended = subprocess.run([*COMMAND, "dev", "--port", str(taken.getsockname()[1])], capture_output=True, text=True, check=False)
    assert (ended.returncode, ended.stderr.count("\n")) == (2, 1)
    assert "choose another with --port" in ended.stderr


@pytest.mark.long
def test_dev_exits_when_its_parent_process_exits() -> None:
    runner = "import subprocess, sys; dev = subprocess.Popen(sys.argv[1:], stdout=-1); dev.stdout.readline(); print(dev.pid)"
    command = [sys.executable, "-c", runner, *COMMAND, "dev", "--port", "0", "--json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        pid = int(process.stdout.readline())
        try:
            # `dev` holds the other end of stderr until it exits.
            assert process.communicate(timeout=HANG_TIMEOUT_SECONDS)[1] == b""
        except subprocess.TimeoutExpired:
            psutil.Process(pid).kill()
            raise


@pytest.mark.long
def test_empty_state_file_is_reported_as_new_chains_until_it_has_been_saved(tmp_path: Path) -> None:
    path = tmp_path / "state"
    path.touch()
    for expected in ("start at genesis, and are saved to", "continue from"):
        with subprocess.Popen([*COMMAND, "dev", "--port", "0", "--state", path], stdout=subprocess.PIPE, text=True) as process:
            try:
                line = next(line for line in process.stdout if line.startswith("the chains "))
            finally:
                process.terminate()
        assert line == f"the chains {expected} {path}\n"
