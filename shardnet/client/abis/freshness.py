"""Detects an artifact whose sources have changed since it was compiled. shardnet/kit/src/freshness.js does the same for viem.

Most builds record the hash or the text of a contract's source and of all that it imports. Modification times are compared only if a
build has neither. A build is provably stale if a recorded hash differs, and compiling the project would replace the artifact. Any other
difference is only a suspicion. An artifact whose source is absent counts as fresh, and so does a copy that is kept on purpose.
"""

from __future__ import annotations

import json
import os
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
from shardnet.client.abis.files import DEFAULT_FOLDERS, read_bounded
from shardnet.client.abis.sources import build_of

BUILDS_CACHED_MAX = 256
CHECKOUT_SECONDS_MAX = 10
"""Time by which a source may be newer than an artifact without hashes. A checkout or a copy writes files in any order."""
_PROJECT_FILES = ("foundry.toml", "package.json", "ape-config.yaml", ".git")
_HARDHAT_PREFIX = re.compile(r"^project/|^npm/(.+?)@([^/]+)/")
"""Hardhat 3 names a source `project/PATH` or `npm/PACKAGE@VERSION/PATH`."""
_BUILD_FOLDERS = (*DEFAULT_FOLDERS, "build")
_FORGE = "forge build"
_HARDHAT = "npx hardhat compile"
Json = dict[str, Any]


class Staleness(NamedTuple):
    """The finding that a build is out of date."""

    sentence: str
    """Says which source has changed, and how to compile again."""
    is_proven: bool


class _Build(NamedTuple):
    """The origin of one compiled contract."""

    source: str
    hashes: dict[str, str | None]
    """The keccak hash of each source by name, or None if the compiler recorded none."""
    command: str
    """The command that compiles it, or an empty string if that is unknown."""


def find_staleness(contract: Contract) -> Staleness | None:
    """Return a finding if a source of `contract` has changed since it was compiled, and otherwise None."""
    if contract.path is None:
        return None
    try:
        path = Path(os.path.abspath(contract.path))
        status = path.stat()
        build = _read_build(path, contract.source, contract.name, status.st_mtime_ns, status.st_size)
        root = None if build is None else _project_of(path, build.source)
        if build is None or root is None:
            return None
        changed = list(_changed_sources(root, path, build))
        if not changed:
            return None
        cache = _forge_cache(root) if build.command == _FORGE else {}
        proven = [name for name in changed if build.hashes[name] and _is_same_package(root, name)]
        is_proven = bool(proven) and _is_own_output(root, path, cache) and not _is_preprocessed(root, build, cache)
        cause = f"{_find(root, (proven or changed)[0])} has changed"
        remedy = _remedy(root, path, build, cache)
    except (UserError, *UNUSABLE, StopIteration):
        return None
    return Staleness(printable(f"the build of {contract.name} is out of date, because {cause}: {remedy}"), is_proven)


def _forge_cache(root: Path) -> Json:
    """Return forge's record of its last build in the project `root`, or an empty dictionary."""
    with suppress(UserError, *UNUSABLE):
        cache: Json = parse_json(read_bounded(root / "cache/solidity-files-cache.json"))
        if cache["paths"]["artifacts"]:  # Hardhat 2 uses the same file name.
            return cache
    return {}


def _is_own_output(root: Path, artifact: Path, cache: Json) -> bool:
    """Return whether `artifact` is in a folder to which the project's build writes. Nobody builds an installed package."""
    folders = [*_BUILD_FOLDERS, cache["paths"]["artifacts"]] if cache else _BUILD_FOLDERS
    return "node_modules" not in root.parts and any(artifact.is_relative_to(root / folder) for folder in folders)


def _is_preprocessed(root: Path, build: _Build, cache: Json) -> bool:
    """Return whether a tool may rewrite the sources for the compiler, so that even a new build has other hashes than the files."""
    if build.command == _HARDHAT:
        return (root / "node_modules/hardhat-preprocessor").exists()
    # forge's dynamic_test_linking rewrites tests and scripts, and does not always compile them again when an import changes.
    return bool(cache.get("preprocessed")) and any(Path(build.source).is_relative_to(cache["paths"][each]) for each in ("tests", "scripts"))


def _is_same_package(root: Path, name: str) -> bool:
    """Return False if the source `name` is from another version of a package than the project's own, as an indirect dependency can be."""
    prefix = _HARDHAT_PREFIX.match(name)
    if prefix is None or prefix[2] in (None, "local"):
        return True
    return bool(_package(root / "node_modules" / prefix[1]).get("version") == prefix[2])


def _package(folder: Path) -> Json:
    """Return the content of the package.json in `folder`, or an empty dictionary."""
    with suppress(UserError, *UNUSABLE):
        return dict(parse_json(read_bounded(folder / "package.json")))
    return {}


def _remedy(root: Path, artifact: Path, build: _Build, cache: Json) -> str:
    """Say how to build. Prefer the project's script: a tool that npm has installed is not on the PATH."""
    if not build.command:
        return "compile it again"
    command = build.command
    with suppress(*UNUSABLE):
        if command.removeprefix("npx ") in _package(root)["scripts"]["build"]:
            command = "npm run build"
    # forge leaves the old artifact behind if a contract is renamed or removed.
    written = cache.get("files", {}).get(build.source, {}).get("artifacts")
    if written and f'{artifact.name}"' not in json.dumps(written):
        return f"delete {artifact.relative_to(root)}, which forge no longer writes, and run `{command}`"
    return f"run `{command}`"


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
            return _Build(source, _hashes(document, source), _FORGE)
        document = build_of(path, document)
    if str(document.get("_format")).startswith("hh"):
        return _Build(source, _hardhat_hashes(document, source), _HARDHAT)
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
    texts = {name: build["input"]["sources"][name]["content"].replace("\r\n", "\n") for name in names}
    return {name: "0x" + keccak256(text.encode()).hex() for name, text in texts.items()}


def _changed_sources(root: Path, artifact: Path, build: _Build) -> Iterator[str]:
    """Yield the compiler's name of each source in the project `root` that differs from the build's."""
    for name, wanted in build.hashes.items():
        found = _find(root, name)
        if found is None:
            continue
        if wanted is None:
            if (root / found).stat().st_mtime > artifact.stat().st_mtime + CHECKOUT_SECONDS_MAX:
                yield name
            continue
        content = read_bounded(root / found)
        # forge converts line ends before it compiles, and git may convert them afterwards. Hardhat replaces bytes that are not UTF-8.
        unix = content.decode(errors="replace").replace("\r\n", "\n").encode()
        if all("0x" + keccak256(text).hex() != wanted for text in (content, unix, unix.replace(b"\n", b"\r\n"))):
            yield name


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
