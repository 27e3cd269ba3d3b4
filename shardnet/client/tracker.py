"""Builds and sends a transaction, then follows it, and the messages that it causes, to the requested level of finality."""

from __future__ import annotations

import time
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeVar

from primitives.api.message_simulation import Simulation
from primitives.api.message_status import MessageStatus
from primitives.api.outcomes import CausedMessage
from primitives.errors import UserError
from shardnet.client import outbox
from shardnet.client.abis import Abis
from shardnet.client.abis.proxies import error_owners
from shardnet.client.advice import error_advice, funding_advice, unit_advice
from shardnet.client.api.messages import get_messages, simulate_transaction
from shardnet.client.calls import REVERTED, cause_of, explain_delivery
from shardnet.client.deliveries import (
    CREDIT,
    RESULT,
    WITH_CALLBACK,
    DeliveredMessage,
    as_delivered,
    failure_of,
    noun_of,
    ran_nothing,
    reason_of,
    replies_to,
)
from shardnet.client.fees import explain_wait, outbid
from shardnet.client.format import coins_text, show_coins, with_checksum
from shardnet.client.gas import latest_rules
from shardnet.client.rpc import CallRefused, Client, ShardClient, check_shards, protocol_tags
from shardnet.client.sender import (
    TIP_WEI,
    NotCompleted,
    TransactionFailed,
    TransactionSender,
    load_account,
    poll,
    request_grant,
    wait_for_grant,
)
from shardnet.client.sent.guard import waiting_until
from shardnet.client.traces.calls import from_hex
from shardnet.client.traces.tree import OUTBOX, held_advice
from shardnet.client.traces.waiting import check_messages, job_problems, mentions_jobs, sent_ids

ADVICE = "advice"
"""Name of a progress step that only shows a hint or warning to the user."""

Value = TypeVar("Value")


class Rejected(NotCompleted):
    """Raised when a transaction is not sent because it would fail. `call` is its `eth_call` object."""

    def __init__(self, message: str, call: dict[str, str]) -> None:
        super().__init__(message)
        self.call = call


def wait_for_value(fetch: Callable[[], Value | None], problem: str, timeout: float) -> Value:
    """Poll `fetch` and return its first result that is not None. After `timeout` seconds, raise NotCompleted with the text `problem`."""
    return poll(fetch, time.monotonic() + timeout, lambda: NotCompleted(f"{problem} after {timeout:g} s"))


def run_steps(steps: Iterable[object]) -> None:
    """Run a generator of progress steps, such as `TransactionTracker.steps`, to its end without showing them."""
    for _ in steps:
        pass


def _held_notice(message: MessageStatus | CausedMessage | None) -> str | None:
    return f"the message is held: {held_advice(message)}" if message is not None and message.is_held else None


@dataclass(frozen=True, slots=True)
class TransactionRequest:
    """A transaction or cross-shard message to send, and the level of finality to wait for."""

    key: str | None
    """The sender's secret key, or None to have the node's faucet send the coins."""
    to: str
    value: int
    """The amount to send, in wei."""
    shard: int
    to_shard: int
    data: bytes
    wait: str
    """The stage to wait for: `included`, `safe` or `finalized`."""
    call: outbox.Call | None = None
    """The parameters of a cross-shard call. None if the request is a plain transfer or stays within one shard."""
    nonce: int | None = None
    """The transaction's nonce, or None to use the sender's next one."""
    through: outbox.SourceTransaction | None = None
    """A prebuilt contract call to send unchanged. If None, the transaction is built from the request's other fields."""
    chain: str = ""
    """Display name of the source chain, such as a rollup. Empty if the source is an ordinary shard."""
    tip: int = TIP_WEI
    """The priority fee in wei per gas."""
    follows_messages: bool = True
    """False if the caller follows the transaction's messages. `wait` then applies only to the transaction."""
    revert_advice: str = ""
    """Advice for the user if the contract of `through` reverts, unless its error has advice of its own."""

    @property
    def source(self) -> str:
        """The source chain's name for use in messages to the user."""
        return self.chain or f"shard {self.shard}"


