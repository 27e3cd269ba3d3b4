"""Extracts contracts from the JSON that forge, Hardhat, solc, Vyper, Remix and Ape write."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

from primitives.hashing import keccak256
from primitives.support.json_files import parse_json
from primitives.support.texts import printable
from shardnet.client.abis.contracts import Contract, code_bytes

TUPLE_DEPTH_MAX = 16
TYPE_CHARACTERS_MAX = 100
"""Maximum length of a parameter's type. The decoder's parser is slow on long ones, and fails on huge array sizes."""
NAME_CHARACTERS_MAX = 100
LINK_COMMENTS = "linkComments"
"""Field for the libraries that the comments of solc's `.bin` file name."""
_CREATION_FIELDS = ("bytecode", "bin", "deploymentBytecode")
_RUNTIME_FIELDS = ("deployedBytecode", "bin-runtime", "runtimeBytecode", "bytecode_runtime")
Json = dict[str, Any]


def name_of(path: Path) -> str:
    """Extract the contract's name from a file name, such as forge's `Vault.0.8.30.json` or solcjs's `src_Vault_sol_Vault.abi`."""
    stem = path.name.split(".")[0]
    return stem.rpartition("_sol_")[2] if path.suffix == ".abi" else stem


def contracts_in(document: Json, path: Path) -> list[Contract]:
    """Return the contracts in one artifact or in a compiler's full JSON output. Malformed input raises a built-in exception."""
    contracts = [_contract(*found, path) for found in _artifacts(document, path)]
    # `--combined-json` has no link references, but the libraries are in the same file.
    siblings = {placeholder_of(each.full_name): each.full_name for each in contracts if each.source}
    return [replace(each, libraries=siblings | each.libraries) if each.placeholders else each for each in contracts]


def placeholder_of(full_name: str) -> str:
    """Return solc's placeholder for the library `SOURCE:NAME`."""
    return f"__${keccak256(full_name.encode()).hex()[:34]}$__"


def _artifacts(document: Json, path: Path) -> Iterator[tuple[str, str, Json]]:
    """Yield (source file, name, artifact) for each contract."""
    if isinstance(document.get("abi"), list | str):
        yield _source_of(document), document.get("contractName") or name_of(path), document
        return
    # Build information wraps the compiler's output. Vyper's combined JSON has its contracts at the top.
    table = _object(document, "output", "contracts") or _object(document, "contracts") or _object(document, "contractTypes")
    for key, value in (table or {key: value for key, value in document.items() if key.endswith((".vy", ".vyi"))}).items():
        if isinstance(value, dict) and isinstance(value.get("abi"), list | str):
            source, _, name = key.rpartition(":")
            yield source, name_of(Path(name)), value
        elif isinstance(value, dict):
            yield from ((key, name, each) for name, each in value.items() if isinstance(each, dict) and "abi" in each)


def _source_of(artifact: Json) -> str:
    """Return an artifact's source file name in the form used for library linking, or "" if it has none."""
    target = _object(artifact, "metadata", "settings", "compilationTarget")
    return _text(artifact.get("inputSourceName") or artifact.get("sourceName") or next(iter(target), ""))


def _contract(source: str, name: object, artifact: Json, path: Path) -> Contract:
    abi = parse_json(artifact["abi"]) if isinstance(artifact["abi"], str) else artifact["abi"]
    if not isinstance(abi, list):
        raise TypeError("the ABI is not a list")
    fields = _object(artifact, "evm") | _object(artifact, "data") | artifact
    creation, runtime = (next(filter(None, map(fields.get, names)), "") for names in (_CREATION_FIELDS, _RUNTIME_FIELDS))
    code = _code(creation)
    references = _object(creation, "linkReferences") or _object(artifact, "linkReferences")
    libraries = {
        code[2 * place["start"] :][:40]: f"{file}:{library}"
        for file, names in references.items()
        for library, places in names.items()
        for place in places[:1]
    } | {placeholder_of(library): library for library in artifact.get(LINK_COMMENTS, ())}
    label = printable(str(name))[:NAME_CHARACTERS_MAX]
    return Contract(
        name=label,
        abi=tuple(map(checked_entry, abi)),
        bytecode=code,
        deployed=_code(runtime),
        path=path,
        source=source,
        libraries=libraries,
    )


def _object(value: object, *keys: str) -> Json:
    """Return the JSON object under the nested `keys`, or an empty one."""
    for key in keys:
        value = value.get(key) if isinstance(value, dict) else None
    return value if isinstance(value, dict) else {}


def checked_entry(entry: dict[str, Any]) -> dict[str, Any]:
    """Return an ABI entry with every optional field present. Raise a built-in exception if it is malformed."""
    kind = _text(entry.get("type", "function"))
    name = _text(entry["name"] if kind in ("function", "event", "error") else "")
    return {**entry, "type": kind, "name": name, **{side: _parameters(entry.get(side, []), 0) for side in ("inputs", "outputs")}}


def _parameters(parameters: list[dict[str, Any]], depth: int) -> list[dict[str, Any]]:
    if depth > TUPLE_DEPTH_MAX or not isinstance(parameters, list):
        raise ValueError("the ABI parameters are not a list, or are nested too deeply")
    checked = []
    for parameter in parameters:
        kind = _text(parameter["type"])
        if len(kind) > TYPE_CHARACTERS_MAX:
            raise ValueError(f"an ABI type name is longer than {TYPE_CHARACTERS_MAX} characters")
        own = {**parameter, "name": _text(parameter.get("name") or ""), "indexed": bool(parameter.get("indexed"))}
        if kind.startswith("tuple"):
            own["components"] = _parameters(parameter["components"], depth + 1)
        else:
            # Any other type, including "(uint8,bool)", is complete without components, so they need not be valid.
            own.pop("components", None)
        checked.append(own)
    return checked


def _text(value: object) -> str:
    if not isinstance(value, str):
        raise TypeError(f"expected a string in the artifact, got {type(value).__name__}")
    value.encode()  # rejects lone surrogates
    return value


def _code(field: Any) -> str:
    """Return the hex bytecode from a compiler artifact's field. The field is a hex string, or an object that holds one."""
    text = _text((field.get("object") or field.get("bytecode") if isinstance(field, dict) else field) or "").removeprefix("0x")
    code_bytes(text)
    return text
