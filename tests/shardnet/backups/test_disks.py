"""Commands on a read-only disk, a failing one, and a file system without locks. The system calls are simulated."""

import errno
import fcntl
import os
import sqlite3
from contextlib import closing, nullcontext
from pathlib import Path

import pytest

from node import daemon
from node.config import load_config
from primitives.errors import StartupRefused, StorageFailed
from primitives.support.disks import describe_disk_fault
from shard.database import LevelDatabase, level
from shardnet.apps.payments.store import Store
from shardnet.cluster import supervisor
from shardnet.cluster.backups import copying
from shardnet.cluster.faults.orders import order_lock
from shardnet.cluster.fleet import is_restart_pending, restart_lock
from shardnet.cluster.layout import Layout
from shardnet.cluster.supervisor import find_supervisor, lock_folder
from shardnet.dev.files.state_file import StateFile
from tests.shardnet.backups.support import files, run

NO_LOCKS = "this file system does not provide file locks"
FAILING = "the disk or its connection is failing"
READ_ONLY = "the file system is read-only"


def failing(number):
    def fail(*_, **__):
        raise OSError(number, os.strerror(number))

    return fail


def fail_to_open(monkeypatch, text, below=Path("/")):
    """Make LevelDB fail with `text`, in which {} is the database's folder."""
    real = level.plyvel.DB

    def open_database(path, **options):
        if Path(path).is_relative_to(below):
            raise level.plyvel.IOError(f"IO error: {text.format(path)}".encode())
        return real(path, **options)

    monkeypatch.setattr(level.plyvel, "DB", open_database)


@pytest.mark.parametrize("number", [errno.EROFS, errno.EACCES, errno.ENOSPC])
@pytest.mark.parametrize("has_lock_file", [False, True])
def test_backup_copies_a_folder_that_it_cannot_write(number, has_lock_file, network, tmp_path, monkeypatch):
    if has_lock_file:
        Layout(network).lock.write_text("1")
    monkeypatch.setattr(supervisor, "_open_lock", failing(number))
    run("backup", "saved")
    assert files(network).items() <= files(tmp_path / "saved").items()


@pytest.mark.parametrize(("read_only", "ending"), [("other", ""), (".shardnet", " --data-dir NEW_FOLDER"), (".", " --data-dir NEW_FOLDER")])
def test_backup_advises_a_restore_in_place_only_if_the_folder_can_be_replaced(read_only, ending, network, monkeypatch):
    denied = (Path(read_only).resolve(), os.W_OK)
    monkeypatch.setattr(os, "access", lambda path, mode: (Path(path).resolve(), mode) != denied)
    assert run("backup", "saved").endswith(f" restore saved{ending}\n")


def test_read_only_view_of_a_running_network_is_refused(network, monkeypatch):
    with lock_folder(Layout(network)):
        monkeypatch.setattr(supervisor, "_open_lock", failing(errno.EROFS))
        assert f"already running in {network} (process {os.getpid()})" in run("backup", "saved", code=2)


def test_network_cannot_start_during_the_backup_of_its_read_only_view(network, monkeypatch):
    Layout(network).lock.write_text("1")
    open_lock, refusals = supervisor._open_lock, []

    def start(*_):
        monkeypatch.setattr(supervisor, "_open_lock", open_lock)
        with pytest.raises(StartupRefused) as caught, lock_folder(Layout(network)):
            pass
        refusals.append(str(caught.value))
        raise KeyboardInterrupt

    monkeypatch.setattr(supervisor, "_open_lock", failing(errno.EROFS))
    monkeypatch.setattr(copying, "publish", start)
    run("backup", "saved", code=1)
    assert "is being read by another command" in refusals[0]


def test_looking_for_a_supervisor_writes_nothing(network):
    assert find_supervisor(Layout(network)) is None
    assert not Layout(network).lock.exists()


@pytest.mark.parametrize(("number", "cause"), [(errno.ENOLCK, NO_LOCKS), (errno.ENOSYS, NO_LOCKS), (errno.EIO, FAILING)])
def test_commands_name_the_cause_of_a_failed_lock(number, cause, network, monkeypatch):
    run("backup", "saved")
    monkeypatch.setattr(fcntl, "flock", failing(number))
    for command in (["up"], ["down"], ["backup", "second"], ["restore", "saved"], ["prune", "--keep", "24h"]):
        assert f"cannot be locked ({os.strerror(number)}): {cause}" in run(*command, code=2), command


