"""`AdapterTest`: the forge tests in forge/ run against the applications of project/, in a folder of their own."""

import shutil
from pathlib import Path

import pytest

from primitives.hashing import keccak256
from shardnet.client.abis.adapters import ADAPTER_NAMES, kit_contract
from shardnet.client.adapters.directory import default_address
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.applications import PROJECT
from tests.shardnet.kit.test_project import forge_test, run

pytestmark = [pytest.mark.long, pytest.mark.e2e]

CONFIG = """[profile.default]
solc = "lib/shardnet-kit/solc.cjs"
libs = ["node_modules"]
remappings = ["shardnet-kit/=lib/shardnet-kit/"]
evm_version = "osaka"
"""
MISUSES = {
    "failedJob": "Refused()",
    "failedCompose": "ComposeGasMissing(0)",
    "failedByHand": "JobOutOfGas(10000",
    "undelivered": "MessageUndelivered(",
    "secondRun": "not pending",
    "unknownStandard": "no adapter for 'ccip'",
    "reservedAddress": "is reserved",
    "otherStandard": "is in use",
    "usedAccount": "is in use",
    "otherIds": "has other ids",
    "noIds": "one for each shard",
    "equalIds": "different numbers",
    "zeroId": "different numbers",
    "chainIds": "leave out the ids",
}


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    require_installed("LayerZero's OFT", PACKAGES / ".bin" / "forge", PACKAGES / "solc", PROJECT / "node_modules" / "@layerzerolabs")
    folder = tmp_path_factory.mktemp("forge")
    shutil.copytree(PROJECT / "src", folder / "src")
    shutil.copytree(Path(__file__).parent / "forge", folder / "test")
    (folder / "lib").mkdir()
    (folder / "lib" / "shardnet-kit").symlink_to(ROOT / "shardnet" / "kit")
    (folder / "node_modules").symlink_to(PROJECT / "node_modules")
    (folder / "foundry.toml").write_text(CONFIG)
    # npm's wrapper of forge always exits with 0.
    assert "Compiler run successful!" in run(folder, "forge", "build", FOUNDRY_LINT_LINT_ON_BUILD="false")
    return folder


@pytest.mark.parametrize("options", [(), ("--isolate", "--no-match-test", "OnePage")], ids=["plain", "isolated"])
def test_forge_tests_pass_and_misuses_fail(project, options):
    results = forge_test(project, *options)
    failures = {name.removeprefix("test_misuse_"): result["reason"] for name, result in results.items() if result["status"] != "Success"}
    assert failures.keys() == MISUSES.keys(), failures
    assert all(MISUSES[name] in reason for name, reason in failures.items()), failures
    assert "test_oftWithCompose" in results
    assert "on shard 1: if that is expected, call allowFailedJobs(true)" in results["test_misuse_failedJob"]["decoded_logs"][0]
    expected = []
    for standard in ("layerzero", "hyperlane", "erc7786"):
        contract = kit_contract(ADAPTER_NAMES[standard])
        expected += [f"{standard} {default_address(contract)}", "0x" + keccak256(contract.runtime_code).hex()]
    assert [line.lower() for line in results["test_defaultAddresses"]["decoded_logs"]] == expected
