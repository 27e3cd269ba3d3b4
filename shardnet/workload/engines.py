"""The two things that take signed transactions and return blocks: `shardnet dev` in rounds, and a running network."""

from __future__ import annotations

import time
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from primitives.errors import UserError
from primitives.hashing import keccak256
from shardnet.client.api.parameters import get_parameters
from shardnet.client.sender import RetryingClient
from shardnet.testing.network import Network
from shardnet.testing.shards import TIMEOUT_SECONDS, session_of

BASE_FEE_WEI = 10**9
"""The base fee of every round. Full blocks would otherwise raise it without end."""
POLLS_PER_BLOCK = 10
RETRY_SECONDS = 0.1

Receipt = dict[str, Any]
Signed = Mapping[int, Sequence[bytes]]
"""Encoded transactions by shard."""


class Block(NamedTuple):
    """A shard's block, and its time on the engine's clock."""

    shard: int
    time: float
    receipts: list[Receipt]


def _pause(deadline: float, problem: str) -> None:
    if time.monotonic() >= deadline:
        raise UserError(f"the node {problem} for {TIMEOUT_SECONDS:g} s: check it with shardnet status, or lower the load with --rate")
    time.sleep(RETRY_SECONDS)


def patient_clients(network: Network) -> list[RetryingClient]:
    """Return a client for each shard, which waits while the node is busy."""
    return [RetryingClient(session_of(shard).client, shard.number, TIMEOUT_SECONDS, _pause) for shard in network.shards]


def submit(clients: Sequence[RetryingClient], signed: Signed) -> None:
    """Send transactions to their shards. Raise CallRefused if the node rejects one."""
    for shard, transactions in signed.items():
        clients[shard].batch([("eth_sendRawTransaction", ("0x" + each.hex(),)) for each in transactions])


class Engine(ABC):
    """The chains that a load runs on."""

    is_real: bool
    """Whether time passes by itself, and processors can limit the rate."""
    delivery_blocks: int
    """Block times from a message's block to its delivery, on an idle network."""
    block_seconds: float

    def __init__(self, network: Network) -> None:
        self.clients = patient_clients(network)
        self._parameters = get_parameters(self.clients[0])
        limits = self._parameters.active_limits or {}
        self.messages_max = int(limits.get("receiptsPerBlockMax", self._parameters.receipts_per_block_max))
        """The number of messages that one block may send."""
        self.delivery_share = int(self._parameters.inbound_gas_share_percent) / 100
        """The share of a block's gas that deliveries may take."""
        self.gas_limit = int(self.clients[0].call("eth_getBlockByNumber", "latest", False)["gasLimit"], 16)
        self.base_fee_wei = BASE_FEE_WEI
        """The highest base fee among the shards' newest blocks."""
        self.highest_base_fee_wei = 0
        self.waited_seconds = 0.0
        """The time that the steps on a real network have taken."""

    @property
    @abstractmethod
    def now(self) -> float:
        """The time on the engine's clock, in seconds."""

    @abstractmethod
    def step(self, signed: Signed) -> list[Block]:
        """Send transactions, let some time pass, and return the new blocks."""

    def find_missing(self, signed: Signed) -> str | None:
        """Return the hash of the first transaction that the node does not know. After a failed step, it is the rejected one."""
        for shard, transactions in signed.items():
            hashes = ["0x" + keccak256(each).hex() for each in transactions]
            found = self.clients[shard].batch([("eth_getTransactionByHash", (each,)) for each in hashes])
            if None in found:
                return hashes[found.index(None)]
        return None


class Rounds(Engine):
    """Each step takes one second of simulated time, and mines one block on each shard of `shardnet dev`."""

    is_real = False
    delivery_blocks = 1
    block_seconds = 1.0

    def __init__(self, network: Network) -> None:
        network.shards[0].rpc("dev_settle")
        network.shards[0].rpc("evm_setAutomine", False)
        super().__init__(network)
        self.highest_base_fee_wei = BASE_FEE_WEI
        self._round = 0

    @property
    def now(self) -> float:
        return self._round * self.block_seconds

    def set_gas_limit(self, gas: int) -> None:
        """Set the gas limit of all later blocks."""
        self.gas_limit = gas
        for client in self.clients:
            client.call("dev_setBlockGasLimit", hex(gas))

    def step(self, signed: Signed) -> list[Block]:
        self._round += 1
        for shard, client in enumerate(self.clients):
            random = "0x" + keccak256(f"shard {shard}, round {self._round}".encode()).hex()
            client.batch([("dev_setNextBlockBaseFeePerGas", (hex(BASE_FEE_WEI),)), ("dev_setPrevRandao", (random,))])
        submit(self.clients, signed)
        heights = self.clients[0].call("dev_mineRound")
        return [Block(shard, self.now, self.clients[shard].call("eth_getBlockReceipts", height)) for shard, height in enumerate(heights)]


class Running(Engine):
    """Each step reads the blocks that real nodes have made since the last one. A block's time is when this client first sees it."""

    is_real = True
    delivery_blocks = 2

    def __init__(self, network: Network) -> None:
        super().__init__(network)
        self.block_seconds = int(self._parameters.block_time_ms) / 1000
        self._start = time.monotonic()
        self._polled = self.now
        self._heights = self._read_heads()

    @property
    def now(self) -> float:
        return time.monotonic() - self._start

    def step(self, signed: Signed) -> list[Block]:
        start = self.now
        submit(self.clients, signed)
        time.sleep(max(0, self._polled + self.block_seconds / POLLS_PER_BLOCK - self.now))
        self._polled = self.now
        blocks = []
        for shard, head in enumerate(self._read_heads()):
            for number in range(self._heights[shard] + 1, head + 1):
                receipts = self.clients[shard].call("eth_getBlockReceipts", hex(number))
                if receipts is None:  # A node without the shard has asked a peer that is behind.
                    break
                blocks.append(Block(shard, self._polled, receipts))
                self._heights[shard] = number
        self.waited_seconds += self.now - start
        return blocks

    def _read_heads(self) -> list[int]:
        headers = [client.call("eth_getBlockByNumber", "latest", False) for client in self.clients]
        self.base_fee_wei = max(int(header["baseFeePerGas"], 16) for header in headers)
        self.highest_base_fee_wei = max(self.highest_base_fee_wei, self.base_fee_wei)
        return [int(header["number"], 16) for header in headers]
