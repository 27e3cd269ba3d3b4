"""A test's interface to one shard: JSON-RPC, calls and transactions, with decoded events and errors."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.client import abis
from shardnet.client.abis.proxies import ContractFinder, is_precompile
from shardnet.client.api.network import get_shard_count
from shardnet.client.calls import CALL_TRACER, address_of, call_object, cause_of, failure_of, submit, traced_error
from shardnet.client.endpoints import public_url
from shardnet.client.format import with_checksum
from shardnet.client.logs import is_coin_transfer
from shardnet.client.rpc import REVERTED_CODE, CallRefused, Client, ShardClient
from shardnet.client.sender import NotCompleted, TransactionSender
from shardnet.testing.parameters import address_in, check_account, check_integers, check_wei
from shardnet.testing.values import ContractError, Event, python_values

TIMEOUT_SECONDS = 60.0
"""Default time to wait for a request, a transaction or its messages."""


class Reverted(UserError):
    """Raised when a call or transaction fails on its own shard."""

    def __init__(self, shard: int, reason: str, error: ContractError | None) -> None:
        super().__init__(f"reverted on shard {shard}: {reason}")
        self.reason = reason
        """One line, such as `SoldOut(2, 1)`, the text of a `require`, or `out of gas`."""
        self.error = error


@dataclass(frozen=True, slots=True)
class Transaction:
    """A successful transaction."""

    hash: str
    shard: int
    events: list[Event] = field(repr=False)
    """The logs that a known ABI decodes without ambiguity."""
    receipt: dict[str, Any] = field(repr=False)
    """The result of `eth_getTransactionReceipt`."""


class Call(NamedTuple):
    """A transaction that is not signed yet. The fields are the arguments of `Shard.send`."""

    shard: int
    to: str | None
    data: bytes
    value: int
    sender: str | None
    gas: int | None
    needs_code: bool = False
    """Whether `to` must have code, because it was given as a contract."""


class Session:
    """The state that the shards of one network share: the connection, the accounts and the known ABIs."""

    def __init__(self, client: Client, accounts: list[str], keys: dict[str, str], known: abis.Abis) -> None:
        """Create a session. `keys` maps lower-case addresses to secret keys, for the accounts that the node cannot sign for."""
        self.client = client
        self.accounts = accounts
        self._keys = keys
        self.abis = known
        self.declared: dict[tuple[int, str], abis.Contract] = {}
        """The contracts that the test has deployed or named, by shard and lower-case address."""
        self.queue: Callable[[Call], Transaction] | None = None
        """If set, `Shard.send` passes its transaction to this function, and sends nothing."""

    def add_key(self, key: str) -> str:
        """Let the address of a secret key act as a `sender`, and return that address."""
        address = address_of(key)
        self._keys[address.lower()] = key
        return address

    def signer(self, sender: str | None) -> str:
        """Return the secret key of `sender` (default: the first account) if known. Otherwise return its address or key as given."""
        if self.queue is not None:  # Whoever asks would send at once, and then wait for a block that never comes.
            raise UserError("an action cannot deploy contracts or run scripts: do that in setup, or call a factory contract")
        chosen = self.accounts[0] if sender is None else check_account("sender", sender)
        return self._keys.get(chosen.lower(), chosen)

    def learn(self, contract: abis.Contract) -> abis.Contract:
        """Register a contract's ABI for decoding, and return the contract. If an equal contract is registered, return that one."""
        for known in self.abis.contracts:
            if (known.name, known.abi, known.bytecode) == (contract.name, contract.abi, contract.bytecode):
                return known
        self.abis = abis.Abis([contract, *self.abis.contracts])
        return contract


