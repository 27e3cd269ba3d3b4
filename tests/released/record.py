"""Records what programs can rely on in a release, from its source tree.

    git worktree add ../release COMMIT
    .venv/bin/python -m tests.released.record ../release

Without a folder it records the tree that it is part of. It writes `record/COMMIT` and `data/COMMIT-fork.tar.xz`, which the tests
beside it read. The release must be 0.3.0 or later.
"""

from __future__ import annotations

import json
import logging
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import tests
from tests.released.kept import CHANGES, DATA, RECORDS

CHANGES_HEADER = "# Intended changes since this release, one line each: the place as the failed test names it, a colon, the reason.\n"


def use_tree(folder: Path) -> None:
    """Make this process and its children import the product from `folder`, but this package from its current location."""
    os.chdir(folder)
    os.environ |= {"PYTHONPATH": str(folder), "ETH_HASH_BACKEND": "pysha3"}
    # an editable install would find in its own tree the modules that the release does not have
    sys.meta_path[:] = [finder for finder in sys.meta_path if "editable" not in getattr(finder, "__module__", "")]
    sys.path.insert(0, str(folder))
    tests.__path__.insert(0, str(folder / "tests"))


def require_all_from(folder: Path) -> None:
    """Assert that no product module was imported from another tree."""
    product = {path.parent.name for path in folder.glob("*/__init__.py")} - {"tests"}
    places = {name: module.__file__ for name, module in sys.modules.items() if name.partition(".")[0] in product}
    foreign = [name for name, place in places.items() if place is None or not Path(place).is_relative_to(folder)]
    assert not foreign, f"these modules are not of {folder}: {foreign}"


def write(folder: Path, kind: str, value: Any) -> None:
    """Write one file of the record, sorted, with one line per item that can change independently."""
    text = _text(value, 0)
    assert json.loads(text) == json.loads(json.dumps(value))
    folder.joinpath(f"{kind}.json").write_text(text + "\n")


def _text(value: Any, depth: int) -> str:
    """Return JSON in which small objects and arrays stay on one line."""
    flat = json.dumps(value, sort_keys=True)
    if not isinstance(value, dict | list) or len(flat) + depth <= 130 or not value:
        return flat
    pad = " " * (depth + 1)
    if isinstance(value, list):
        return "[\n" + ",\n".join(pad + _text(one, depth + 1) for one in value) + "\n" + " " * depth + "]"
    members = (f"{pad}{json.dumps(name)}: {_text(value[name], depth + 1)}" for name in sorted(value))
    return "{\n" + ",\n".join(members) + "\n" + " " * depth + "}"


def main() -> None:
    """Record every kind."""
    tree = Path(sys.argv[1] if len(sys.argv) > 1 else Path(__file__).parents[2]).resolve()
    use_tree(tree)
    from tests.released import dev, fork, network, slashing, zk
    from tests.released.kinds import KINDS

    logging.disable()
    commit = subprocess.run(["git", "rev-parse", "--short=7", "HEAD"], check=True, capture_output=True, text=True).stdout.strip()
    folder = RECORDS / commit
    folder.mkdir(exist_ok=True)
    if not (folder / CHANGES).exists():
        (folder / CHANGES).write_text(CHANGES_HEADER)
    for kind, describe in KINDS.items():
        write(folder, kind, describe())
    with tempfile.TemporaryDirectory() as empty:
        found = network.describe(Path(empty))
        wrong = [f"{kind} > {name}" for kind in ("answers", "errors") for name, told in found[kind].items() if not told]
        assert not wrong, f"refused where an answer was to be recorded, or the other way round: {wrong}"
        for kind, value in found.items():
            write(folder, kind, value)
        write(folder, "slashing", slashing.record(Path(empty)))
        write(folder, "dev", dev.describe())
        write(folder, "zk", zk.describe(Path(empty)))
        fork.record(Path(empty) / "fork", DATA / f"{commit}-fork.tar.xz")
    require_all_from(tree)


if __name__ == "__main__":
    main()
