"""Sends rollup deposits and withdrawals, and tracks each one until it completes."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import suppress

from primitives.errors import UserError
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.contracts.artefacts import artefact
from shard.rollup.rules import CONTRACT, ROLLUP
from shardnet.apps.rollup.contract import NAME, Settlement
from shardnet.apps.rollup.posted import Batch
from shardnet.apps.settling import TRANSACTION_TIMEOUT_SECONDS, Progress, awaiting_credit, event_number, show_duration
from shardnet.client.blocks import block_at
from shardnet.client.format import coins_text, counted
from shardnet.client.idle_chains import Ticker, is_idle
from shardnet.client.logs import HistoryMissing
from shardnet.client.outbox import transfer
from shardnet.client.rpc import Client, ShardClient, Unreachable, suppress_pruned
from shardnet.client.sender import TIP_WEI, NotCompleted
from shardnet.client.sent.guard import handling
from shardnet.client.tracker import ADVICE, Step, TransactionRequest, TransactionTracker

POLL_SECONDS = 0.5
DEPOSIT_SILENCE_SECONDS = 10.0
"""Time to wait for a deposit before telling the user that the sequencer may have stopped."""
SAMPLE_BLOCKS = 10
"""Number of recent shard blocks from which the time of the next ones is predicted."""
MISSING_SECONDS = 30.0
"""A withdrawal that the sequencer no longer knows is given up after this time. It may come back while blocks are rebuilt."""


class _Dropped(NotCompleted):
    """Raised when the sequencer no longer knows a withdrawal that it had included in a block."""


def deposit(settlement: Settlement, key: str, receiver: str, amount: int) -> Iterator[Step]:
    """Deposit `amount` wei, and yield progress until a posted block credits it. Raise NotCompleted if the shard reverts the deposit."""
    before = settlement.state().head  # raises if there is no rollup at the address, where the coins would be lost
    hash = yield from settlement.call(key, "deposit", receiver, value=amount)
    progress = Progress()
    silent_until = time.monotonic() + DEPOSIT_SILENCE_SECONDS
    while True:
        with awaiting_credit(hash):
            # A batch posted before the deposit cannot hold it, and the search for that batch is slow if it is pruned.
            receipt = settlement.receipt(hash)
            newest = None if settlement.state().head == before else settlement.newest()
        if receipt is not None and newest is not None and newest.last.taken > event_number(receipt, artefact(NAME).topics["Deposited"], 1):
            yield Step(
                "credited", f"credited on the rollup, whose blocks up to {newest.last.number} are posted", {"block": newest.last.number}
            )
            return
        if time.monotonic() >= silent_until and progress.is_due("waiting"):
            yield Step(ADVICE, "waiting for the sequencer to post a block with the deposit: check that `rollup start` is running")
        time.sleep(POLL_SECONDS)


def shares_history(settlement: Settlement, sequencer: Client) -> bool:
    """Return whether a sequencer's posted blocks are those of `settlement`. Rollups of two networks can share a chain id and an address."""
    rollup = ShardClient(sequencer, ROLLUP)
    # Read in this order, because the sequencer may post in between.
    posted = block_at(rollup, "safe")
    newest = settlement.newest()
    if posted is not None and posted.number > (0 if newest is None else newest.last.number):
        return False
    if newest is None:
        return settlement.state().deposits > 0  # without a deposit, any coins there belong to another rollup
    block = block_at(rollup, newest.last.number)
    return block is not None and block.hash == "0x" + newest.last.hash.hex()


def rollup_client(sequencer: Client) -> ShardClient:
    """Return a client of the rollup's chain at its sequencer."""
    return ShardClient(sequencer, ROLLUP)


