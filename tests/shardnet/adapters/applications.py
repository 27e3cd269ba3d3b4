"""Builds the applications in project/, and extracts Hyperlane's published bytecode. `make clients` downloads the packages."""

import fcntl
import json
import os
import re
import subprocess
import tarfile
from functools import cache
from pathlib import Path

from tests.e2e.clients import PACKAGES, require_installed
from tests.waiting import HANG_TIMEOUT_SECONDS

PROJECT = Path(__file__).parent / "project"
PUBLISHED = PROJECT / "published"
HYPERLANE_VERSIONS = ("5.3.0", "5.8.0")
_ROUTE_CONTRACTS = ("HypERC20", "HypERC20Collateral", "HypERC4626", "HypERC4626Collateral", "TransparentUpgradeableProxy")
_CORE_CONTRACTS = (
    "Mailbox",
    "InterchainGasPaymaster",
    "StorageGasOracle",
    "MerkleTreeHook",
    "ProtocolFee",
    "PausableHook",
    "RateLimitedHook",
    "FallbackDomainRoutingHook",
    "StaticAggregationHookFactory",
    "PausableIsm",
    "RateLimitedIsm",
    "TrustedRelayerIsm",
    "DomainRoutingIsm",
    "DefaultFallbackRoutingIsm",
    "StaticAggregationIsmFactory",
    "StaticMessageIdMultisigIsmFactory",
)
_HYPERLANE_CONTRACTS = {"5.3.0": _ROUTE_CONTRACTS, "5.8.0": _ROUTE_CONTRACTS + _CORE_CONTRACTS}


@cache
def built_project() -> Path:
    """Return the project's folder, once `out/` and `published/VERSION/NAME.json` are up to date. Skip the test if npm is missing."""
    tarballs = {version: PUBLISHED / f"hyperlane-xyz-core-{version}.tgz" for version in HYPERLANE_VERSIONS}
    require_installed("LayerZero's OFT", PACKAGES / ".bin" / "forge", PROJECT / "node_modules" / "@layerzerolabs", *tarballs.values())
    with (PUBLISHED / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        command = [PACKAGES / ".bin" / "forge", "build", "--offline"]
        done = subprocess.run(command, cwd=PROJECT, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
        # npm's wrapper of forge always exits with 0.
        assert re.search("Compiler run successful|No files changed", done.stdout), done.stdout + done.stderr
        for version, tarball in tarballs.items():
            if not all((PUBLISHED / version / f"{name}.json").exists() for name in _HYPERLANE_CONTRACTS[version]):
                _extract(tarball, PUBLISHED / version)
    return PROJECT


def _extract(tarball: Path, folder: Path) -> None:
    """Convert the factories that TypeChain generated into artifacts."""
    folder.mkdir(exist_ok=True)
    with tarfile.open(tarball) as archive:
        for member in archive:
            name = Path(member.name).name.removesuffix("__factory.js")
            if name in _HYPERLANE_CONTRACTS[folder.name]:
                text = archive.extractfile(member).read().decode()
                literal = re.search(r"const _abi = (\[.*?\n\]);", text, re.DOTALL)[1]
                abi = json.loads(re.sub(r",(\s*[\]}])", r"\1", re.sub(r"(?m)^(\s*)(\w+):", r'\1"\2":', literal)))
                bytecode = re.search(r'const _bytecode = "(0x\w+)"', text)[1]
                (folder / "partial").write_text(json.dumps({"contractName": name, "abi": abi, "bytecode": bytecode}))
                os.replace(folder / "partial", folder / f"{name}.json")
