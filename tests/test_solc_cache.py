"""The cache of Solidity compilations returns a result only for the same compiler and input."""

import os
import shutil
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
    environment = os.environ | cache_variables(tmp_path / "cache")

    def output(compiler, source, script=ROOT / "shardnet/kit/solc.cjs"):
        (package / "soljson.js").write_text(compiler)
        return subprocess.check_output(["node", script, "--standard-json"], input=source, cwd=tmp_path, env=environment)

    first = output("old", b"a")
    assert first.startswith(b"a")
    assert len({first, output("old", b"b"), output("new", b"a")}) == 3
    assert output("old", b"a") == first

    with_callback = tmp_path / "solc.cjs"
    with_callback.write_text('console.log(require("solc").compile("a", { import() {} }));')
    assert output("old", b"", with_callback) != output("old", b"", with_callback)

    shutil.rmtree(tmp_path / "cache")
    assert output("old", b"a").startswith(b"a"), "an unusable folder is no error"


def test_oldest_results_are_evicted(tmp_path):
    for seconds, name in enumerate("bac"):
        (tmp_path / name).write_text("12345")
        os.utime(tmp_path / name, (seconds, seconds))
    evict_oldest(tmp_path, 10)
    assert sorted(os.listdir(tmp_path)) == ["a", "c"]
