"""Simulates a script with `forge script`, and reads its transactions. Forge's records go to a temporary folder."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.client.abis.values import shortened
from shardnet.client.scripts.secrets import values_of_call, without_secrets

OUTPUT_LINES_MAX = 40
LINE_CHARACTERS_MAX = 300
"""An error shows this much of the end of forge's output."""
_COMPILER_CACHE = "solidity-files-cache.json"
_REMEDIES = {
    "[OutOfFunds]": "first give its sender the coins that it spends",
    "contract source info format": "give the path of an existing file, from the project's folder",
}
"""Remedies for the texts in forge's output that do not explain themselves."""


class ScriptFailed(UserError):
    """Raised when a forge script cannot run, reverts or times out, or when one of its transactions fails."""

    has_lines = True


@dataclass(frozen=True, slots=True)
class ForgeScript:
    """A script, and the settings of one run."""

    target: str
    """A path, a contract's name, or `PATH:NAME`."""
    folder: Path
    chain_id: int
    timeout_seconds: float
    call: Sequence[str] = field(repr=False)
    """A function's signature followed by its arguments in forge's notation, or only call data in hex."""
    variables: Mapping[str, str] = field(repr=False)
    loss_option: str | None = None
    """Set this to reject a constructor that leaves something with the deployer contract. The error offers it as the override."""


@dataclass(frozen=True, slots=True)
class DryRun:
    """The result of forge's simulation."""

    transactions: list[dict[str, Any]]
    """The entries of forge's broadcast record."""
    output: str
    build_folder: Path


def simulate(script: ForgeScript, url: str, sender: str, deadline: float) -> DryRun:
    """Run a script against the state at `url` without sending anything, and return its transactions. Raise ScriptFailed if it fails."""
    build_folder, cache_folder = _project_folders(script, deadline)
    with tempfile.TemporaryDirectory(prefix="shardnet-script-") as temporary:
        records = Path(temporary, "broadcast")
        cache = Path(temporary, "cache")
        # Forge writes half of each record into its cache folder. The link shares only the compiler's cache with the project.
        cache.mkdir()
        cache_folder.mkdir(parents=True, exist_ok=True)
        (cache / _COMPILER_CACHE).symlink_to(cache_folder / _COMPILER_CACHE)
        options = ["--rpc-url", url, "--chain", str(script.chain_id), "--sender", sender, "--cache-path", str(cache)]
        # Forge would otherwise cache the shard's state as that of the real chain, and look up its contracts in block explorers.
        options += ["--no-storage-caching", "--offline", "--non-interactive"]
        function, *arguments = script.call
        words = ["script", *options, "--sig", function, "--", script.target, *arguments]
        output = _forge(script, words, deadline, FOUNDRY_BROADCAST=str(records))
        transactions = _recorded(records)
        # After a crash, npm's wrapper of forge reports no error.
        if not transactions and "Script ran successfully" not in output:
            raise _failure(script, output)
        if len(_recorded(cache)) != len(transactions) or any(each["rpc"].rstrip("/") != url for each in _recorded(cache)):
            remedy = "run it once for each shard, and let it fork only that shard's URL"
            raise ScriptFailed(printable(f"{script.target} has transactions for another RPC URL, so nothing was sent: {remedy}"))
    return DryRun(transactions, output, build_folder)


def _project_folders(script: ForgeScript, deadline: float) -> tuple[Path, Path]:
    """Return the folders of the project's artifacts and of its cache."""
    output = _forge(script, ["config", "--json"], deadline)
    try:
        config = json.loads(output)
    except ValueError:
        raise _failure(script, output) from None
    root = next((each for each in (script.folder, *script.folder.parents) if (each / "foundry.toml").exists()), script.folder)
    return root / config["out"], root / config["cache_path"]


def _recorded(folder: Path) -> list[dict[str, Any]]:
    """Return the transactions of the only run that is recorded under `folder`. A run on several chains has a list for each."""
    paths = [*folder.rglob("*-latest.json"), *folder.rglob("*-latest/*.json")]
    records = [json.loads(path.read_bytes()) for path in paths]
    return [each for record in records for chain in record.get("deployments", [record]) for each in chain["transactions"]]


def _forge(script: ForgeScript, words: Sequence[str], deadline: float, **variables: str) -> str:
    """Run forge in the project's folder, and return its standard output."""
    environment = {**os.environ, **script.variables, **variables, "NO_COLOR": "1"}
    with subprocess.Popen(
        [_find_forge(script.folder, environment.get("PATH", os.defpath)), *words],
        cwd=script.folder,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        encoding="utf-8",
        errors="replace",
        start_new_session=True,
    ) as process:
        try:
            output, errors = process.communicate(timeout=deadline - time.monotonic())
        except subprocess.TimeoutExpired:
            problem = f"forge did not finish {script.target} in {script.timeout_seconds:g} s, so nothing was sent"
            raise ScriptFailed(printable(f"{problem}: run `forge build` first, or raise the timeout")) from None
        finally:
            if process.returncode is None:
                with suppress(ProcessLookupError):  # The group includes the compiler, and the child of npm's wrapper.
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()
    # npm's wrapper of forge always exits with 0.
    if process.returncode or not output or any(line.startswith("Error:") for line in errors.splitlines()):
        raise _failure(script, output + errors)
    return output


def _find_forge(folder: Path, search_path: str) -> str:
    """Return the path of forge. As with `npx`, the project's npm packages come before the PATH."""
    packages = [str(each / "node_modules" / ".bin") for each in (folder, *folder.parents)]
    found = shutil.which("forge", path=os.pathsep.join([*packages, search_path]))
    if found is None:
        raise ScriptFailed("forge is neither in node_modules nor on the PATH: run `npm install`, or install Foundry")
    return os.path.abspath(found)


def _failure(script: ForgeScript, output: str) -> ScriptFailed:
    output = without_secrets(output, [*os.environ.values(), *script.variables.values(), *values_of_call(script.call)], script.folder)
    remedy = next((advice for text, advice in _REMEDIES.items() if text in output), "correct what forge reports")
    summary = f"{script.target} failed in forge under chain id {script.chain_id}, so nothing was sent: {remedy}"
    lines = [shortened(line, LINE_CHARACTERS_MAX) for line in output.strip().splitlines()[-OUTPUT_LINES_MAX:]]
    return ScriptFailed("\n".join(map(printable, [summary, *lines])))
