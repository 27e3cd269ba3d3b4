"""The compiled adapters of the kit (docs/guide/standards.md). Every tool knows them without a project."""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path

from shardnet.client.abis.contracts import Contract

ADAPTER_NAMES = {"layerzero": "LayerZeroEndpoint", "hyperlane": "HyperlaneMailbox", "erc7786": "Erc7786Gateway"}
"""The name of each standard's contract."""
DIRECTORY_NAME = "AdapterDirectory"
_FOLDER = Path(__file__).parents[2] / "kit" / "compiled"


@cache
def kit_contract(name: str) -> Contract:
    """Return an adapter, or the directory of adapters, by its contract's name."""
    artifact = json.loads((_FOLDER / f"{name}.json").read_text())
    return Contract(name, tuple(artifact["abi"]), artifact["bytecode"][2:], artifact["deployedBytecode"][2:])


def kit_contracts() -> list[Contract]:
    """Return all adapters and their directory."""
    return [kit_contract(name) for name in (*ADAPTER_NAMES.values(), DIRECTORY_NAME)]
