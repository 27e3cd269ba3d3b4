"""Loads a contract's source map and sources from the builds of forge, Hardhat and solc."""

from __future__ import annotations

from functools import lru_cache
from pathlib import Path
from typing import Any

from primitives.errors import UserError
from primitives.hashing import keccak256
from primitives.support.json_files import UNUSABLE, parse_json
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.files import read_bounded
from shardnet.client.abis.source_maps import Files, SourceMap

MAPS_CACHED_MAX = 32
Json = dict[str, Any]


@lru_cache(MAPS_CACHED_MAX)
def source_map(contract: Contract) -> SourceMap | None:
    """Return a contract's source map. Return None if its artifact has none, or if a source has changed since it was compiled."""
    if (path := contract.path) is None:
        return None
    try:
        document = _read(path := path.absolute())
        if "id" in document and "deployedBytecode" in document:
            return SourceMap(contract, *_of_forge(contract, path, document))
        return SourceMap(contract, *_of_solc(contract, path, build_of(path, document)))
    except (UserError, *UNUSABLE, StopIteration):
        return None


def _read(path: Path) -> Any:
    return parse_json(read_bounded(path))


def _unix_text(content: bytes) -> bytes:
    return content.replace(b"\r\n", b"\n")


def _check_hash(content: bytes, metadata: Json, name: str) -> None:
    if "0x" + keccak256(content).hex() != metadata["sources"][name]["keccak256"]:
        raise ValueError(f"{name} has changed since it was compiled")


def build_of(path: Path, document: Json) -> Json:
    """Load the compiler's JSON for the build that produced an artifact. The result has the key "output", and for Hardhat also "input"."""
    if "buildInfoId" in document:  # Hardhat 3
        stem = _build_folder(path) / "build-info" / document["buildInfoId"]
        return dict(_read(Path(f"{stem}.json")) | _read(Path(f"{stem}.output.json")))
    if "sourceName" in document:  # Hardhat 2
        return dict(_read(path.parent / _read(path.with_suffix(".dbg.json"))["buildInfo"].replace("\\", "/")))
    return document if "output" in document else {"output": document}


def _build_folder(path: Path) -> Path:
    return next(folder for folder in path.parents if (folder / "build-info").is_dir())


def _of_solc(contract: Contract, path: Path, build: Json) -> tuple[str, Files]:
    """Read a contract's source map and source files from solc's JSON output. Raise ValueError if the output is out of date."""
    output = build["output"]
    given = build.get("input", {}).get("sources", {})
    if "sourceList" in output:
        own = output["contracts"][contract.full_name]
        indices = {name: index for index, name in enumerate(output["sourceList"])}
        entries = own["srcmap-runtime"]
        code = own["bin-runtime"]
    else:
        own = output["contracts"][contract.source][contract.name]
        indices = {name: each["id"] for name, each in output["sources"].items()}
        entries = own["evm"]["deployedBytecode"]["sourceMap"]
        code = own["evm"]["deployedBytecode"]["object"]
    if code != contract.deployed:
        raise ValueError("the source map belongs to another build")
    metadata = parse_json(own.get("metadata") or "{}")
    files = {}
    for name in metadata.get("sources", indices):
        shown = name.removeprefix("project/") if "userSourceNameMap" in build else name
        file = next((folder / shown for folder in (*path.parents, Path()) if (folder / shown).is_file()), None)
        if "content" in given.get(name, ()):
            content = given[name]["content"].encode()
            if file is not None and _unix_text(read_bounded(file)) != _unix_text(content):
                raise ValueError(f"{name} has changed since it was compiled")
        elif file is None:
            continue
        else:
            content = read_bounded(file)
            if metadata:
                _check_hash(content, metadata, name)
            elif file.stat().st_mtime > path.stat().st_mtime:
                raise ValueError(f"{name} is newer than its artifact")
        files[indices[name]] = shown, content
    return entries, files


def _of_forge(contract: Contract, path: Path, artifact: Json) -> tuple[str, Files]:
    """Return the source map and source files from a forge artifact. Raise ValueError if a source has changed."""
    build = _build_folder(path)
    files = {}
    for index, name in _file_names(build, artifact["id"], contract.source, artifact["metadata"]["sources"]).items():
        # Forge hashes and compiles sources with Unix line ends.
        files[index] = name, _unix_text(read_bounded(build.parent / name))
        _check_hash(files[index][1], artifact["metadata"], name)
    return artifact["deployedBytecode"]["sourceMap"], files


def _file_names(build: Path, own_index: int, own_name: str, used: dict[str, Any]) -> dict[int, str]:
    """Map a forge source map's file indices to file names, using the build-info files. Omit indices on which those files disagree."""
    builds = (_read(path)["source_id_to_path"] for path in (build / "build-info").glob("*.json"))
    fitting = [names for names in builds if names.get(str(own_index)) == own_name and used.keys() <= set(names.values())]
    agreed = set.intersection(*(set(names.items()) for names in fitting)) if fitting else set()
    return {int(index): name for index, name in agreed if name in used} | {own_index: own_name}
