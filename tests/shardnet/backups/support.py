"""Runs the commands in this process, and finds out with the steps of `up` and of the daemon whether a folder starts."""

import io
import shutil
from contextlib import closing, redirect_stderr, redirect_stdout
from importlib import import_module
from pathlib import Path

import pytest

from node.config import load_config
from node.rpc.faucet import load_faucet_key
from primitives.errors import UserError
from shard.database import LevelDatabase
from shardnet.cli.main import main
from shardnet.cluster.backups.checksums import LIST_FILE
from tests.damage import damage
from tests.e2e.faults.stopped_folder import open_folder


def attempt(*arguments):
    """Run a command. Return its exit code and its output."""
    output = io.StringIO()
    with redirect_stdout(output), redirect_stderr(output), pytest.raises(SystemExit) as caught:
        main([str(argument) for argument in arguments])
    return caught.value.code or 0, output.getvalue()


def run(*arguments, code=0):
    """Run a command, check its exit code, and return its output."""
    found, output = attempt(*arguments)
    assert found == code, output
    return output


def warnings_of(*arguments):
    return [line.removeprefix("warning: ") for line in run(*arguments).splitlines() if line.startswith("warning: ")]


def write(folder, key, value):
    for node in folder.glob("node-*"):
        with closing(LevelDatabase(node / "node")) as database:
            database.write_batch([(key, value)], sync=True)


def files(folder):
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*") if path.is_file() and path.name != "supervisor.lock"}


def node_starts(folder):
    try:
        config = load_config(folder / "node.toml", {})
        load_faucet_key(config.faucet, config.faucet_key)
    except UserError:
        return False
    return not open_folder(folder).refusal


def starts(folder):
    """Return whether `up` gets as far as starting the nodes, and each of them as far as opening its ports."""
    with pytest.MonkeyPatch.context() as patched:
        for module, name in (("up", "_run"), ("preparing", "require_free_ports")):
            patched.setattr(import_module(f"shardnet.cli.operate.{module}"), name, lambda *_: [])
        code, _ = attempt("up", "--data-dir", folder)
    return code == 0 and all(map(node_starts, folder.glob("node-*")))


def runs(folder):
    """Return whether `up` starts the folder, or over two thirds of its nodes start by hand."""
    nodes = list(folder.glob("node-*"))
    return starts(folder) or 3 * sum(map(node_starts, nodes)) > 2 * len(nodes)


def restore_damaged(backup: Path, name: str, way: str) -> bool:
    """Restore a copy of `backup` with one damaged path. Return whether that is accepted, and check that against a start."""
    work = backup.with_name("case")
    shutil.rmtree(work, ignore_errors=True)
    copy, home = shutil.copytree(backup, work / "copy"), shutil.copytree(backup, work / "home")
    damage(copy, name, way, backup)
    before = files(work)
    code, output = attempt("restore", copy, "--data-dir", home, "--id", "new")
    if code:
        assert code == 2, output
        assert files(work) == before, name
        # `up` would recreate a whole node without its keys, but the folder to be replaced still has them.
        assert "which the backup lacks" in output or not starts(copy), output
        return False
    assert not (home / LIST_FILE).exists()
    assert runs(home) if "repair it before" in output else starts(home), name
    assert name == LIST_FILE or files(copy) == files(backup) or f"warning: {copy / name}" in output
    return True


def names_in(folder, pattern="**/*"):
    return sorted(str(path.relative_to(folder)) for path in folder.glob(pattern))
