"""Compile the Vyper sources of the system contracts, of the contracts that users can deploy, and of the examples and benchmarks.

`python -m shard.contracts.build` writes the JSON artefacts, and records their hashes and those of their inputs in hashes.txt. `--check`
only compares these hashes. The compiler is taken from SHARDNET_VYPER, then from .venv-vyper (created by `make setup-checks`), then from
the PATH.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

from shard.contracts.hashes import changed_since, list_hashes
from shard.contracts.solidity_abi import complete_abi

HERE = Path(__file__).parent
ROOT = HERE.parents[1]
HASHES = HERE / "hashes.txt"
CONTRACTS = ("outbox", "outbox_v1", "inbox", "inbox_v2", "staking", "mover")
READY_MADE = ("token", "nft", "token_v1", "nft_v1")
"""Names of the standard tokens. They import the modules peer.vy and token_support.vy. After a change, also run
`python -m tools.build_tokens`.
"""
LIBRARY = HERE / "kit"
_VAULT_MODULES = ("cash", "interest", "loan_buckets", "loans", "owner_fee")
LIBRARY_MODULES = (*_VAULT_MODULES, "aliases", "library_purse", "purse", "rounding", "shares", "trie")
"""Names of the sources in shard/contracts/kit that contracts import, without their version suffix. They cannot be deployed."""
LIBRARY_CONTRACTS = tuple(sorted(file.stem for file in LIBRARY.glob("*.vy") if file.stem.partition("_v")[0] not in LIBRARY_MODULES))
"""Names of the deployable contracts in shard/contracts/kit."""
_BRIDGE = ("beacon_light", "bridged", "gateway", "gateway_v1", "holders", "lockbox", "lockbox_v2")
_AUTHENTICATED = (*_BRIDGE, "payments", "rollup", "rollup_v2", "zk_rollup", "zk_rollup_v2")
FROZEN = (*CONTRACTS, *READY_MADE, "kit/nft", *(f"kit/{name}" for name in _AUTHENTICATED))
"""Names of the artefacts whose code must never change. Every other contract is corrected in place.

The code of a system contract is part of the genesis state. The commands find and authenticate deployed tokens, bridges, payment channels
and rollups by their creation code. That code includes a hash of the source and of the modules that it imports, so not even a comment may
change. To correct such a contract, add a new file, and let the commands accept both.
"""
EXAMPLES = ROOT / "docs" / "examples"
EXAMPLE_CONTRACTS = (("swap", "pool"), ("swap", "token"), ("callback", "orders"), ("moving", "shop"))
"""Folder and name of each example contract under docs/examples."""
TRADERS = ROOT / "benchmarks" / "load"
TRADER_CONTRACTS = ("kit_trader", "uniswap_trader")
"""Names of the helper contracts that perform token swaps in the `shardnet bench load` benchmark."""
_MODULE = re.compile(r"^import (\w+)", re.MULTILINE)


def find_compiler() -> str | None:
    """Return the path of the Vyper compiler, or None if it is not installed."""
    local = ROOT / ".venv-vyper" / "bin" / "vyper"
    return os.environ.get("SHARDNET_VYPER") or (str(local) if local.exists() else shutil.which("vyper"))


def compile_contract(compiler: str, name: str) -> str:
    """Compile a system contract and return its JSON artefact: runtime code, ABI and storage slots."""
    code, abi, layout = _vyper(compiler, HERE, name, "bytecode_runtime", "abi", "layout")
    return _artefact(compiler, HERE, name, abi, {"runtime_code": code, "slots": _flat(json.loads(layout)["storage_layout"])})


def _flat(layout: dict[str, Any]) -> dict[str, int]:
    """Convert Vyper's storage layout to a flat map from each variable to its first slot. Variables of imported modules are included."""
    slots: dict[str, int] = {}
    for name, place in layout.items():
        slots |= {name: place["slot"]} if "slot" in place else _flat(place)
    return slots


def compile_for_users(compiler: str, place: Path, name: str) -> str:
    """Compile a contract that users deploy and return its JSON artefact: creation code and ABI."""
    code, abi = _vyper(compiler, place, name, "bytecode", "abi")
    return _artefact(compiler, place, name, abi, {"bytecode": code})


