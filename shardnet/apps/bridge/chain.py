"""One EVM chain, whatever node it has."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from primitives.errors import UserError
from shard.contracts.artefacts import DEPLOYER, artefact, created_address
from shardnet.client import outbox
from shardnet.client.format import show_coins
from shardnet.client.replacement import outbid
from shardnet.client.rpc import BUSY_CODES, ERROR_HINTS, CallRefused, Client, ShardClient
from shardnet.client.sender import TransactionSender, load_account
from shardnet.client.tracker import NotCompleted, TransactionRequest, TransactionTracker

TRANSACTION_TIMEOUT_SECONDS = 120.0
"""For a transaction."""
SHORT_TIMEOUT_SECONDS = 30.0
"""The same where another shard can call instead. Only nodes that make the shard's blocks know that a transaction is too slow."""
GAS_PERCENT = 120
"""Of the estimate: the state may change until the transaction is in a block."""
SALT = bytes(32)
TRANSACTION_GAS = 21_000
TIMEOUT_CODE = -32002
TOO_SLOW = "execution too slow"
"""How a node of a shard refuses a transaction that ran for too long."""
PERMISSIONLESS = frozenset({"update", "change", "prove", "receive", "retry"})
"""Functions that serve every caller alike. The sender of a call from another shard is an alias."""


class Reverted(UserError):
    """A contract refuses to answer, or has no such function."""


