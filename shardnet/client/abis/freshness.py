"""Detects an artifact whose sources have changed since it was compiled. shardnet/kit/src/freshness.js does the same for viem.

Most builds record the hash or the text of a contract's source and of all that it imports. Modification times are compared only if a
build has neither. When in doubt, an artifact counts as fresh: its source may be absent, or it may be an old version kept on purpose.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from pathlib import Path, PurePosixPath
from typing import Any, NamedTuple

from primitives.errors import UserError
from primitives.hashing import keccak256
from primitives.support.json_files import UNUSABLE, parse_json
from primitives.support.texts import printable
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.files import read_bounded
from shardnet.client.abis.sources import build_of

BUILDS_CACHED_MAX = 256
CHECKOUT_SECONDS_MAX = 10
"""Time by which a source may be newer than an artifact without hashes. A checkout or a copy writes files in any order."""
_PROJECT_FILES = ("foundry.toml", "package.json", "ape-config.yaml", ".git")
_HARDHAT_PREFIX = re.compile(r"^project/|^npm/(.+?)@[^/]+/")
"""Hardhat 3 names a source `project/PATH` or `npm/PACKAGE@VERSION/PATH`."""
Json = dict[str, Any]


class _Build(NamedTuple):
    """The origin of one compiled contract."""

    source: str
    hashes: dict[str, str | None]
    """The keccak hash of each source by name, or None if the compiler recorded none."""
    command: str
    """The command that compiles it, or an empty string if that is unknown."""


def stale_warning(contract: Contract) -> str | None:
    """Return a warning if a source of `contract` has changed since it was compiled, and otherwise None."""
    if contract.path is None:
        return None
    try:
        path = contract.path.absolute()
        status = path.stat()
        build = _read_build(path, contract.source, contract.name, status.st_mtime_ns, status.st_size)
        changed = None if build is None else next(_changed_sources(path, build), None)
    except (UserError, *UNUSABLE, StopIteration):
        return None
    if build is None or changed is None:
        return None
    return printable(f"the build of {contract.name} is out of date, because {changed} has changed: {_remedy(path, build)}")


def _remedy(artifact: Path, build: _Build) -> str:
    """Say how to build. Prefer the project's script: a tool that npm has installed is not on the PATH."""
    root = _project_of(artifact, build.source)
    if root is None or not build.command:
        return "compile it again"
    with suppress(UserError, *UNUSABLE):
        if build.command.removeprefix("npx ") in parse_json(read_bounded(root / "package.json"))["scripts"]["build"]:
            return "run `npm run build`"
    return f"run `{build.command}`"


@lru_cache(BUILDS_CACHED_MAX)
def _read_build(path: Path, source: str, name: str, *version: int) -> _Build | None:
    """Return the sources that an artifact names, or None if they are unknown. `version` only invalidates the cache."""
    document = parse_json(read_bounded(path))
    if "sourceId" in document or "contractTypes" in document:
        source = document.get("sourceId") or document["contractTypes"][name]["sourceId"]
        return _Build(source, {source: None}, "ape compile --force")
    if "abi" in document:
        # forge and Hardhat write to a folder with the source's name. Elsewhere, the file is a copy, which no build updates.
        if not source or path.parent.name != PurePosixPath(source).name:
            return None
        if "sourceName" not in document:
            return _Build(source, _hashes(document, source), "forge build")
        document = build_of(path, document)
    if str(document.get("_format")).startswith("hh"):
        return _Build(source, _hardhat_hashes(document, source), "npx hardhat compile")
    if not source:  # Vyper's combined JSON has the source's path as the key.
        source = next(key for key in document if PurePosixPath(key).name == f"{name}.vy")
        return _Build(source, {source: None}, "")
    contracts = document.get("output", document)["contracts"]
    return _Build(source, _hashes(contracts.get(f"{source}:{name}") or contracts[source][name], source), "")


def _hashes(compiled: Json, source: str) -> dict[str, str | None]:
    """Return the hashes in a contract's metadata, that of its own source first."""
    metadata = compiled.get("metadata") or {}
    sources = (parse_json(metadata) if isinstance(metadata, str) else metadata).get("sources", {})
    return {source: None} | {name: each["keccak256"] for name, each in sources.items()}


def _hardhat_hashes(build: Json, source: str) -> dict[str, str | None]:
    """Return the hashes of a source and of all that it imports. Hardhat records the sources' text, but version 3 no metadata."""
    names = [source]
    for name in names:
        imported = (node.get("absolutePath") for node in build["output"]["sources"][name]["ast"]["nodes"])
        names += [each for each in dict.fromkeys(imported) if each and each not in names]
    return {name: "0x" + keccak256(build["input"]["sources"][name]["content"].encode()).hex() for name in names}


def _changed_sources(artifact: Path, build: _Build) -> Iterator[str]:
    """Yield the sources that differ from those of the build, as paths in the project."""
    root = _project_of(artifact, build.source)
    if root is None:
        return
    for name, wanted in build.hashes.items():
        found = _find(root, name)
        if found is None:
            continue
        if wanted is None:
            if (root / found).stat().st_mtime > artifact.stat().st_mtime + CHECKOUT_SECONDS_MAX:
                yield found
            continue
        content = read_bounded(root / found)
        unix = content.replace(b"\r\n", b"\n")
        # forge converts line ends before it compiles, and git may convert them afterwards.
        if all("0x" + keccak256(text).hex() != wanted for text in (content, unix, unix.replace(b"\n", b"\r\n"))):
            yield found


def _project_of(artifact: Path, source: str) -> Path | None:
    """Return the nearest folder above an artifact that has its source. The search never leaves the artifact's project or package."""
    for folder in artifact.parents:
        if _find(folder, source):
            return folder
        if any((folder / name).exists() for name in _PROJECT_FILES):
            break
    return None


def _find(root: Path, name: str) -> str | None:
    """Return the path, relative to `root`, of the file that the compiler calls `name`, or None if it is absent."""
    plain = _HARDHAT_PREFIX.sub(lambda prefix: f"node_modules/{prefix[1]}/" if prefix[1] else "", name)
    return next((each for each in (name, plain, f"node_modules/{name}") if (root / each).is_file()), None)
