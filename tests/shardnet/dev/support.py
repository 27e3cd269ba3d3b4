"""Starts `shardnet dev` as a process, and sends transactions to it."""

import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import coincurve

from benchmarks.load.signing import sign
from primitives.dev_accounts import TEST_ACCOUNTS
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import Client
from shardnet.testing.process import DevProcess
from tests.shardnet import deadlines
from tests.waiting import HANG_TIMEOUT_SECONDS

COMMAND = (sys.executable, "-m", "shardnet")
UNHURRIED_COMMAND = (sys.executable, "-P", deadlines.__file__, str(HANG_TIMEOUT_SECONDS))
"""`shardnet` with the deadlines of `dev` raised, so that a slow machine changes no result."""
ANVIL = Path(sys.executable).with_name("shardnet-anvil")
SENDER = TEST_ACCOUNTS[0].address
KEY = coincurve.PrivateKey.from_hex(TEST_ACCOUNTS[0].key[2:])
POLL_SECONDS = 0.02
RECEIVER = b"\x77" * 20
ENDLESS = bytes.fromhex("60015f5260026020525f196040525b5f5f60605f60075afa50600e56")
"""Code that calls the precompile ecMul until it runs out of gas. That takes many seconds. A loop of instructions takes under one."""


class Dev:
    """A running `shardnet dev`."""

    def __init__(self, started: DevProcess) -> None:
        self.process, self.info = started.process, started.ready
        self.url, self.client = self.info["url"], Client(self.info["url"], timeout=HANG_TIMEOUT_SECONDS)

    def __call__(self, method: str, *arguments: object, shard: int = 0) -> Any:
        return self.client.batch([(method, arguments)], f"/shard/{shard}")[0]

    def heights(self) -> list[int]:
        return [int(self("eth_blockNumber", shard=each["shard"]), 16) for each in self.info["shards"]]

    def balance(self, address: bytes, shard: int = 0) -> int:
        return int(self("eth_getBalance", "0x" + address.hex(), "latest", shard=shard), 16)

    def signed(self, to: bytes = RECEIVER, value: int = 1, data: bytes = b"", gas: int = 500_000, shard: int = 0, ahead: int = 0) -> str:
        nonce = int(self("eth_getTransactionCount", SENDER, "pending", shard=shard), 16) + ahead
        return "0x" + sign(KEY, self.info["shards"][shard]["chainId"], nonce, gas, to, value, data).hex()

    def send(self, *arguments: Any, shard: int = 0, **options: Any) -> str:
        return self("eth_sendRawTransaction", self.signed(*arguments, shard=shard, **options), shard=shard)

    def send_across(self, value: int = 1) -> str:
        """Send wei from shard 0 to `RECEIVER` on shard 1."""
        return self.send(OUTBOX, value, OUTBOX_CONTRACT.encode_call("transfer", 1, RECEIVER))


def wait_until(what: str, is_done: Callable[[], object], process: subprocess.Popen[Any]) -> None:
    """Poll until `is_done()` returns a true value. Fail at once if `process` has exited."""
    deadline = time.monotonic() + HANG_TIMEOUT_SECONDS
    while not is_done():
        assert process.poll() is None, f"the process exited with code {process.returncode} while the test waited for {what}"
        assert time.monotonic() < deadline, f"timed out while waiting for {what}"
        time.sleep(POLL_SECONDS)


@contextmanager
def running(*options: str, command: Sequence[str] = UNHURRIED_COMMAND, env: Mapping[str, str] | None = None) -> Iterator[Dev]:
    """Run `dev`, on a free port unless `command` is a special one. It must stop cleanly."""
    port = ("--port", "0") if command in (COMMAND, UNHURRIED_COMMAND) else ()
    with DevProcess(("--quiet", *options), command=(*command, "dev", *port), env=env) as started, closing((dev := Dev(started)).client):
        yield dev
    assert started.process.returncode == 0


@contextmanager
def running_anvil(*options: str, program: Path = ANVIL) -> Iterator[str]:
    """Run `shardnet-anvil` on a free port as a launcher does, and yield its URL. It must stop cleanly, with nothing on stderr."""
    with subprocess.Popen([program, "-p", "0", *options], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            port = next((found[1] for line in process.stdout if (found := re.fullmatch(r"Listening on \S+:(\d+)\n", line))), None)
            assert port is not None, process.stderr.read()
            yield f"http://127.0.0.1:{port}"
        finally:
            process.terminate()
        errors = process.communicate()[1]
    # How Foundry's anvil reacts to the signal is not under test.
    assert program != ANVIL or (process.returncode, errors) == (0, "")
