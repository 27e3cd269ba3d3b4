"""`start` gives the explorer the ABIs of the project in its folder, but only if no other machine can read them."""

import json
import re
import shutil
import subprocess
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

import pytest

from node.config import load_config
from primitives.settings.table import REQUIRED
from shardnet.cli.operate.project_abis import PROJECT_VARIABLE, project_of
from tests.e2e.harness import command_line, make_options, wait_for
from tests.shardnet.cli.test_commands import port_flags
from tests.waiting import HANG_TIMEOUT_SECONDS


@pytest.mark.parametrize(
    ("settings", "variables", "is_published"),
    [
        ({}, {}, True),
        ({"listen_host": "::1"}, {}, True),
        ({"listen_host": "0.0.0.0"}, {}, False),
        ({"listen_host": "*"}, {}, False),
        ({"allowed_hosts": ["testnet.example.org"]}, {}, False),
        ({"abi": ["other"]}, {}, False),
        ({"abi": []}, {}, False),
        ({}, {"SHARDNET_ABI": "[]"}, False),
        ({}, {"SHARDNET_ALLOWED_HOSTS": "testnet.example.org"}, False),
    ],
)
def test_node_publishes_a_project_only_on_loopback_and_without_other_abis(monkeypatch, settings, variables, is_published):
    config = load_config(None, variables, dict.fromkeys(REQUIRED, "unused") | settings)
    assert project_of(config) is None
    monkeypatch.setenv(PROJECT_VARIABLE, "/project")
    assert project_of(config) == (Path("/project") if is_published else None)


@pytest.mark.e2e
@pytest.mark.long
@pytest.mark.network
def test_explorer_follows_the_build_folder_and_nothing_is_saved(tmp_path):
    options = make_options(nodes=1)

    def shardnet(*words, warning=""):
        line = command_line(*map(str, words))
        done = subprocess.run(line, cwd=tmp_path, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
        assert (done.returncode, done.stderr.partition(": to add")[0]) == (0, warning)
        return done.stdout

    def compile_contract(name):
        (tmp_path / "out").mkdir()
        (tmp_path / f"out/{name}.json").write_text(json.dumps({"abi": [{"type": "function", "name": f"ping{name}", "inputs": []}]}))

    def published():
        with build_opener(ProxyHandler({})).open(f"{options.url(0)}/explorer/abis.json", timeout=HANG_TIMEOUT_SECONDS) as response:
            return response.read().decode()

    compile_contract("Lamp")
    try:
        assert "with the ABIs in out/" in shardnet("start", "--save", "--nodes", 1, "--no-cors", *port_flags(options))
        assert "pingLamp" in published()
        shutil.rmtree(tmp_path / "out")
        compile_contract("Door")
        wait_for("the new ABI", lambda: "pingDoor" in published())
        assert re.search("with the ABIs in out/.*is already running", shardnet("start"), re.DOTALL)
        shardnet("stop")
        shardnet("up", "--detach")
        assert "pingDoor" not in published()
        assert "ABIs" not in shardnet("start", warning="warning: the running explorer lacks this project's ABIs")
    finally:
        shardnet("stop")
