"""Finds the current version of each contract that users deploy, from the names of the artefacts.

A released contract never changes, so a correction is a new file: `dao`, `dao_v2`, `dao_v3`. Where `NAME_v1` exists, as for the gateway and
the standard tokens, it is the first version, and the plain name is the second.
"""

from __future__ import annotations

import re
from pathlib import Path

from shard.contracts.artefacts import artefact

FOLDER = Path(__file__).parent
_SUFFIX = re.compile(r"_v(\d+)$")


def _artefact_names() -> list[str]:
    """Return the names of the artefacts that have a source, such as "kit/dao_v2"."""
    paths = (*FOLDER.glob("*.json"), *FOLDER.glob("kit/*.json"))
    return [path.relative_to(FOLDER).with_suffix("").as_posix() for path in paths if path.with_suffix(".vy").exists()]


def _current_among(names: list[str], name: str) -> str:
    """Return the highest version of the contract `name` among `names`."""
    plain = _SUFFIX.sub("", name)
    versions = {2 if f"{plain}_v1" in names else 1: plain}
    versions |= {int(suffix[1]): each for each in names if (suffix := _SUFFIX.search(each)) and each == plain + suffix[0]}
    return versions[max(versions)]


def current_version(name: str) -> str:
    """Return the artefact name of a contract's newest version, for example "kit/dao_v3" for "kit/dao"."""
    return _current_among(_artefact_names(), name)


def find_superseded(bytecode: str) -> tuple[str, str] | None:
    """Return the names of the superseded contract that has this creation code, and of its current version. Return None for other code.

    `bytecode` is hex without 0x.
    """
    names = _artefact_names()
    for name in names:
        current = _current_among(names, name)
        # The artefacts of system contracts have no creation code.
        if bytecode and name != current and artefact(name).bytecode.hex() == bytecode.lower():
            return name, current
    return None
