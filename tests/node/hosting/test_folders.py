"""Removing, setting aside and archiving the folder of a shard that a node no longer hosts."""

from pathlib import Path

import pytest

from node.hosting import folders


def make(folder):
    folder.mkdir()
    (folder / "000001.log").write_bytes(b"blocks")
    return folder


def test_remove_deletes_a_shard_folder_and_set_aside_renames_it(tmp_path):
    folders.remove(make(tmp_path / "shard-1"))
    assert list(tmp_path.iterdir()) == []
    folders.set_aside(make(tmp_path / "shard-1"))
    assert [file.name for file in (tmp_path / "shard-1.lost").iterdir()] == ["000001.log"]
    folders.set_aside(make(tmp_path / "shard-1"))
    folders.remove(tmp_path / "shard-1")
    assert [folder.name for folder in tmp_path.iterdir()] == ["shard-1.lost"]


def test_half_removed_shard_folder_is_deleted_at_the_next_start(tmp_path):
    make(tmp_path / "shard-1.gone")
    make(tmp_path / "shard-2")
    folders.recover(tmp_path)
    assert [folder.name for folder in tmp_path.iterdir()] == ["shard-2"]


def test_archiving_a_shard_folder_twice_keeps_both_archives(tmp_path):
    folders.archive(make(tmp_path / "shard-1"), 70)
    folders.archive(make(tmp_path / "shard-1"), 900)
    folders.recover(tmp_path)
    assert sorted(folder.name for folder in tmp_path.iterdir()) == ["shard-1.until-70", "shard-1.until-900"]


class Killed(BaseException):
    pass


@pytest.mark.parametrize("height", [0, 70])
@pytest.mark.parametrize("renames", [0, 1, 2])
def test_crash_during_a_switch_leaves_the_old_or_the_new_database(tmp_path, monkeypatch, renames, height):
    folder, rename, done = tmp_path / "shard-1", Path.rename, []
    (make(folder) / "old").touch()
    (make(folders.download_of(folder)) / "new").touch()

    def rename_until_killed(path, target):
        if len(done) < renames:
            done.append(rename(path, target))
        if len(done) == renames:
            raise Killed

    with monkeypatch.context() as patch:
        patch.setattr(Path, "rename", rename_until_killed)
        with pytest.raises(Killed):
            folders.switch(folder, height)
    folders.recover(tmp_path)
    found = {file.parent.name: file.name for file in tmp_path.glob("*/???")}
    after = {"shard-1": "new", "shard-1.until-70": "old"} if height else {"shard-1": "new"}
    assert found == (after if renames else {"shard-1": "old", "shard-1.next": "new"})
