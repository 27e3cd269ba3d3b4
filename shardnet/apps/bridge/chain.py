"""Reads contracts and sends transactions on one EVM chain, whichever node software serves it."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from primitives.api.parameters import NetworkParameters
from primitives.errors import UserError
from primitives.settings.public_phrases import is_public
from shard.contracts.artefacts import DEPLOYER, artefact, created_address
from shardnet.apps.bridge.foreign import is_shardnet, require_suitable
from shardnet.client import outbox
from shardnet.client.advice import OWN_KEY_ADVICE
from shardnet.client.api.reading import read_optional
from shardnet.client.calls import CALL_TRACER, OUT_OF_GAS, call_object
from shardnet.client.format import coins_text
from shardnet.client.gas import latest_rules
from shardnet.client.logs import read_logs
from shardnet.client.rpc import CallRefused, Client, ShardClient
from shardnet.client.sender import NotCompleted, load_account
from shardnet.client.sent.failures import UNSUPPORTED_CODES
from shardnet.client.submitter import GAS_PERCENT, StillPending, Submitter
from shardnet.client.tracker import TransactionRequest, TransactionTracker

TRANSACTION_TIMEOUT_SECONDS = 120.0
"""Time to wait for a transaction to be included in a block."""
SHORT_TIMEOUT_SECONDS = 30.0
"""Time to wait for a bridge transaction to be mined before we retry the call as a cross-shard message.

Block producers drop a transaction that executes too slowly. A cross-shard message has no limit on its execution time.
"""
SALT = bytes(32)
TIMEOUT_CODE = -32002
TOO_SLOW = "execution too slow"
"""Error text with which a shard's node rejects a transaction that ran for too long."""
PERMISSIONLESS = frozenset({"update", "change", "prove", "receive", "retry"})
"""Bridge functions that anybody may call. A call via another shard has a different `msg.sender`, so only these can take that route."""
DELIVERING = frozenset({"receive", "retry"})
"""Gateway functions that call a receiver with a fixed amount of gas. At Amsterdam's prices, that does not pay for a token's first arrival.

The state gas must then come from the reservoir. On a shard without one, the call goes through another shard, and so gets Osaka's prices.
"""


class Reverted(UserError):
    """Raised when a contract call reverts, or the contract has no such function."""


