"""Signs transactions, sends them and waits for their receipts. It is the only module that signs transactions with `eth_account`."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

from primitives.api.accounts import DroppedTransaction
from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.client.api.reading import InvalidResult, parse
from shardnet.client.rpc import BatchClient, CallRefused, Calls, Client, RateLimited, ShardClient, Unreachable
from shardnet.client.sent.failures import NOT_MINED_CODE, UNSUPPORTED_CODES
from shardnet.client.sent.guard import handling, waiting_until

if TYPE_CHECKING:
    from eth_account.signers.local import LocalAccount

POLL_SECONDS = 0.1
_FAUCET_SECONDS_MIN = 5.0
"""Time that a request gets however near the deadline is. It suffices for a faucet that responds at once."""
TIP_WEI = 10**9
"""Default priority fee offered to the proposer, in wei per gas."""
BASE_FEE_MULTIPLE = 2
"""The default fee cap is this many times the latest base fee, plus the tip. That is enough even after five full blocks in a row."""
BATCH_MAX = 100
"""Maximum number of calls that `RetryingClient` puts in one JSON-RPC batch."""
ALREADY_SENT = ("already known", "nonce too low")
"""Errors that a node returns for a transaction that it already has. On a retry, they mean that the first attempt succeeded."""
DROP_CHECKS_MAX = 16
"""While waiting for receipts, each poll asks the node whether pending transactions were dropped. It asks about at most this many."""

Value = TypeVar("Value")


class NotCompleted(UserError):
    """Raised when a transaction is rejected, dropped or reverted, or when a wait on the network times out."""


class Fees(NamedTuple):
    """The EIP-1559 fee cap and priority fee of a transaction, in wei per gas."""

    max_fee: int
    tip: int


def load_account(key: str | bytes) -> LocalAccount:
    """Return the account of a secret key. `eth_account` is slow to import, so it is loaded on first use."""
    from eth_account import Account

    account: LocalAccount = Account.from_key(key)
    return account


class TransactionDropped(NotCompleted):
    """Raised when a transaction has left the node's pool. `record` is the result of `shard_getDroppedTransaction`."""

    def __init__(self, message: str, record: DroppedTransaction) -> None:
        super().__init__(message)
        self.record = record


class TransactionFailed(NotCompleted):
    """Raised when a transaction is in a block, but has reverted or run out of gas."""


def poll(fetch: Callable[[], Value | None], deadline: float, on_timeout: Callable[[], Exception], interval: float = POLL_SECONDS) -> Value:
    """Call `fetch` until it returns something other than None. Raise `on_timeout()` once `time.monotonic()` passes `deadline`."""
    with waiting_until(deadline):
        while (value := fetch()) is None:
            if time.monotonic() > deadline:
                raise on_timeout()
            time.sleep(interval)
    return value


