"""Finds and reads ABI files: the output of compilers and frameworks, and plain JSON lists."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import Any

from primitives.errors import UserError
from primitives.support.json_files import MALFORMED, parse_json
from primitives.support.texts import decode_text, printable
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.formats import LINK_COMMENTS, contracts_in

DEFAULT_FOLDERS = ("out", "artifacts")
OTHER_FOLDERS = (".build", "contracts/artifacts")
"""The folders of Ape and Remix. They are searched if the project has none of `DEFAULT_FOLDERS`."""
FILES_MAX = 100_000
"""Maximum number of files that are loaded for decoding. A search for one contract has no limit."""
FILE_BYTES_MAX = 256 * 1024 * 1024
TOTAL_BYTES_MAX = 1024 * 1024 * 1024
"""Maximum estimated memory of the ABIs and code that are loaded for decoding."""
ENTRY_BYTES = 1024
_SKIPPED_FOLDERS = frozenset(("build-info", "node_modules"))
_LINK_COMMENT = re.compile(r"^// \$\w+\$ -> (.+?)\s*$", re.MULTILINE)
_REMEDY = "name an artifact of forge, Hardhat, solc, Vyper, Remix or Ape, or a JSON file with an ABI"


class BadAbiFile(UserError):
    """Raised when a file cannot be read as an ABI."""

    exit_code = 2

    def __init__(self, path: Path, problem: str, remedy: str = _REMEDY) -> None:
        super().__init__(printable(f"{path} {problem}: {remedy}"))


class NoAbi(BadAbiFile):
    """Raised when a file holds valid JSON but no ABI. Folder searches skip such files."""


def artifact_files(paths: Sequence[Path] = (), folder: Path = Path()) -> list[Path]:
    """List the files that may hold ABIs. Return at most `FILES_MAX` + 1, so that the caller can tell when there are too many."""
    return list(dict.fromkeys(islice(candidate_files(paths, folder), FILES_MAX + 1)))


def candidate_files(paths: Sequence[Path], folder: Path) -> Iterator[Path]:
    """Yield the files under `paths` that may hold ABIs. If no paths are given, search the project's build folders."""
    return (file for root in paths or build_folders(folder) for file in (_search(root) if os.path.isdir(root) else (root,)))


def build_folders(project: Path) -> list[Path]:
    """Return the existing folders into which a project's tools compile its contracts."""
    usual, others = ([project / name for name in names if os.path.isdir(project / name)] for names in (DEFAULT_FOLDERS, OTHER_FOLDERS))
    return usual or others


def _search(root: Path) -> Iterator[Path]:
    for folder, subfolders, names in os.walk(root):
        subfolders[:] = sorted(name for name in subfolders if name not in _SKIPPED_FOLDERS and not name.startswith("."))
        yield from (Path(folder, name) for name in sorted(names) if name.endswith((".json", ".abi")) and not name.endswith(".dbg.json"))


def read_contracts(paths: Sequence[Path], folder: Path) -> tuple[list[Contract], list[str]]:
    """Return the contracts in the ABI files, and a list of warnings. Raise BadAbiFile if a file listed in `paths` is bad."""
    contracts = []
    problems = []
    total_bytes = 0
    for count, path in enumerate(artifact_files(paths, folder)):
        if count == FILES_MAX or total_bytes > TOTAL_BYTES_MAX:
            problems.append(f"only the first {count:,} ABI files were read: name the ones that you need with --abi")
            break
        try:
            for contract in read_file(path):
                total_bytes += len(contract.bytecode) + len(contract.deployed) + ENTRY_BYTES * len(contract.abi)
                contracts.append(contract)
        except BadAbiFile as error:
            if path in paths:
                raise
            if not isinstance(error, NoAbi):
                problems.append(str(error))
    if paths and not contracts and not problems:
        problems.append(printable(f"no ABI was found in {', '.join(map(str, paths))}: compile the project, or name another folder"))
    return contracts, problems


def read_bounded(path: Path) -> bytes:
    """Return the content of a regular file of at most `FILE_BYTES_MAX`. Raise BadAbiFile for any other path."""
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


def read_bundled(path: Path) -> Contract:
    """Return the contract in one of shardnet's own artifacts. These are UTF-8, so their encoding need not be detected, which is slow."""
    return contracts_in(parse_json(path.read_text(encoding="utf-8")), path)[0]


def _with_code(path: Path, abi: object) -> dict[str, Any]:
    """Build an artifact from a plain ABI file. Add the bytecode from solc's matching `.bin` and `.bin-runtime` files, if any."""
    artifact: dict[str, Any] = {"abi": abi}
    for field in ("bin", "bin-runtime") if path.suffix == ".abi" else ():
        if os.path.isfile(file := path.with_suffix(f".{field}")):
            artifact[field], _, comments = decode_text(read_bounded(file)).strip().partition("\n")
            artifact.setdefault(LINK_COMMENTS, []).extend(_LINK_COMMENT.findall(comments))
    return artifact


def read_file(path: Path) -> list[Contract]:
    """Return the contracts in an ABI file. Raise BadAbiFile if the file is unreadable or has no contract."""
    path = path.with_suffix(".abi") if path.suffix == ".bin" else path
    content = read_bounded(path)
    try:
        document = parse_json(content)
    except ValueError as error:
        raise BadAbiFile(path, "is not valid JSON", "compile it again, or remove it") from error
    is_abi = isinstance(document, list) and all(isinstance(entry, dict) for entry in document)
    try:
        contracts = contracts_in(_with_code(path, document) if is_abi else document if isinstance(document, dict) else {}, path)
    except MALFORMED as error:
        raise BadAbiFile(path, "has a malformed ABI or bytecode", "compile it again, or remove it") from error
    if not contracts:
        raise NoAbi(path, "holds no ABI")
    return contracts
