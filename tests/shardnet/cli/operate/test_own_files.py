"""A network's folder keeps its keys out of Git, and `--fresh` leaves the user's own files alone."""

import shutil
import subprocess

import pytest

from shardnet.cluster.layout import Layout
from tests.shardnet.cli.operate.test_keep import start as start
from tests.shardnet.cli.operate.test_own_accounts import PHRASE
from tests.shardnet.cli.test_commands import run


def addable(folder):
    """Make `folder` a repository, and return the files that `git add` would take."""
    subprocess.run(["git", "init", "-q"], cwd=folder, check=True)
    return subprocess.check_output(["git", "ls-files", "--others", "--exclude-per-directory=.gitignore"], cwd=folder, text=True).split()


def test_new_folders_are_ignored_and_an_existing_one_from_its_next_start(start, tmp_path):
    assert start("--nodes", 1, "--mnemonic", PHRASE) == 0
    assert run("genesis", "--out", tmp_path / "several", "--hosts", "a") == 0
    assert run("genesis", "--kubernetes", tmp_path / "manifests", "--nodes", 1) == 0
    shutil.move(tmp_path / "several/hosts/a", tmp_path)
    assert addable(tmp_path) == []
    (tmp_path / "net/.gitignore").unlink()
    assert (start(), addable(tmp_path)) == (0, [])


@pytest.mark.parametrize("rules", [None, "*\n!*/\n!*.json\n", "*\n!*/\n!**/*.json\n", "/*.key\n/validator-keys.json"])
def test_users_files_stay_visible_and_the_keys_do_not(start, tmp_path, rules):
    folder = tmp_path / "net"
    folder.mkdir()
    (folder / "package.json").touch()
    if rules is not None:
        (folder / ".gitignore").write_text(rules)
    assert start("--nodes", 1, "--mnemonic", PHRASE) == 0
    written = (folder / ".gitignore").read_text()
    assert (start(), (folder / ".gitignore").read_text()) == (0, written)
    found = addable(tmp_path)
    assert "net/package.json" in found
    assert [name for name in found if "key" in name or "accounts" in name] == []


def test_folder_with_the_users_own_gitignore_hides_only_the_keys(start, tmp_path):
    folder = tmp_path / "net"
    folder.mkdir()
    (folder / ".gitignore").write_text("build")
    for name in ("build", "notes.txt"):
        (folder / name).touch()
    assert start("--nodes", 1, "--mnemonic", PHRASE) == 0
    found = addable(folder)
    assert ("notes.txt" in found, "build" in found) == (True, False)
    assert [name for name in found if "key" in name or "accounts" in name] == []


def test_fresh_deletes_only_the_folders_of_nodes(start, tmp_path):
    layout = Layout(tmp_path / "net")
    assert start("--nodes", 2) == 0
    own = [layout.folder / name for name in ("node-client/index.js", "node-0-saved/node/CURRENT", "node-18/README", "hosts/list")]
    for path in own:
        path.parent.mkdir(parents=True)
        path.touch()
    assert start("--fresh", "--yes", "--nodes", 1) == 0
    assert [path.exists() for path in (*own, layout.node(1))] == [True] * 4 + [False]
