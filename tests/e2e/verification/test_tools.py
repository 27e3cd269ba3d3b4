"""The commands of docs/guide/verifying.md and its reference, with the real tools on four nodes, in a namespace with only loopback."""

import json
import re
import urllib.request
from contextlib import closing
from pathlib import Path

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from tests.e2e.accounts import known_account, next_nonce, sign
from tests.e2e.clients import PACKAGES
from tests.e2e.explorer.browser import browsing
from tests.e2e.explorer.samples import choose, form, submit, wait_result
from tests.e2e.harness import ROOT, make_options, running
from tests.e2e.teams.project import Project
from tests.network.namespaces import Namespace
from tests.node.verification.support import SOLC, Api

PAGE = (ROOT / "docs/guide/verifying.md").read_text() + (ROOT / "docs/reference/verification.md").read_text()
SOURCE = Path(__file__).with_name("Vault.sol").read_text()
ALTERED = SOURCE.replace("<= limit", ">= limit")
MODULE = """import { buildModule } from "@nomicfoundation/hardhat-ignition/modules";
export default buildModule("App", (m) => {
  const vault = m.contract("Vault", [100], { libraries: { Fees: m.library("Fees") } });
  return { front: m.contract("Front", [vault]) };
});"""
SIGNING_WALLET = """window.ethereum = { async request({ method, params }) {
  if (method === 'eth_requestAccounts') return [ACCOUNT];
  if (method === 'wallet_switchEthereumChain') return null;
  if (method === 'eth_sendTransaction') return new Promise((resolve) => Object.assign(window, { unsigned: params[0], resolve }));
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
  return (await (await fetch('/shard/0', { method: 'POST', headers: { 'content-type': 'application/json' }, body })).json()).result;
} }"""
"""A wallet that leaves a transaction in `unsigned`, until the test passes its hash to `resolve`."""


def blocks(heading, language):
    section = PAGE.split(f"\n## {heading}\n")[1].partition("\n## ")[0]
    return [block.strip() for block in re.findall(rf"^```{language}\n(.*?)^```", section, re.MULTILINE | re.DOTALL)]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with closing(Namespace()) as namespace, namespace.inside(), pytest.MonkeyPatch.context() as patch:
        patch.setenv("SHARDNET_COMPILERS", json.dumps([str(SOLC)]))
        with running(tmp_path_factory.mktemp("verification") / "network", make_options(nodes=4)) as cluster:
            yield cluster


@pytest.fixture
def project(cluster, tmp_path):
    project = Project(tmp_path)
    project.url = f"http://127.0.0.1:{cluster.options.rpc_port}"
    project.environment |= {"HOME": str(tmp_path / "home"), "PRIVATE_KEY": TEST_ACCOUNTS[1].key}
    project.run(f"rm -r src/* test; mkdir -p contracts home/.svm/0.8.39; ln -s {SOLC} home/.svm/0.8.39/solc-0.8.39")
    (tmp_path / "node_modules/.bin/cast").symlink_to(next(PACKAGES.glob("@foundry-rs/cast-*/bin/cast")))
    return project


def matches(project, addresses):
    return [Api(project.url)("getabi", address=address).get("contract", {}).get("match") for address in addresses]


def use_in_browser(cluster, project, proxy):
    """Read and write through a proxy's page. Leave screenshots in the project's folder."""
    account = known_account(2)
    client = cluster.client()
    with browsing(project.folder / "home") as page:
        page.resize(1280, 1700)
        page.before_each_page(SIGNING_WALLET.replace("ACCOUNT", json.dumps(account.address)))
        page.open(f"{project.url}/explorer/#/contract/{proxy}/0")
        wait_result(page, "limit", "100")
        choose(page, "#sender", "Wallet")
        submit(page, "deposit", {"amount": "43"})
        unsigned = page.wait("window.unsigned")
        raw = sign(account, 735700, next_nonce(client, account), to=unsigned["to"], data=unsigned["data"], gas=200_000)
        page.evaluate(f"resolve('{client.call('eth_sendRawTransaction', raw)}')")
        wait_result(page, "deposit", "Success")
        wait_result(page, "total", "42")
        page.picture(project.folder / "contract.png")
        page.click(form("deposit") + " .result a")
        page.wait_text("deposit(43)", "Deposited")
        page.picture(project.folder / "transaction.png")
        assert page.problems == []


