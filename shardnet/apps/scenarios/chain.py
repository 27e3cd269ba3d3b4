"""A scenario's access to one shard: sends the transactions of many accounts at once and collects their receipts."""

from __future__ import annotations

import re
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

from eth_account.signers.local import LocalAccount

from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.apps.scenarios.contracts import Payment, payments
from shardnet.client import abis
from shardnet.client.format import coins_text
from shardnet.client.gas import rules_of
from shardnet.client.logs import Emitters, Topics, read_logs
from shardnet.client.rpc import REVERTED_CODE, BatchClient, CallRefused, Calls
from shardnet.client.sender import POLL_SECONDS, Fees, RetryingClient, TransactionSender

GAS = 4_200_000
"""Default gas limit of a contract call. It is enough to deploy the largest bundled contract in shard/contracts/kit."""
TRANSFER_GAS = 100_000
"""Gas limit of a coin transfer. It allows for a recipient that is a contract and runs code."""
BASE_FEE_MULTIPLE = 4
"""A scenario transaction's fee cap, as a multiple of the latest base fee."""
_SENT = "0x" + OUTBOX_CONTRACT.topics["Sent"].hex()
_HEX = re.compile(r"0x(?:[0-9a-fA-F]{2})+")


class HasAddress(Protocol):
    """An actor or a contract: anything that has an address."""

    @property
    def address(self) -> str:
        """The address as lower-case hex."""
        ...


class NotPlayed(UserError):
    """Raised when a scenario cannot be run to its end."""


class WrongNetwork(NotPlayed):
    """Raised when a scenario cannot run on this network or with these options. The message says what the scenario needs."""


@dataclass(frozen=True, slots=True)
class Transaction:
    """An unsigned transaction of a scenario."""

    account: LocalAccount
    nonce: int
    to: str
    value: int
    data: bytes
    words: str
    """A description of the transaction, for the error message if it fails."""
    gas: int = GAS
    """The gas limit at Osaka's prices."""
    new_slots: int | None = None
    """The most storage slots that the transaction creates, if it creates nothing else. This keeps its gas limit low under Amsterdam."""


class Message(NamedTuple):
    """A cross-shard message that a transaction has sent."""

    id: str
    destination: int


@dataclass(frozen=True, slots=True)
class Receipt:
    """The outcome of a scenario's successful transaction."""

    hash: str
    block: int
    cost: int
    """The gas fee paid, in wei."""
    payments: tuple[Payment, ...]
    """The payments that contracts logged during the transaction."""
    messages: tuple[Message, ...] = ()

    @property
    def paid(self) -> int:
        """The sum of this transaction's payments that count as income. Different currencies are added without conversion."""
        return sum(payment.amount for payment in self.payments if payment.is_income)

    def paid_to(self, payee: HasAddress) -> int:
        """Return the income that `payee` earned in this transaction."""
        return sum(payment.amount for payment in self.payments if payment.is_income and payment.payee == payee.address)

    def moved_to(self, payee: HasAddress, money: str) -> int:
        """Return the amount of token `money` that `payee` received other than as income, for example in deposits, refunds and trades."""
        mine = (payment for payment in self.payments if payment.payee == payee.address and payment.token == money)
        return sum(payment.amount for payment in mine if not payment.is_income)


