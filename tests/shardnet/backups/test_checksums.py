"""The list of a backup's files: every difference is a warning, and no list prevents a restore."""

import hashlib
import os
import shutil

import pytest

from shardnet.cluster.backups import checksums
from shardnet.cluster.backups.checksums import LIST_FILE
from tests.shardnet.backups.support import run, warnings_of


@pytest.fixture
def saved(network, tmp_path):
    for name in ("changed", "gone", "odd\\ \n\rname"):
        (network / "node-0" / name).write_text("one")
    run("backup", "saved")
    return tmp_path / "saved"


def test_list_is_private_and_in_the_format_of_sha256sum(saved):
    checksum = hashlib.sha256(b"one").hexdigest()
    assert {f"{checksum}  node-0/gone", rf"\{checksum}  node-0/odd\\ \n\rname"} < set((saved / LIST_FILE).read_text().splitlines())
    assert (saved / LIST_FILE).stat().st_mode & 0o777 == 0o600
    assert warnings_of("restore", saved) == []


@pytest.mark.parametrize("part", ["", "node-0"])
def test_each_difference_is_named(network, saved, part):
    (saved / "node-0/added").touch()
    (saved / "node-0/changed").write_text("two")
    (saved / "node-0/gone").unlink()
    assert warnings_of("restore", saved / part, "--data-dir", network / part, "--id", "new")[:3] == [
        f"{saved}/node-0/added is not in the backup's list of files",
        f"{saved}/node-0/changed has changed since the backup",
        f"{saved}/node-0/gone was backed up, but is missing",
    ]
    assert not list(network.rglob(LIST_FILE))


def oversize(path):
    path.touch()
    os.truncate(path, checksums.LIST_BYTES_MAX + 1)


@pytest.mark.parametrize(
    "create",
    [os.mkfifo, os.mkdir, oversize, lambda path: path.symlink_to(path), lambda path: path.write_bytes(b"secret\xff\0\n")],
    ids=["pipe", "folder", "huge", "loop", "binary"],
)
def test_unusable_list_is_reported_and_never_quoted(network, saved, create):
    (saved / LIST_FILE).unlink()
    create(saved / LIST_FILE)
    output = run("restore", saved)
    assert "no checksums were compared" in output
    assert "secret" not in output
    assert not os.path.lexists(network / LIST_FILE)


def test_truncated_list_still_finds_differences(saved):
    os.truncate(saved / LIST_FILE, (saved / LIST_FILE).stat().st_size - 5)
    (saved / "node-0/gone").unlink()
    damaged, gone, unlisted = warnings_of("restore", saved)
    assert "only its intact lines" in damaged
    assert "gone was backed up" in gone
    assert "validator-keys.json is not in" in unlisted


def test_listed_names_are_not_opened_and_their_output_is_bounded(saved, tmp_path, monkeypatch):
    monkeypatch.setattr(checksums, "DIFFERENCES_SHOWN_MAX", 3)
    os.mkfifo(tmp_path / "pipe")
    with (saved / LIST_FILE).open("a") as file:
        file.writelines(f"{'0' * 64}  {name}\n" for name in ("\x1b]0;title\a", "../pipe", tmp_path / "pipe", "x", "y"))
    *shown, rest = warnings_of("restore", saved)
    assert [warning.isprintable() and warning.endswith("is missing") for warning in shown] == [True] * 3
    assert rest.startswith("2 more files differ")


def test_list_that_an_older_release_restored_is_neither_compared_nor_copied(network, saved):
    run("restore", saved)
    shutil.copy(saved / LIST_FILE, network)
    run("backup", "second")
    assert warnings_of("restore", network) == [
        f"{network / LIST_FILE} does not list the folder's last restore, so no checksums were compared"
    ]
    assert warnings_of("restore", "second") == []


def test_edited_genesis_is_named_before_the_refusal(saved):
    (saved / "genesis.json").write_text((saved / "genesis.json").read_text().replace("735700", "735800"))
    warning, refusal = run("restore", saved, code=2).splitlines()
    assert warning == f"warning: {saved}/genesis.json has changed since the backup"
    assert "genesis.json was edited" in refusal


def test_deleted_log_is_named_before_the_refusal(saved):
    [log] = saved.glob("node-0/node/*.log")
    log.unlink()
    warning, refusal = run("restore", saved, code=2).splitlines()
    assert warning == f"warning: {log} was backed up, but is missing"
    assert "or restore another backup" in refusal
