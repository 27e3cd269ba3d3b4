"""Client of the payment channel contract on a channel's home shard, which is the shard that holds the deposits."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator
from typing import Any

import msgspec

from primitives.errors import UserError
from shard.contracts.artefacts import DEPLOYER, artefact, created_address
from shardnet.apps.payments.terms import Signed, Terms, close_digest, sign, split
from shardnet.client.outbox import Call, SourceTransaction
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.tracker import Step, TransactionRequest, TransactionTracker

CONTRACT = "kit/payments"
SALT = bytes(32)
TRANSACTION_TIMEOUT_SECONDS = 120.0
"""Time to wait for a transaction, or for a message to another shard."""
DEPOSIT_GAS = 200_000
"""Gas limit of a deposit that is sent from another shard."""
LOG_BLOCKS_MAX = 100_000
"""Largest block range that a node searches for logs in one request."""
PERIOD_BLOCKS = 20
"""A payment channel's dispute period lasts at least this many blocks. The contract has the same constant."""


class State(msgspec.Struct, frozen=True):
    """The on-chain state of a payment channel."""

    deposits: tuple[int, int]
    versions: tuple[int, int]
    """For each of the two parties, the version of its newest payment voucher that was claimed on chain."""
    until: int
    until_block: int
    is_over: bool