class Chain:
    """A chain as a bridge uses it."""

    def __init__(self, client: Client, shard: int | None = None) -> None:
        """`path` is that of the shard at the node, if the client's own address is not."""
        self._client, self.rpc = client, ShardClient(client, shard)
        self.id = int(self.rpc.call("eth_chainId"), 16)
        self._sender = TransactionSender(self.rpc, self.id)
        try:
            self.parameters: dict[str, Any] | None = self.rpc.call("beacon_getParameters")
        except CallRefused as error:
            if error.code in BUSY_CODES:
                raise  # a busy shard is still one
            self.parameters = None
        """Of a shardnet network; None if it is another chain."""

    @property
    def shard(self) -> int:
        """The shard's number."""
        assert self.parameters is not None, "it is a shard"
        return self.id - int(self.parameters["chainIdBase"], 16)

    @property
    def name(self) -> str:
        """The chain in a sentence."""
        return f"chain {self.id}" if self.parameters is None else f"shard {self.shard} (chain {self.id})"

    def read(self, contract: str, address: str, method: str, *arguments: object, block: str = "latest") -> Any:
        """What a function of a contract returns; None if there is no contract.

        Raises:
            Reverted: the contract refuses.
        """
        code = artefact(contract)
        try:
            result = self.rpc.call("eth_call", {"to": address, "data": "0x" + code.call(method, arguments).hex()}, block)
        except CallRefused as error:
            if error.code in ERROR_HINTS:
                raise  # the node is busy
            raise Reverted(f"{address} on {self.name} does not answer {method}: {error.message}") from error
        return None if result == "0x" else code.decode_result(method, len(arguments), bytes.fromhex(result[2:]))

    def transact(self, key: str, contract: str, address: str, method: str, *arguments: object, value: int = 0) -> dict[str, Any]:
        """Calls a function in a transaction. Returns the receipt.

        Raises:
            NotDone: the contract refuses it, or it is in no block in time.
        """
        return self.send(key, address, artefact(contract).call(method, arguments), value, method)

    def create(self, key: str, contract: str, arguments: tuple[object, ...]) -> str:
        """Creates a contract unless it is there. Returns its address, which follows from the arguments."""
        creation = artefact(contract).creation(arguments)
        address = created_address(SALT, creation)
        if not self.has_code(address):
            if not self.has_code(DEPLOYER):
                raise UserError(f"{self.name} has no contract at {DEPLOYER}, which creates others: send it its public deployment first")
            self.send(key, DEPLOYER, SALT + creation, 0, f"the creation of {contract}")
        return address

    def has_code(self, address: str) -> bool:
        """Whether a contract is there."""
        return bool(self.rpc.call("eth_getCode", address, "latest") != "0x")

    def logs(self, address: str, topics: Sequence[bytes], first: int, last: int | None = None) -> list[dict[str, Any]]:
        """Events of a contract."""
        query = {
            "address": address, "topics": ["0x" + topic.hex() for topic in topics], "fromBlock": hex(first),
            "toBlock": "latest" if last is None else hex(last),
        }  # fmt: skip
        found: list[dict[str, Any]] = self.rpc.call("eth_getLogs", query)
        return found

    def send(self, key: str, to: str, data: bytes, value: int, action: str) -> dict[str, Any]:
        """A transaction, followed into its block. If it runs too long for a shard, another shard may call instead.

        Raises:
            NotDone: the contract refuses it, or it is in no block in time.
            UserError: the account has too few coins.
        """
        account = load_account(key)
        call = {"from": account.address, "to": to, "value": hex(value), "data": "0x" + data.hex()}
        balance = int(self.rpc.call("eth_getBalance", account.address, "latest"), 16)
        if balance <= value:
            raise UserError(f"account {account.address} has {show_coins(balance)} coins on {self.name}: give it more, or send less")
        try:
            gas = int(self.rpc.call("eth_estimateGas", call), 16)
        except CallRefused as error:
            if error.code == TIMEOUT_CODE and action in PERMISSIONLESS:
                return self._send_from_another_shard(key, to, data, 0, action)
            raise NotCompleted(f"{action} is refused on {self.name}: {error.message}") from error
        sender, fees = self._sender, self._sender.fees()
        nonce = int(self.rpc.call("eth_getTransactionCount", account.address, "pending"), 16)
        raw = sender.sign(account, nonce, bytes.fromhex(to[2:]), value, data, gas * GAS_PERCENT // 100, fees)
        name = sender.send(raw)
        has_fallback = self._shards > 1 and action in PERMISSIONLESS
        timeout = SHORT_TIMEOUT_SECONDS if has_fallback else TRANSACTION_TIMEOUT_SECONDS
        late = NotCompleted(f"{action} ({name}) is in no block of {self.name} after {timeout:g} s")
        try:
            (receipt,) = sender.wait_for_receipts([name], time.monotonic() + timeout, lambda: late, lambda _: self._resend(name, raw))
        except NotCompleted:
            if not has_fallback:
                raise
            # an empty transaction takes its place, or the next ones would wait behind it
            fees = outbid(self.rpc, account.address, nonce, fees)
            with suppress(CallRefused):
                sender.send(sender.sign(account, nonce, bytes.fromhex(account.address[2:]), 0, b"", TRANSACTION_GAS, fees))
            receipt = {}
        if not receipt:
            return self._send_from_another_shard(key, to, data, gas, action)
        if receipt["status"] != "0x1":
            raise NotCompleted(f"{action} failed on {self.name}: {name}")
        return receipt

    @property
    def _shards(self) -> int:
        """Of the network; 1 where that is none."""
        return 1 if self.parameters is None else int(self.parameters["shardCount"], 16)

    def _resend(self, name: str, raw: str) -> dict[str, Any] | None:
        """Resend a transaction that left the pool, to learn why. Return an empty receipt if it is too slow for a block, else None."""
        if self.rpc.call("eth_getTransactionByHash", name) is None:
            try:
                self._sender.send(raw)
            except CallRefused as error:
                return {} if TOO_SLOW in error.message else None
        return None

    def _send_from_another_shard(self, key: str, to: str, data: bytes, gas: int, action: str) -> dict[str, Any]:
        """Calls from other shards have to be delivered, however long they run. `gas` is what it needs, as far as that is known."""
        gas_max = 0 if self.parameters is None else int(self.parameters["receiptGasMax"], 16)
        if self._shards == 1 or gas > gas_max or action not in PERMISSIONLESS:
            raise NotCompleted(f"{action} takes too long for a transaction on {self.name}, and no other shard can call it")
        call = outbox.Call(gas_max, load_account(key).address.lower(), data)
        request = TransactionRequest(key, to, 0, (self.shard + 1) % self._shards, self.shard, data, "finalized", call)
        called = next(
            step for step in TransactionTracker(self._client, request, TRANSACTION_TIMEOUT_SECONDS).steps() if step.name == "called"
        )
        receipt: dict[str, Any] = self.rpc.call("eth_getTransactionReceipt", called.details["hash"])
        return receipt
