"""Both Hardhats deploy, upgrade and verify OpenZeppelin's proxies, configured as in docs/guide/verifying.md.

The four nodes and the tools run in a namespace that has only loopback.
"""

import json
import os
import re
import shutil
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from tests.e2e.clients import PACKAGES, require_hardhat_3, require_installed
from tests.e2e.harness import ROOT, make_options, running
from tests.e2e.teams.project import PAGE_URL
from tests.e2e.verification.test_tools import PAGE, blocks
from tests.network.namespaces import Namespace
from tests.node.verification.support import SOLC, Api
from tests.waiting import HANG_TIMEOUT_SECONDS

HERE = Path(__file__).parent
PLUGINS_SOLC = HERE / "hardhat2/node_modules/solc-0.8.29"
SOLJSON = PACKAGES / "solc/soljson.js"
OFFLINE_COMPILER = f"""
require("hardhat/config").subtask("compile:solidity:solc:get-build", async () => (
  {{ compilerPath: "{SOLJSON}", isSolcJs: true, version: "0.8.39", longVersion: "0.8.39+commit.ce47f2c8" }}));"""
SCRIPTS = {
    2: 'import hre from "hardhat";\nimport deploy from "./deploy_proxies.cjs";\nawait deploy(hre.ethers, hre.upgrades);',
    3: """import hre from "hardhat";
import { upgrades } from "@openzeppelin/hardhat-upgrades";
import deploy from "./deploy_proxies.cjs";
const connection = await hre.network.getOrCreate();
await deploy(connection.ethers, await upgrades(hre, connection));""",
}
NAMES = {
    "transparent": ("TransparentUpgradeableProxy", "BoxV2"),
    "admin": ("ProxyAdmin", None),
    "uups": ("ERC1967Proxy", "OwnBoxV2"),
    "beacon": ("UpgradeableBeacon", None),
    "beaconProxy": ("BeaconProxy", "BoxV3"),
}
"""The name of each deployed contract, and that of its implementation after the upgrade."""


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    """Yield the URL of the first node, and the folder of its records."""
    require_hardhat_3()
    require_installed("OpenZeppelin's plugin", PLUGINS_SOLC, HERE / "hardhat3/node_modules")
    folder = tmp_path_factory.mktemp("proxies")
    (folder / "node_modules").mkdir()
    (folder / "node_modules/solc").symlink_to(PLUGINS_SOLC)
    with closing(Namespace()) as namespace, namespace.inside(), pytest.MonkeyPatch.context() as patch:
        patch.setenv("SHARDNET_COMPILERS", json.dumps([str(SOLC), shutil.copy(SOLC, str(folder))]))
        with running(folder / "network", make_options(nodes=4)) as cluster:
            yield f"http://127.0.0.1:{cluster.options.rpc_port}", folder / "network/node-0/verified"


class Hardhat:
    """A project with the page's configuration for one major version."""

    def __init__(self, folder: Path, version: int, url: str) -> None:
        self.folder = folder
        packages = HERE / f"hardhat{version}"
        (folder / "node_modules").symlink_to(packages / "node_modules")
        (folder / "contracts").mkdir()
        shutil.copy(packages / "package.json", folder)
        shutil.copy(HERE / "deploy_proxies.cjs", folder)
        shutil.copy(HERE / "Boxes.sol", folder / "contracts")
        (folder / "deploy.mjs").write_text(SCRIPTS[version])
        ((plugin, line),) = re.findall(rf"^\|{version}\|`(.+?)`\|`(.+?)`", PAGE, re.MULTILINE)
        pinned = json.loads((packages / "package.json").read_text())["devDependencies"]
        assert plugin in [f"{name}@{number}" for name, number in pinned.items()]
        (config,) = blocks("Hardhat 2" if version == 2 else "Hardhat", "js")
        config = config.replace(PAGE_URL, url)
        if version == 2:
            (folder / "hardhat.config.cjs").write_text(config.replace("\n", f"\n{line}\n", 1) + OFFLINE_COMPILER)
        else:
            config = re.sub("import ignition .*", line, config).replace("[ignition,", "[upgrades,")
            (folder / "hardhat.config.js").write_text(config.replace('version: "0.8.39"', f'version: "0.8.39", path: "{SOLJSON}"'))

    def run(self, command: str) -> str:
        """Run a shell command, which must succeed. Return all its output."""
        environment = {
            "PATH": f"{ROOT}/.venv/node22/bin{os.pathsep}{os.environ['PATH']}",
            "HOME": str(self.folder / "home"),
            "TMPDIR": str(self.folder),
            "CI": "1",
            "npm_config_update_notifier": "false",
            "PRIVATE_KEY": TEST_ACCOUNTS[1].key,
            "NODE_OPTIONS": f"--require {HERE}/log_connections.cjs",
            "CONNECTIONS": str(self.folder / "connections"),
        }
        options = {"cwd": self.folder, "env": environment, "timeout": 3 * HANG_TIMEOUT_SECONDS, "text": True}
        done = subprocess.run(["bash", "-ec", command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False, **options)
        assert done.returncode == 0, done.stdout
        return done.stdout


def check_retry(hardhat: Hardhat, command: str) -> None:
    """Hardhat 2 takes its first submission from the files, and its second one from the last build."""
    source = hardhat.folder / "contracts/Boxes.sol"
    (build,) = hardhat.folder.glob("artifacts/build-info/*.json")
    original = build.read_text()
    source.write_text(source.read_text().replace("first + 1", "first + 2"))
    build.write_text(original.replace("first + 1", "first + 2"))
    assert re.search("Trying again with the full solc input.*the compiled code differs", hardhat.run(f"! {command}"), re.DOTALL)
    build.write_text(original)
    assert re.search("Trying again with the full solc input.*Successfully verified contract Box ", hardhat.run(command), re.DOTALL)


@pytest.mark.timeout(10 * HANG_TIMEOUT_SECONDS)  # A dozen jobs run at a low priority.
@pytest.mark.parametrize("version", [3, 2])
def test_plugin_deploys_upgrades_and_verifies_each_kind_and_reaches_only_the_node(network, tmp_path, version):
    url, records = network
    shutil.rmtree(records, ignore_errors=True)  # Both plugins deploy the same code.
    api = Api(url)
    hardhat = Hardhat(tmp_path, version, url)
    hardhat.run(f"npx hardhat run deploy.mjs --network shard0 {'--build-profile production' * (version == 3)}")
    deployed = json.loads((tmp_path / "deployed.json").read_text())
    assert deployed["doubled"] == [42] * 3
    assert not any("contract" in api("getabi", address=deployed[name]) for name in NAMES)

    (command,) = blocks("Proxies", "sh")
    for name in ("transparent", "uups", "beacon", "beaconProxy"):
        assert " fully verified." in hardhat.run(command.replace("$PROXY", deployed[name]))
    for name, (own, behind) in NAMES.items():
        response = api("getsourcecode", address=deployed[name])
        assert (response["contract"]["name"], response["contract"]["match"]) == (own, "exact")
        implementation = response["result"][0]["Implementation"]
        assert (api("getabi", address=implementation)["contract"]["name"] if implementation else None) == behind
    if version == 2:
        check_retry(hardhat, command.replace("$PROXY", deployed["first"]))
    assert set((tmp_path / "connections").read_text().split()) == {url.removeprefix("http://")}
