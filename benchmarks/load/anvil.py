"""Runs anvil, the Ethereum development node that load runs are compared with."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from benchmarks.cluster import find_ports
from benchmarks.load.target import Target
from node.executors.process_table import family_of
from primitives.dev_accounts import FAUCET_COINS, TEST_ACCOUNTS, TEST_MNEMONIC
from primitives.errors import UserError
from shardnet.client.rpc import Client, Unreachable

PACKAGE = "@foundry-rs/anvil"
START_TIMEOUT_SECONDS = 60.0
STOP_TIMEOUT_SECONDS = 10.0
POLL_SECONDS = 0.1


def find_anvil(folder: Path) -> str:
    """Return the path of anvil, from PATH or from node_modules in or above `folder`. Raise `UserError` if it is missing."""
    for path in (None, *(place / "node_modules" / ".bin" for place in (folder, *folder.parents))):
        found = shutil.which("anvil", path=path)
        if found is not None:
            return found
    raise UserError(f"anvil is not installed: run npm install --no-save {PACKAGE} in this folder, or put it on the PATH")


@contextmanager
def running_anvil(program: str, chain_id: int, block_seconds: float, gas_limit: int, folder: Path) -> Iterator[Target]:
    """Run a fresh anvil with the accounts of shardnet for the duration of the `with` block."""
    options = {
        "--chain-id": chain_id,
        "--block-time": f"{block_seconds:g}",
        "--gas-limit": gas_limit,
        "--mnemonic": TEST_MNEMONIC,
        "--accounts": len(TEST_ACCOUNTS) + 1,
        "--balance": FAUCET_COINS,
    }
    with _running(program, [str(word) for option in options.items() for word in option], folder) as (url, process_id):
        yield Target("anvil", ((url,),), chain_id, is_shardnet=False, process_ids=partial(_with_descendants, process_id))


def _with_descendants(process_id: int) -> list[int]:
    return [process.pid for process in family_of(process_id)]


@contextmanager
def running_with(program: str, options: Sequence[str], folder: Path) -> Iterator[str]:
    """Run anvil on a free port, without logging, and yield its URL. Raise `UserError` if it does not start."""
    with _running(program, options, folder) as (url, _):
        yield url


@contextmanager
def _running(program: str, options: Sequence[str], folder: Path) -> Iterator[tuple[str, int]]:
    """Run anvil, and yield its URL and process id."""
    port = find_ports(1)
    command = [program, "--quiet", "--port", str(port), "--cache-path", str(folder), *options]
    url = f"http://127.0.0.1:{port}"
    # anvil would otherwise reach a local chain that it forks through the machine's proxy.
    environment = os.environ | {"NO_PROXY": "127.0.0.1", "no_proxy": "127.0.0.1"}
    with (folder / "anvil.log").open("wb") as log:
        # npm's wrapper starts the real program, so put both in a process group that can be stopped together.
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment, start_new_session=True)
    try:
        _wait_ready(process, url, folder / "anvil.log")
        yield url, process.pid
    finally:
        _stop(process)


def _wait_ready(process: subprocess.Popen[bytes], url: str, log: Path) -> None:
    deadline = time.monotonic() + START_TIMEOUT_SECONDS
    while True:
        client = Client(url)
        try:
            client.call("eth_chainId")
            return
        except Unreachable as error:
            if process.poll() is not None or time.monotonic() > deadline:
                lines = log.read_text(errors="replace").strip().splitlines() or ["it printed nothing"]
                raise UserError(f"anvil does not start: {lines[-1]}") from error
        finally:
            client.close()
        time.sleep(POLL_SECONDS)


def _stop(process: subprocess.Popen[bytes]) -> None:
    """Terminate anvil's process group, and kill it after a timeout."""
    for number in (signal.SIGTERM, signal.SIGKILL):
        try:
            os.killpg(process.pid, number)
            process.wait(STOP_TIMEOUT_SECONDS)
        except ProcessLookupError:
            break
        except subprocess.TimeoutExpired:
            continue
    process.wait()
