"""Runs the compilers of `make npm-clients` on sources of the kit. Paths are relative to the kit.

The adapters have their own solc, which package.json in this folder pins, because another version would change their code and addresses.
Everything else uses the solc of the root folder, which is the version that new projects get.
"""

from __future__ import annotations

import hashlib
import json
import posixpath
import re
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[2]
KIT = ROOT / "shardnet" / "kit"
ADAPTER_PROJECT = Path(__file__).parent
"""The npm project that holds the adapters' compiler."""
Artifact = dict[str, Any]
_SETTINGS = {
    "evmVersion": "cancun",
    "optimizer": {"enabled": True, "runs": 1},
    # Without it, the endpoint exceeds the limit of 24 KiB.
    "viaIR": True,
    "metadata": {"appendCBOR": False},
}
_OUTPUTS = ["abi", "evm.bytecode.object", "evm.deployedBytecode.object", "evm.deployedBytecode.immutableReferences"]
_IMPORT = re.compile(r'^import\b[^";]*"([^"]+)"', re.MULTILINE)


def read_sources(paths: list[str], generated: dict[str, str]) -> dict[str, str]:
    """Return the text of the files and of all that they import. `generated` takes the place of files on disk."""
    sources: dict[str, str] = {}
    pending = list(paths)
    while pending:
        path = pending.pop()
        if path not in sources:
            sources[path] = generated.get(path) or (KIT / path).read_text()
            pending += [posixpath.normpath(posixpath.join(posixpath.dirname(path), each)) for each in _IMPORT.findall(sources[path])]
    return dict(sorted(sources.items()))


def source_hash(*inputs: object) -> str:
    """Return a hash of the compiler's settings and of `inputs`, which are JSON values."""
    return hashlib.sha256(json.dumps([_SETTINGS, *inputs]).encode()).hexdigest()


def adapter_solc_version() -> str:
    """Return the version of solc that compiles the adapters. It need not be installed."""
    return str(json.loads((ADAPTER_PROJECT / "package.json").read_text())["devDependencies"]["solc"])


def run_solc(sources: dict[str, str], settings: Mapping[str, object], project: Path = ADAPTER_PROJECT) -> dict[str, Any]:
    """Compile with the solc of an npm project, and return the output by file and contract. Exit on an error."""
    # Node.js would silently take the solc of a parent folder.
    if not (project / "node_modules" / "solc").exists():
        sys.exit(f"solc is not installed in {project}: run `make npm-clients`")
    request = {"language": "Solidity", "sources": {path: {"content": text} for path, text in sources.items()}, "settings": settings}
    command = ["node", str(KIT / "solc.cjs"), "--standard-json"]
    output = json.loads(subprocess.check_output(command, input=json.dumps(request), cwd=project, text=True))
    if errors := [each["formattedMessage"] for each in output.get("errors", ()) if each["severity"] == "error"]:
        sys.exit("\n".join(errors))
    return dict(output["contracts"])


def compile_contracts(paths: list[str], sources: dict[str, str], project: Path = ADAPTER_PROJECT, **changes: object) -> dict[str, Artifact]:
    """Compile the contract after which each file is named, and return the artifacts by name. `changes` are settings. Exit on an error."""
    names = {path: Path(path).stem for path in paths}
    settings = _SETTINGS | changes | {"outputSelection": {path: {name: _OUTPUTS} for path, name in names.items()}}
    contracts = run_solc(sources, settings, project)
    return {name: _artifact(name, contracts[path][name]) for path, name in names.items()}


def _artifact(name: str, output: dict[str, Any]) -> Artifact:
    if output["evm"]["deployedBytecode"]["immutableReferences"]:
        sys.exit(f"{name} has an immutable, so tools cannot place its code: use a constant, or compute the value")
    codes = {field: "0x" + output["evm"][field]["object"] for field in ("bytecode", "deployedBytecode")}
    return {"contractName": name, **codes, "abi": output["abi"]}
