"""A folder that the last release has started keeps each saved setting, its committees, and whatever its last start had closed."""

import json
import shutil
import subprocess
import sys

import pytest

from node.config import load_config
from shardnet.cli.operate import up
from shardnet.cluster.environment import SHARED, variable_of
from shardnet.cluster.layout import Layout, require_options
from tests.e2e.harness import make_options
from tests.released.test_upgrade import released as released
from tests.shardnet.cli.operate.test_saving import VARIABLES
from tests.shardnet.cli.operate.test_saving import project as project
from tests.shardnet.cli.test_commands import port_flags, run

pytestmark = pytest.mark.release

PREPARE = """
import sys
from shardnet.cli.operate import up
assert up.__file__.startswith(sys.argv[1]), up.__file__
up._run = lambda *arguments: None
up.up.main(sys.argv[2:])
"""
SAVED = VARIABLES.keys() - {"checkpoint_start", "dev_controls", "faucet", "trusted_root", "upgrade_to"}


def test_folder_keeps_its_settings(released, tmp_path, monkeypatch):
    layout = Layout(tmp_path / "net")
    words = ["--data-dir", str(layout.folder)]

    def start_released(*options, **variables):
        command = [sys.executable, "-P", "-c", PREPARE, released["PYTHONPATH"], *words, *map(str, options)]
        subprocess.run(command, env=released | variables, check=True)

    def shared(node):
        return load_config(layout.config(node), {}).model_dump(include=set(SHARED))

    start_released("--save", "--nodes", 8, *port_flags(make_options(8)), **{variable_of(name): VARIABLES[name] for name in SAVED})
    saved = shared(0)
    assert [name for name in SAVED if saved[name] == type(load_config(layout.config(0), {})).model_fields[name].default] == []
    start_released(SHARDNET_FAUCET="false", SHARDNET_ALLOW_ORIGIN="*", SHARDNET_KEEP="1h")
    assert json.loads(layout.network.read_text())["committees"] == "auto"
    shutil.rmtree(layout.node(7))
    monkeypatch.setattr(up, "_run", lambda *arguments: None)
    for options, committees in ((), "sampled"), (("--committees", "auto"), "sampled"), (("--fresh", "--yes"), "wide"):
        assert run("up", *words, *options) == 0
        assert [shared(node) for node in range(8)] == [saved | {"faucet": False}] * 8
        assert require_options(layout).committees == committees
