"""Records the files that `shardnet dev --fork-url` stores: its cache, and a state file."""

from __future__ import annotations

import json
import os
import tarfile
from pathlib import Path

from tests.shardnet.dev.support import running

ACCOUNT = "0x" + "f0" * 20
"""An account of the forked chain, with a balance, code and storage."""
EDITED_BALANCE = "0x9"
"""The account's balance in the state file."""
READS = {"eth_getBalance": (ACCOUNT, "latest"), "eth_getCode": (ACCOUNT, "latest"), "eth_getStorageAt": (ACCOUNT, "0x1", "latest")}


def cache_environment(folder: Path) -> dict[str, str]:
    """Return an environment in which `dev` caches forks below `folder`."""
    return os.environ | {"XDG_CACHE_HOME": str(folder / "cache")}


def record(folder: Path, target: Path) -> None:
    """Fork one `dev` from another, in the new `folder`. Archive the fork's files and its results for `READS` as `target`."""
    folder.mkdir()
    with running() as origin:
        origin("anvil_setBalance", ACCOUNT, "0x7")
        origin("anvil_setCode", ACCOUNT, "0x602a5f5260205ff3")
        origin("anvil_setStorageAt", ACCOUNT, "0x1", "0x" + "07" * 32)
        origin("evm_mine")
        block = origin.heights()[0]
        options = ("--fork-url", f"{origin.url}@{block}", "--state", str(folder / "fork.state"))
        with running(*options, env=cache_environment(folder)) as fork:
            results = {method: fork(method, *params) for method, params in READS.items()}
            fork("anvil_setBalance", ACCOUNT, EDITED_BALANCE)
            fork.send_across(5)
            fork("dev_settle")
    (folder / "answers.json").write_text(json.dumps({"url": origin.url, "block": block, "results": results}))
    with tarfile.open(target, "w:xz") as archive:
        # The rest of the cache is machine code of the native interpreter.
        for name in ("answers.json", "cache/shardnet/forks", "fork.state"):
            archive.add(folder / name, name, filter=_without_owner)


def _without_owner(member: tarfile.TarInfo) -> tarfile.TarInfo:
    member.uid = 0
    member.gid = 0
    member.uname = ""
    member.gname = ""
    return member
