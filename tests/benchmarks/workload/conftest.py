import json
from pathlib import Path

import pytest

from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.released.solidity import compile_sources


@pytest.fixture(scope="package")
def mill_artifact():
    require_installed("solc", PACKAGES / "solc")
    paths = Path(__file__).with_name("Mill.sol"), ROOT / "shardnet/kit/contracts/IOutbox.sol"
    compiled = compile_sources({path.name: path.read_text() for path in paths}, "evm.bytecode.object", "evm.deployedBytecode.object")
    mill = compiled["contracts"]["Mill.sol"]["Mill"]
    return json.dumps({"abi": mill["abi"]} | {key: {"object": "0x" + code["object"]} for key, code in mill["evm"].items()})


@pytest.fixture
def project(tmp_path, monkeypatch, mill_artifact):
    """The current folder, in which `Mill` is built."""
    path = tmp_path / "out" / "Mill.sol" / "Mill.json"
    path.parent.mkdir(parents=True)
    path.write_text(mill_artifact)
    monkeypatch.chdir(tmp_path)
    return tmp_path
