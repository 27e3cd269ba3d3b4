"""Write the storage layouts of the adapters, from which the search over states locates their history.

Run `python -m tools.adapters.layouts` after a change to an adapter. It needs the solc of `make clients`, but generates no code.
"""

from __future__ import annotations

import json
import subprocess
from typing import Any

from shardnet.client.abis.adapters import adapter_builds
from shardnet.dev.exploring.merging.adapters import LAYOUTS
from tools.adapters.compiler import KIT, ROOT, read_sources

_STRUCTS = {"struct JobStore.Record": "Record", "struct JobStore.Content": "Content"}


def generate() -> str:
    """Return the JSON text with the variables of each adapter, and the members of the structs that hold a job."""
    names = [*(build.contract.name for build in adapter_builds()), "HyperlaneTreeHook"]
    paths = {name: next(KIT.glob(f"contracts/adapters/**/{name}.sol")).relative_to(KIT).as_posix() for name in names}
    request = {
        "language": "Solidity",
        "sources": {path: {"content": text} for path, text in read_sources(list(paths.values()), {}).items()},
        "settings": {"evmVersion": "cancun", "outputSelection": {path: {name: ["storageLayout"]} for name, path in paths.items()}},
    }
    command = ["node", str(KIT / "solc.cjs"), "--standard-json"]
    output = json.loads(subprocess.run(command, input=json.dumps(request), cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout)
    layouts = {}
    for name, path in paths.items():
        layout = output["contracts"][path][name]["storageLayout"]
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
