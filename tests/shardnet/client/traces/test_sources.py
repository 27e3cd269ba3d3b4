"""Source lines and findings of stale builds come from the real output of solc and Hardhat.

tests/shardnet/kit/test_project.py covers forge.
"""

import json
import os
import subprocess
from pathlib import Path

import pytest

from shardnet.client.abis.files import read_file
from shardnet.client.abis.freshness import Staleness, find_staleness
from shardnet.client.abis.sources import source_map
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT

pytestmark = pytest.mark.long
SOURCES = {
    "contracts/Base.sol": "pragma solidity ^0.8.0;\n// ü\ncontract Base {\n  function a() external pure {\n    revert();\n  }\n}\n",
    "contracts/Top.sol": 'pragma solidity ^0.8.0;\nimport "./Base.sol";\ncontract Top is Base { function b() public {\n revert(); } }',
}
COMPILER = json.dumps(str(PACKAGES / "solc" / "soljson.js"))
HARDHATS = {
    "hardhat": f"""require("hardhat/config").subtask("compile:solidity:solc:get-build", async ({{ solcVersion: version }}) =>
        ({{ compilerPath: {COMPILER}, isSolcJs: true, version, longVersion: version }}));
        module.exports = {{ solidity: "0.8.39" }};""",
    "hardhat3": f'export default {{ solidity: {{ version: "0.8.39", path: {COMPILER} }} }};',
}


@pytest.fixture
def project(tmp_path: Path) -> Path:
    require_installed("solc", PACKAGES / "solc")
    (tmp_path / "contracts").mkdir()
    for name, text in SOURCES.items():
        (tmp_path / name).write_text(text)
    return tmp_path


def revert_lines(path: Path) -> set[str]:
    top = next(contract for contract in read_file(path) if contract.name == "Top")
    lines = source_map(top)
    statements = [] if lines is None else [each.statement for each in lines.instructions.values() if each.opcode == 0xFD]
    return {f"{each.file}:{each.line}" for each in statements if each}


def staleness(path: Path) -> Staleness | None:
    return find_staleness(next(contract for contract in read_file(path) if contract.name == "Top"))


def kit_error(path: Path) -> str:
    """Return the error with which the kit rejects an artifact, or else its warnings."""
    script = f'(await import("{ROOT}/shardnet/kit/src/index.js")).readArtifact("{path}")'
    return subprocess.run(["node", "--input-type=module", "-e", script], capture_output=True, text=True, check=False).stderr


def require_lines_until_a_source_changes(project: Path, *paths: Path) -> None:
    for path in paths:
        assert revert_lines(path) >= {"contracts/Base.sol:5", "contracts/Top.sol:4"}, path
        assert staleness(path) is None, path
    (project / "contracts/Base.sol").write_text("\n" + SOURCES["contracts/Base.sol"])
    for path in paths:
        os.utime(path, (0, 0))
        assert revert_lines(path) == set(), path
        assert "the build of Top is out of date" in str(staleness(path)), path


def test_source_lines_are_found_from_both_the_standard_and_the_combined_json_of_solc(project: Path) -> None:
    settings = {"outputSelection": {"*": {"*": ["abi", "metadata", "evm.bytecode", "evm.deployedBytecode"]}}}
    given = {"language": "Solidity", "sources": {name: {"content": text} for name, text in SOURCES.items()}, "settings": settings}
    command = ["node", ROOT / "shardnet/kit/solc.cjs", "--standard-json"]
    output = json.loads(subprocess.run(command, input=json.dumps(given), text=True, capture_output=True, check=True, cwd=ROOT).stdout)
    top = output["contracts"]["contracts/Top.sol"]["Top"]
    code = top["evm"]["deployedBytecode"]
    # npm's compiler lacks --combined-json.
    entry = {"abi": top["abi"], "bin-runtime": code["object"], "srcmap-runtime": code["sourceMap"]}
    (project / "out").mkdir()
    (project / "out/standard.json").write_text(json.dumps(output))
    (project / "out/combined.json").write_text(json.dumps({"contracts": {"contracts/Top.sol:Top": entry}, "sourceList": sorted(SOURCES)}))
    require_lines_until_a_source_changes(project, *(project / "out").iterdir())
    assert [staleness(project / "out" / name).is_proven for name in ("standard.json", "combined.json")] == [True, False]


@pytest.mark.parametrize("name", HARDHATS)
def test_source_lines_are_found_from_hardhat_build_info(project: Path, name: str) -> None:
    modules, is_module = ROOT / "docs/wallets" / name / "node_modules", name == "hardhat3"
    if not (modules / "hardhat").exists():
        pytest.skip(f"{name} is not installed: run make clients with Node 22 or micromamba")
    (project / "node_modules").symlink_to(modules)
    (project / "package.json").write_text(json.dumps({"name": "top", "version": "1.0.0", "type": "module" if is_module else "commonjs"}))
    (project / "hardhat.config.js").write_text(HARDHATS[name])
    variables = {"PATH": f"{ROOT / '.venv/node22/bin'}{os.pathsep}{os.environ['PATH']}", "HOME": str(project), "CI": "1"}
    done = subprocess.run([modules / ".bin/hardhat", "compile"], cwd=project, env=variables, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    artifact = project / "artifacts/contracts/Top.sol/Top.json"
    assert kit_error(artifact) == ""
    require_lines_until_a_source_changes(project, artifact)
    sentence = "build of Top is out of date, because contracts/Base.sol has changed: run `npx hardhat compile`"
    assert staleness(artifact) == (f"the {sentence}", True)
    assert f"\nError: The {sentence}.\n" in kit_error(artifact)
