"""Keys, settings and journals reach the drive before a command acts on them."""

import errno
import os

import pytest

from shardnet.client.files import create_file, replace_file


def test_content_is_synced_before_the_rename_and_the_folder_after_it(tmp_path, monkeypatch):
    path = tmp_path / "keys.json"
    path.write_text("old")
    synced = []
    monkeypatch.setattr(os, "fsync", lambda descriptor: synced.append((os.fstat(descriptor), path.read_text())))
    replace_file(path, "new key")
    (content, at_content_sync), (folder, at_folder_sync) = synced
    assert (content.st_ino, content.st_size, at_content_sync) == (path.stat().st_ino, len("new key"), "old")
    assert (folder.st_ino, at_folder_sync) == (tmp_path.stat().st_ino, "new key")


def test_content_that_cannot_be_synced_leaves_the_old_file(tmp_path, monkeypatch):
    def full(descriptor):
        raise OSError(errno.ENOSPC, "No space left on device")

    path = tmp_path / "keys.json"
    path.write_text("old")
    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(OSError, match=r"keys\.json"):
        replace_file(path, "new key")
    assert path.read_text() == "old"
    assert list(tmp_path.iterdir()) == [path]


@pytest.mark.parametrize("code", [errno.EACCES, errno.EINVAL])
def test_file_can_be_written_in_a_folder_that_cannot_be_synced(code, tmp_path, monkeypatch):
    def refuse(path):
        raise OSError(code, os.strerror(code))

    monkeypatch.setattr("shardnet.client.files.fsync_path", refuse)
    replace_file(tmp_path / "keys.json", "key")
    assert (tmp_path / "keys.json").read_text() == "key"


def test_failed_creation_leaves_no_empty_file(tmp_path):
    with pytest.raises(UnicodeEncodeError):
        create_file(tmp_path / "keys.json", "\ud800")
    assert list(tmp_path.iterdir()) == []