@dataclass(frozen=True, slots=True)
class Step:
    """One event in a transaction's progress, with a sentence for users and details for JSON output."""

    name: str
    sentence: str
    details: dict[str, object] = field(default_factory=dict)


class TransactionTracker:
    """Sends one transaction and follows it until it reaches the requested stage."""

    def __init__(self, client: Client, request: TransactionRequest, timeout: float, abis: Callable[[], Abis] = Abis) -> None:
        """Create a tracker for one transaction. `abis` loads the ABIs that are needed to explain a failure."""
        self._abis = abis
        self._client = client
        self._rpc = ShardClient(client, request.shard)
        self._request = request
        self._deadline = time.monotonic() + timeout
        self._timeout = timeout
        self._sender: str | None = None
        self.signed_nonce: int | None = None
        """The transaction's nonce, once it is signed. From then on the node may have it, even if it reports an error."""
        self.receipt: dict[str, Any] | None = None
        """The transaction's receipt, once a block has included it."""

    def steps(self) -> Iterator[Step]:
        """Send the transaction and yield a progress report at each stage.

        Raise NotCompleted if it fails or times out, CallRefused if the node rejects it, and Unreachable if the node does not respond.
        """
        with waiting_until(self._deadline):
            yield from self._steps()

    def _steps(self) -> Iterator[Step]:
        request = self._request
        self._check_shards()
        where = request.source
        receipt = None
        while receipt is None:  # Only the faucet's transfer is requested again, after it has lost its nonce.
            transaction_hash, nonce = self._send()
            yield Step("sent", f"sent to {where}: {transaction_hash}", {"hash": transaction_hash, "shard": request.shard, "nonce": nonce})
            obstacle = self._explain_wait(nonce)
            if obstacle is not None:
                yield Step("waits", obstacle, {"reason": obstacle})
            receipt = self._wait_for_receipt(transaction_hash, nonce)
        self.receipt = receipt
        number = int(receipt["blockNumber"], 16)
        details = {"block": number, "block_hash": receipt["blockHash"], "gas_used": int(receipt["gasUsed"], 16)}
        if receipt["status"] != "0x1":
            raise TransactionFailed(
                f"{transaction_hash} is in block {number} of {where}, but failed there: its value was not moved, and its gas was charged"
            )
        yield Step("included", f"included in block {number} of {where}", details)
        if request.wait != "included":
            self._wait_for_tag("safe", number)
            yield Step("safe", f"block {number} of {where} is confirmed by the shard's committee", {"block": number})
        if request.wait == "finalized":
            yield from self._follow_to_finality(transaction_hash, receipt)
        else:
            yield from self._report_messages(transaction_hash, receipt)

    def _follow_to_finality(self, transaction_hash: str, receipt: dict[str, Any]) -> Iterator[Step]:
        """Yield steps until the transaction and everything that it causes are final. Raise NotCompleted if any part fails."""
        request = self._request
        if request.follows_messages and request.shard != request.to_shard:
            yield from self._follow_message(transaction_hash)
            # A plain transfer runs no code, so it causes nothing further.
            if request.call is not None or request.through is not None:
                yield from self._follow_aftermath(receipt)
            return
        number = int(receipt["blockNumber"], 16)
        self._wait_for_tag("finalized", number)
        yield Step("finalized", f"block {number} of {request.source} is recorded in a final beacon block", {"block": number})
        if not request.follows_messages:
            return
        if sent_ids(receipt):
            yield Step(ADVICE, self._trace_hint(transaction_hash))
        if sent_ids(receipt) or mentions_jobs(receipt):
            yield from self._follow_aftermath(receipt)

    def _follow_aftermath(self, receipt: dict[str, Any]) -> Iterator[Step]:
        """Wait until all messages and jobs of the transaction are final, and yield warnings. Raise NotCompleted unless all succeed."""
        from shardnet.client.traces.aftermath import Aftermath  # It loads the adapters' code, which is slow.

        aftermath = Aftermath(self._client, self._abis(), self._request.shard, receipt, needs_finality=True)
        aftermath.messages.wait(self._deadline)
        if self._request.shard == self._request.to_shard:  # Otherwise the steps have described the message.
            yield from self._report_problems(receipt["transactionHash"])
        notices = [*(f"warning: {problem}" for problem in aftermath.jobs.problems()), *aftermath.held_notices()]
        yield from (Step(ADVICE, notice) for notice in notices)
        aftermath.require_finished(self._timeout)
        if (failure := aftermath.failure(aftermath.trace_command)) is not None:
            raise failure

    def simulate(self) -> tuple[dict[str, str], Simulation]:
        """Simulate the transaction without sending it. Return its call object and the result of shard_simulateTransaction."""
        assert self._request.key is not None, "the faucet's transfers are not simulated"
        self._check_shards()
        call = self._prepare(load_account(self._request.key).address)[1]
        return call, simulate_transaction(self._rpc, call)

    def _wait_for_receipt(self, transaction_hash: str, nonce: int) -> dict[str, Any] | None:
        """Return the transaction's receipt. Return None if it is the faucet's, and can no longer be mined."""

        def on_timeout() -> NotCompleted:
            return self._timeout_error(f"in no block of {self._request.source}", self._explain_wait(nonce))

        if self._request.key is None:
            return wait_for_grant(self._rpc, transaction_hash, self._deadline, on_timeout)
        return TransactionSender(self._rpc).wait_for_receipts([transaction_hash], self._deadline, on_timeout)[0]

    def _report_messages(self, transaction_hash: str, receipt: dict[str, Any]) -> Iterator[Step]:
        """Yield warnings about the transaction's cross-shard messages that have failed, and a hint if any is still in flight."""
        request = self._request
        if not request.follows_messages:
            return
        is_direct = request.shard != request.to_shard
        if not is_direct and (request.through is not None or not sent_ids(receipt)):
            yield from self._report_jobs(request.shard, receipt)
            return
        messages = yield from self._report_problems(transaction_hash)
        if messages is None:
            return
        yield from self._report_jobs(request.shard, receipt, messages)
        held = next(filter(None, map(_held_notice, messages)), None)
        if held is not None:
            yield Step(ADVICE, held)
        if not is_direct:
            yield Step(ADVICE, self._trace_hint(transaction_hash))
        elif messages and messages[0].state == "delivered":
            yield Step(ADVICE, f"already delivered on shard {request.to_shard}")
        elif not messages or messages[0].status == "pending":
            yield Step(ADVICE, f"not delivered on shard {request.to_shard} yet; --wait finalized follows a message to its end")

    def _trace_hint(self, transaction_hash: str) -> str:
        return f"it sent messages to other shards: {self._client.place.command(f'trace {transaction_hash}')} shows them"

    def _report_problems(self, transaction_hash: str) -> Generator[Step, None, list[CausedMessage] | None]:
        """Yield the warnings of `check_messages`, and return its messages."""
        messages, problems = check_messages(self._client, self._abis, transaction_hash)
        yield from (Step(ADVICE, f"warning: {problem}") for problem in problems)
        return messages

    def _report_jobs(self, shard: int, receipt: dict[str, Any], messages: Sequence[CausedMessage] = ()) -> Iterator[Step]:
        """Yield a warning for each failed job of a transaction, and of its `messages`."""
        for problem in job_problems(self._client, self._abis, shard, receipt, messages):
            yield Step(ADVICE, f"warning: {problem}")

    def _follow_message(self, transaction_hash: str) -> Iterator[Step]:
        delivered = yield from self._follow_delivery(transaction_hash, self._request.to_shard)
        message, delivery = delivered
        if not delivery.has_succeeded:
            yield from self._follow_refund(delivered)
        yield self._wait_for_finality(transaction_hash, delivery.transaction_hash, self._request.to_shard)
        if message.kind == WITH_CALLBACK:
            result = yield from self._follow_return(message.id)
            if result is None or not result.delivery.has_succeeded:
                call_outcome = ran_nothing(message) if delivery.found_no_code else "the call succeeded"
                source = self._request.shard
                destination = self._request.to_shard
                reason = failure_of(self._client, result, self._abis) if result else ""
                raise NotCompleted(f"{call_outcome} on shard {destination}, but its callback failed on shard {source}{reason}")

    def _follow_delivery(self, name: str, shard: int) -> Generator[Step, None, DeliveredMessage]:
        """Yield progress steps for a cross-shard message until it is delivered. Return the message's status and its delivery.

        The message can be identified by its id, or by the hash of the transaction that sent it.
        """
        where = f"shard {shard}"

        def explain_hold() -> str | None:
            return _held_notice(self._message(name))

        message = self._wait("not in a final beacon block", lambda: self._message(name, lambda each: each.crosslink), explain_hold)
        link = message.crosslink
        assert link is not None
        details: dict[str, object] = {"beacon_block": int(link.block.number), "root": link.block.hash}
        details |= {"time_ms": int(link.final.timestamp_ms)} if link.final else {}
        yield Step("crosslinked", f"crosslinked by beacon block {link.block.number}", details)
        if held := _held_notice(message):
            yield Step(ADVICE, held)  # The wait goes on, because another client may deliver the message.
        backlog = f"delivery continues without this command, and {self._client.place.status} shows any backlog of messages to {where}"

        def explain() -> str:
            return explain_hold() or backlog

        problem = f"not delivered on {where}"
        message = self._wait(problem, lambda: self._message(name, lambda each: each.bundle or each.delivery), explain)
        if message.bundle is not None:
            yield Step("received", f"received and proven on {where}", {"shard": shard, "time_ms": int(message.bundle.timestamp_ms)})
        delivered = self._wait(problem, lambda: as_delivered(self._message(name)), explain)
        yield from self._report_delivery(delivered, shard)
        return delivered

    def _report_delivery(self, delivered: DeliveredMessage, shard: int) -> Iterator[Step]:
        """Yield the step that describes a message's delivery on `shard`."""
        message, delivery = delivered
        hash = delivery.transaction_hash
        number = int(delivery.block.number)
        details: dict[str, object] = {"shard": shard, "block": number, "block_hash": delivery.block.hash, "hash": hash}
        if message.kind == CREDIT:
            yield Step("credited", f"credited on shard {shard} in block {number}: {hash}", details)
            return
        receipt = ShardClient(self._client, shard).call("eth_getTransactionReceipt", hash)
        gas = int(receipt["gasUsed"], 16)
        price = int(receipt["effectiveGasPrice"], 16)
        called, failed = ("callback", "callback failed") if message.kind == RESULT else ("called", "failed")
        what = f"the {noun_of(message)} {'succeeded' if delivery.has_succeeded else 'failed'}"
        has_no_code = delivery.found_no_code
        explain_delivery(ShardClient(self._client, shard), delivery)
        what = ran_nothing(message) if has_no_code else what
        failure = failure_of(self._client, delivered, self._abis)
        details |= {"gas_used": gas, "gas_price": price, "no_code": has_no_code}
        if failure:
            details |= {"reason": reason_of(self._client, delivered, self._abis), "revert_data": delivery.revert_data}
        text = f"{what} on shard {shard} in block {number}{failure}, {gas} gas for {coins_text(gas * price)}: {hash}"
        yield Step(called if delivery.has_succeeded else failed, text, details)

    def _follow_refund(self, call: DeliveredMessage) -> Iterator[Step]:
        """Track the refund of a failed cross-shard call. Always end by raising NotCompleted, which describes the failure."""
        source = self._request.shard
        call_failed = f"the call failed on shard {self._request.to_shard}{failure_of(self._client, call, self._abis)}"
        returned = yield from self._follow_return(call.message.id)
        if returned is None:
            raise NotCompleted(f"{call_failed}: nothing is refunded, because it carried no coins and used up its whole fee")
        refund = returned.message
        to = refund.refund_to if refund.kind == RESULT else refund.to
        raise NotCompleted(f"{call_failed}: {coins_text(refund.amount)} returned to {with_checksum(to)} on shard {source}")

    def _follow_return(self, id: str) -> Generator[Step, None, DeliveredMessage | None]:
        """Follow the reply (a refund or result) to the delivered call `id`. Return the reply, or None if there is none."""
        replies = self._wait(f"not delivered on shard {self._request.to_shard}", lambda: replies_to(self._client, id))
        if not replies:
            return None
        reply = replies[0]
        returned = yield from self._follow_delivery(reply, self._request.shard)
        yield self._wait_for_finality(reply, returned.delivery.transaction_hash, self._request.shard)
        return returned

    def _wait_for_finality(self, name: str, hash: str, shard: int) -> Step:
        def finalized_block() -> int | None:
            delivered = as_delivered(self._message(name))
            return int(delivered.delivery.block.number) if delivered and delivered.delivery.finalized else None

        block = self._wait(f"not final on shard {shard}", finalized_block)
        return Step("finalized", f"block {block} of shard {shard} is recorded in a final beacon block", {"block": block, "hash": hash})

    def _message(self, name: str, step: Callable[[MessageStatus], object] = lambda message: message) -> MessageStatus | None:
        """Return a cross-shard message's status, or None if it is unknown or has not reached the step that `step` selects."""
        return next((message for message in get_messages(self._client, name)[:1] if step(message) is not None), None)

    def _check_shards(self) -> None:
        check_shards(self._client, {"--shard": self._request.shard, "--to-shard": self._request.to_shard})

    def _send(self) -> tuple[str, int]:
        request = self._request
        if request.key is None:
            if (grant := request_grant(self._client, request.to, request.shard, self._deadline)) is None:
                raise self._timeout_error(f"in no block of {request.source}", None)
            return grant
        account = load_account(request.key)
        self._sender = str(account.address)
        transaction, call, balance = self._prepare(account.address)
        chain_id, count, block, gas = self._estimate(account.address, call)
        nonce = int(count, 16) if request.nonce is None else request.nonce
        sender = TransactionSender(self._rpc, int(chain_id, 16))
        fees = sender.fees(block, request.tip)
        if request.nonce is not None:
            fees = outbid(self._rpc, account.address, nonce, fees)
        self._require_funds(account.address, balance, transaction.value + int(gas, 16) * fees.max_fee)
        self.signed_nonce = nonce
        return sender.send(
            sender.sign(
                account=account, nonce=nonce, to=transaction.to, value=transaction.value, data=transaction.data, gas=int(gas, 16), fees=fees
            )
        ), nonce

    def _prepare(self, sender: str) -> tuple[outbox.SourceTransaction, dict[str, str], int]:
        """Build the transaction and check that the sender can afford its value. Return (transaction, RPC call, balance)."""
        transaction = self._transaction()
        balance = int(self._rpc.call("eth_getBalance", sender, "latest"), 16)
        self._require_funds(sender, balance, transaction.value)
        call = {"from": sender, "to": "0x" + transaction.to.hex(), "value": hex(transaction.value), "data": "0x" + transaction.data.hex()}
        if self._request.nonce is not None:
            call["nonce"] = hex(self._request.nonce)  # The estimate must not run after the transaction that this one replaces.
        return transaction, call, balance

    def _estimate(self, sender: str, call: dict[str, str]) -> list[Any]:
        """Return the chain id, next nonce, latest block and gas limit. Raise NotCompleted if gas estimation fails."""
        calls: list[tuple[str, tuple[object, ...]]] = [
            ("eth_chainId", ()),
            ("eth_getTransactionCount", (sender, "pending")),
            ("eth_getBlockByNumber", ("latest", False)),
            ("eth_estimateGas", (call,)),
        ]
        try:
            return self._rpc.batch(calls)
        except CallRefused as error:
            if error.method != "eth_estimateGas":
                raise
            request = self._request
            target = request.to if request.through is not None or request.to_shard == request.shard else "the Outbox contract"
            is_custom = error.message == REVERTED and isinstance(error.data, str) and error.data != "0x"
            output = from_hex(str(error.data)) if is_custom else b""
            owners = error_owners(self._rpc, self._abis(), call["to"], "pending", output) if is_custom else ()
            cause = f"{REVERTED}: {self._abis().reason(output, owners)}" if is_custom else cause_of(error)
            if advice := self._deployment_advice(call["to"], cause):
                raise NotCompleted(f"the deployment runs out of gas on {request.source}, nothing was sent: {advice}") from error
            refusal = f"{target} on {request.source} rejects this transaction, nothing was sent ({cause})"
            raised = self._abis().error(output, owners) if is_custom else None
            specific = error_advice(raised.to_json() if raised else None)
            advice = (specific or request.revert_advice) if request.revert_advice and error.is_revert else self._advise(specific)
            if request.shard != request.to_shard and raised and raised.name == "FeeShort":  # The command chose the fee, not the user.
                advice = "the message's fee has risen since it was quoted, so run the command again"
            raise Rejected(f"{refusal}: {advice}", call) from error

    def _deployment_advice(self, to: str, cause: str) -> str:
        """Return advice if the transaction is a deployment that does not fit in a block, or else an empty string."""
        from shard.contracts.artefacts import DEPLOYER

        return latest_rules(self._rpc).deployment_advice(cause) if to == DEPLOYER.lower() else ""

    def _advise(self, specific: str) -> str:
        """Return a hint for the user on what to try when the recipient contract rejects the transaction. `specific` fits its error."""
        if self._request.shard != self._request.to_shard:
            return f"try again later; {self._client.place.growth}"
        if specific and self._request.through is None:
            return specific
        if self._request.to == OUTBOX:
            return "to send coins to another shard, name their receiver with --to and the shard with --to-shard"
        if self._request.data:
            return "the contract refused the call, so check that reason, the arguments and --value"
        return "it is a contract, so name the function to call, and send coins only if it accepts them"

    def _explain_wait(self, nonce: int) -> str | None:
        return None if self._sender is None else explain_wait(self._client, self._request.shard, self._sender, nonce)

    def _require_funds(self, address: str, balance: int, cost: int) -> None:
        if cost <= balance:
            return
        from primitives.dev_accounts import GRANT_WEI

        request = self._request
        advice = unit_advice(request.value) or "send less"
        if cost - balance <= GRANT_WEI and not request.chain:
            funding = funding_advice(self._client, address, request.shard)
            advice = f"{advice}, or {funding}" if balance else funding
        raise UserError(f"account {address} has {coins_text(balance)} on {request.source} and needs at least {show_coins(cost)}: {advice}")

    def _transaction(self) -> outbox.SourceTransaction:
        request = self._request
        if request.through is not None:
            return request.through
        if request.to_shard == request.shard:
            return outbox.SourceTransaction(bytes.fromhex(request.to[2:]), request.value, request.data)
        if request.call is None:
            return outbox.transfer(request.to_shard, request.to, request.value)
        return outbox.call(self._rpc, request.to_shard, request.to, request.value, request.call)

    def _wait_for_tag(self, tag: str, number: int) -> None:
        def is_reached() -> bool | None:
            with protocol_tags():
                block = self._rpc.call("eth_getBlockByNumber", tag, False)
            return True if int(block["number"], 16) >= number else None

        self._wait(f"not {tag}", is_reached)

    def _wait(self, problem: str, fetch: Callable[[], Value | None], explain: Callable[[], str | None] = lambda: None) -> Value:
        return poll(fetch, self._deadline, lambda: self._timeout_error(problem, explain()))

    def _timeout_error(self, problem: str, reason: str | None) -> NotCompleted:
        advice = reason or self._client.place.growth
        if self._request.key is None:
            advice = f"the coins will probably still arrive, so check the balance before you request more; {advice}"
        return NotCompleted(f"the transaction is {problem} after {self._timeout:g} s: {advice}")