def _search_path(folder: Path) -> tuple[Path, ...]:
    """Return the folders in which Vyper looks for imports. Contracts in shard/contracts/kit may also import from its parent folder."""
    return (HERE, folder) if folder == LIBRARY else (folder,)


def _vyper(compiler: str, folder: Path, name: str, *forms: str) -> list[str]:
    """Run the Vyper compiler on a contract and return one line per requested output format."""
    search = [option for place in _search_path(folder) for option in ("-p", str(place))]
    run = subprocess.run(
        [compiler, *search, "-f", ",".join(forms), f"{name}.vy"], cwd=folder, capture_output=True, text=True, check=True, encoding="utf-8"
    )
    return run.stdout.splitlines()


def _artefact(compiler: str, folder: Path, name: str, abi: str, code: dict[str, object]) -> str:
    source = (folder / f"{name}.vy").read_text(encoding="utf-8")
    modules = [place / f"{module}.vy" for module in _MODULE.findall(source) for place in _search_path(folder)]
    source += "".join(module.read_text(encoding="utf-8") for module in modules if module.exists())
    head = {"contract": name, "compiler": "vyper " + vyper_version(compiler)}
    artefact = head | code | {"abi": complete_abi(json.loads(abi), source)}
    return json.dumps(artefact, indent=2) + "\n"


def vyper_version(compiler: str) -> str:
    """Return the compiler's version without the commit hash."""
    return (
        subprocess.run([compiler, "--version"], capture_output=True, text=True, check=True, encoding="utf-8").stdout.split("+")[0].strip()
    )


def compile_all(compiler: str) -> dict[Path, str]:
    """Compile every contract, and return the text of each artefact."""
    for_users = [(HERE, name) for name in READY_MADE] + [(LIBRARY, name) for name in LIBRARY_CONTRACTS]
    for_users += [(EXAMPLES / folder, name) for folder, name in EXAMPLE_CONTRACTS] + [(TRADERS, name) for name in TRADER_CONTRACTS]
    artefacts = {HERE / f"{name}.json": compile_contract(compiler, name) for name in CONTRACTS}
    return artefacts | {folder / f"{name}.json": compile_for_users(compiler, folder, name) for folder, name in for_users}


def current_hashes(compiler: str) -> str:
    """Return the hashes of the artefacts, of all files that Vyper could import, and of the modules that set its options and output."""
    folders = (HERE, LIBRARY, TRADERS, *(EXAMPLES / folder for folder, _ in EXAMPLE_CONTRACTS))
    files = [file for folder in folders for pattern in ("**/*.vy", "**/*.vyi", "*.json") for file in folder.glob(pattern)]
    return list_hashes(f"vyper {vyper_version(compiler)}", ROOT, [*files, HERE / "build.py", HERE / "solidity_abi.py"])


def changed_frozen(artefacts: dict[Path, str]) -> list[str]:
    """Return the names in `FROZEN` whose code in `artefacts`, the result of `compile_all`, differs from the code in their files."""

    def code(text: str) -> str:
        compiled = json.loads(text)
        return str(compiled.get("bytecode") or compiled["runtime_code"])

    paths = {name: HERE / f"{name}.json" for name in FROZEN}
    return [
        name
        for name, path in paths.items()
        if path in artefacts and path.exists() and code(artefacts[path]) != code(path.read_text(encoding="utf-8"))
    ]


def main(arguments: list[str] | None = None) -> int:
    """Write or check the artefacts and return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m shard.contracts.build", description=__doc__)
    parser.add_argument("--check", action="store_true", help="compare the hashes of sources and artefacts with those of the last build")
    check = parser.parse_args(arguments).check
    compiler = find_compiler()
    if compiler is None:
        print("No Vyper compiler: run `make setup-checks`, or set SHARDNET_VYPER to its path.", file=sys.stderr)
        return 2
    if not check:
        artefacts = compile_all(compiler)
        if frozen := changed_frozen(artefacts):
            print(f"{', '.join(frozen)}: networks depend on this code. Undo the change, and make it in a new file.", file=sys.stderr)
            return 1
        for path, text in artefacts.items():
            path.write_text(text, encoding="utf-8")
        HASHES.write_text(current_hashes(compiler), encoding="utf-8")
    elif changed := changed_since(HASHES, current_hashes(compiler)):
        print(f"{', '.join(changed)}: changed since the last build. Run `python -m shard.contracts.build`.", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
