"""Posts a sequencer's blocks to the shard in batches, and detects blocks that can no longer be posted."""

from __future__ import annotations

import secrets
import time
from bisect import bisect_left
from collections.abc import Callable, Sequence

from primitives.errors import UserError
from primitives.headers import ShardHeader
from shard.rollup.rules import Output, PostedBlock
from shard.transactions import decode_transaction
from shardnet.apps.rollup.admission import BATCH_GAS, calldata_gas, charged_gas
from shardnet.apps.rollup.contract import HISTORY_ADVICE, Settlement, State
from shardnet.apps.rollup.follower import BlockReplaced, Follower
from shardnet.apps.rollup.ledger import Entry, Ledger
from shardnet.apps.rollup.posted import BLOCKS_MAX
from shardnet.client.blocks import final_block
from shardnet.client.format import coins_text

BATCH_BYTES_MAX = 100_000
OPEN_MAX = 64
"""Maximum number of batches that are not settled, as in rollup.vy."""
HOLD_SECONDS = 10.0
"""A batch whose fees do not cover `BATCH_GAS` waits this long for more blocks, unless it is full or has a deposit."""
UNSUBSIDIZED_HOLD_SECONDS = 180.0
"""Replaces `HOLD_SECONDS` while the sequencer's subsidy is used up, even for deposits. The subsidy refills by one batch in this time."""
PAYMENTS_MAX = 4
"""Maximum number of transactions that the sequencer sends to pay out withdrawals between two batches."""
DEPOSITS_MIN = 16
"""While deposits are overdue, a rollup batch must include all of them or at least this many. rollup.vy enforces this."""
DEPOSIT_SECONDS = 600
"""Age at which a deposit into the rollup becomes overdue, which forces the sequencer to include it. rollup.vy has the same constant."""
DRIFT_SECONDS = 60
"""A posted block may be this far ahead of the shard's clock. rollup.vy has the same constant."""
HEARTBEAT_SECONDS = 3000.0
"""Idle time after which the sequencer posts an empty block. After an hour without posts, the contract lets anybody post blocks."""
SUBSIDY_GAS = 20 * BATCH_GAS
"""Budget of shard gas for posting unprofitable batches. It refills completely in `SUBSIDY_SECONDS`."""
SUBSIDY_SECONDS = 3600
PAYOUT_GAS = 40_000
"""Approximate shard gas of paying out one withdrawal to a new account."""


class Subsidy:
    """Limits the gas that a sequencer may lose on batches that cost more than they earn. Time and profits refill this budget."""

    def __init__(self, now: float) -> None:
        self._gas = float(SUBSIDY_GAS)
        self._at = now

    def is_spent(self, now: float) -> bool:
        return self._left(now) <= 0

    def charge(self, loss_gas: int, now: float) -> None:
        """Deduct a batch's loss (posting cost minus fee income, in gas) from the budget. A negative loss is a profit and refills it."""
        self._gas = self._left(now) - loss_gas
        self._at = now

    def _left(self, now: float) -> float:
        return min(SUBSIDY_GAS, self._gas + max(0, now - self._at) * SUBSIDY_GAS / SUBSIDY_SECONDS)


def cost_gas(parent: Entry, batch: Sequence[Entry]) -> int:
    """Estimate the gas that it costs to post and settle a rollup batch. `parent` is the last block before the batch."""
    return BATCH_GAS + sum(calldata_gas(entry.data) for entry in batch) + PAYOUT_GAS * (batch[-1].sent - parent.sent)


def earned_wei(parent: Entry, batch: Sequence[Entry]) -> int:
    """Return a lower bound on a batch's fee income in wei: its base fees, plus tips on the least gas that each transaction can use."""
    earned = batch[-1].output.burned - parent.output.burned
    for entry in batch:
        base_fee = ShardHeader.decode(entry.header).base_fee_per_gas
        transactions = map(decode_transaction, PostedBlock.decode(entry.data).transactions)
        earned += sum(each.effective_tip(base_fee) * charged_gas(each) for each in transactions)
    return earned


class PostingAborted(Exception):
    """Raised when blocks that clients have already seen can no longer be posted. The sequencer must stop and resync."""


class UnverifiedBatch(UserError):
    """Raised when we disagree with the execution result of the newest rollup batch, which another account posted."""


