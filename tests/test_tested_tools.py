"""The table of docs/reference/tested.md names the versions that the tests install."""

import json
import re
import subprocess
from collections import defaultdict

from tests.test_docs import ROOT

PACKAGES = {
    "ethers": "ethers",
    "viem": "viem",
    "web3.py": "web3",
    "forge": "@foundry-rs/forge",
    "cast": "@foundry-rs/cast",
    "anvil": "@foundry-rs/cast",  # tools/clients.sh installs anvil in the version of cast.
    "Hardhat": "hardhat",
    "Ape": "eth-ape",
    "Wake": "eth-wake",
    "vitest": "vitest",
    "prool": "prool",
    "js-libp2p": "libp2p",
    "pytest": "pytest",
    "solc": "solc",
    "Vyper": "vyper",
    "OpenZeppelin": "@openzeppelin/contracts",
    "LayerZero OApp": "@layerzerolabs/oapp-evm",
    "LayerZero OFT": "@layerzerolabs/oft-evm",
    "LayerZero's endpoint and libraries": "@layerzerolabs/lz-evm-protocol-v2",
    "Hyperlane": "@hyperlane-xyz/core",
    "Uniswap v3": "@uniswap/v3-core",
    "Safe": "@safe-global/safe-contracts",
    "axe-core": "axe-core",
    "MetaMask's transaction controller": "@metamask/transaction-controller",
    "Grafana's npm packages": "@grafana/ui",
    "Kubernetes": "kubernetes-server",
}
"""The package that is pinned for each row."""
UNPINNED = {
    "Linux x86-64",
    "Linux ARM64",
    "Python",
    "Node",
    "Docker",
    "Compose",
    "Caddy",
    "Prometheus",
    "Hyperlane CLI",
    "LayerZero toolbox-hardhat",
}
"""Rows whose version is that of the machine, of its Debian packages, or of a run outside the test suite."""
VERSION = r"\d+(?:\.\d+)*"


def pinned_versions() -> dict[str, set[str]]:
    """Return the exact versions of each package in the installation scripts, the requirements and the npm projects."""
    pins = defaultdict(set)
    # tools/clients.sh runs the npm command of the wallets' page.
    sources = ("tools/clients.sh", "docs/guide/wallets.md", "tools/setup.sh", "requirements/dev.lock", "requirements/vyper.lock")
    text = "".join((ROOT / name).read_text() for name in (*sources, "requirements/ape.in", "requirements/wake.in"))
    for package, version in re.findall(rf"(@?[\w/-]+)(?:@|==?)({VERSION})", text):
        pins[package].add(version)
    listing = ["git", "-c", f"safe.directory={ROOT}", "ls-files", "*package.json"]
    for name in subprocess.run(listing, cwd=ROOT, capture_output=True, text=True, check=True).stdout.split():
        project = json.loads((ROOT / name).read_text())
        for package, version in (project.get("dependencies", {}) | project.get("devDependencies", {})).items():
            if re.fullmatch(VERSION, version):
                pins[package].add(version)
    return pins


def test_table_gives_the_pinned_versions() -> None:
    rows = re.findall(r"^\| ([^|]+) \| ([^|]*\d[^|]*) \|", (ROOT / "docs/reference/tested.md").read_text(), re.MULTILINE)
    stated = {name: set(re.findall(VERSION, versions)) for name, versions in rows if name not in UNPINNED}
    pins = pinned_versions()
    assert stated == {name: pins[package] for name, package in PACKAGES.items()}