class Home:
    """The payment channel contract on one shard, accessed through a node."""

    def __init__(self, client: Client, shard: int) -> None:
        """Connect to the payment channel contract on `shard`. Raise UserError if the network has no such shard."""
        self.client, self.shard, self._rpc = client, shard, ShardClient(client, shard)
        shards = client.call("shard_getNetwork")["shards"]
        if not 0 <= shard < len(shards):
            raise UserError(f"there is no shard {shard}, this network has shards 0 to {len(shards) - 1}")
        first = int(shards[0]["chainId"], 16)
        self.chain_id = first + shard
        self._creation = artefact(CONTRACT).creation((first,))
        self.address = bytes.fromhex(created_address(SALT, self._creation)[2:])

    def deploy(self, key: str) -> Iterator[Step]:
        if self._rpc.call("eth_getCode", self._to, "latest") == "0x":
            through = SourceTransaction(bytes.fromhex(DEPLOYER[2:]), 0, SALT + self._creation)
            for step in self._send(key, DEPLOYER, through):
                if step.name == "included":
                    yield Step("deployed", f"the contract of payment channels is on shard {self.shard} now", {"contract": self._to})

    def state(self, id: bytes, tag: str = "latest") -> State:
        """Return a payment channel's on-chain state at a block tag."""
        code = artefact(CONTRACT)
        result = self._rpc.call("eth_call", {"to": self._to, "data": "0x" + code.call("channel", (id,)).hex()}, tag)
        if result == "0x":  # no contract yet
            return State((0, 0), (0, 0), 0, 0, False)
        (one, other), until, until_block, is_over = code.decode_result("channel", 1, bytes.fromhex(result[2:]))
        return State((one[0], other[0]), (one[1], other[1]), until, until_block, is_over)

    def deposit(self, key: str, terms: Terms, party: int, value: int, from_shard: int) -> Iterator[Step]:
        """Deposit `value` wei into a channel for `party`. If `from_shard` is another shard, send the coins in a cross-shard message."""
        data = artefact(CONTRACT).call("deposit", (terms.as_arguments(), party))
        if from_shard == self.shard:
            yield from self._send(key, self._to, SourceTransaction(self.address, value, data))
            return
        refund_to = "0x" + terms.parties[party].hex()
        call = Call(DEPOSIT_GAS, refund_to, data)
        request = TransactionRequest(key, self._to, value, from_shard, self.shard, data, "finalized", call)
        yield from TransactionTracker(self.client, request, TRANSACTION_TIMEOUT_SECONDS).steps()

    def close(self, key: str, terms: Terms, party: int, signer: Any) -> Iterator[Step]:
        """Close a channel unilaterally, which starts its dispute period."""
        yield from self._call(key, "close", terms.as_arguments(), party, split(sign(signer, close_digest(terms))))

    def claim(self, key: str, terms: Terms, signed: Signed, taken: bytes) -> Iterator[Step]:
        """Submit a payment voucher to the contract, so that its payee gets paid. `taken` is the payee's signature of the voucher."""
        voucher = signed.voucher
        locks = [(lock.amount, lock.hash, lock.expiry) for lock in voucher.locks]
        numbers = (voucher.payer, voucher.version, voucher.total, locks)
        yield from self._call(key, "claim", terms.as_arguments(), *numbers, split(signed.signature), split(taken))

    def reveal(self, key: str, secret: bytes) -> Iterator[Step]:
        """Publish a hash lock's secret on chain. The contract then honours the payments that are locked to this secret's hash."""
        yield from self._call(key, "reveal", secret)

    def finish(self, key: str, terms: Terms, amounts: tuple[int, int], signatures: tuple[bytes, bytes]) -> Iterator[Step]:
        """Close a channel by agreement, paying both parties without a dispute period."""
        yield from self._call(key, "finish", terms.as_arguments(), *amounts, *map(split, signatures))

    def settle(self, key: str, terms: Terms) -> Iterator[Step]:
        """Pay out both parties after the dispute period."""
        locks: list[list[tuple[int, bytes, int]]] = [[], []]
        start, head = self.state(terms.id).until_block - PERIOD_BLOCKS, int(self._rpc.call("eth_blockNumber"), 16)
        for first in range(max(0, start), head + 1, LOG_BLOCKS_MAX):
            for log in self._logs("Claimed", terms.id, first, head):
                payer, _, _, found = artefact(CONTRACT).decode_event("Claimed", bytes.fromhex(log["data"][2:]))
                locks[payer] = [tuple(lock) for lock in found]
        yield from self._call(key, "settle", terms.as_arguments(), *locks)

    def owed(self, account: bytes, shard: int) -> int:
        """Return the wei that the contract still owes an account because earlier payouts to it failed."""
        return self._number("owed", account, shard)

    def withdraw(self, key: str, account: bytes, shard: int) -> Iterator[Step]:
        """Retry an account's failed payouts."""
        yield from self._call(key, "withdraw", account, shard)

    def fee(self, gas: int) -> int:
        """Return the cost of `gas` in wei at the current base fee."""
        return gas * int(self._rpc.call("eth_getBlockByNumber", "latest", False)["baseFeePerGas"], 16)

    def is_period_over(self, state: State) -> bool:
        """Return whether a closing channel's dispute period has ended, so that it can be settled."""
        return not any(self.period_left(state))

    def period_left(self, state: State) -> tuple[int, int]:
        """Return the seconds and blocks left in a closing channel's dispute period, as of the latest block."""
        head = self._rpc.call("eth_getBlockByNumber", "latest", False)
        return max(0, state.until - int(head["timestamp"], 16)), max(0, state.until_block - int(head["number"], 16))

    def is_hidden(self, secret: bytes) -> bool:
        """Return whether `secret` has not been revealed on this shard yet."""
        return self._number("revealed", hashlib.sha256(secret).digest()) == 0

    def secret(self, hash: bytes) -> bytes | None:
        """Return the preimage of `hash` if it was revealed on this shard, else None."""
        if not self._number("revealed", hash):
            return None
        head = int(self._rpc.call("eth_blockNumber"), 16)
        for first in range(head - LOG_BLOCKS_MAX + 1, -LOG_BLOCKS_MAX, -LOG_BLOCKS_MAX):
            if logs := self._logs("Revealed", hash, first, head):
                return bytes.fromhex(logs[0]["data"][2:])
        return None

    @property
    def _to(self) -> str:
        return "0x" + self.address.hex()

    def _number(self, view: str, *arguments: object) -> int:
        data = artefact(CONTRACT).call(view, arguments)
        result = self._rpc.call("eth_call", {"to": self._to, "data": "0x" + data.hex()}, "latest")
        return int(result, 16) if result != "0x" else 0

    def _logs(self, event: str, topic: bytes, first: int, head: int) -> list[dict[str, Any]]:
        topics = ["0x" + artefact(CONTRACT).topics[event].hex(), "0x" + topic.hex()]
        blocks = {"fromBlock": hex(max(0, first)), "toBlock": hex(min(head, first + LOG_BLOCKS_MAX - 1))}
        found: list[dict[str, Any]] = self._rpc.call("eth_getLogs", {"address": self._to, "topics": topics, **blocks})
        return found

    def _call(self, key: str, method: str, *arguments: object) -> Iterator[Step]:
        yield from self._send(key, self._to, SourceTransaction(self.address, 0, artefact(CONTRACT).call(method, arguments)))

    def _send(self, key: str, to: str, through: SourceTransaction) -> Iterator[Step]:
        request = TransactionRequest(key, to, through.value, self.shard, self.shard, b"", "included", through=through)
        yield from TransactionTracker(self.client, request, TRANSACTION_TIMEOUT_SECONDS).steps()


def require_contract(home: Home, terms: Terms) -> None:
    """Raise UserError if a payment channel's `terms` name a different chain or contract than the client `home` uses."""
    if (terms.home, terms.chain_id, terms.contract) != (home.shard, home.chain_id, home.address):
        raise UserError("the other party uses another network or another version of shardnet: use the same for both parties")
