"""The project of `shardnet init --template layerzero`, with links to installed packages in place of `npm install`."""

import json
import sys

import pytest

from shardnet.cli.develop.init import KIT_FOLDER, TEMPLATES
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.adapters.applications import PROJECT
from tests.shardnet.kit.test_project import forge_test, run

GUARD = "        if (origin.nonce < nonceFrom[origin.srcEid]) return;\n"
PINNED = json.loads((TEMPLATES["layerzero"] / "package.json").read_text())["dependencies"]


def test_the_template_pins_the_packages_that_the_tests_install():
    assert PINNED.items() <= json.loads((PROJECT / "package.json").read_text())["devDependencies"].items()


@pytest.mark.long
@pytest.mark.e2e
def test_the_template_passes_and_its_search_finds_a_missing_guard(tmp_path):
    packages = {name: PROJECT / "node_modules" / name for name in PINNED} | {name: PACKAGES / name for name in ("solc", "viem")}
    require_installed("LayerZero's OApp", PACKAGES / ".bin" / "forge", *packages.values())
    run(tmp_path, sys.executable, "-m", "shardnet", "init", "--template", "layerzero")
    for name, target in (packages | {"shardnet-kit": tmp_path / KIT_FOLDER}).items():
        (tmp_path / "node_modules" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "node_modules" / name).symlink_to(target)

    def run_pytest(*options):
        command = (sys.executable, "-m", "pytest", "-p", "shardnet.testing.plugin", *options)
        return run(tmp_path, *command, check=False, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")

    assert [result["status"] for result in forge_test(tmp_path).values()] == ["Success"] * 3
    assert "# pass 3\n" in run(tmp_path, "node", "--test", "--test-reporter=tap", "test/rate-mirror.test.js")
    assert " 3 passed in" in run_pytest()

    source = tmp_path / "src" / "RateMirror.sol"
    source.write_text(source.read_text().replace(GUARD, ""))
    run(tmp_path, "forge", "build", "--skip", "test", FOUNDRY_LINT_LINT_ON_BUILD="false")
    assert "Searched 18 states (every order) with 4 outcomes, and 2 failed" in run_pytest("-k", "any_order")
