"""Builds a strict adapter with its modules and satellites.

Modules come first, one by one, because later code contains their addresses. Compiling is slow, so an artifact records a hash of its
inputs, and is reused while that hash stays the same.
"""

from __future__ import annotations

import json
import re
import sys
from dataclasses import asdict
from pathlib import Path

from shard.contracts.artefacts import signature_hash
from shard.operations import CODE_BYTES_MAX
from tools.adapters.compiler import KIT, Artifact, compile_contracts, read_sources, source_hash
from tools.adapters.files import artifact_file, artifact_path, code_constant, default_address, solidity_header
from tools.adapters.table import STRICT, StrictAdapter

_HEADER = solidity_header("build_adapters")
_SIZE_LIMITS = {"deployedBytecode": CODE_BYTES_MAX, "bytecode": 2 * CODE_BYTES_MAX}


def generate_strict(standard: str, *, reuses: bool = True) -> dict[Path, str]:
    """Return the text of each generated file of a key of `STRICT`. Unless `reuses`, also compile the contracts that have not changed."""
    adapter = STRICT[standard]
    folder = f"contracts/adapters/strict/{standard.partition(':')[0]}"
    constants = f"{folder}/Modules.sol"
    stored = _stored_artifacts(adapter) if reuses else {}
    modules: list[Artifact] = []
    for module in adapter.modules:
        paths = [_path_of(folder, module.name)]
        sources = read_sources(paths, {constants: _addresses_source(modules)})
        hash = source_hash(module.name, sources)
        modules.append(stored.get(hash) or {"sourceHash": hash} | _compile(paths, sources)[module.name])
    paths = [_path_of(folder, name) for name in (adapter.name, *adapter.satellites.values())]
    sources = read_sources(paths, {constants: _addresses_source(modules)})
    hash = source_hash(asdict(adapter), modules, sources)
    artifact = stored.get(hash) or {"sourceHash": hash} | _assemble(adapter, modules, _compile(paths, sources))
    files = artifact_file(artifact)
    files[KIT / "contracts" / "testing" / "adapters" / f"{adapter.name}Code.sol"] = _forge_source(artifact)
    if modules:
        files[KIT / constants] = _addresses_source(modules)
    return files


def _stored_artifacts(adapter: StrictAdapter) -> dict[str, Artifact]:
    """Return the artifacts of the last build by the hash of their inputs."""
    try:
        artifact = json.loads(artifact_path(adapter.name).read_text())
    except (FileNotFoundError, json.JSONDecodeError):
        return {}
    return {each["sourceHash"]: each for each in (artifact, *artifact["modules"])}


def _path_of(folder: str, name: str) -> str:
    found = list((KIT / folder).rglob(f"{name}.sol"))
    if len(found) != 1:
        sys.exit(f"{folder} must have exactly one file {name}.sol: rename the file, or correct tools/adapters/table.py")
    return found[0].relative_to(KIT).as_posix()


def _compile(paths: list[str], sources: dict[str, str]) -> dict[str, Artifact]:
    """Return artifacts by name, and print their sizes. Exit if a network would reject one."""
    artifacts = compile_contracts(paths, sources)
    for name, artifact in artifacts.items():
        sizes = {field: len(artifact[field]) // 2 - 1 for field in _SIZE_LIMITS}
        print(f"{name}: {sizes['deployedBytecode']:,} bytes of code, {sizes['bytecode']:,} of creation code")
        for field, limit in _SIZE_LIMITS.items():
            if sizes[field] > limit:
                sys.exit(f"the {field} of {name} is over the limit of {limit:,} bytes: move code into a module")
    return artifacts


def _assemble(adapter: StrictAdapter, modules: list[Artifact], compiled: dict[str, Artifact]) -> Artifact:
    """Return the adapter's artifact, with those of its modules and satellites. Its ABI gains their errors, which it passes on."""
    own = compiled[adapter.name]
    satellites = [{"role": role} | compiled[name] for role, name in adapter.satellites.items()]
    delegated = {module.name for module in adapter.modules if module.is_delegated}
    abi = list(own["abi"])
    known = {(entry["type"], signature_hash(entry)) for entry in abi if "name" in entry}
    for part in (*modules, *satellites):
        kinds = ("error", "event", "function") if part["contractName"] in delegated else ("error",)
        for entry in part["abi"]:
            if entry["type"] in kinds and (key := (entry["type"], signature_hash(entry))) not in known:
                known.add(key)
                abi.append(entry)
    return own | {"abi": abi, "modules": modules, "satellites": satellites}


def _constant_name(artifact: Artifact) -> str:
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", artifact["contractName"]).upper()


def _addresses_source(modules: list[Artifact]) -> str:
    lines = [f"address constant {_constant_name(each)} = {default_address(each)};\n" for each in modules]
    return _HEADER + "\n" + "".join(lines)


def _forge_source(artifact: Artifact) -> str:
    constants = "".join(code_constant(_constant_name(each), each) for each in (artifact, *artifact["modules"]))
    modules = _array_function("modules", "bytes", [f"{_constant_name(each)}_CODE" for each in artifact["modules"]])
    roles = _array_function("roles", "string", [json.dumps(each["role"]) for each in artifact["satellites"]])
    return f"""{_HEADER}
library {artifact["contractName"]}Code {{
    function creationCode() internal pure returns (bytes memory) {{
        return {_constant_name(artifact)}_CODE;
    }}

    /// Return the creation code of each module.
{modules}

    /// Return the role of each satellite, in the order of creation.
{roles}
}}
{constants}"""


def _array_function(name: str, kind: str, items: list[str]) -> str:
    statements = [f"list = new {kind}[]({len(items)});", *(f"list[{index}] = {item};" for index, item in enumerate(items))]
    body = "".join(f"        {statement}\n" for statement in statements)
    return f"    function {name}() internal pure returns ({kind}[] memory list) {{\n{body}    }}"
