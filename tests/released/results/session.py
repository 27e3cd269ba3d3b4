"""Sends the transactions of the second story, and logs the results and the output that are recorded."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from tests.e2e.harness import wait_for
from tests.released.devnet import Network, Told, command
from tests.released.history import ROOT
from tests.released.story import FEES, Story
from tests.shardnet.dev import support

DEV_VALIDATOR_KEY = "0x" + "00" * 31 + "01"
EPOCHS_MAX = 20


class Result(NamedTuple):
    """A JSON-RPC call and its result."""

    name: str
    """The method's name, followed by the situation in which it was called."""
    params: tuple[Any, ...]
    result: Any

    @property
    def method(self) -> str:
        """Return the name of the method."""
        return self.name.partition(" ")[0]


class DevChain(Network):
    """A running `shardnet dev`. Its folder holds only the story's own files."""

    def command(self, *arguments: str) -> Told:
        """Run a command on this chain."""
        return command(*arguments, "--rpc", f"http://127.0.0.1:{self.rpc_port}")


@contextlib.contextmanager
def running_dev(folder: Path, *flags: str) -> Iterator[DevChain]:
    """Run `dev`, and store its validator's key where a network of `up` has that of validator 0."""
    (folder / "node-0").mkdir(parents=True)
    (folder / "node-0/validator-keys.json").write_text(json.dumps([{"index": 0, "secret_key": DEV_VALIDATOR_KEY}]))
    with support.running(*flags) as dev:
        yield DevChain(folder, dev.info, urlsplit(dev.url).port, metrics_port=0)


class Session:
    """One run of the story. The first test account sends all transactions."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.results: list[Result] = []
        self.outputs: dict[str, Told] = {}
        self._signer = Story(network)
        self.account = self._signer.sender.address
        self.is_dev = isinstance(network, DevChain)
        self.validator = ("--validator", "0", "--keys", str(network.folder / "node-0/validator-keys.json"))
        """The flags with which a command signs as validator 0."""

    def call(self, method: str, *params: Any, shard: int = 0) -> Any:
        """Return the result of a call, without logging it."""
        return self.network.call(f"/shard/{shard}", method, *params)

    def log(self, name: str, *params: Any, shard: int = 0) -> Any:
        """Call the method with which `name` begins. Log the result and return it."""
        result = self.call(name.partition(" ")[0], *params, shard=shard)
        self.results.append(Result(name, params, result))
        return result

    def run(self, *arguments: str) -> dict[str, Any]:
        """Run a command that must succeed. Return the fields of all its lines, of which later ones win."""
        return _merge(self.network.command(*arguments), arguments, code=0)

    def show(self, name: str, *arguments: str, code: int = 0) -> dict[str, Any]:
        """Like `run`, but log the output. `name` is the command, which may be followed by a comma and the situation."""
        output = self.outputs[name] = self.network.command(*name.partition(",")[0].split(), *arguments)
        return _merge(output, (name, *arguments), code)

    def first_hash(self, name: str) -> str:
        """Return the hash of the transaction that a logged command sent first."""
        return str(self.outputs[name].lines[0]["hash"])

    def sign(self, shard: int = 0, ahead: int = 0, **fields: Any) -> str:
        """Return a signed transaction, whose nonce skips `ahead` others."""
        nonce = int(self.call("eth_getTransactionCount", self.account, "pending", shard=shard), 16) + ahead
        return self._signer.sign(shard, nonce, **(FEES | {"gas": 3_000_000} | fields))

    def submit(self, shard: int = 0, **fields: Any) -> str:
        """Send a transaction without waiting for it. Return its hash."""
        return str(self.call("eth_sendRawTransaction", self.sign(shard, **fields), shard=shard))

    def send(self, shard: int = 0, **fields: Any) -> dict[str, Any]:
        """Send a transaction that must succeed. Return its receipt."""
        hash = self.submit(shard, **fields)
        receipt: dict[str, Any] = wait_for("receipt", lambda: self.call("eth_getTransactionReceipt", hash, shard=shard))
        assert receipt["status"] == "0x1", receipt
        return receipt

    def send_built(self, built: dict[str, Any]) -> dict[str, Any]:
        """Send an unsigned transaction that a method has built. Return its receipt."""
        return self.send(int(built.get("shard", "0x0"), 16), to=built["to"], data=built["data"], value=int(built["value"], 16))

    def deploy(self, code: str, shard: int = 0) -> str:
        """Deploy a contract whose runtime code is `code`, in hex without a prefix. Return its address."""
        constructor = f"0x61{len(code) // 2:04x}80600a5f395ff3"
        return str(self.send(shard, data=constructor + code)["contractAddress"])

    def deploy_example(self, name: str, shard: int = 0) -> str:
        """Deploy a compiled contract of `docs/examples`. Return its address."""
        return str(self.send(shard, data=json.loads(example(name).read_text())["bytecode"])["contractAddress"])

    def wait_until_final(self, hash: str) -> None:
        """Wait until the first message of a transaction is delivered in a finalized block, and so is its reply."""

        def is_final() -> bool:
            message = self.call("shard_getCrossShardTransaction", hash)["receipts"][0]
            delivery = (message["returned"] or message)["delivery"]
            return bool(delivery and delivery["finalized"])

        wait_for("finalized delivery", is_final)

    def end_epoch(self) -> None:
        """Advance to the next epoch."""
        self.call("dev_jumpEpoch")
        if self.is_dev:
            self.call("dev_settle")

    def end_epochs_until(self, is_done: Callable[[Any], object]) -> None:
        """End epochs until `is_done` accepts the result of `beacon_getStakes`."""
        for _ in range(EPOCHS_MAX):
            if is_done(self.call("beacon_getStakes")):
                return
            self.end_epoch()
        raise AssertionError(f"the stakes did not change as expected within {EPOCHS_MAX} epochs")


def _merge(output: Told, arguments: tuple[str, ...], code: int) -> dict[str, Any]:
    assert output.code == code, (arguments, output.lines)
    return {name: value for line in output.lines for name, value in line.items()}


def example(name: str) -> Path:
    """Return the artifact of a contract in `docs/examples`, such as `moving/shop`."""
    return ROOT / f"docs/examples/{name}.json"