def test_forge_verifies_and_other_tools_read_the_result(cluster, project):
    def create(name, options=""):
        command = f"npx forge create src/Vault.sol:{name} --broadcast --rpc-url {project.url} --private-key $PRIVATE_KEY {options}"
        return re.search(r"Deployed to: (\w+)", project.run(command))[1]

    file = project.folder / "src/Vault.sol"
    file.write_text(SOURCE)
    fees = create("Fees")
    linked = f"--libraries src/Vault.sol:Fees:{fees}"
    vault = create("Vault", f"{linked} --constructor-args 100")
    front = create("Front", f"--constructor-args {vault}")
    project.environment["ADDRESS"] = vault
    (command,) = blocks("forge", "sh")
    file.write_text(ALTERED)
    assert "the compiled code differs" in project.run(f"! {command} {linked} 2>&1")
    assert matches(project, [vault]) == [None]
    file.write_text(SOURCE)
    link = re.search(r"URL: (\S+)", project.run(f"{command} {linked} --constructor-args {100:064x}"))[1]
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(link) as response:
        assert response.url.lower() == f"{project.url}/explorer/?shard=0&address={vault.lower()}"
    for name, address in (("Fees", fees), ("Front", front)):
        project.run(command.replace("$ADDRESS", address).replace(":Vault", f":{name}"))
    assert matches(project, [fees, vault, front]) == ["partial"] * 3

    assert SOURCE in project.run(*blocks("Reading sources and ABIs", "sh"))
    with (project.folder / "foundry.toml").open("a") as config:
        config.write(project.localized(*blocks("Reading sources and ABIs", "toml")))
    assert "deposit(uint256 amount)" in project.run("npx cast interface $ADDRESS --chain 735700")
    (project.folder / "wagmi.config.js").write_text(project.localized(*blocks("Reading sources and ABIs", "js")))
    assert "credited" in project.run("npm install @wagmi/cli@2.10.0\nnpx wagmi generate\ncat generated.js")
    use_in_browser(cluster, project, front)


def test_hardhat_and_ignition_verify_and_the_records_survive_a_kill(cluster, project):
    install, commands = blocks("Hardhat", "sh")
    verify_one, verify_all = commands.splitlines()
    compiler = f'version: "0.8.39", path: "{PACKAGES}/solc/soljson.js"'
    config = project.localized(*blocks("Hardhat", "js")).replace('version: "0.8.39"', compiler)
    (project.folder / "hardhat.config.js").write_text(config)
    (project.folder / "ignition/modules").mkdir(parents=True)
    (project.folder / "ignition/modules/App.js").write_text(MODULE)
    file = project.folder / "contracts/Vault.sol"
    file.write_text(SOURCE)
    project.run(f"{install}\nHARDHAT_IGNITION_CONFIRM_DEPLOYMENT=1 npx hardhat ignition deploy ignition/modules/App.js --network shard0")
    deployed = json.loads((project.folder / "ignition/deployments/chain-735700/deployed_addresses.json").read_text())
    project.environment["ADDRESS"] = deployed["App#Vault"]

    # Hardhat compares the code itself, with its last build. So the build's copy of the source is altered too.
    (build,) = (path for path in project.folder.glob("artifacts/build-info/*.json") if ".output" not in path.name)
    original = build.read_text()
    build.write_text(original.replace("<= limit", ">= limit"))
    file.write_text(ALTERED)
    assert "the compiled code differs" in project.run(f"! {verify_one} 2>&1")
    build.write_text(original)
    file.write_text(SOURCE)
    assert matches(project, deployed.values()) == [None] * 3

    assert f"{project.url}/explorer/shard/0/address/{deployed['App#Vault']}#code" in project.run(verify_one)
    project.run(verify_all)
    cluster.kill(0)
    cluster.start(0)
    cluster.wait_ready(0)
    assert matches(project, deployed.values()) == ["exact"] * 3
    use_in_browser(cluster, project, deployed["App#Front"])
