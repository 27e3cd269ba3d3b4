"""Runs the solc of `make clients` on sources of the kit. Paths are relative to the kit."""

from __future__ import annotations

import hashlib
import json
import posixpath
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[2]
KIT = ROOT / "shardnet" / "kit"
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


def compile_contracts(paths: list[str], sources: dict[str, str], **changes: object) -> dict[str, Artifact]:
    """Compile the contract after which each file is named, and return the artifacts by name. `changes` are settings. Exit on an error."""
    names = {path: Path(path).stem for path in paths}
    settings = _SETTINGS | changes | {"outputSelection": {path: {name: _OUTPUTS} for path, name in names.items()}}
    request = {"language": "Solidity", "sources": {path: {"content": text} for path, text in sources.items()}, "settings": settings}
    command = ["node", str(KIT / "solc.cjs"), "--standard-json"]
    output = json.loads(subprocess.run(command, input=json.dumps(request), cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout)
    if errors := [each["formattedMessage"] for each in output.get("errors", ()) if each["severity"] == "error"]:
        sys.exit("\n".join(errors))
    return {name: _artifact(name, output["contracts"][path][name]) for path, name in names.items()}


def _artifact(name: str, output: dict[str, Any]) -> Artifact:
    if output["evm"]["deployedBytecode"]["immutableReferences"]:
        sys.exit(f"{name} has an immutable, so tools cannot place its code: use a constant, or compute the value")
    codes = {field: "0x" + output["evm"][field]["object"] for field in ("bytecode", "deployedBytecode")}
    return {"contractName": name, **codes, "abi": output["abi"]}
