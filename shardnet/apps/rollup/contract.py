"""Client of a rollup's contract on the shard where it settles."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from typing import Any, NamedTuple

from primitives.callbacks import CALLBACK_GAS_BYTES
from primitives.errors import UserError
from primitives.receipts import CrossShardReceipt, ReceiptKind
from primitives.rules import NEWEST, VERSIONS, Rules
from shard.contracts import REPLAY
from shard.contracts.artefacts import DEPLOYER, artefact, created_address
from shard.rollup.rules import CONTRACT, ROLLUP
from shard.system import REPLAY_GAS_SLOT
from shardnet.apps.rollup.posted import Batch, read_post
from shardnet.client.outbox import SourceTransaction
from shardnet.client.rpc import CallRefused, Client, ShardClient
from shardnet.client.sender import TransactionSender, load_account
from shardnet.client.tracker import Step, TransactionRequest, TransactionTracker

NAME = "kit/rollup"
SALT = bytes(32)
TRANSACTION_TIMEOUT_SECONDS = 120.0
"""Time to wait for a transaction to be included in a block."""
RETRY_SECONDS, RETRY_POLL_SECONDS = 6.0, 0.25
"""How often an urgent transaction, such as a challenge, is resent with a doubled tip, and how often we poll for its receipt."""
LOG_BLOCKS = 5_000
"""Largest range of shard blocks covered by one `eth_getLogs` request."""


class Terms(NamedTuple):
    """The fixed parameters of a rollup, which are its contract's constructor arguments."""

    chain_id: int
    sequencer: bytes
    genesis: bytes
    """The hash of the execution result of the rollup's block 0. The first batch builds on that result."""
    window_seconds: int
    window_blocks: int
    bond: int


class State(NamedTuple):
    """The state of a rollup's contract at one shard block."""

    batches: int
    """The number of posted batches, not counting those that a challenge removed."""
    settled: int
    head: bytes
    deposits: int
    paid: int