class Shard:
    """A shard of a network. A `sender` argument is one of the node's accounts or a secret key. It defaults to account 0."""

    def __init__(self, session: Session, number: int, url: str) -> None:
        self.number = number
        self.url = url
        """The shard's JSON-RPC URL, for web3.py or other clients."""
        self._session = session
        self._rpc = ShardClient(session.client, number)

    def __repr__(self) -> str:
        return f"<shard {self.number} at {public_url(self.url)}>"

    @property
    def chain_id(self) -> int:
        return int(self.rpc("eth_chainId"), 16)

    def rpc(self, method: str, *params: object) -> Any:
        """Call any JSON-RPC method, such as `evm_increaseTime`, and return its result."""
        return self._rpc.call(method, *params)

    def balance(self, account: Any) -> int:
        """Return the balance in wei of an address or a contract."""
        return int(self.rpc("eth_getBalance", address_in("account", account), "latest"), 16)

    def call(self, to: Any, data: bytes, *, value: int = 0, sender: str | None = None) -> bytes:
        """Run a call without a transaction and return its output. Raise Reverted if it reverts."""
        __tracebackhide__ = True
        check_wei(value)
        call = call_object(check_account("sender", sender or self._session.accounts[0]), address_in("to", to), value, data)
        return bytes.fromhex(self._run("eth_call", call, "latest")[2:])

    def send(self, to: Any, data: bytes = b"", *, value: int = 0, sender: str | None = None, gas: int | None = None) -> Transaction:
        """Send a transaction, wait until it is mined, and return it. Raise Reverted if it or its gas estimation fails.

        `to` is an address or a contract. With `data`, a contract must exist on this shard; an address is not checked.
        """
        __tracebackhide__ = True
        check_wei(value)
        check_integers(gas=gas)
        needs_code = bool(data) and hasattr(to, "abi")
        if self._session.queue is not None:
            return self._session.queue(Call(self.number, address_in("to", to), data, value, sender, gas, needs_code))
        if needs_code:
            require_code(self, to.address)
        signer = self._session.signer(sender)
        call = call_object(signer, address_in("to", to), value, data)
        hash = submit(self._rpc, signer, call, estimate_gas(self, call) if gas is None else gas)
        late = NotCompleted(f"{hash} is not mined after {TIMEOUT_SECONDS:g} s: check that automine is on")
        (receipt,) = TransactionSender(self._rpc).wait_for_receipts([hash], time.monotonic() + TIMEOUT_SECONDS, lambda: late)
        if receipt["status"] != "0x1":
            raise self.failure(hash)
        return Transaction(hash, self.number, self.events(receipt), receipt)

    def failure(self, hash: str) -> Reverted:
        """Return the cause of a failed transaction of this shard."""
        trace = self.rpc("debug_traceTransaction", hash, CALL_TRACER)
        return self.reverted(*failure_of(trace), trace.get("to"))

    def explain(self, delivery: dict[str, Any]) -> None:
        """Update a delivered message's `error` field if the message failed because a nested call ran out of gas."""
        if delivery and delivery.get("error"):
            delivery["error"] = traced_error(self._rpc, delivery["transactionHash"], delivery["error"], delivery.get("revertData"))

    def events(self, receipt: dict[str, Any]) -> list[Event]:
        """Decode a JSON-RPC receipt's logs into events. Skip logs that are unknown or ambiguous, and Amsterdam's logs of coin transfers."""
        events = []
        finder = ContractFinder(self._rpc, self._session.abis, receipt["blockNumber"])
        for log in receipt["logs"]:
            if is_coin_transfer(log):
                continue
            topics = [bytes.fromhex(topic[2:]) for topic in log["topics"]]
            data = bytes.fromhex(log["data"][2:])
            # The emitter's own ABI has precedence, and spares the requests that look for a proxy.
            own = self._session.abis.event(topics, data, [self._contract(finder, log["address"])], tries_others=False)
            decoded = own or self._session.abis.event(topics, data, self._owners(finder, log["address"]))
            if decoded is not None and not decoded.is_ambiguous:
                names = [argument.name or str(at) for at, argument in enumerate(decoded.arguments)]
                args = dict(zip(names, python_values(decoded), strict=True))
                events.append(Event(decoded.name, args, with_checksum(log["address"])))
        return events

    def function_name(self, address: str, data: bytes) -> str | None:
        """Return the name of the function that `data` calls at `address`, or None unless a known ABI tells it without ambiguity."""
        decoded = self._session.abis.call(data, self._owners(ContractFinder(self._rpc, self._session.abis, "latest"), address))
        return None if decoded is None or decoded.is_ambiguous else decoded.name

    def _owners(self, finder: ContractFinder, address: str | None) -> list[abis.Contract | None]:
        declared = self._session.declared.get((self.number, (address or "").lower()))
        return [*(self._contract(finder, each) for each in finder.addresses(address)), declared]

    def _contract(self, finder: ContractFinder, address: str) -> abis.Contract | None:
        """Return the contract at an address. Among artifacts that fit its code equally well, choose the one that the test has named."""
        found = finder.contract(address)
        declared = self._session.declared.get((self.number, address.lower()))
        if found is None or declared is None or found is declared:
            return found
        code = finder.code(address) or b""
        return declared if declared.likeness(code) >= found.likeness(code) > 0 else found

    def _run(self, method: str, call: dict[str, str], *params: object) -> str:
        __tracebackhide__ = True
        try:
            return str(self.rpc(method, call, *params))
        except CallRefused as error:
            if error.code != REVERTED_CODE and not error.message.startswith("execution reverted"):
                raise
            output = bytes.fromhex(error.data[2:]) if isinstance(error.data, str) else b""
            failure = self.reverted(output, cause_of(error), call.get("to"))
            if error.advice:
                failure.add_note(error.advice)
            raise failure from None

    def reverted(self, output: bytes, fallback: str, address: str | None = None) -> Reverted:
        """Build the exception for a reverted call. Decode the revert reason from `output`, or use `fallback` if it has none."""
        owners = self._owners(ContractFinder(self._rpc, self._session.abis, "latest"), address)
        decoded = self._session.abis.error(output, owners)
        error = None if decoded is None or decoded.is_ambiguous else ContractError(decoded.name, python_values(decoded))
        return Reverted(self.number, self._session.abis.reason(output, owners) or printable(fallback), error)