class Poster:
    """Posts a sequencer's blocks to the shard. Its methods do blocking I/O, so they run in a worker thread."""

    def __init__(self, settlement: Settlement, ledger: Ledger, key: str, lie_at: int | None, report: Callable[[str], None]) -> None:
        """Create the batch poster. Set `lie_at` to a block number to post one false result, as a demo of fraud proofs."""
        self._settlement = settlement
        self._ledger = ledger
        self._key = key
        self._lie_at = lie_at
        self._report = report
        self.follower = Follower(settlement, ledger, key)
        self.posted = 0
        self.is_silent = False
        """True if nothing was posted to the shard for so long that the sequencer must post a block, even an empty one."""
        self._quiet_until = float("-inf")
        """The value of `time.monotonic` before which no empty block is due."""
        self._subsidy = Subsidy(time.monotonic())
        self._charged = 0
        """The number of the newest block whose batch was charged to the subsidy."""
        self._held: tuple[Output, float] | None = None
        """The first block of a batch that waits for more blocks, and the value of `time.monotonic` when it began to wait."""

    @property
    def batch_gas(self) -> int:
        """The batch overhead in gas that each new transaction must pay for. It is 0 while the `Subsidy` budget still covers losses."""
        return BATCH_GAS if self._subsidy.is_spent(time.monotonic()) else 0

    def catch_up(self, voided: list[bytes] | None = None) -> list[bytes]:
        """Import the batches that were posted while the sequencer was offline.

        Local blocks that can no longer be posted are dropped. Their transactions are prepended to `voided`, which is returned.
        """
        voided = [] if voided is None else voided  # changed in place, so that the caller still has the transactions after an error
        while self.follower.is_behind:
            try:
                for text in self.follower.poll(challenges=False, settles=False):
                    self._report(text)
            except BlockReplaced as replaced:
                self._void(replaced.number, voided, "somebody else has posted other blocks")
                self.follower.is_behind = True
        self.follower.imports = False
        numbers = range(self._ledger.head + 1)
        unbacked = bisect_left(numbers, True, 1, key=lambda number: not self._settlement.backs(self._ledger.entry(number).output))
        if unbacked in numbers:
            self._settlement.require_synced()
            self._void(unbacked, voided, "they have a deposit that the shard does not have")
        try:
            previous, _ = self._previous()
        except UnverifiedBatch:
            self.posted = self.follower.safe
            return voided  # `step` reports it
        self.posted = previous.number
        limit = self._settlement.now() + DRIFT_SECONDS
        unposted = range(previous.number + 1, self._ledger.head + 1)
        if (early := next((number for number in unposted if self._ledger.entry(number).output.time > limit), None)) is not None:
            self._settlement.require_synced()
            self._void(early, voided, "they are ahead of the shard's clock")
        batch, _ = self._next_batch(previous)
        # The other half of the deposit's deadline is left for posting the blocks.
        if batch and self._leaves_out(previous, batch[-1].output, DEPOSIT_SECONDS / 2) and self._is_final(batch[-1].output.taken):
            self._void(previous.number + 1, voided, "they leave out a deposit")
        return voided

    def _void(self, first: int, voided: list[bytes], cause: str) -> None:
        """Discard the rollup blocks from number `first` on. Prepend their transactions to the list `voided`, to be included again."""
        voided[:0] = self._ledger.transactions(first)
        self._report(f"making {self._ledger.head - first + 1} promised blocks again, because {cause}")
        self._ledger.truncate(first - 1)

    def _is_final(self, deposit: int) -> bool:
        """Return whether the deposit with this nonce is final on the shard. The rollup includes only final deposits."""
        return deposit < self._settlement.deposit_count(final_block(self._settlement.rpc))

    def _previous(self) -> tuple[Output, State]:
        """Return (execution result of the newest posted block, the contract's state). Our next batch builds on that result.

        Raise UnverifiedBatch if another account posted that result and we cannot confirm it. If we built on a false result, that account
        could challenge our batch and win half of our bond.
        """
        posted, state = self._settlement.posted()
        if state.batches - 1 not in posted:
            if (stored := self._ledger.find(state.head)) is None:
                raise UnverifiedBatch(f"the node lacks the block with the newest batch: {HISTORY_ADVICE}")
            return stored, state
        batch = self._settlement.batch(state.batches - 1)
        is_true = batch.last.number <= self._ledger.head and self._ledger.entry(batch.last.number).id == batch.last.id
        if not is_true and batch.poster.lower() != "0x" + self._settlement.terms.sequencer.hex():
            problem = f"{batch.poster} has posted a result for block {batch.last.number} that this sequencer cannot confirm"
            raise UnverifiedBatch(f"{problem}: run `rollup watch`, which checks that result and challenges it if it is wrong")
        return batch.last, state

    def _leaves_out(self, previous: Output, last: Output, seconds: float) -> bool:
        """Return whether a batch wrongly omits a deposit that has waited at least `seconds`.

        `previous` is the output of the block before the batch, and `last` that of the batch's last block.
        A batch that includes at least `DEPOSITS_MIN` deposits is allowed to omit the rest.
        """
        waits = self._settlement.waits_since(last.taken)
        return waits is not None and waits >= seconds and last.taken < previous.taken + DEPOSITS_MIN

    def step(self) -> None:
        """Poll the shard, pay due withdrawals and post the next batch. Raise UserError if a call to the shard fails.

        Raise PostingAborted if another account has posted a conflicting block, if the shard has undone a credited deposit, or if our
        batch leaves out an overdue deposit or is ahead of the shard's clock.
        """
        self.is_silent = False
        if not self._settlement.backs(self._ledger.entry(self._ledger.head).output):
            self._settlement.require_synced()
            raise PostingAborted("the batch was not posted, because a reorg of the shard has undone a deposit")
        try:
            for _ in range(PAYMENTS_MAX):
                for text in self.follower.poll(challenges=False):
                    self._report(text)
                if not self.follower.is_paying:
                    break
        except BlockReplaced as replaced:
            raise PostingAborted(f"posting was aborted: somebody else has posted a conflicting block {replaced.number}") from replaced
        previous, state = self._previous()
        self.posted = previous.number
        if self._ledger.head > previous.number:
            self._require_room(state)
            self._post(previous)
        else:
            self.is_silent = time.monotonic() >= self._quiet_until and self._settlement.silence() >= HEARTBEAT_SECONDS

    def _require_room(self, state: State) -> None:
        """Raise UserError if no batch can be posted now: too many are unsettled, or the sequencer cannot afford the bond."""
        terms = self._settlement.terms
        window_end = "the end of the oldest unsettled batch's challenge window"
        if state.batches - state.settled >= OPEN_MAX:
            raise UserError(f"posting is paused, because {OPEN_MAX} batches are not settled yet (the maximum): wait for {window_end}")
        account = "0x" + terms.sequencer.hex()
        if int(self._settlement.rpc.call("eth_getBalance", account, "latest"), 16) < terms.bond:
            remedy = f"send it coins, or wait for {window_end}" if state.batches > state.settled else "send it coins"
            raise UserError(f"the sequencer {account} lacks the {coins_text(terms.bond)} for a bond: {remedy}")

    def _next_batch(self, previous: Output) -> tuple[list[Entry], bool]:
        """Return the blocks for the next batch to post, and whether that batch is full."""
        batch: list[Entry] = []
        for number in range(previous.number + 1, min(self._ledger.head, previous.number + BLOCKS_MAX) + 1):
            batch.append(self._ledger.entry(number))
            if sum(len(entry.data) for entry in batch) > BATCH_BYTES_MAX:
                return batch[:-1], True
        return batch, len(batch) == BLOCKS_MAX

    def _is_due(self, previous: Output, first: Output, last: Output, now: int) -> bool:
        """Return whether to post the pending blocks now. Waiting for more blocks makes posting cheaper per block."""
        is_spent = self._subsidy.is_spent(time.monotonic())
        if last.taken > previous.taken and not is_spent:
            return True
        if self._held is None or self._held[0] != first:
            self._held = first, time.monotonic()
        # The shard's clock may stand still.
        waited = max(now - first.time, time.monotonic() - self._held[1])
        return waited >= (UNSUBSIDIZED_HOLD_SECONDS if is_spent else HOLD_SECONDS)

    def _post(self, previous: Output) -> None:
        batch, is_full = self._next_batch(previous)
        blocks = [entry.data for entry in batch]
        outputs = [entry.output for entry in batch]
        now = self._settlement.now()
        if outputs[-1].time > now + DRIFT_SECONDS:
            self._settlement.require_synced()
            raise PostingAborted("the pending blocks cannot be posted, because they are ahead of the shard's clock")
        if self._leaves_out(previous, outputs[-1], DEPOSIT_SECONDS):
            if is_full and self._is_final(outputs[-1].taken):
                raise PostingAborted("the pending blocks cannot be posted, because they omit a deposit whose inclusion deadline has passed")
            return
        price = self._settlement.posting_price()
        is_paid = earned_wei(self._ledger.entry(previous.number), batch) >= BATCH_GAS * price
        if not is_full and not is_paid and not self._is_due(previous, outputs[0], outputs[-1], now):
            return
        for place, output in enumerate(outputs):
            if output.number == self._lie_at:
                outputs[place] = output._replace(hash=secrets.token_bytes(32))
                self._lie_at = None
                self._report(f"posting a false output for block {output.number}")
        ids = [output.id for output in outputs]
        bond = self._settlement.terms.bond
        # A post that times out may still be mined, so it is charged first. Its retries are charged only for new blocks.
        if unpaid := [entry for entry in batch if entry.output.number > self._charged]:
            parent = self._ledger.entry(unpaid[0].output.number - 1)
            self._subsidy.charge(cost_gas(parent, unpaid) - earned_wei(parent, unpaid) // price, time.monotonic())
            self._charged = outputs[-1].number
        self._settlement.submit(self._key, "post", tuple(previous), blocks, ids, tuple(outputs[-1]), value=bond)
        self.posted = outputs[-1].number
        self._report(f"posted blocks {previous.number + 1} to {self.posted}")
        is_empty = (outputs[-1].burned, outputs[-1].taken) == (previous.burned, previous.taken)
        # With a fixed block interval of `HEARTBEAT_SECONDS` or more, the next heartbeat would be due at once.
        if is_empty and self._settlement.silence() >= HEARTBEAT_SECONDS:
            self._quiet_until = time.monotonic() + HEARTBEAT_SECONDS
