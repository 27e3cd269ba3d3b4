"""A contract that calls the console, and a `shardnet dev` process in a project's folder."""

import json
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from eth_abi import encode

from primitives.hashing import keccak256
from shard.contracts.artefacts import DEPLOYER, Artefact, created_address
from shardnet.client.rpc import Client
from shardnet.testing.process import DevProcess
from tests.e2e.accounts import known_account, next_nonce, sign
from tests.shardnet.dev.support import UNHURRIED_COMMAND
from tests.waiting import HANG_TIMEOUT_SECONDS

TICKETS_FILE = Path(__file__).parents[4] / "docs/examples/tickets/Tickets.json"
TICKETS = json.loads(TICKETS_FILE.read_text())
SHOP = Artefact("Tickets", {"abi": TICKETS["abi"], "bytecode": TICKETS["bytecode"]["object"]})
BUYER = known_account(0)
_LOG = "600136038060015f375f5f825f6a" + b"console.log".hex() + "5afa50"
_FAIL = "5b60085f5360c3600153607960025360a06003535ffd"
LOGGER = bytes.fromhex(f"{_LOG}5f3560f81c60{len(_LOG) // 2 + 9:02x}5700{_FAIL}")
"""Passes its call data after the first byte to the console. If that byte is not zero, it then reverts with the text as `Error(string)`."""


def console_call(signature: str, *values: object) -> bytes:
    types = [each + "256" * each.endswith("int") for each in signature.partition("(")[2].removesuffix(")").split(",") if each]
    return keccak256(signature.encode())[:4] + encode(types, values)


def logging_call(text: str, *, fails: bool = False) -> bytes:
    """Return call data for `LOGGER`."""
    return bytes([fails]) + console_call("log(string)", text)


def creation_of(runtime: bytes) -> bytes:
    return b"\x61" + len(runtime).to_bytes(2) + bytes.fromhex("80600a5f395ff3") + runtime


@dataclass
class Dev:
    process: subprocess.Popen[bytes]
    folder: Path
    description: dict[str, Any]
    shards: list[Client]

    def send(self, shard: int, to: str | None, data: bytes = b"", value: int = 0) -> dict[str, Any]:
        """Send a transaction of `BUYER`, and return its receipt."""
        client, fields = self.shards[shard], {"data": data, "value": value, "gas": 3_000_000} | ({"to": to} if to else {})
        raw = sign(BUYER, self.description["shards"][shard]["chainId"], next_nonce(client, BUYER), **fields)
        return dict(client.call("eth_getTransactionReceipt", client.call("eth_sendRawTransaction", raw)))

    def deploy_everywhere(self, creation: bytes) -> str:
        for shard in range(len(self.shards)):
            self.send(shard, DEPLOYER, bytes(32) + creation)
        return created_address(bytes(32), creation)

    def write_artifact(self, name: str, artifact: object) -> None:
        """Add a file to the project's `out/`, as a compiler does."""
        path = self.folder / "out" / f"{name}.sol" / f"{name}.json"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(artifact))


@contextmanager
def running_dev(folder: Path, stderr: Any, command: Sequence[str] = UNHURRIED_COMMAND, options: Sequence[str] = ()) -> Iterator[Dev]:
    with DevProcess((), folder, (*command, "dev", "--port", "0", *options), stderr=stderr) as dev, ExitStack() as stack:
        shards = [stack.enter_context(closing(Client(each["url"], HANG_TIMEOUT_SECONDS))) for each in dev.ready["shards"]]
        yield Dev(dev.process, folder, dev.ready, shards)
