"""A folder of compiled code returns exactly what was stored, or nothing."""

import errno
import os
import stat

import pytest

from shard.engine.native.loading import cache
from shard.engine.native.loading.cache import ENTRIES_MAX, CodeFolder, user_folder

CODE = bytes(range(256)) * 4


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    found = user_folder()
    assert found.write("a", CODE)
    return found


def test_entry_is_private_whatever_the_umask(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    umask = os.umask(0)
    try:
        assert user_folder().write("a", CODE)
    finally:
        os.umask(umask)
    path = tmp_path / "shardnet" / "native"
    assert [stat.S_IMODE(each.stat().st_mode) for each in (path, *path.iterdir())] == [0o700, 0o600]
    assert (user_folder().read("a"), user_folder().read("b")) == (CODE, None)


DAMAGE = {
    "empty": lambda data: b"",
    "cut in the checksum": lambda data: data[:20],
    "cut in the code": lambda data: data[:-1],
    "zeros": lambda data: bytes(len(data)),
    "one bit": lambda data: data[:500] + bytes([data[500] ^ 1]) + data[501:],
    "longer": lambda data: data + b"\0",
}


@pytest.mark.parametrize("damage", DAMAGE.values(), ids=DAMAGE)
def test_damaged_entry_is_ignored_and_replaced(folder, damage):
    entry = folder.path / "a.code"
    entry.write_bytes(damage(entry.read_bytes()))
    assert folder.read("a") is None
    assert folder.write("a", CODE)
    assert folder.read("a") == CODE


def test_entry_is_valid_only_under_its_own_key(folder):
    (folder.path / "a.code").rename(folder.path / "b.code")
    assert folder.read("b") is None


@pytest.mark.parametrize("mode", [0o720, 0o702])
@pytest.mark.parametrize("name", [".", "a.code"])
def test_entry_that_others_could_have_written_is_ignored(folder, name, mode):
    (folder.path / name).chmod(mode)
    assert folder.read("a") is None
    assert folder.write("a", CODE) is (name != ".")


def test_folder_of_another_user_is_not_used(folder):
    foreign = CodeFolder(folder.path, {os.geteuid() + 1}, 0o700)
    assert (foreign.read("a"), foreign.write("b", CODE)) == (None, False)
    assert os.listdir(folder.path) == ["a.code"]


@pytest.mark.parametrize("name", ["", "a.code"])
def test_symbolic_link_is_not_followed(folder, tmp_path, name):
    target = (folder.path / name).rename(tmp_path / "elsewhere")
    (folder.path / name).symlink_to(target)
    assert folder.read("a") is None
    folder.write("a", b"other")
    assert (target if name else target / "a.code").read_bytes().endswith(CODE)


@pytest.mark.parametrize("create", [os.mkfifo, os.mkdir])
def test_special_files_neither_block_nor_raise(folder, create):
    for name in ("b.code", "lock"):
        create(folder.path / name)
    with folder.locked():
        assert folder.read("b") is None
        folder.write("b", CODE)
    assert not list(folder.path.glob("*.partial"))


@pytest.mark.parametrize("home", [os.devnull, "relative"])
def test_unusable_cache_home_stores_nothing(tmp_path, monkeypatch, home):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", home)
    with user_folder().locked():
        assert (user_folder().write("a", CODE), user_folder().read("a")) == (False, None)
    assert not os.listdir(tmp_path)


def test_failed_write_keeps_the_old_entry_and_leaves_no_file(folder, monkeypatch):
    def fail(*_, **__):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(os, "replace", fail)
    assert not folder.write("a", b"other")
    assert (folder.read("a"), os.listdir(folder.path)) == (CODE, ["a.code"])


def test_least_recently_used_entries_and_leftovers_are_deleted(folder):
    (folder.path / "killed.partial").touch()
    for number in range(ENTRIES_MAX - 2):
        folder.write(str(number), CODE)
    for age, name in enumerate(("a.code", "killed.partial", "0.code")):
        os.utime(folder.path / name, (age, age))
    folder.read("a")
    folder.write("b", CODE)
    folder.write("c", CODE)
    assert {path.stem for path in folder.path.iterdir()} == {"a", "b", "c", *map(str, range(1, ENTRIES_MAX - 2))}


def test_lock_of_a_suspended_process_is_not_awaited_forever(folder, monkeypatch):
    monkeypatch.setattr(cache, "LOCK_TIMEOUT_SECONDS", 0)
    with folder.locked(), folder.locked():
        assert folder.write("b", CODE)