def withdraw(settlement: Settlement, sequencer: Client, key: str, receiver: str, amount: int) -> Iterator[Step]:
    """Withdraw `amount` wei through the sequencer, and yield progress reports until the rollup's contract has paid out."""
    rollup = rollup_client(sequencer)
    hash = ""
    request = TransactionRequest(
        key=key,
        to="0x" + OUTBOX.hex(),
        value=amount,
        shard=ROLLUP,
        to_shard=ROLLUP,
        data=b"",
        wait="included",
        through=transfer(CONTRACT, receiver, amount),
        chain="the rollup",
        tip=max(TIP_WEI, int(rollup.call("eth_maxPriorityFeePerGas"), 16)),
    )
    tracker = TransactionTracker(sequencer, request, TRANSACTION_TIMEOUT_SECONDS)
    try:
        for step in tracker.steps():
            hash = str(step.details.get("hash", hash))
            yield step
        yield from await_payment(settlement, rollup, hash)
    except UserError as error:
        if tracker.signed_nonce is None or (tracker.receipt is not None and not isinstance(error, _Dropped)):
            raise
        caution = f"a dishonest sequencer could still include it, until another posted transaction uses nonce {tracker.signed_nonce}"
        raise NotCompleted(f"{error} ({caution}; to void it, send yourself 0 coins on the rollup with that nonce)") from error
    if int(settlement.read("owed", receiver), 16):
        yield from settlement.retry_payout(key, receiver, "retry", receiver)
    yield Step("paid", f"{coins_text(amount)} paid to {receiver} on shard {settlement.shard}", {"to": receiver, "amount": amount})


def await_payment(settlement: Settlement, rollup: ShardClient, hash: str) -> Iterator[Step]:
    """Wait until a withdrawal from the rollup is paid out. Yield progress reports with the expected waiting time."""
    progress = Progress()
    seen_at = time.monotonic()
    ticker = Ticker(settlement.rpc.call)
    receipt = rollup.call("eth_getTransactionReceipt", hash)
    batch = None
    while receipt is None or settlement.state().paid <= event_number(receipt, OUTBOX_CONTRACT.topics["Sent"], 3):
        if receipt is None and time.monotonic() > seen_at + MISSING_SECONDS:
            raise _Dropped(f"the sequencer has dropped withdrawal {hash}: check your balance on the rollup, and withdraw again")
        seen_at = seen_at if receipt is None else time.monotonic()
        newest = _newest(settlement)
        if receipt is None or newest is None or newest.last.number < int(receipt["blockNumber"], 16):
            batch = None
        elif batch is None:
            batch = newest.place
        if batch is None and progress.is_due("promised"):
            left = _duration(settlement, settlement.terms.window_seconds, settlement.terms.window_blocks)
            yield Step(ADVICE, f"waiting for the sequencer to post it; the challenge window then takes {left}")
        elif batch is not None and (window := settlement.window_left(batch)) != (0, 0):
            ticker.tick()
            if progress.is_due("posted"):
                stop = "After Ctrl-C, mine blocks to end it" if is_idle(settlement.rpc.call) else "Ctrl-C does not stop the payment"
                yield Step(ADVICE, f"posted; the challenge window ends in {_duration(settlement, *window)}. {stop}")
        elif batch is not None and progress.is_due("due"):
            yield Step(ADVICE, "the challenge window is over: waiting for the sequencer or a verifier to pay")
        time.sleep(POLL_SECONDS)
        with suppress(Unreachable), handling(Unreachable):  # a verifier pays even if the sequencer has stopped
            receipt = rollup.call("eth_getTransactionReceipt", hash)


def _newest(settlement: Settlement) -> Batch | None:
    try:
        return settlement.newest()
    except HistoryMissing:
        return None  # it is older than the transaction that we wait for


def _duration(settlement: Settlement, seconds: int, blocks: int) -> str:
    """Estimate how long it takes until both `seconds` seconds and `blocks` shard blocks have passed. Return the estimate as text."""
    head = settlement.head()
    earlier = None
    with suppress_pruned():
        earlier = block_at(settlement.rpc, max(1, head.number - SAMPLE_BLOCKS))
    if is_idle(settlement.rpc.call):
        seconds = max(seconds, blocks)  # at the pace of a `Ticker`
    elif earlier is not None and earlier.number < head.number:
        seconds = max(seconds, blocks * (head.timestamp - earlier.timestamp) // (head.number - earlier.number))
    span = show_duration(seconds)
    return f"about {span} ({counted(blocks, 'shard blocks')})" if blocks else f"about {span}"