def test_locks_of_faults_and_of_a_state_file_name_the_cause(network, tmp_path, monkeypatch):
    monkeypatch.setattr(fcntl, "flock", failing(errno.ENOLCK))
    for lock in (order_lock, restart_lock):
        with pytest.raises(StartupRefused, match=NO_LOCKS), lock(Layout(network), 0):
            pass
    assert not is_restart_pending(Layout(network), 0)
    with pytest.raises(StartupRefused, match=NO_LOCKS), closing(StateFile(tmp_path / "state")) as file:
        file.lock()
    assert not (tmp_path / "state").exists()


def test_backup_blames_a_target_without_locks_and_not_its_source(network, tmp_path, monkeypatch):
    fail_to_open(monkeypatch, f"lock {{}}/LOCK: {os.strerror(errno.ENOLCK)}", below=tmp_path / "share")
    output = run("backup", "share/saved", code=2)
    assert output.startswith(f"error: a copy in {tmp_path / 'share'} cannot be opened")
    assert NO_LOCKS in output
    assert str(network) not in output
    assert not list((tmp_path / "share").iterdir())


@pytest.mark.parametrize(
    ("call", "number", "cause"),
    [
        ("lock {}/LOCK", errno.ENOLCK, NO_LOCKS),
        ("lock {}/LOCK", errno.EOPNOTSUPP, NO_LOCKS),
        ("lock {}/LOCK", errno.EIO, FAILING),
        ("lock {}/LOCK", errno.EACCES, "is in use by another process"),
        ("{}/LOCK", errno.EACCES, "fix the cause"),
        ("{}/LOCK", errno.EROFS, READ_ONLY),
        ("{}/CURRENT", errno.EIO, FAILING),
    ],
)
def test_database_that_does_not_open_names_the_cause(call, number, cause, tmp_path, monkeypatch):
    fail_to_open(monkeypatch, f"{call}: {os.strerror(number)}")
    with pytest.raises(StartupRefused, match=cause):
        LevelDatabase(tmp_path / "db")


def test_database_whose_folder_cannot_be_listed_is_not_called_damaged(network, monkeypatch):
    with monkeypatch.context() as patched:
        patched.setattr(os, "listdir", failing(errno.EIO))
        patched.setattr(os, "scandir", failing(errno.EACCES))
        with pytest.raises(StartupRefused, match=FAILING) as caught:
            LevelDatabase(network / "node-0/node")
    assert level.damage_in(caught.value) is None


@pytest.mark.parametrize(("number", "cause"), [(errno.EIO, FAILING), (errno.EROFS, READ_ONLY)])
def test_failed_write_is_not_blamed_on_a_full_disk(number, cause, tmp_path, monkeypatch):
    with closing(LevelDatabase(tmp_path / "db")) as database:
        monkeypatch.setattr(database, "_end_batch", failing(number))
        with pytest.raises(StorageFailed, match=cause):
            database.write_batch([(b"key", b"value")], sync=True)


@pytest.mark.parametrize(("name", "cause"), [("SQLITE_IOERR_LOCK", NO_LOCKS), ("SQLITE_IOERR_READ", FAILING)])
def test_payment_database_names_the_cause(name, cause, tmp_path, monkeypatch):
    def connect(*_, **__):
        error = sqlite3.OperationalError("disk I/O error")
        error.sqlite_errorname = name
        raise error

    monkeypatch.setattr(sqlite3, "connect", connect)
    with pytest.raises(StorageFailed, match=cause):
        Store(tmp_path / "payments")


def test_io_error_without_a_file_name_gets_a_sentence(network, monkeypatch):
    monkeypatch.setattr("shardnet.cli.operate.network.require_options", failing(errno.EIO))
    assert FAILING in run("down", code=1)


def test_io_error_does_not_hide_a_bug_in_the_same_group():
    fault = OSError(errno.EIO, os.strerror(errno.EIO))
    assert FAILING in describe_disk_fault(ExceptionGroup("", [fault]))
    assert describe_disk_fault(ExceptionGroup("", [fault, AssertionError()])) is None


def test_node_exits_with_a_sentence_after_an_io_error(network, monkeypatch):
    monkeypatch.setattr(daemon, "logging_to", lambda *_: nullcontext())
    monkeypatch.setattr(daemon, "_run_node", failing(errno.EIO))
    with pytest.raises(StorageFailed, match=FAILING):
        daemon.run(load_config(Layout(network).config(0), {}))


@pytest.mark.parametrize(("call", "folder"), [("shardnet.cluster.backups.folders.find_damage", ".shardnet"), ("os.fsync", "share")])
def test_backup_names_the_disk_that_fails(call, folder, network, tmp_path, monkeypatch):
    monkeypatch.setattr(call, failing(errno.EIO))
    output = run("backup", "share/saved", code=1)
    assert output.startswith(f"error: {tmp_path / folder}/")
    assert FAILING in output