class ScenarioShard:
    """A scenario's client for one shard. It retries while the node is busy or unreachable."""

    def __init__(self, client: BatchClient, shard: int, seconds_max: float) -> None:
        """Connect to `shard`. Each wait for a response, a receipt or a cross-shard message times out after `seconds_max`."""
        self.shard = shard
        self._timeout = seconds_max
        self._last_hash: str | None = None
        self.compiled: list[abis.Contract] = []
        """The project's contracts on this shard, whose ABIs decode custom errors."""
        self.rpc = RetryingClient(client, shard, seconds_max, self.pause)
        """The shard's endpoint, to pass to the readers in `shardnet.client.api`."""
        self.chain_id = int(self.ask("eth_chainId"), 16)
        self._sender = TransactionSender(self.rpc, self.chain_id, BASE_FEE_MULTIPLE)

    def ask(self, method: str, *arguments: object) -> Any:
        """Return the result of one JSON-RPC call to the shard."""
        return self.rpc.call(method, *arguments)

    def ask_many(self, calls: Calls) -> list[Any]:
        """Return the results of any number of JSON-RPC calls to the shard, sent in batches."""
        return self.rpc.batch(calls)

    def logs(self, address: Emitters, topics: Topics, first: int, last: int | None = None) -> list[dict[str, Any]]:
        """Return the matching logs of blocks `first` to `last`, or to the newest block. Raise HistoryMissing if the node lacks some."""
        return list(read_logs(self.rpc, address, topics, first, int(self.ask("eth_blockNumber"), 16) if last is None else last))

    def balances(self, addresses: Sequence[str]) -> list[int]:
        """Return the latest balance of each address, in wei."""
        return [int(balance, 16) for balance in self.ask_many([("eth_getBalance", (each, "latest")) for each in addresses])]

    def max_fee(self) -> int:
        """Return the fee cap that a transaction offers by default, in wei per gas."""
        return self._sender.fees().max_fee

    def send(self, transactions: Sequence[Transaction], fee: tuple[int, int] | None = None) -> list[str]:
        """Sign and send transactions, and return their hashes. `fee` overrides the fee cap and the tip, in wei per gas."""
        latest = self.ask("eth_getBlockByNumber", "latest", False)
        fees = Fees(*fee) if fee else self._sender.fees(latest)
        rules = rules_of(latest)
        sign = self._sender.sign
        raws = [
            sign(
                account=each.account,
                nonce=each.nonce,
                to=bytes.fromhex(each.to[2:]),
                value=each.value,
                data=each.data,
                gas=rules.limit(each.gas, each.new_slots),
                fees=fees,
            )
            for each in transactions
        ]
        if raws:
            self._last_hash = "0x" + keccak256(bytes.fromhex(raws[-1][2:])).hex()
        try:
            return self._sender.send_all(raws)
        except CallRefused as error:
            if "insufficient funds" not in error.message:
                raise
            dearest = max(transactions, key=lambda each: each.value)
            problem = f"an actor lacks the coins for a transaction on shard {self.shard}, such as '{dearest.words}'"
            raise NotPlayed(f"{problem} with {coins_text(dearest.value)}: lower the scenario's amounts") from error

    def receipts(self, transactions: Sequence[Transaction], hashes: Sequence[str]) -> list[Receipt]:
        """Wait until all transactions are in blocks and return their receipts. Raise NotPlayed if one fails or the wait times out."""
        deadline = time.monotonic() + self._timeout
        found = self._sender.wait_for_receipts(hashes, deadline, lambda: self._timeout_error("takes no transactions"))
        for each, receipt in zip(transactions, found, strict=True):
            if receipt["status"] != "0x1":
                raise NotPlayed(f"the transaction '{each.words}' failed on shard {self.shard}{self._explain(each, receipt)}")
        return [read_receipt(receipt) for receipt in found]

    def pause(self, deadline: float, problem: str) -> None:
        """Sleep until the next poll. If the deadline has passed, raise NotPlayed with a message that includes `problem`."""
        self.check_deadline(deadline, problem)
        time.sleep(POLL_SECONDS)

    def check_deadline(self, deadline: float, problem: str) -> None:
        """If the deadline has passed, raise NotPlayed with a message that includes `problem`."""
        if time.monotonic() > deadline:
            raise self._timeout_error(problem)

    def _timeout_error(self, problem: str) -> NotPlayed:
        advice = "see shardnet status; the transactions that were sent may still be mined, and a new run does not resume this one"
        if self._last_hash is not None:
            advice += f"; check this shard's last transaction with shardnet trace {self._last_hash}"
        return NotPlayed(f"shard {self.shard} {problem} for {self._timeout:g} s: {advice}")

    def _explain(self, failed: Transaction, receipt: dict[str, Any]) -> str:
        """Replay a failed transaction to find its revert reason. Return the end of an error message, with that reason and the fix."""
        refusal = self.refusal(failed.account.address, failed.to, failed.value, failed.data, receipt["blockNumber"])
        if refusal is not None:
            return f" ({refusal}): check its arguments and its value, or send it with stage.attempt if it may fail"
        return f" after using {int(receipt['gasUsed'], 16):,} gas: give it more with gas=, or run the scenario again"

    def refusal(self, sender: str, to: str, value: int, data: bytes, block: str = "latest") -> str | None:
        """Simulate a call and return its revert reason, or None if it succeeds."""
        try:
            self.ask("eth_call", {"from": sender, "to": to, "value": hex(value), "data": "0x" + data.hex()}, block)
        except CallRefused as error:
            return self.reason_in(error)
        return None

    def reason_in(self, error: CallRefused) -> str:
        """Return the revert reason of a failed call. Decode it if it is a custom error."""
        if self.compiled and error.code == REVERTED_CODE and isinstance(error.data, str) and _HEX.fullmatch(error.data):
            return abis.Abis().reason(bytes.fromhex(error.data[2:]), self.compiled)
        return error.message.removeprefix("execution reverted: ")


def read_receipt(result: dict[str, Any]) -> Receipt:
    """Convert a JSON-RPC receipt."""
    cost = int(result["gasUsed"], 16) * int(result["effectiveGasPrice"], 16)
    sent = [log["topics"] for log in result["logs"] if log["address"] == "0x" + OUTBOX.hex() and log["topics"][:1] == [_SENT]]
    messages = tuple(Message(topics[1], int(topics[2], 16)) for topics in sent)
    return Receipt(result["transactionHash"], int(result["blockNumber"], 16), cost, tuple(payments(result["logs"])), messages)