class BridgedChain:
    """One of the two chains that a bridge connects."""

    confirmations: int | None = 0
    """Blocks that must follow a message on a foreign chain before an attester confirms it. None means to wait for finality."""

    def __init__(self, client: Client, shard: int | None = None) -> None:
        """Connect to a shard of the client's node. If no shard is given, connect to the chain at the client's URL."""
        self._client = client
        self.rpc = ShardClient(client, shard)
        self.id = int(self.rpc.call("eth_chainId"), 16)
        self._submitters: dict[str, Submitter] = {}
        try:
            # A foreign chain may respond to an unknown method with null.
            self.parameters: NetworkParameters | None = read_optional(self.rpc, "beacon_getParameters", NetworkParameters)
        except CallRefused as error:
            if error.is_busy or (error.code not in UNSUPPORTED_CODES and is_shardnet(self.rpc)):
                raise  # a busy or failing shard must not be mistaken for a foreign chain
            self.parameters = None
        # `parameters` is None if the chain is not part of a shardnet network.

    @property
    def shard(self) -> int:
        assert self.parameters is not None, "it is a shard"
        return self.id - self.parameters.chain_id_base

    @property
    def name(self) -> str:
        return f"chain {self.id}" if self.parameters is None else f"shard {self.shard} (chain {self.id})"

    def require_suitable(self) -> None:
        """Raise UserError if a bridge cannot work on this chain."""
        if self.parameters is None:
            require_suitable(self.rpc, self.name)

    def keep_journal(self, key: str, path: Path, report: Callable[[str], None]) -> None:
        """Record the account's pending transaction in a file, so that a restarted relayer replaces it instead of queueing another."""
        self._submitters[key] = Submitter(self.rpc, key, path, report=report)

    def read(self, contract: str, address: str, method: str, *arguments: object, block: str = "latest") -> Any:
        """Call a contract's view function and return the decoded result, or None if there is no contract. Raise Reverted if it reverts."""
        code = artefact(contract)
        try:
            result = self.rpc.call("eth_call", {"to": address, "data": "0x" + code.call(method, arguments).hex()}, block)
        except CallRefused as error:
            if not error.is_revert:
                raise
            raise Reverted(f"{address} on {self.name} reverted the call of {method}: {error.message}") from error
        return None if result == "0x" else code.decode_result(method, len(arguments), bytes.fromhex(result[2:]))

    def transact(self, key: str, contract: str, address: str, method: str, *arguments: object, value: int = 0) -> dict[str, Any]:
        """Call a contract function in a transaction and return the receipt. Raise NotCompleted if it reverts or times out."""
        return self.send(key, address, artefact(contract).call(method, arguments), value, method)

    def create(self, key: str, contract: str, arguments: tuple[object, ...]) -> str:
        """Deploy a contract unless it already exists. Return its address, which is determined by its code and arguments."""
        creation = artefact(contract).creation(arguments)
        address = created_address(SALT, creation)
        if not self.has_code(address):
            self.send(key, DEPLOYER, SALT + creation, 0, f"the creation of {contract}")
        return address

    def has_code(self, address: str) -> bool:
        return bool(self.rpc.call("eth_getCode", address, "latest") != "0x")

    def logs(self, address: str, topics: Sequence[bytes], first: int, last: int) -> list[dict[str, Any]]:
        """Return a contract's logs with the given topics, from block `first` to `last`. Raise HistoryMissing if the node lacks them."""
        return list(read_logs(self.rpc, address, ["0x" + topic.hex() for topic in topics], first, last))

    def send(self, key: str, to: str, data: bytes, value: int, action: str) -> dict[str, Any]:
        """Send a transaction and return its receipt. Raise NotCompleted if it reverts or times out, and UserError if funds are too low.

        `action` names the function called. If anybody may call it and it exceeds the shard's time limit, retry it from another shard.
        """
        account = load_account(key)
        balance = int(self.rpc.call("eth_getBalance", account.address, "latest"), 16)
        if balance <= value:
            advice = f"send less, or {OWN_KEY_ADVICE}" if is_public(account.address) else "fund it, or send less"
            raise UserError(f"account {account.address} has {coins_text(balance)} on {self.name}: {advice}")
        if action in DELIVERING and self._needs_delivery(call_object(key, to, value, data)):
            return self._send_from_another_shard(key, to, data, 0, action)
        if key not in self._submitters:
            self._submitters[key] = Submitter(self.rpc, key, None)
        submitter = self._submitters[key]
        has_fallback = self._shards > 1 and action in PERMISSIONLESS
        timeout = SHORT_TIMEOUT_SECONDS if has_fallback else TRANSACTION_TIMEOUT_SECONDS
        fills_reservoir = action in DELIVERING and self._has_gas_cap
        try:
            receipt = submitter.send(to, data, value, timeout=timeout, action=f"{action} on {self.name}", fills_reservoir=fills_reservoir)
        except StillPending as error:
            if not has_fallback:
                raise
            submitter.cancel()
            # An estimate that includes state gas says little about a delivery.
            gas = 0 if latest_rules(self.rpc).prices.has_state_gas else error.gas * 100 // GAS_PERCENT
            return self._send_from_another_shard(key, to, data, gas, action)
        except NotCompleted as error:
            refusal = error.__cause__
            if not (isinstance(refusal, CallRefused) and (refusal.code == TIMEOUT_CODE or TOO_SLOW in refusal.message)):
                raise
            return self._send_from_another_shard(key, to, data, 0, action)
        if receipt["status"] != "0x1":
            raise NotCompleted(f"the call of {action} failed on {self.name}, in transaction {receipt['transactionHash']}")
        return receipt

    def can_create_tokens(self) -> bool:
        """Return whether the lockbox can get enough gas to create a token on this chain. See `DELIVERING`."""
        return self._has_gas_cap or self._shards > 1 or not latest_rules(self.rpc).prices.has_state_gas

    def _needs_delivery(self, call: dict[str, str]) -> bool:
        """Return whether an inner call would run out of gas at Amsterdam's prices, and the sender can pay on the next shard instead."""
        if self._has_gas_cap or self._shards == 1 or not latest_rules(self.rpc).prices.has_state_gas:
            return False
        try:
            if not _runs_out_of_gas(self.rpc.call("debug_traceCall", call, "latest", CALL_TRACER)):
                return False
            return int(ShardClient(self._client, self._next_shard).call("eth_getBalance", call["from"], "latest"), 16) > 0
        except CallRefused as error:
            if error.is_busy:
                raise
            return False  # the gateway keeps a message whose call fails, so it can be repeated

    @property
    def _has_gas_cap(self) -> bool:
        """Whether the chain caps a transaction's execution gas. A foreign chain is assumed to do so, like Ethereum."""
        return self.parameters is None or self.parameters.transaction_gas_cap

    @property
    def _next_shard(self) -> int:
        return (self.shard + 1) % self._shards

    @property
    def _shards(self) -> int:
        """The number of shards in the chain's network, or 1 for a foreign chain."""
        return 1 if self.parameters is None else int(self.parameters.shard_count)

    def _send_from_another_shard(self, key: str, to: str, data: bytes, gas: int, action: str) -> dict[str, Any]:
        """Send a call as a message from another shard, which has no time limit and no state gas. Return the delivery's receipt."""
        gas_max = 0 if self.parameters is None else int(self.parameters.receipt_gas_max)
        if self._shards == 1 or gas > gas_max or action not in PERMISSIONLESS:
            raise NotCompleted(f"the call of {action} is too slow for a transaction on {self.name}, and cannot use a cross-shard call")
        call = outbox.Call(gas_max, load_account(key).address.lower(), data)
        request = TransactionRequest(
            key=key, to=to, value=0, shard=self._next_shard, to_shard=self.shard, data=data, wait="finalized", call=call
        )
        called = next(
            step for step in TransactionTracker(self._client, request, TRANSACTION_TIMEOUT_SECONDS).steps() if step.name == "called"
        )
        receipt: dict[str, Any] = self.rpc.call("eth_getTransactionReceipt", called.details["hash"])
        return receipt


def _runs_out_of_gas(frame: dict[str, Any]) -> bool:
    """Return whether a `callTracer` frame or any call inside it ran out of gas."""
    frames = [frame]
    while frames:
        inner = frames.pop()
        if OUT_OF_GAS in inner.get("error", ""):
            return True
        frames += inner.get("calls", ())
    return False