class TransactionSender:
    """Signs and sends the transactions of any account on one chain. Callers choose nonces and gas limits."""

    def __init__(self, rpc: ShardClient, chain_id: int | None = None, fee_multiple: int = BASE_FEE_MULTIPLE) -> None:
        """Create a sender whose fee caps allow `fee_multiple` times the base fee. A missing `chain_id` is fetched from the node later."""
        self._rpc = rpc
        self._chain_id = chain_id
        self._fee_multiple = fee_multiple
        self._reports_drops = True
        """Whether the node supports `shard_getDroppedTransaction`. Assumed until a call is refused, as by geth."""

    def fees(self, block: dict[str, Any] | None = None, tip: int = TIP_WEI) -> Fees:
        """Return the fee cap and tip for a new transaction, based on the base fee of `block` (by default the latest block)."""
        latest = self._rpc.call("eth_getBlockByNumber", "latest", False) if block is None else block
        return Fees(self._fee_multiple * int(latest["baseFeePerGas"], 16) + tip, tip)

    def sign(self, account: LocalAccount, nonce: int, to: bytes, value: int, data: bytes, gas: int, fees: Fees) -> str:
        """Return a signed EIP-1559 transaction as hex. An empty `to` creates a contract."""
        if self._chain_id is None:
            self._chain_id = int(self._rpc.call("eth_chainId"), 16)
        signed = account.sign_transaction(
            {
                "chainId": self._chain_id,
                "nonce": nonce,
                "to": to,
                "value": value,
                "data": data,
                "gas": gas,
                "maxFeePerGas": fees.max_fee,
                "maxPriorityFeePerGas": fees.tip,
            }
        )
        return "0x" + bytes(signed.raw_transaction).hex()

    def send(self, raw: str) -> str:
        """Submit a signed transaction and return the hash that the node reports."""
        return str(self._rpc.call("eth_sendRawTransaction", raw))

    def send_all(self, raws: Sequence[str]) -> list[str]:
        """Submit signed transactions in one batch, and return their hashes."""
        from primitives.hashing import keccak256

        self._rpc.batch([("eth_sendRawTransaction", (raw,)) for raw in raws])
        # The hashes are computed here, because a retried call may return None.
        return ["0x" + keccak256(bytes.fromhex(raw[2:])).hex() for raw in raws]

    def wait_for_receipts(self, hashes: Sequence[str], deadline: float, on_timeout: Callable[[], Exception]) -> list[dict[str, Any]]:
        """Wait until all transactions are mined and return their receipts in order. Raise `on_timeout()` after `deadline`.

        Raise NotCompleted as soon as the node reports that it has dropped one of the transactions.
        """
        found: dict[str, dict[str, Any]] = {}

        def fetch() -> list[dict[str, Any]] | None:
            missing = [hash for hash in hashes if hash not in found]
            for hash, result in zip(missing, self._rpc.batch([("eth_getTransactionReceipt", (each,)) for each in missing]), strict=True):
                if result is not None:
                    found[hash] = result
            if missing := [hash for hash in missing if hash not in found]:
                self._raise_if_dropped(missing[:DROP_CHECKS_MAX])
                return None
            return [found[hash] for hash in hashes]

        return poll(fetch, deadline, on_timeout)

    def _raise_if_dropped(self, hashes: Sequence[str]) -> None:
        """Raise NotCompleted if the node reports that one of these transactions has left its pool without being mined."""
        if not self._reports_drops:
            return
        try:
            with handling(CallRefused):
                results = self._rpc.batch([("shard_getDroppedTransaction", (hash,)) for hash in hashes])
        except CallRefused as error:
            self._reports_drops = error.code not in UNSUPPORTED_CODES
            return
        for hash, result in zip(hashes, results, strict=True):
            # An invalid result must not end the wait, because the transaction may still be mined.
            with suppress(InvalidResult):
                if result is not None:
                    dropped = parse("shard_getDroppedTransaction", result, DroppedTransaction)
                    raise TransactionDropped(f"{hash} was dropped because {printable(dropped.message)}", dropped)

    def send_with_rising_tip(
        self,
        account: LocalAccount,
        to: bytes,
        data: bytes,
        gas: int,
        *,
        cost_max: int,
        retry_seconds: float,
        poll_seconds: float,
        is_needed: Callable[[], bool],
    ) -> dict[str, Any] | None:
        """Send a contract call, and resend it with twice the tip every `retry_seconds` until it is mined. Return the receipt.

        The call replaces any pending transaction of the account. The tip stops rising before `tip * gas` would exceed `cost_max` wei.
        Return None once `is_needed()` is false. Raise CallRefused if the node rejected every attempt, even with the highest tip.
        """
        tip = TIP_WEI
        sent = list[str]()
        refusal = None
        while True:
            nonce = int(self._rpc.call("eth_getTransactionCount", account.address, "latest"), 16)
            raw = self.sign(account=account, nonce=nonce, to=to, value=0, data=data, gas=gas, fees=self.fees(tip=tip))
            try:
                sent.append(self.send(raw))
            except CallRefused as error:
                # A transaction with this nonce is pending and offers as much, or is in a block by now.
                refusal = error
            end = time.monotonic() + retry_seconds
            while sent and time.monotonic() < end:
                for hash in sent:
                    if (receipt := self._rpc.call("eth_getTransactionReceipt", hash)) is not None:
                        return dict(receipt)
                time.sleep(poll_seconds)
            if not is_needed():
                return None
            if gas * 2 * tip <= cost_max:
                tip *= 2
            elif not sent and refusal is not None:
                raise refusal


