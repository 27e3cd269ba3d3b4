"""One shard as a scenario uses it: transactions of many accounts at once, and what became of them."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from eth_account.signers.local import LocalAccount

from primitives.errors import UserError
from shardnet.apps.scenarios.contracts import Payment, payments
from shardnet.client.rpc import BatchClient, CallRefused, Calls
from shardnet.client.sender import POLL_SECONDS, Fees, RetryingClient, TransactionSender

GAS = 3_500_000
"""Limit of a transaction, which is enough to create the largest contract of the kit."""
TRANSFER_GAS = 100_000
"""The same where coins are sent, perhaps to a contract."""
BASE_FEE_MULTIPLE = 4
"""Of the newest base fee: what a transaction offers at most."""


class HasAddress(Protocol):
    """An actor or a contract."""

    @property
    def address(self) -> str:
        """In lower case."""
        ...


class NotPlayed(UserError):
    """A scenario did not come to its end."""


class WrongNetwork(NotPlayed):
    """The scenario does not suit the network, or the way it is to be played; the sentence says what does."""


@dataclass(frozen=True, slots=True)
class Transaction:
    """One that is to be sent."""

    account: LocalAccount
    nonce: int
    to: str
    value: int
    data: bytes
    words: str
    """What it does, for the sentence about its failure."""
    gas: int = GAS
    """Limit."""


@dataclass(frozen=True, slots=True)
class Receipt:
    """What became of a transaction."""

    hash: str
    block: int
    cost: int
    """Wei paid for gas."""
    payments: tuple[Payment, ...]
    """What its contracts say was paid."""

    @property
    def paid(self) -> int:
        """All income in it, in whatever money."""
        return sum(payment.amount for payment in self.payments if payment.is_income)

    def paid_to(self, payee: HasAddress) -> int:
        """What an actor or a contract earned by it."""
        return sum(payment.amount for payment in self.payments if payment.is_income and payment.payee == payee.address)

    def moved_to(self, payee: HasAddress, money: str) -> int:
        """Money of a kind that an actor or a contract got by it, and that is no income."""
        mine = (payment for payment in self.payments if payment.payee == payee.address and payment.token == money)
        return sum(payment.amount for payment in mine if not payment.is_income)


class Chain:
    """A shard."""

    def __init__(self, client: BatchClient, shard: int, seconds_max: float) -> None:
        """`seconds_max` is how long a transaction or a message may take."""
        self.shard, self._timeout = shard, seconds_max
        self._rpc = RetryingClient(client, shard, seconds_max, self.pause)
        self.chain_id = int(self.ask("eth_chainId"), 16)
        self._sender = TransactionSender(self._rpc, self.chain_id, BASE_FEE_MULTIPLE)

    def ask(self, method: str, *arguments: object) -> Any:
        """The result of one JSON-RPC call."""
        return self._rpc.call(method, *arguments)

    def ask_many(self, calls: Calls) -> list[Any]:
        """The results of many calls."""
        return self._rpc.batch(calls)

    def balances(self, addresses: Sequence[str]) -> list[int]:
        """In wei."""
        return [int(balance, 16) for balance in self.ask_many([("eth_getBalance", (each, "latest")) for each in addresses])]

    def max_fee(self) -> int:
        """Wei a gas that a transaction offers at most."""
        return self._sender.fees().max_fee

    def send(self, transactions: Sequence[Transaction], fee: tuple[int, int] | None = None) -> list[str]:
        """Signs and sends. Returns the hashes. `fee` has wei a gas: at most, and for the proposer."""
        fees, sign = Fees(*fee) if fee else self._sender.fees(), self._sender.sign
        raws = [sign(each.account, each.nonce, bytes.fromhex(each.to[2:]), each.value, each.data, each.gas, fees) for each in transactions]
        return self._sender.send_all(raws)

    def receipts(self, transactions: Sequence[Transaction], hashes: Sequence[str]) -> list[Receipt]:
        """Waits until all are in blocks.

        Raises:
            NotPlayed: one failed, or the shard took too long.
        """
        deadline = time.monotonic() + self._timeout
        found = self._sender.wait_for_receipts(hashes, deadline, lambda: self._timeout_error("takes no transactions"))
        for each, receipt in zip(transactions, found, strict=True):
            if receipt["status"] != "0x1":
                raise NotPlayed(f"{each.words} failed on shard {self.shard}{self._reason(each, receipt)}: run the scenario again")
        return [_receipt(receipt) for receipt in found]

    def pause(self, deadline: float, problem: str) -> None:
        """Waits a moment for the network.

        Raises:
            NotPlayed: the deadline is over.
        """
        if time.monotonic() > deadline:
            raise self._timeout_error(problem)
        time.sleep(POLL_SECONDS)

    def _timeout_error(self, problem: str) -> NotPlayed:
        advice = "see shardnet status, and run the scenario again when its blocks grow"
        return NotPlayed(f"shard {self.shard} {problem} for {self._timeout:g} s: {advice}")

    def _reason(self, failed: Transaction, receipt: dict[str, Any]) -> str:
        """Why a transaction failed, as its repetition in the same block says; nothing where it says nothing."""
        refusal = self.refusal(failed.account.address, failed.to, failed.value, failed.data, receipt["blockNumber"])
        return f" ({refusal})" if refusal else ""

    def refusal(self, sender: str, to: str, value: int, data: bytes, block: str = "latest") -> str | None:
        """Why a contract would refuse a call; None if it would not."""
        try:
            self.ask("eth_call", {"from": sender, "to": to, "value": hex(value), "data": "0x" + data.hex()}, block)
        except CallRefused as error:
            return error.message.removeprefix("execution reverted: ")
        return None


def _receipt(result: dict[str, Any]) -> Receipt:
    cost = int(result["gasUsed"], 16) * int(result["effectiveGasPrice"], 16)
    return Receipt(result["transactionHash"], int(result["blockNumber"], 16), cost, tuple(payments(result["logs"])))
