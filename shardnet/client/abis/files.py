"""Finds and reads ABI files: the artifacts of forge and hardhat, and plain JSON lists."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import Any

from primitives.errors import UserError
from primitives.json_depth import exceeds_depth
from primitives.texts import decode_text, printable
from shardnet.client.abis.contracts import Contract, code_bytes

DEFAULT_FOLDERS = ("out", "artifacts")
FILES_MAX = 2_000
FOLDER_ENTRIES_MAX = 50_000
"""Maximum number of files and subfolders that the search of one folder visits."""
FILE_BYTES_MAX = 32 * 1024 * 1024
TOTAL_BYTES_MAX = 256 * 1024 * 1024
JSON_DEPTH_MAX = 512
"""Maximum nesting of an artifact, which may include the syntax tree of its source."""
TUPLE_DEPTH_MAX = 16
TYPE_CHARACTERS_MAX = 100
"""Maximum length of a parameter's type. The decoder's parser is slow on long ones, and fails on huge array sizes."""
NAME_CHARACTERS_MAX = 100
_SKIPPED_FOLDERS = frozenset(("build-info", "node_modules"))
_REMEDY = "name an artifact of forge or hardhat, or a JSON file with an ABI"


class BadAbiFile(UserError):
    """A file cannot be read as an ABI."""

    exit_code = 2

    def __init__(self, path: Path, problem: str, remedy: str = _REMEDY) -> None:
        super().__init__(printable(f"{path} {problem}: {remedy}"))


class NoAbi(BadAbiFile):
    """A file holds valid JSON, but no ABI. Searches of folders skip such files."""


def artifact_files(paths: Sequence[Path] = (), folder: Path = Path()) -> list[Path]:
    """List the candidate files in `paths`, or by default in `out/` and `artifacts/` of `folder`. Stop one file after `FILES_MAX`."""
    roots = paths or [folder / name for name in DEFAULT_FOLDERS if os.path.isdir(folder / name)]
    found = (file for root in roots for file in (_search(root) if os.path.isdir(root) else (root,)))
    return list(dict.fromkeys(islice(found, FILES_MAX + 1)))


def _search(root: Path) -> Iterator[Path]:
    visited = 0
    for folder, subfolders, names in os.walk(root):
        subfolders[:] = sorted(name for name in subfolders if name not in _SKIPPED_FOLDERS and not name.startswith("."))
        yield from (Path(folder, name) for name in sorted(names) if name.endswith((".json", ".abi")) and not name.endswith(".dbg.json"))
        visited += len(subfolders) + len(names)
        if visited > FOLDER_ENTRIES_MAX:
            return


def read_contracts(paths: Sequence[Path], folder: Path) -> tuple[list[Contract], list[str]]:
    """Return the contracts of `artifact_files`, and one sentence per skipped file. Raise BadAbiFile for a bad file that `paths` names."""
    contracts, problems, total_bytes = [], [], 0
    for count, path in enumerate(artifact_files(paths, folder)):
        if count == FILES_MAX or total_bytes > TOTAL_BYTES_MAX:
            problems.append(f"only the first {count:,} ABI files were read: name the ones that you need with --abi")
            break
        try:
            content = _read(path)
            total_bytes += len(content)
            contracts.append(_parse(path, content))
        except BadAbiFile as error:
            if path in paths:
                raise
            if not isinstance(error, NoAbi):
                problems.append(str(error))
    if paths and not contracts and not problems:
        problems.append(printable(f"no ABI was found in {', '.join(map(str, paths))}: compile the project, or name another folder"))
    return contracts, problems


def read_contract(path: Path) -> Contract:
    """Read one artifact or ABI file. Raise BadAbiFile if that fails."""
    return _parse(path, _read(path))


def _read(path: Path) -> bytes:
    try:
        if not path.is_file():  # opening a pipe would block
            raise BadAbiFile(path, "is not a file" if path.exists() else "does not exist")
        with path.open("rb") as file:
            content = file.read(FILE_BYTES_MAX + 1)
    except OSError as error:
        raise BadAbiFile(path, f"cannot be read ({error.strerror})", "check its permissions") from error
    if len(content) > FILE_BYTES_MAX:
        raise BadAbiFile(path, f"is larger than {FILE_BYTES_MAX >> 20} MiB")
    return content


def _parse(path: Path, content: bytes) -> Contract:
    try:
        text = decode_text(content)
        if text.count("[") + text.count("{") > JSON_DEPTH_MAX and exceeds_depth(text.encode(), JSON_DEPTH_MAX):
            raise ValueError("nested too deeply")
        document = json.loads(text)
    except (ValueError, RecursionError) as error:
        raise BadAbiFile(path, "is not valid JSON", "compile it again, or remove it") from error
    artifact = document if isinstance(document, dict) else {"abi": document}
    if not isinstance(artifact.get("abi"), list) or not all(isinstance(entry, dict) for entry in artifact["abi"]):
        raise NoAbi(path, "holds no ABI")
    try:
        name = _name(artifact.get("contractName") or path.name.split(".")[0])
        abi = tuple(map(_entry, artifact["abi"]))
        return Contract(name, abi, _code(artifact.get("bytecode")), _code(artifact.get("deployedBytecode")), path)
    except (ValueError, TypeError, KeyError, AttributeError) as error:
        raise BadAbiFile(path, "has a malformed ABI or bytecode", "compile it again, or remove it") from error


def _entry(entry: dict[str, Any]) -> dict[str, Any]:
    """Return an ABI entry with every optional field present. Raise a built-in exception if it is malformed."""
    kind = _text(entry.get("type", "function"))
    name = _text(entry["name"] if kind in ("function", "event", "error") else "")
    return {**entry, "type": kind, "name": name, **{side: _parameters(entry.get(side, []), 0) for side in ("inputs", "outputs")}}


def _parameters(parameters: list[dict[str, Any]], depth: int) -> list[dict[str, Any]]:
    if depth > TUPLE_DEPTH_MAX or not isinstance(parameters, list):
        raise ValueError("not a list of parameters")
    checked = []
    for parameter in parameters:
        kind = _text(parameter["type"])
        if len(kind) > TYPE_CHARACTERS_MAX:
            raise ValueError("not a type")
        inner = {"components": _parameters(parameter["components"], depth + 1)} if kind.startswith("tuple") else {}
        checked.append({**parameter, "name": _text(parameter.get("name") or ""), "indexed": bool(parameter.get("indexed")), **inner})
    return checked


def _text(value: object) -> str:
    if not isinstance(value, str):
        raise TypeError("not a string")
    value.encode()  # rejects lone surrogates
    return value


def _name(value: object) -> str:
    return printable(str(value))[:NAME_CHARACTERS_MAX]


def _code(field: Any) -> str:
    """Return the hex code of an artifact's field: a string in hardhat's artifacts, an object in forge's."""
    text = _text((field.get("object") if isinstance(field, dict) else field) or "").removeprefix("0x")
    code_bytes(text)
    return text
