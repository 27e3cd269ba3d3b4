"""A development network with the ticket shop and a few assembled contracts."""

from pathlib import Path
from typing import Any

from eth_abi import encode

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.contracts.artefacts import DEPLOYER
from shardnet.client.abis.lookup import read_artifact
from shardnet.client.rpc import Client, ShardClient

TICKETS_FILE = Path(__file__).parents[4] / "docs/examples/tickets/Tickets.json"
TICKETS = read_artifact(TICKETS_FILE)
ME = TEST_ACCOUNTS[0].address.lower()
SHOP, COUNTER, ASKER, REVERTER, FORWARDER, TWICE, FLOOD, NOBODY, STINGY = (f"0x{digit * 40}" for digit in "123456789")
HOSTILE = "too\x1b[2J\nlate"
HOSTILE_DATA = bytes.fromhex("08c379a0") + encode(["string"], [HOSTILE])
FEE = COIN // 10


def _forwarder(times: int) -> str:
    """Return code that passes its call data to Outbox `times` times, each with a share of its value. It ignores failures."""
    return "365f5f37" + f"5f5f365f60{times:02x}3404615a015af150" * times


CODES = {
    COUNTER: "5f54600101805f555f526001600155600160025560205ff3",  # counts its calls, returns the count, and fills two more slots
    ASKER: "602435600757005b6001600155600160025500",  # a callback that fills two slots, but only if the call succeeded
    REVERTER: f"60{len(HOSTILE_DATA):02x}600a5f3960{len(HOSTILE_DATA):02x}5ffd{HOSTILE_DATA.hex()}",
    FORWARDER: _forwarder(1),
    TWICE: _forwarder(2),
    FLOOD: _forwarder(66),
    # Calls the counter with 9 gas, and reverts without data. With call data, it makes a successful call in between.
    STINGY: f"5f5f5f5f5f73{COUNTER[2:]}6009f1" + "3615602a57" + "5f5f5f5f5f5f5af1" + "5b5f5ffd",
}


def call(to: str, data: bytes, value: int = FEE, sender: str = ME) -> dict[str, str]:
    return {"from": sender, "to": to, "data": "0x" + data.hex(), "value": hex(value)}


def buy(count: int) -> dict[str, str]:
    return call(SHOP, TICKETS.artefact().encode_call("buy", count), count * COIN + FEE)


def message(to: str, gas: int, data: bytes = b"", shard: int = 1, amount: int = 0) -> bytes:
    """Return the call data of `Outbox.send`."""
    return OUTBOX_CONTRACT.encode_call("send", shard, to, amount, gas, ME, data)


def send(to: str, gas: int, data: bytes = b"", amount: int = 0) -> dict[str, str]:
    return call("0x" + OUTBOX.hex(), message(to, gas, data, amount=amount), amount + FEE)


def ask(to: str, gas: int, callback_gas: int, sender: str = ASKER) -> dict[str, str]:
    return call("0x" + OUTBOX.hex(), OUTBOX_CONTRACT.encode_call("callWithCallback", 1, to, 0, gas, callback_gas, ME, b""), sender=sender)


class Network:
    def __init__(self, url: str) -> None:
        self.url, self.client = url, Client(url)
        self.shards = [ShardClient(self.client, shard) for shard in (0, 1)]

    def deploy(self) -> None:
        # The shop trusts its twins only if the deterministic deployer has run its constructor at this address.
        shop = self.shards[0].call("eth_call", {"from": DEPLOYER, "to": SHOP}, "latest", {SHOP: {"code": "0x" + TICKETS.bytecode}})
        for shard in self.shards:
            shard.call("dev_setCode", SHOP, shop)
            for address, code in CODES.items():
                shard.call("dev_setCode", address, "0x" + code)
        for sender in (ME, ASKER, REVERTER):
            self.shards[0].call("dev_setBalance", sender, hex(100 * COIN))
            self.shards[0].call("dev_impersonateAccount", sender)

    def simulate(self, transaction: dict[str, str]) -> Any:
        return self.shards[0].call("shard_simulateTransaction", transaction)

    def send(self, transaction: dict[str, str]) -> str:
        """Send a transaction on shard 0, and return its hash once all its messages have run."""
        name = self.shards[0].call("eth_sendTransaction", transaction)
        self.client.call("dev_settle")
        return str(name)

    def status(self, name: str) -> Any:
        return self.client.call("shard_getCrossShardTransaction", name)["receipts"][0]
