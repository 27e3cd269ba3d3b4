"""The cache of Solidity compilations returns a result only for the same compiler and input."""

import os
import subprocess
from pathlib import Path

import pytest

from tests.e2e.clients import require_npm
from tests.solc_cache import cache_variables, evict_oldest

ROOT = Path(__file__).parents[1]


@pytest.mark.long
def test_compiler_runs_again_only_if_it_or_the_input_has_changed(tmp_path):
    require_npm("solc")
    package = tmp_path / "node_modules/solc"
    package.mkdir(parents=True)
    (package / "index.js").write_text("exports.compile = (input) => input + process.pid;")

    def output(compiler, source):
        (package / "soljson.js").write_text(compiler)
        command = ["node", ROOT / "shardnet/kit/solc.cjs", "--standard-json"]
        return subprocess.check_output(command, input=source, cwd=tmp_path, env=os.environ | cache_variables(tmp_path / "cache"))

    first = output("old", b"a")
    assert first.startswith(b"a")
    assert len({first, output("old", b"b"), output("new", b"a")}) == 3
    assert output("old", b"a") == first


def test_oldest_results_are_evicted(tmp_path):
    for seconds, name in enumerate("bac"):
        (tmp_path / name).write_text("12345")
        os.utime(tmp_path / name, (seconds, seconds))
    evict_oldest(tmp_path, 10)
    assert sorted(os.listdir(tmp_path)) == ["a", "c"]
