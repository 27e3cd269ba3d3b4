"""The names of the contract library (docs/apps/contracts.md).

The library has one version of each contract, which is corrected in place. Some file names end in a version number, because the manual shows
them. Users need only the plain name.
"""

from __future__ import annotations

import re
from pathlib import Path

from shard.contracts.artefacts import artefact

FOLDER = Path(__file__).parent / "kit"
FILES = {
    "dao": "dao_v3",
    "deal": "deal_v2",
    "farm": "farm",
    "fund": "fund_v3",
    "lock": "lock",
    "market": "market_v3",
    "meter": "meter_v2",
    "nft": "nft",
    "pool": "pool_v2",
    "split": "split_v3",
    "subscription": "subscription",
    "vault": "vault_v2",
}
"""The name of each contract's files in `FOLDER`, without the extension, by the contract's plain name."""
TAKING_INCOME = ("dao", "lock", "split", "vault")
"""The contracts that pass on any ERC-20 that is transferred to them. The others keep it forever."""
UNPROTECTED = ("lockbox", "rollup", "zk_rollup")
"""The first versions that let a stranger take the coins of an alias. They remain only so that commands can resume deployed ones."""
_COMMANDS = {"gateway": "bridge up", "lockbox": "bridge up", "rollup": "rollup start", "zk_rollup": "zk start"}
_VERSION = re.compile(r"_v\d+$")


def library_file(name: str) -> str | None:
    """Return the file name of the library contract with this plain name or file name, such as "split_v3" for "split", or None."""
    return name if name in FILES.values() else FILES.get(name)


def library_name(code: bytes) -> str | None:
    """Return the plain name of the library contract whose selectors are all in this deployed code, or None.

    The code itself cannot be compared, because it changes with every correction.
    """
    for name, file in FILES.items():
        # The compiler drops a selector's leading zeros.
        if all(selector.lstrip(b"\0") in code for selector, _ in artefact(f"kit/{file}").methods.values()):
            return name
    return None


def replacement_advice(name: str) -> str | None:
    """Return what to use in place of any version of a bundled contract, such as "split_v2" or "rollup". Return None for other names."""
    plain = _VERSION.sub("", name)
    if plain in _COMMANDS:
        return f"let `shardnet {_COMMANDS[plain]}` deploy that contract"
    if plain in FILES:
        return f"write {plain} for the library's current contract, as earlier ones can lose funds (see docs/apps/contracts.md)"
    return None


def unprotected_problem(creation_code: bytes) -> str | None:
    """Return why this creation code must not be deployed, and what to do instead. Return None unless it is one of `UNPROTECTED`."""
    for name in UNPROTECTED:
        if artefact(f"kit/{name}").bytecode == creation_code:
            return f"the code of {name}.vy lets a stranger take coins: run `shardnet {_COMMANDS[name]}`, which deploys the corrected code"
    return None
