"""Reads a run's payments from the chain's logs without the scenarios' own decoder, and simulates a slow machine."""

from typing import NamedTuple

from eth_abi import decode

from primitives.hashing import keccak256
from tests.shardnet.apps.scenarios.network import Network

EVENTS = {"0x" + keccak256(f"{name}(bytes32,address,address,address,uint256)".encode()).hex(): name for name in ("Paid", "Moved")}


class Logged(NamedTuple):
    event: str
    stream: str
    payer: str
    payee: str
    is_coins: bool
    amount: int


def logged_payments(run):
    """Return the `Paid` and `Moved` events of shard 0, in the order in which they were logged."""
    found = []
    for _, log in run.network.chains[0].logs:
        if event := EVENTS.get(log["topics"][0]):
            _, stream, payer, payee = log["topics"]
            token, amount = decode(["address", "uint256"], bytes.fromhex(log["data"][2:]))
            label = bytes.fromhex(stream[2:]).rstrip(b"\0").decode()
            found.append(Logged(event, label, "0x" + payer[-40:], "0x" + payee[-40:], int(token, 16) == 0, amount))
    return found


def slow_down(monkeypatch):
    """Let ten minutes pass before every transaction of the in-process network."""
    send = Network.eth_sendRawTransaction

    def send_late(network, chain, raw):
        chain.shard.later += 600
        return send(network, chain, raw)

    monkeypatch.setattr(Network, "eth_sendRawTransaction", send_late)
