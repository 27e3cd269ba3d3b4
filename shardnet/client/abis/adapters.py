"""The compiled adapters of the kit (docs/guide/standards.md). Every tool knows them without a project."""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path

from shardnet.client.abis.contracts import Contract

ADAPTER_NAMES = {"layerzero": "LayerZeroEndpoint", "hyperlane": "HyperlaneMailbox", "erc7786": "Erc7786Gateway"}
"""The name of each standard's contract."""
DIRECTORY_NAME = "AdapterDirectory"
JOB_QUEUED = "0x67010081ac9c667ccf8f851d91844862c3c92828dc9684ae201cc11f931bb5d7"
JOB_DONE = "0x8aa814f0827536d3b3fc84fc8dffb7b2c2af709dc206ebb979288f49686b8c08"
JOB_FAILED = "0x6d46b90bc0dba5b2f193ec5cb101217653dd332b4e75bd69b274afe3d5034aca"
"""The topics of the events of jobs, for code that must not load an ABI."""
_FOLDER = Path(__file__).parents[2] / "kit" / "compiled"


@cache
def kit_contract(name: str) -> Contract:
    """Return an adapter, or the directory of adapters, by its contract's name."""
    artifact = json.loads((_FOLDER / f"{name}.json").read_text())
    return Contract(name, tuple(artifact["abi"]), artifact["bytecode"][2:], artifact["deployedBytecode"][2:])


def kit_contracts() -> list[Contract]:
    """Return all adapters and their directory."""
    return [kit_contract(name) for name in (*ADAPTER_NAMES.values(), DIRECTORY_NAME)]


def is_own_build(contract: Contract) -> bool:
    """Return whether a project's contract is compiled from the source of an adapter: it has that name, file name and functions."""
    if contract.name not in ADAPTER_NAMES.values() or not contract.runtime_code:
        return False
    is_from_kit = not contract.source or f"/{contract.source}".endswith(f"/adapters/{contract.name}.sol")
    return is_from_kit and _function_names(contract) == _function_names(kit_contract(contract.name))


def _function_names(contract: Contract) -> set[str]:
    return {entry["name"] for entry in contract.abi if entry["type"] == "function"}
