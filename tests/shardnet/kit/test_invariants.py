"""Invariant tests in forge: those of invariants/ and the guide's example, in a project of their own."""

import re
import shutil
from pathlib import Path

import pytest

from tests.e2e.harness import ROOT
from tests.shardnet.adapters.forge_projects import link_project
from tests.shardnet.kit.test_guide import section
from tests.shardnet.kit.test_project import run

pytestmark = [pytest.mark.release, pytest.mark.e2e]

HERE = Path(__file__).parent
SETTINGS = """verbosity = 3
[fuzz]
seed = "0x1"
[invariant]
runs = 1
depth = 25
shrink_run_limit = 0
"""
MISUSES = {
    "false": "5 != 0",
    "errorInAHandler": "no such shard",
    "clearedMocks": "do not call clearMockedCalls",
    "handlerWithoutShards": "call startShards in setUp",
    "testAsTarget": "move this function to a handler",
    "unhookedCheatcode": "let that contract inherit ShardTest",
    "refusedCheatcode": "a recording of state diffs",
    "plainHandler": "let the handler itself inherit ShardTest",
    "failedJob": "0x8ac5ff0b",  # Refused(), which forge does not decode here.
}


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("invariants")
    link_project(folder, SETTINGS)
    for source in (HERE / "project/src/Probe.sol", ROOT / "shardnet/template/src/Counter.sol"):
        shutil.copy(source, folder / "src")
    shutil.copytree(HERE / "invariants", folder / "test", dirs_exist_ok=True)
    (example,) = re.findall(r"^```solidity\n(.*?)^```", section("developing.md", "Invariant tests and helpers"), re.MULTILINE | re.DOTALL)
    # The example's own settings would take too long.
    example = re.sub(".*forge-config.*", "", example)
    (folder / "test/Guide.t.sol").write_text("// SPDX-License-Identifier: MIT\npragma solidity ^0.8.24;\n" + example)
    assert "Compiler run successful!" in run(folder, "forge", "build", FOUNDRY_LINT_LINT_ON_BUILD="false")
    return folder


@pytest.mark.parametrize("options", [(), ("--isolate",)], ids=["plain", "isolated"])
def test_true_invariants_pass_and_all_others_fail_with_their_reason(project: Path, options: tuple[str, ...]) -> None:
    shutil.rmtree(project / "cache/invariant", ignore_errors=True)
    # With --json, forge itself fails on a failed invariant.
    output = run(project, "forge", "test", *options, check=False)
    found = re.findall(r"^\[FAIL: (.*)\]\n(?:\t.*\n)* invariant_(?:misuse_)?(\w+)", output, re.MULTILINE)
    failures = {name: reason for reason, name in found}
    assert failures.keys() == MISUSES.keys(), failures
    assert all(MISUSES[name] in reason for name, reason in failures.items()), failures
    reverts = dict(re.findall(r"^\[PASS\] invariant_(\w+)\(\) \(runs: 1, calls: 25, reverts: (\d+)\)", output, re.MULTILINE))
    assert 0 < int(reverts.pop("eachShardMatchesTheModel")) < 15
    assert int(reverts.pop("oneTestGivesTheSameShards")) < 15
    assert reverts == {"directCallsSendMessages": "0", "noReportIsTooHigh": "0", "noJobIsLost": "0"}
