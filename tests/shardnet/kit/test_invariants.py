"""Invariant tests in forge: those of invariants/ and the manual's example, in a project of their own."""

import re
import shutil
from pathlib import Path

import pytest

from tests.e2e.clients import PACKAGES
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.applications import PROJECT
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
UNHOOKED = ("library", "etchInALibrary", "lowLevelCall", "libraryThatLeavesHome", "constructor", "fallback", "functionOfTheTest")
MISUSES = {
    "false": "5 != 0",
    "errorInAHandler": "no such shard",
    "clearedMocks": "do not call clearMockedCalls",
    "handlerWithoutShards": "call startShards in setUp",
    "testAsTarget": "move this function to a handler",
    "unhookedCheatcode": "let that contract inherit ShardTest",
    "refusedCheatcode": "a recording of state diffs",
    "plainHandler": "let the handler itself inherit ShardTest",
    "prankingHandler": "let the handler itself inherit ShardTest",
    "relayWithLittleGas": "too little gas",
    "failedJob": "0x8ac5ff0b",  # Refused(), which forge does not decode here.
}
STRICT_MISUSES = {
    "recordingInALibrary": "a recording of state diffs",
    "delegation": "an attached delegation",
    "changeThatIsKept": "strict invariants",  # This test is correct, but the check cannot tell that.
    **dict.fromkeys(UNHOOKED, "strict invariants"),
}


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("invariants")
    link_project(folder, SETTINGS)
    for source in (HERE / "project/src/Probe.sol", ROOT / "shardnet/template/src/Counter.sol"):
        shutil.copy(source, folder / "src")
    shutil.copytree(HERE / "invariants", folder / "test", dirs_exist_ok=True)
    (example,) = re.findall(r"^```solidity\n(.*?)^```", section("../reference/forge.md", "Invariant tests"), re.MULTILINE | re.DOTALL)
    # The example's own settings would take too long.
    example = re.sub(".*forge-config.*", "", example)
    (folder / "test/Guide.t.sol").write_text("// SPDX-License-Identifier: MIT\npragma solidity ^0.8.24;\n" + example)
    assert "Compiler run successful!" in run(folder, "forge", "build", FOUNDRY_LINT_LINT_ON_BUILD="false")
    return folder


@pytest.mark.parametrize("opt_out", ["", "yes"], ids=["strict", "opted out"])
@pytest.mark.parametrize("options", [(), ("--isolate",)], ids=["plain", "isolated"])
def test_true_invariants_pass_and_all_others_fail_with_their_reason(project: Path, options: tuple[str, ...], opt_out: str) -> None:
    shutil.rmtree(project / "cache/invariant", ignore_errors=True)
    # With --json, forge itself fails on a failed invariant.
    output = run(project, "forge", "test", *options, check=False, OPT_OUT=opt_out)
    found = re.findall(r"^\[FAIL: (.*)\]\n(?:\t.*\n)* invariant_(?:misuse_)?(\w+)", output, re.MULTILINE)
    failures = {name: reason for reason, name in found}
    expected = MISUSES | ({"prankingHandler": "set isolate = false"} if options else {})
    passing = ["directCallsSendMessages", "noReportIsTooHigh", "noJobIsLost", "mockIsFollowed", "caughtRevertLosesNothing"]
    passing += ["limitedGasIsFollowed", "staticCallIsFollowed", "homeShardNeedsNoHooks", "harmlessCheatcodesPass"]
    if opt_out:
        passing += [f"misuse_{name}" for name in STRICT_MISUSES]
    else:
        expected |= STRICT_MISUSES
    assert failures.keys() == expected.keys(), failures
    assert all(expected[name] in reason for name, reason in failures.items()), failures
    reverts = dict(re.findall(r"^\[PASS\] invariant_(\w+)\(\) \(runs: 1, calls: 25, reverts: (\d+)\)", output, re.MULTILINE))
    assert 0 < int(reverts.pop("eachShardMatchesTheModel")) < 15
    assert int(reverts.pop("oneTestGivesTheSameShards")) < 15
    assert reverts == dict.fromkeys(passing, "0")


@pytest.mark.parametrize("via_ir", ["false", "true"])
@pytest.mark.parametrize("solc", [PACKAGES / "solc", PROJECT / "node_modules/solc-0.8.22"], ids=["newest", "oldest"])
def test_the_search_for_cheatcodes_reads_optimized_code(tmp_path: Path, via_ir: str, solc: Path) -> None:
    link_project(tmp_path, f"optimizer = true\nvia_ir = {via_ir}\n", solc)
    shutil.copy(HERE / "invariants/Paths.t.sol", tmp_path / "test")
    assert "[PASS] test_findsOnlyReachableChanges" in run(tmp_path, "forge", "test")