class RetryingClient(ShardClient):
    """A shard client that retries while the node is busy or unreachable. On a retry, an "already known" error counts as success."""

    def __init__(self, client: BatchClient, shard: int, timeout: float, pause: Callable[[float, str], None]) -> None:
        """Create a client that retries each request for `timeout` seconds.

        `pause(deadline, problem)` is called between attempts. It must sleep, or raise once the deadline has passed.
        """
        super().__init__(client, shard)
        self._timeout = timeout
        self._pause = pause

    def batch(self, calls: Calls) -> list[Any]:
        """Send JSON-RPC calls with retries, and return their results. A resent transaction that the node already has gives None."""
        parts = [calls[at : at + BATCH_MAX] for at in range(0, len(calls), BATCH_MAX)]
        return [result for part in parts for result in self._retry(part, time.monotonic() + self._timeout)]

    def _retry(self, calls: Calls, deadline: float, is_retry: bool = False) -> list[Any]:
        """Send a JSON-RPC batch, retrying until it succeeds. If a busy node rejects the batch, send each half separately."""
        while True:
            try:
                return super().batch(calls)
            except RateLimited:
                was_sent = False
            except Unreachable:
                self._pause(deadline, "does not answer")
                is_retry = True
                continue
            except CallRefused as error:
                was_sent = is_retry and error.message in ALREADY_SENT
                if not (was_sent or error.is_busy or error.is_temporary):
                    raise
            if len(calls) > 1:
                halves = calls[: len(calls) // 2], calls[len(calls) // 2 :]
                return [result for half in halves for result in self._retry(half, deadline, True)]
            if was_sent:
                return [None]
            self._pause(deadline, "is busy")
            is_retry = True


def request_grant(client: Client, address: str, shard: int, deadline: float) -> tuple[str, int] | None:
    """Return the hash and nonce of the faucet's transfer, or None at the `time.monotonic` deadline. The coins may still arrive then."""
    while True:
        # A new connection is never retried after a failure, which could pay a second grant.
        with closing(client.with_timeout(max(deadline - time.monotonic(), _FAUCET_SECONDS_MIN))) as patient:
            try:
                grant = patient.call("dev_faucet", address, hex(shard))
                return str(grant["transactionHash"]), int(grant["nonce"], 16)
            except CallRefused as error:
                if error.code != NOT_MINED_CODE:
                    raise
            except Unreachable as error:
                if not isinstance(error.__cause__, TimeoutError):
                    raise
        if time.monotonic() >= deadline:
            return None


def wait_for_grant(rpc: ShardClient, hash: str, deadline: float, on_timeout: Callable[[], Exception]) -> dict[str, Any] | None:
    """Return the receipt of the faucet's transfer, or None once a block has given its nonce to another transaction.

    After None, a repeated request returns the grant's new transfer. An earlier one would be a second grant.
    """
    try:
        return TransactionSender(rpc).wait_for_receipts([hash], deadline, on_timeout)[0]
    except TransactionDropped as error:
        record = error.record
        if record.reason not in ("nonce_used", "replaced"):
            raise
    poll(lambda: int(rpc.call("eth_getTransactionCount", record.sender, "latest"), 16) > record.nonce or None, deadline, on_timeout)
    receipt: dict[str, Any] | None = rpc.call("eth_getTransactionReceipt", hash)
    return receipt
