"""Finds one compiled contract by its name or file, and the libraries that it needs."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence
from pathlib import Path

from primitives.errors import UserError
from primitives.support.paths import setting_path
from primitives.support.texts import printable
from shard.contracts import library
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.files import DEFAULT_FOLDERS, BadAbiFile, candidate_files, read_bundled, read_file
from shardnet.client.abis.formats import name_of
from shardnet.client.abis.namesakes import combined

NAMES_SHOWN_MAX = 10
_SOURCE_FOLDERS = ("src", "contracts")
"""Where a project keeps its sources, besides its own folder. A library contract must not silently take its place."""
_FILE_AND_NAME = re.compile(r"(.+?\.json):(.+)")


class NotDeployable(UserError):
    """Raised when a contract cannot be deployed because of its artifact or constructor arguments. No transaction was sent."""

    exit_code = 2


def read_artifact(artifact: str | Path, folder: Path = Path()) -> Contract:
    """Load a compiled contract from the project in `folder`. `artifact` is a contract name, a file path, or `FILE:NAME`.

    If the project has no contract of that name, the name may be that of a library contract, such as "split".
    """
    if isinstance(artifact, str) and artifact.replace("$", "_").isidentifier():
        found = _named(artifact, (), folder)
        if not found:
            return _from_library(artifact, folder)
        # forge's other profiles and compiler versions have a suffix.
        plain = [each for each in found if each.bytecode and each.path and each.path.name == f"{artifact}.json"]
        return _only(plain or found, "give the path of the artifact that you want, or clean the build if either is outdated")
    split = _FILE_AND_NAME.fullmatch(str(artifact))
    path, name = (setting_path(folder, split[1]), split[2]) if split else (setting_path(folder, str(artifact)), None)
    if path.suffix and os.path.isdir(path):
        raise NotDeployable(printable(f"{artifact} is a folder: give a JSON file in it, or the contract's name"))
    if path.suffix.partition(":")[0] in (".sol", ".vy"):
        raise NotDeployable(printable(f"{artifact} is source code: compile it, then give the contract's name or its JSON artifact"))
    if path.parent.name == "kit" and not os.path.exists(path) and (advice := library.replacement_advice(path.stem)):
        raise NotDeployable(printable(f"{path} does not exist: {advice}"))
    contracts = read_file(path)
    found = _distinct([each for each in contracts if name in (None, each.name, each.full_name)])
    if len(found) != 1:
        names = ", ".join(each.full_name for each in (found or contracts)[:NAMES_SHOWN_MAX])
        raise NotDeployable(printable(f"{path} has contracts such as {names}: select one by writing {path}:NAME"))
    return found[0]


def has_contract(name: str, folder: Path) -> bool:
    """Return whether the project in `folder` has a build or a source file of the contract `name`."""
    return _has_source(name, folder) or bool(_named(name, (), folder))


def _has_source(name: str, folder: Path) -> bool:
    patterns = [f"{name}.*", *(f"{place}/**/{name}.*" for place in _SOURCE_FOLDERS)]
    return any(path.suffix in (".sol", ".vy", ".json") for pattern in patterns for path in folder.glob(pattern))


def _from_library(name: str, folder: Path) -> Contract:
    """Return the library contract `name`, which the project's build folders lack. Raise NotDeployable if the user may mean another."""
    problem = f"{folder.absolute()} has no contract {name} in its build folders, such as out/ or artifacts/"
    remedy = "compile the project, or give the path of the artifact"
    if _has_source(name, folder):
        raise NotDeployable(printable(f"{problem}: {remedy}"))
    if file := library.library_file(name):
        return read_bundled(library.FOLDER / f"{file}.json")
    advice = library.replacement_advice(name) or f"{remedy}, or choose from the contract library ({', '.join(library.FILES)})"
    raise NotDeployable(printable(f"{problem}: {advice}"))


def read_library(user: Contract, placeholder: str) -> Contract:
    """Return the library for a link `placeholder` in the bytecode of the contract `user`. Search that contract's build output."""
    # Before 0.5, solc wrote the library's name into the placeholder.
    full_name = user.libraries.get(placeholder, placeholder.strip("_"))
    source, _, name = full_name.rpartition(":")
    found: list[Contract] = []
    if user.path is not None:
        path = user.path.absolute()
        root = next((parent for parent in path.parents if parent.name in DEFAULT_FOLDERS), path.parent)
        for place in (path, root):
            found = found or [each for each in _named(name, [place], root, source) if each.bytecode]
        # forge adds the compiler's version to the file names, if a source is compiled with several.
        found = [each for each in found if each.path and each.path.suffixes == path.suffixes] or found
    if not found:
        remedy = "compile the whole project to JSON, or compile with the library's address (forge, solc: --libraries)"
        raise NotDeployable(printable(f"{user.name} needs the library {full_name}, which is not in its build output: {remedy}"))
    return _only(found, "remove the stale one, or compile with the library's address")


def _named(name: str, roots: Sequence[Path], folder: Path, source: str = "") -> list[Contract]:
    """Find contracts by name, and by source file if `source` is given. Search the files named after the contract first."""
    passes: list[Callable[[Path], bool]] = [lambda file: name_of(file) == name, lambda file: name_of(file) != name]
    found: list[Contract] = []
    for is_wanted in passes:
        for file in filter(is_wanted, candidate_files(roots, folder)):
            try:
                contracts = read_file(file)
            except BadAbiFile:
                if file.name == f"{name}.json":
                    raise
                continue
            is_own_file = len(contracts) == 1 and name_of(file) == name
            found += [each for each in contracts if (is_own_file or each.name == name) and (not source or each.source in ("", source))]
        if any(each.bytecode for each in found):
            break
    return found


def _distinct(contracts: Sequence[Contract]) -> list[Contract]:
    """Remove duplicate contracts. If any contract has bytecode, also remove those that have none, such as interfaces."""
    with_code = [each for each in contracts if each.bytecode]
    groups: dict[tuple[str, str], list[Contract]] = {}
    for each in with_code or contracts:
        groups.setdefault((each.name, each.bytecode), []).insert(0, each)
    return [combined(group) if with_code else group[0] for group in groups.values()]


def _only(contracts: Sequence[Contract], remedy: str) -> Contract:
    first, *others = _distinct(contracts)
    if others:
        one, other = (f"{each.path}:{each.full_name}" if first.path == others[0].path else each.path for each in (first, others[0]))
        raise NotDeployable(printable(f"{one} and {other} are both named {first.name}: {remedy}"))
    return first
