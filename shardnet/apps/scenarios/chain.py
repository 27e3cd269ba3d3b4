"""One shard as a scenario uses it: transactions of many accounts at once, and what became of them."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from eth_account.signers.local import LocalAccount

from primitives.errors import UserError
from shardnet.apps.scenarios.contracts import Payment, payments
from shardnet.client.rpc import CallRefused, Unreachable

GAS = 3_500_000
"""Limit of a transaction, which is enough to create the largest contract of the kit."""
TRANSFER_GAS = 100_000
"""The same where coins are sent, perhaps to a contract."""
TIP_WEI = 10**9
BASE_FEE_MULTIPLE = 4
"""Of the newest base fee: what a transaction offers at most."""
POLL_SECONDS = 0.1
BATCH_MAX = 100
"""Calls in one request."""
BUSY = (-32002, -32005)
"""Codes of errors that say only that the node has no time."""
TAKEN = ("already known", "nonce too low")
"""What it answers if it has a transaction from the first time."""


class Asking(Protocol):
    """What answers JSON-RPC calls; `shardnet.client.rpc.Client` does."""

    def batch(self, calls: Sequence[tuple[str, Sequence[object]]], path: str | None = None) -> list[Any]:
        """The results of several calls."""
        ...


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

    def __init__(self, client: Asking, shard: int, seconds_max: float) -> None:
        """`seconds_max` is how long a transaction or a message may take."""
        self.shard, self._client, self._seconds_max = shard, client, seconds_max
        self.chain_id = int(self.ask("eth_chainId"), 16)

    def ask(self, method: str, *arguments: object) -> Any:
        """The result of one JSON-RPC call."""
        return self.ask_many([(method, arguments)])[0]

    def ask_many(self, calls: Sequence[tuple[str, Sequence[object]]]) -> list[Any]:
        """The results of many calls."""
        parts = [calls[at : at + BATCH_MAX] for at in range(0, len(calls), BATCH_MAX)]
        return [answer for part in parts for answer in self._patiently(part, time.monotonic() + self._seconds_max)]

    def _patiently(self, calls: Sequence[tuple[str, Sequence[object]]], deadline: float, is_again: bool = False) -> list[Any]:
        """The results of one request.

        A busy node gets it again, in two halves if it refused it. Transactions that it took the first time have no result then.
        """
        while True:
            try:
                return self._client.batch(calls, f"/shard/{self.shard}")
            except Unreachable:
                self.pause(deadline, "does not answer")
                is_again = True
                continue
            except CallRefused as error:
                is_taken = is_again and error.message in TAKEN
                if not is_taken and error.code not in BUSY:
                    raise
            if len(calls) > 1:
                parts = calls[: len(calls) // 2], calls[len(calls) // 2 :]
                return [answer for part in parts for answer in self._patiently(part, deadline, True)]
            if is_taken:
                return [None]
            self.pause(deadline, "is busy")
            is_again = True

    def balances(self, addresses: Sequence[str]) -> list[int]:
        """In wei."""
        return [int(balance, 16) for balance in self.ask_many([("eth_getBalance", (each, "latest")) for each in addresses])]

    def max_fee(self) -> int:
        """Wei a gas that a transaction offers at most."""
        return BASE_FEE_MULTIPLE * int(self.ask("eth_getBlockByNumber", "latest", False)["baseFeePerGas"], 16) + TIP_WEI

    def send(self, transactions: Sequence[Transaction], fee: tuple[int, int] | None = None) -> list[str]:
        """Signs and sends. Returns the hashes. `fee` has wei a gas: at most, and for the proposer."""
        max_fee, tip = fee or (self.max_fee(), TIP_WEI)
        calls, hashes = [], []
        for each in transactions:
            signed = each.account.sign_transaction({
                "chainId": self.chain_id, "nonce": each.nonce, "to": bytes.fromhex(each.to[2:]), "value": each.value, "data": each.data,
                "gas": each.gas, "maxFeePerGas": max_fee, "maxPriorityFeePerGas": tip,
            })  # fmt: skip
            calls.append(("eth_sendRawTransaction", ("0x" + signed.raw_transaction.hex().removeprefix("0x"),)))
            hashes.append("0x" + signed.hash.hex().removeprefix("0x"))
        self.ask_many(calls)
        return hashes

    def receipts(self, transactions: Sequence[Transaction], hashes: Sequence[str]) -> list[Receipt]:
        """Waits until all are in blocks.

        Raises:
            NotPlayed: one failed, or the shard took too long.
        """
        found: dict[str, Any] = {}
        deadline = time.monotonic() + self._seconds_max
        while missing := [each for each in hashes if each not in found]:
            answers = self.ask_many([("eth_getTransactionReceipt", (each,)) for each in missing])
            found |= {name: answer for name, answer in zip(missing, answers, strict=True) if answer is not None}
            if len(found) < len(hashes):
                self.pause(deadline, "takes no transactions")
        for each, name in zip(transactions, hashes, strict=True):
            if found[name]["status"] != "0x1":
                raise NotPlayed(f"{each.words} failed on shard {self.shard}{self._reason(each, found[name])}: run the scenario again")
        return [_receipt(found[name]) for name in hashes]

    def pause(self, deadline: float, problem: str) -> None:
        """Waits a moment for the network.

        Raises:
            NotPlayed: the deadline is over.
        """
        if time.monotonic() > deadline:
            advice = "see shardnet status, and run the scenario again when its blocks grow"
            raise NotPlayed(f"shard {self.shard} {problem} for {self._seconds_max:g} s: {advice}")
        time.sleep(POLL_SECONDS)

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


def _receipt(told: dict[str, Any]) -> Receipt:
    cost = int(told["gasUsed"], 16) * int(told["effectiveGasPrice"], 16)
    return Receipt(told["transactionHash"], int(told["blockNumber"], 16), cost, tuple(payments(told["logs"])))
