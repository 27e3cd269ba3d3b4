"""The examples of docs/guide/standards.md and docs/guide/hyperlane.md pass as they stand."""

import re
import shutil
import sys

import pytest

from tests.e2e.harness import ROOT
from tests.shardnet.adapters.applications import PROJECT
from tests.shardnet.adapters.forge_projects import link_project, output_of
from tests.shardnet.kit.test_project import run
from tests.shardnet.kit.test_tutorial import PYTEST

pytestmark = [pytest.mark.long, pytest.mark.e2e]

SCRIPT_HEADER = """// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;
import {OmniToken} from "../src/Tokens.sol";
interface Vm { function broadcast() external; }
abstract contract Script { Vm constant vm = Vm(address(uint160(uint256(keccak256("hevm cheat code"))))); }
"""
"""The imports that the guide leaves out, with the part of forge-std that the script uses."""
VIEM_HEADER = """import { startNetwork } from "./lib/shardnet-kit/src/index.js";
const network = await startNetwork({ adapters: "layerzero@0x1a44076050125825900e736c501f859c50fE728c" });
"""


def blocks(language, page="docs/guide/standards.md"):
    return "\n\n".join(re.findall(rf"^```{language}\n(.*?)^```", (ROOT / page).read_text(), re.MULTILINE | re.DOTALL))


@pytest.mark.release
def test_the_guide_takes_an_oft_from_its_script_to_a_complete_search(tmp_path):
    link_project(tmp_path, "optimizer = true\n")
    shutil.copy(PROJECT / "src" / "Tokens.sol", tmp_path / "src")
    (tmp_path / "script" / "Imports.sol").write_text(SCRIPT_HEADER)
    (tmp_path / "script" / "Deploy.s.sol").write_text('import "./Imports.sol";\n' + blocks("solidity"))
    (tmp_path / "test" / "test_token.py").write_text(blocks("python"))
    output = output_of(tmp_path, sys.executable, "-m", "pytest", "-rP", "test")
    assert "2 passed" in output, output
    assert re.search(r"Searched \d+ states \(every order\) with .*, and none failed", output), output
    assert "In every order" not in output
    deployment = blocks("js", "docs/reference/adapters.md")
    (tmp_path / "guide.mjs").write_text(VIEM_HEADER + deployment + "console.log(await token.read.symbol());\nawait network.stop();\n")
    assert output_of(tmp_path, "node", "guide.mjs") == "OMNI\n"


def test_the_hyperlane_guide_delivers_its_greeting(tmp_path):
    link_project(tmp_path)
    (tmp_path / "src" / "Greeter.sol").write_text(blocks("solidity", "docs/guide/hyperlane.md"))
    (tmp_path / "test" / "test_greeter.py").write_text(blocks("python", "docs/guide/hyperlane.md"))
    run(tmp_path, "forge", "build")
    assert "1 passed" in run(tmp_path, *PYTEST, "test", PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
