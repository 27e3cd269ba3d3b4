"""Write the storage layouts of the adapters, from which the search over states locates their history.

Run `python -m tools.adapters.layouts` after a change to an adapter. It needs `make npm-clients`, but generates no code.
"""

from __future__ import annotations

import json
from typing import Any

from shardnet.client.abis.adapters import adapter_builds
from shardnet.dev.exploring.merging.adapters import LAYOUTS
from tools.adapters.compiler import KIT, read_sources, run_solc

_STRUCTS = {"struct JobStore.Record": "Record", "struct JobStore.Content": "Content"}


def generate() -> str:
    """Return the JSON text with the variables of each adapter, and the members of the structs that hold a job."""
    names = [*(build.contract.name for build in adapter_builds()), "HyperlaneTreeHook", "LayerZeroProtocol"]
    paths = {name: next(KIT.glob(f"contracts/adapters/**/{name}.sol")).relative_to(KIT).as_posix() for name in names}
    settings = {"evmVersion": "cancun", "outputSelection": {path: {name: ["storageLayout"]} for name, path in paths.items()}}
    contracts = run_solc(read_sources(list(paths.values()), {}), settings)
    layouts = {}
    for name, path in paths.items():
        layout = contracts[path][name]["storageLayout"]
        types = layout["types"]
        layouts[name] = _places(layout["storage"], types)
        layouts |= {_STRUCTS[each["label"]]: _places(each["members"], types) for each in types.values() if each["label"] in _STRUCTS}
    blocks = [
        f'  "{name}": {{\n' + ",\n".join(f'    "{label}": {json.dumps(place)}' for label, place in places.items()) + "\n  }"
        for name, places in sorted(layouts.items())
    ]
    return "{\n" + ",\n".join(blocks) + "\n}\n"


def _places(variables: list[dict[str, Any]], types: dict[str, Any]) -> dict[str, dict[str, int]]:
    return {
        each["label"]: {"slot": int(each["slot"]), "offset": each["offset"], "bytes": int(types[each["type"]]["numberOfBytes"])}
        for each in variables
    }


if __name__ == "__main__":
    LAYOUTS.write_text(generate())
