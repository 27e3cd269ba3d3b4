"""Root backs up and restores the folder of another user."""

import errno
import os
from pathlib import Path

import pytest

from shardnet.cluster.backups import copying
from shardnet.cluster.backups.checksums import LIST_FILE
from tests.shardnet.backups.support import run, warnings_of

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="changing owners needs root")

USER = (1234, 5678)


def give(folder):
    for path in (folder, *folder.rglob("*")):
        os.lchown(path, *USER)


def not_given(folder):
    return {str(path.relative_to(folder)) for path in (folder, *folder.rglob("*")) if (path.lstat().st_uid, path.lstat().st_gid) != USER}


@pytest.fixture
def secret(tmp_path):
    """A file that only root may read."""
    path = tmp_path / "private/secret"
    path.parent.mkdir()
    path.write_text("root's")
    path.chmod(0o600)
    return path


def test_all_files_stay_with_their_owner(network, tmp_path):
    give(network)
    assert warnings_of("backup", "saved") == []
    assert not_given(network) == not_given(tmp_path / "saved") == set()
    assert warnings_of("restore", "saved") == []
    assert not_given(network) == set()


def test_link_gives_its_owner_neither_the_file_nor_its_checksum(network, tmp_path, secret):
    (network / "file").symlink_to(secret)
    (network / "folder").symlink_to(secret.parent)
    give(network)
    run("backup", "saved")
    assert not_given(tmp_path / "saved") == {"file", "folder", "folder/secret", LIST_FILE}
    assert (tmp_path / "saved/file").stat().st_mode & 0o777 == 0o600


def test_link_that_changes_after_opening_gives_nothing_away(network, tmp_path, secret, monkeypatch):
    give(network)
    real_open = os.open
    monkeypatch.setattr(
        os, "open", lambda path, *rest, **named: real_open(secret if Path(path) == network / "node-0/node.id" else path, *rest, **named)
    )
    run("backup", "saved")
    copy = tmp_path / "saved/node-0/node.id"
    assert (copy.read_text(), copy.stat().st_uid, copy.stat().st_mode & 0o777) == ("root's", 0, 0o600)


def test_changing_owners_follows_no_link(network, tmp_path, secret):
    (network / "node-1/secret").touch()
    give(network)
    with copying.draft_of(network, tmp_path / "saved", pytest.fail) as draft:
        for name, target in (("genesis.json", secret), ("node-1", secret.parent)):
            (draft.path / name).rename(tmp_path / name)
            (draft.path / name).symlink_to(target)
        draft.keep_owners(pytest.fail)
    assert not_given(secret.parent) == {".", "secret"}


def test_lock_file_that_is_a_link_is_not_written(network, secret):
    (network / "supervisor.lock").symlink_to(secret)
    give(network)
    assert "supervisor.lock cannot be used" in run("backup", "saved", code=1)
    assert (secret.read_text(), secret.stat().st_uid) == ("root's", 0)


def test_lost_owners_are_reported(network, monkeypatch):
    def refuse(*arguments, **options):
        raise OSError(errno.EPERM, "not permitted")

    give(network)
    with monkeypatch.context() as patched:
        patched.setattr(os, "chown", refuse)
        assert "owners cannot be kept here" in run("backup", "saved")
    assert "if user 1234 runs the nodes, give it back with chown -R" in run("restore", "saved")