class Settlement:
    """Reads and calls one rollup's contract through a node."""

    def __init__(self, client: Client, shard: int, address: str) -> None:
        self.client, self.shard, self.address = client, shard, address
        self.rpc = ShardClient(client, shard)
        self._deposits: list[CrossShardReceipt] = []
        self._deposits_from = self._batches_from = 0
        self._posted: dict[int, str] = {}
        self._count = 0
        """The number of batches posted to the rollup's contract, according to the newest `Posted` event read so far."""
        self._read_last: tuple[str, Batch] | None = None

    @classmethod
    def deploy(cls, client: Client, shard: int, key: str, terms: Terms) -> Iterator[Step]:
        """Deploy a rollup's contract unless it already exists."""
        settlement = cls(client, shard, address_of(terms))
        if settlement.rpc.call("eth_getCode", settlement.address, "latest") == "0x":
            creation = artefact(NAME).creation(tuple(terms))
            yield from settlement.send(key, DEPLOYER, 0, SALT + creation)

    def _read(self, *names: str) -> list[Any]:
        calls = [{"to": self.address, "data": "0x" + artefact(NAME).call(name, ()).hex()} for name in names]
        results = self.rpc.batch([("eth_call", (call, "latest")) for call in calls])
        if "0x" in results:
            raise UserError(f"there is no rollup at {self.address} on shard {self.shard}: copy its address from rollup start")
        return [artefact(NAME).decode_result(name, 0, bytes.fromhex(result[2:])) for name, result in zip(names, results, strict=True)]

    def read(self, name: str, *arguments: object) -> str:
        """Call a view function of the contract and return the raw result as hex."""
        data = artefact(NAME).call(name, arguments)
        return str(self.rpc.call("eth_call", {"to": self.address, "data": "0x" + data.hex()}, "latest"))

    @cached_property
    def terms(self) -> Terms:
        """The rollup's parameters as read from its contract. `genesis` is left empty."""
        chain_id, sequencer, seconds, blocks, bond = self._read("CHAIN_ID", "SEQUENCER", "WINDOW_SECONDS", "WINDOW_BLOCKS", "BOND")
        return Terms(chain_id, bytes.fromhex(sequencer[2:]), b"", seconds, blocks, bond)

    @cached_property
    def gas_limit(self) -> int:
        """The gas limit of the rollup's blocks."""
        return gas_limit_on(self.client, self.shard)

    def require(self, genesis: bytes) -> None:
        """Raise UserError unless the contract is a genuine rollup with this genesis hash. We check by recomputing its address."""
        if address_of(self.terms._replace(genesis=genesis)) != self.address.lower():
            raise UserError(f"{self.address} is not a rollup of this version of shardnet: copy the address from rollup start")

    def state(self) -> State:
        return State(*self._read("count", "settled", "head", "deposits", "paid"))

    def is_over(self, batch: int) -> bool:
        """Return whether a batch's challenge window has passed."""
        (_, until, until_block) = artefact(NAME).decode_result("window", 1, bytes.fromhex(self.read("window", batch)[2:]))
        head = self.rpc.call("eth_getBlockByNumber", "latest", False)
        return bool(int(head["timestamp"], 16) >= until and int(head["number"], 16) >= until_block)

    def _logs(self, event: str, first: int, last: int) -> Iterator[dict[str, Any]]:
        topic = "0x" + artefact(NAME).topics[event].hex()
        size = LOG_BLOCKS
        while first <= last:
            end = min(last, first + size - 1)
            query = {"address": self.address, "topics": [topic], "fromBlock": hex(first), "toBlock": hex(end)}
            try:
                found = self.rpc.call("eth_getLogs", query)
            except CallRefused:
                # There are too many logs for one response. Halve the range, unless it is a single block.
                if end == first:
                    raise
                size = (end - first + 1) // 2
                continue
            yield from found
            first, size = end + 1, min(2 * size, LOG_BLOCKS)

    def deposits(self, first: int = 0) -> Sequence[CrossShardReceipt]:
        """Return the deposits and calls sent to the rollup whose nonce is at least `first`. Earlier ones are dropped from the cache."""
        last = int(self.rpc.call("eth_blockNumber"), 16)
        for log in self._logs("Deposited", self._deposits_from, last):
            nonce = int(log["topics"][1], 16)
            self._deposits_from = int(log["blockNumber"], 16)
            if nonce < first or (self._deposits and nonce <= self._deposits[-1].nonce):
                continue
            kind, sender, to, amount, gas, fee, refund_to, data = artefact(NAME).decode_event("Deposited", bytes.fromhex(log["data"][2:]))
            sender, to, refund_to = (bytes.fromhex(address[2:]) for address in (sender, to, refund_to))
            self._deposits.append(CrossShardReceipt(CONTRACT, ROLLUP, nonce, kind, sender, to, amount, gas, fee, refund_to, data))
        self._deposits_from = last + 1
        self._deposits = [deposit for deposit in self._deposits if deposit.nonce >= first]
        return self._deposits

    def waits_since(self, deposit: int) -> float | None:
        """Return the age in seconds of the deposit with nonce `deposit`, or None if there is no such deposit."""
        posted = int(self.read("times", deposit), 16)
        return self._now() - posted if posted else None

    def silence(self) -> float:
        """Return the seconds since the newest batch was posted."""
        return self._now() - int(self.read("postedAt"), 16)

    def _now(self) -> float:
        """Return the current Unix time: the local clock or the latest block's timestamp, whichever is later."""
        # Block time lags on an idle shard, and may run ahead on a devnet.
        return max(time.time(), int(self.rpc.call("eth_getBlockByNumber", "latest", False)["timestamp"], 16))

    def posted(self) -> tuple[dict[int, str], State]:
        """Return a map from batch index to the hash of the transaction that posted the batch, and the contract's state.

        Batches that a challenge removed are left out, and later batches reuse their indices.
        """
        # Read in this order, so that the logs cover every batch of the state.
        state, last = self.state(), int(self.rpc.call("eth_blockNumber"), 16)
        for log in self._logs("Posted", self._batches_from, last):
            index = int(log["topics"][1], 16)
            self._posted[index], self._count = log["transactionHash"], index + 1
        self._batches_from = last + 1
        # A batch may have been replaced since the state was read, which voids the batches after it.
        state = state._replace(batches=min(state.batches, self._count))
        return {index: transaction for index, transaction in self._posted.items() if index < state.batches}, state

    def batch(self, index: int) -> Batch:
        """Return the batch with this index, which an earlier call of `posted` must have found."""
        transaction = self._posted[index]
        if self._read_last is None or self._read_last[0] != transaction:
            self._read_last = transaction, self._batch(index, transaction)
        return self._read_last[1]

    def newest(self) -> Batch | None:
        """Return the newest batch, or None, by searching the logs backwards instead of reading them all."""
        index, last = self.state().batches - 1, int(self.rpc.call("eth_blockNumber"), 16)
        while index >= 0 and last >= 0:
            for log in reversed(list(self._logs("Posted", max(0, last - LOG_BLOCKS + 1), last))):
                if int(log["topics"][1], 16) == index:
                    return self._batch(index, log["transactionHash"])
            last -= LOG_BLOCKS
        return None

    @cached_property
    def _rules(self) -> Rules:
        """The protocol rules of the shard that holds the rollup's contract."""
        return VERSIONS.get(int(self.rpc.call("beacon_getParameters").get("rulesVersion", "0x1"), 16), VERSIONS[NEWEST])

    def _batch(self, index: int, transaction: str) -> Batch:
        call = self.rpc.call("eth_getTransactionByHash", transaction)
        data = bytes.fromhex(call["input"][2:])
        if call.get("kind") == hex(ReceiptKind.CALL_WITH_CALLBACK) and not self._rules.shows_executed_calls:
            data = data[CALLBACK_GAS_BYTES:]  # the contract does not see the callback's gas
        return read_post(index, call["from"], data)

    def forget(self, end: int) -> None:
        """Evict the batches with an index below `end` from the cache."""
        self._posted = {index: transaction for index, transaction in self._posted.items() if index >= end}

    def send(
        self, key: str, to: str, value: int, data: bytes, gas: int | None = None, timeout: float = TRANSACTION_TIMEOUT_SECONDS
    ) -> Iterator[Step]:
        """Send a transaction to the shard and yield progress reports until a block includes it."""
        through = SourceTransaction(bytes.fromhex(to[2:]), value, data)
        request = TransactionRequest(key, to, value, self.shard, self.shard, b"", "included", through=through, gas=gas)
        yield from TransactionTracker(self.client, request, timeout).steps()

    def call(
        self,
        key: str,
        method: str,
        *arguments: object,
        value: int = 0,
        gas: int | None = None,
        timeout: float = TRANSACTION_TIMEOUT_SECONDS,
    ) -> Iterator[Step]:
        """Send a transaction that calls the rollup's contract, and yield its progress until it is mined."""
        yield from self.send(key, self.address, value, artefact(NAME).call(method, arguments), gas, timeout)

    def call_urgently(self, key: str, method: str, *arguments: object, gas: int, cost_max: int, is_due: Callable[[], bool]) -> bool:
        """Call the contract, resending with higher tips while `is_due()` is true. Spend at most `cost_max` wei. Return True on success.

        Challenges need this, because a shard block has room to re-execute only one rollup block. A dishonest sequencer could use up that
        room in every shard block, so a challenger must outbid it.
        """
        receipt = TransactionSender(self.rpc).send_with_rising_tip(
            load_account(key), bytes.fromhex(self.address[2:]), artefact(NAME).call(method, arguments), gas,
            cost_max=cost_max, retry_seconds=RETRY_SECONDS, poll_seconds=RETRY_POLL_SECONDS, is_needed=is_due,
        )  # fmt: skip
        return receipt is not None and int(receipt["status"], 16) == 1


def address_of(terms: Terms) -> str:
    """Return the address of the rollup contract with these terms. It is the same on every shard."""
    return created_address(SALT, artefact(NAME).creation(tuple(terms)))


def gas_limit_on(client: Client, shard: int) -> int:
    """Return the block gas limit for rollups that settle on `shard`. Raise UserError if the network does not support rollups."""
    word = ShardClient(client, shard).call("eth_getStorageAt", "0x" + REPLAY.hex(), hex(REPLAY_GAS_SLOT), "latest")
    if not int(word, 16):
        raise UserError("this network follows version 1 of the rules, which has no rollups: make a new network")
    return int(word, 16)