def client_of(shard: Shard) -> ShardClient:
    """Return a shard's connection, in the form that `shardnet.client` takes."""
    return shard._rpc


def session_of(shard: Shard) -> Session:
    """Return the state that a shard shares with the others of its network."""
    return shard._session


def estimate_gas(shard: Shard, call: dict[str, str]) -> int:
    """Return the gas that a JSON-RPC call object needs. Raise Reverted if it fails."""
    __tracebackhide__ = True
    return int(shard._run("eth_estimateGas", call), 16)


def require_code(shard: Shard, address: str) -> None:
    """Raise UserError unless a call to `address` runs code. It would otherwise succeed, and leave its coins there."""
    __tracebackhide__ = True
    if is_precompile(address) or any(shard.rpc("eth_getCode", address, block) != "0x" for block in ("latest", "pending")):
        return
    remedy = "check the address, or deploy it again if a revert to a snapshot has undone its deployment"
    for other in reversed(range(get_shard_count(shard._rpc))):
        with suppress(CallRefused):  # The node may not reach that shard.
            if ShardClient(shard._session.client, other).call("eth_getCode", address, "latest") != "0x":
                remedy = f"call it on shard {other}, or deploy it here too"
    raise UserError(f"shard {shard.number} has no contract at {address}, so nothing was sent: {remedy}")


def declared_name(shard: Shard, address: str) -> str | None:
    """Return the name of the contract that the test has deployed or named at an address, or None."""
    declared = shard._session.declared.get((shard.number, address.lower()))
    return None if declared is None else declared.name


def contract_name(shard: Shard, address: str) -> str | None:
    """Return the name of the contract at an address, as known from its code or from the test, or None."""
    owners = shard._owners(ContractFinder(shard._rpc, shard._session.abis, "latest"), address)
    return next((each.name for each in owners if each is not None), None)


def new_connection(shard: Shard, timeout: float) -> Client:
    """Return a further connection to a shard's node, which the caller closes."""
    return shard._session.client.with_timeout(timeout)
