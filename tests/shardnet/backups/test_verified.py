"""Records of verified contracts are saved and restored. Neither a record nor a compiler decides whether a copy is usable."""

import shutil

import pytest

from tests.released.test_data import unpack
from tests.shardnet.backups.support import files, run, warnings_of

FIRST, THIRD = (f"0x{digit * 64}.json" for digit in "13")
SECOND = f"0x{'1' * 64}.0.0x{'2' * 40}.{'3' * 16}.json"


def add_records(node):
    folder = node / "verified"
    folder.mkdir()
    for name in (FIRST, SECOND):
        (folder / name).write_text(f"the commands never parse {name}")
    return folder


def name_missing_compilers(node):
    config = node / "node.toml"
    config.write_text('compilers = ["solc", "../../outside/solc"]\n' + config.read_text())


@pytest.mark.parametrize("part", ["", "node-0"])
def test_restore_returns_to_the_records_of_the_backup(network, tmp_path, part):
    records = add_records(network / "node-0")
    before = files(records)
    assert warnings_of("backup", "saved") == []
    (records / FIRST).rename(records / THIRD)
    run("restore", tmp_path / "saved" / part, "--data-dir", network / part, "--id", "new")
    assert files(records) == before
    assert len(list(tmp_path.glob(f"**/*.replaced-*/**/{THIRD}"))) == 1


def test_removed_record_is_no_damage(network, tmp_path):
    records = add_records(network / "node-0")
    run("backup", "first")
    run("restore", "first")
    (records / FIRST).unlink()
    assert warnings_of("backup", "second") == warnings_of("restore", "second") == []
    saved = tmp_path / "second/node-0/verified"
    shutil.rmtree(saved)
    assert warnings_of("restore", "second") == [f"{saved / SECOND} was backed up, but is missing"]
    assert not records.exists()


def test_missing_compiler_spoils_neither_backup_nor_restore(network, monkeypatch):
    name_missing_compilers(network / "node-0")
    monkeypatch.setenv("SHARDNET_COMPILERS", '["gone"]')
    assert warnings_of("backup", "saved") == warnings_of("restore", "saved") == []


@pytest.mark.long
def test_prune_keeps_the_records_and_needs_no_compiler(tmp_path):
    unpack("253bf59", tmp_path)
    records = add_records(tmp_path / "solo/node-0")
    before = files(records)
    name_missing_compilers(records.parent)
    assert "pruning" in run("prune", "--keep", "1h", "--yes", "--data-dir", tmp_path / "solo")
    assert files(records) == before
