"""Every shipped ABI with all of its names. Libraries take arguments, struct fields, results and event fields by name."""

import json
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from tests.released.history import ROOT

_PRINT_EXPORTS = """
const describe = async (name) => Object.fromEntries(
  Object.entries(await import(name)).map(([key, value]) => [key, typeof value === "function" ? "function" : value]));
console.log(JSON.stringify({ ".": await describe("shardnet-kit"), "./actions": await describe("shardnet-kit/actions") }));
"""


def artifacts(tree: Path) -> dict[str, Any]:
    """Return the ABI of each compiled contract, by file."""
    paths = (*tree.glob("shard/contracts/**/*.json"), *tree.glob("shardnet/kit/compiled/*.json"))
    return {path.relative_to(tree).as_posix(): _contract(json.loads(path.read_text())) for path in paths}


def _contract(artifact: dict[str, Any]) -> dict[str, Any]:
    """Return a contract's ABI, with those of a strict adapter's further contracts."""
    further = {each["contractName"]: _contract(each) for kind in ("modules", "satellites") for each in artifact.get(kind, ())}
    return further | {"abi": signatures(artifact["abi"])}


def javascript(tree: Path) -> dict[str, Any]:
    """Return the ABIs, constants and names of functions that each entry point of the kit exports."""
    with tempfile.TemporaryDirectory() as folder:
        kit = shutil.copytree(tree / "shardnet/kit", Path(folder, "kit"), ignore=shutil.ignore_patterns("node_modules"))
        (kit / "node_modules").symlink_to(ROOT / "node_modules")
        output = subprocess.run(["node", "--input-type=module", "-e", _PRINT_EXPORTS], cwd=kit, stdout=subprocess.PIPE, check=True).stdout
    return {
        entry: {name: signatures(value) if name.endswith("Abi") else value for name, value in exported.items()}
        for entry, exported in json.loads(output).items()
    }


def signatures(abi: list[dict[str, Any]]) -> list[str]:
    """Return each entry as a line that resembles Solidity."""
    return sorted(map(_signature, abi))


def _signature(entry: dict[str, Any]) -> str:
    head = f"{entry.get('name', '')}({_parameters(entry.get('inputs', []))})"
    results = f"returns ({_parameters(entry['outputs'])})" if entry.get("outputs") else ""
    return _words(entry["type"], head, entry.get("anonymous") and "anonymous", entry.get("stateMutability"), results)


def _parameters(parameters: list[dict[str, Any]]) -> str:
    return ", ".join(_words(_type(each), each.get("indexed") and "indexed", each.get("name")) for each in parameters)


def _type(parameter: dict[str, Any]) -> str:
    return parameter["type"].replace("tuple", f"({_parameters(parameter.get('components', []))})")


def _words(*words: str | bool | None) -> str:
    return " ".join(filter(None, words))
