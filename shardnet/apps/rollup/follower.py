"""Re-executes a rollup's posted batches. Challenges incorrect batches, and pays out the withdrawals in correct ones."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from primitives.errors import UserError
from shard.rollup.rules import Output
from shardnet.apps.rollup.contract import HISTORY_ADVICE, Settlement, State
from shardnet.apps.rollup.ledger import Ledger
from shardnet.apps.rollup.posted import BLOCKS_MAX, Batch
from shardnet.client.format import coins_text, counted
from shardnet.client.gas import latest_rules
from shardnet.client.sender import NotCompleted

CHALLENGE_GAS = 9_000_000
"""Gas limit of a challenge transaction. It covers re-executing a rollup block, and the calldata for the largest state proof."""
CHALLENGE_SLOTS = 52
"""New storage slots that a challenge may need beyond `CHALLENGE_GAS` under Amsterdam. It records each bond that a poster rejects.

That can be 63 bonds. The margin of `CHALLENGE_GAS` pays for the rest.
"""
COST_PART = 4
"""A challenger raises its total tip to at most 1/4 of the batch's bond. The base fee comes on top. The reward is 1/2 of the bond."""
PAYMENTS_MAX = 32
"""Maximum number of withdrawals paid in one transaction, as in rollup.vy."""
BATCHES_MAX = 64
"""Maximum number of rollup batches that a follower re-executes each time it polls the shard."""


class BlockReplaced(Exception):
    """Raised when a locally stored rollup block differs from the one posted to the shard. `number` is the block's height."""

    def __init__(self, number: int) -> None:
        self.number = number


class Checked(NamedTuple):
    """A posted rollup batch that the follower has re-executed and found correct."""

    transaction: str | None
    """The hash of the transaction that posted it, or None if that is older than the node's history."""
    last: int
    """The number of the batch's last block."""
    argument: tuple[Any, ...]
    """The rollup batch in the form that the rollup contract's functions take as an argument."""


class Follower:
    """Verifies, challenges and settles the batches of one rollup, using one account."""

    def __init__(self, settlement: Settlement, ledger: Ledger, key: str) -> None:
        """Create a rollup follower. It pays for its transactions from the account of `key`, which also gets challenge rewards."""
        self._settlement = settlement
        self._ledger = ledger
        self._key = key
        self._next: int | None = None
        """Index of the oldest rollup batch that still has to be verified, or to have its withdrawals paid."""
        self._checked: dict[int, Checked] = {}
        """Rollup batches that were verified as correct but whose withdrawals are not fully paid yet, by batch index."""
        self._reported_fraud = ""
        """Transaction hash of the last fraudulent batch that we reported. It keeps us from reporting that batch twice."""
        self.safe = 0
        """Number of the newest rollup block that we have verified."""
        self.finalized = 0
        """Number of the newest settled rollup block."""
        self.is_behind = True
        """True if some posted rollup batches were still unverified at the end of the last poll."""
        self.is_paying = False
        """True if the last poll paid out withdrawals, in which case more of them may be waiting."""
        self.imports = True
        """False while a sequencer builds on the ledger. A posted block that the ledger lacks then counts as a conflict."""
        self._rereads = 0

    def poll(self, *, challenges: bool = True, settles: bool = True) -> Iterator[str]:
        """Verify up to `BATCHES_MAX` batches and pay some due withdrawals. Yield a line of text for each action.

        Raise BlockReplaced if a posted block differs from the ledger's block of that number.
        """
        self.is_paying = False
        posted, state = self._settlement.posted()
        if self._next is None or self._rereads != self._settlement.rereads or self._next > min(state.settled, state.batches):
            # This is the first poll, or the shard has undone blocks.
            self._next = None
            self._checked = {}
            self.safe = 0
            self.finalized = 0
            self.is_behind = True
            self._next = self._resume(posted, state)
            self._rereads = self._settlement.rereads
        self._checked = {index: batch for index, batch in self._checked.items() if posted.get(index) == batch.transaction}
        first = next(index for index in range(self._next, state.batches + 1) if index not in self._checked)
        self._checked = {index: batch for index, batch in self._checked.items() if index < first}
        end = min(state.batches, first + BATCHES_MAX)
        self.is_behind = end < state.batches
        for index in range(first, end):
            if not challenges and posted.get(index) == self._reported_fraud:
                self.is_behind = False
                break
            batch = self._settlement.batch(index)
            place = self._first_fraudulent(batch)
            if place is not None:
                if posted[index] != self._reported_fraud:
                    self._reported_fraud = posted[index]
                    yield f"the output of block {batch.first + place} is false (batch {index})"
                self.is_behind = False
                if challenges:
                    yield from self._challenge(batch, place)
                break
            self._checked[index] = Checked(posted[index], batch.last.number, batch.as_argument())
        self._advance(state)
        if settles:
            yield from self._settle(state)

    def _resume(self, posted: dict[int, str], state: State) -> int:
        """Return the index of the first batch to check after a restart. Skip batches that are settled and stored locally.

        `posted` maps batch indices to transaction hashes. Raise UserError if a needed batch is neither on the node nor stored locally.
        """
        low = min(posted, default=state.batches)
        if low:
            last = self._ledger.find(self._settlement.batch(low).previous.id if posted else state.head)
            while last is not None and low > state.settled:
                low -= 1
                last = self._recover(low, last)
            if last is None:
                self._settlement.reread_posts()
                raise UserError(f"the rollup's earlier batches are neither in the node's blocks nor stored locally: {HISTORY_ADVICE}")
            self.finalized = last.number
        high = state.settled if self._ledger.head else low
        while low < high:
            middle = (low + high) // 2
            last = self._settlement.batch(middle).last
            if last.number <= self._ledger.head and self._ledger.entry(last.number).id == last.id:
                low = middle + 1
                self.finalized = last.number
            else:
                high = middle
        return low

    def _recover(self, index: int, last: Output) -> Output | None:
        """Rebuild batch `index` from stored blocks, given its `last` block's output. Return the previous batch's last output, or None."""
        commitment = bytes.fromhex(self._settlement.read("batches", index)[2:])
        entries = [self._ledger.entry(number) for number in range(max(0, last.number - BLOCKS_MAX), last.number + 1)]
        for start in range(1, len(entries)):
            blocks = tuple(entry.data for entry in entries[start:])
            outputs = tuple(entry.id for entry in entries[start:])
            batch = Batch(index, "", entries[start - 1].output, blocks, outputs, last)
            if batch.commitment == commitment:
                self._checked[index] = Checked(None, last.number, batch.as_argument())
                return batch.previous
        return None

    def _advance(self, state: State) -> None:
        """Stop tracking batches that are both verified and settled, and update the `safe` and `finalized` block numbers."""
        assert self._next is not None, "a look has begun"
        while self._next < state.settled and self._next in self._checked:
            self.finalized = self._checked.pop(self._next).last
            self._next += 1
        self.safe = max((batch.last for batch in self._checked.values()), default=self.finalized)
        # Keep the newest settled batch, because the next one may build on it.
        self._settlement.forget(min(self._next, state.batches - 1))

    def _first_fraudulent(self, batch: Batch) -> int | None:
        """Re-execute a batch and return the index of its first fraudulent block (invalid, or posted with a wrong result), or None."""
        for place, (data, output) in enumerate(zip(batch.blocks, batch.outputs, strict=True)):
            number = batch.first + place
            if number <= self._ledger.head:
                entry = self._ledger.entry(number)
                if entry.data != data:
                    raise BlockReplaced(number)
            elif not self.imports:
                raise BlockReplaced(number)
            else:
                added = self._ledger.add_posted(data)
                if added is None:
                    return place
                entry = added
            if entry.id != output:
                return place
        return None

    def _challenge(self, batch: Batch, place: int) -> Iterator[str]:
        settlement = self._settlement
        index = batch.place
        if settlement.is_over(index):
            return
        number = batch.first + place
        data = batch.blocks[place]
        witness = self._ledger.witness(number, data)
        bond = settlement.terms.bond
        arguments = (index, batch.as_argument(), batch.hashes, batch.outputs, place, data, witness)
        if settlement.call_urgently(
            self._key,
            "challenge",
            *arguments,
            gas=latest_rules(settlement.rpc).limit(CHALLENGE_GAS, CHALLENGE_SLOTS),
            cost_max=bond // COST_PART,
            is_due=lambda: settlement.state().batches > index and not settlement.is_over(index),
        ):
            yield f"batch {index} has fallen: {batch.poster} loses its bond, and the challenger gets {coins_text(bond // 2)}"
        elif settlement.state().batches <= index:
            yield f"batch {index} has fallen: somebody else was faster"
        elif settlement.is_over(index):
            yield f"the challenge of batch {index} came too late: the window was over"
        else:
            raise NotCompleted(f"the challenge of batch {index} failed, and will be sent again")

    def _settle(self, state: State) -> Iterator[str]:
        """Pay out withdrawals from the rollup's oldest unsettled batch, once the time for challenging that batch is over."""
        batch = self._checked.get(state.settled)
        if batch is None or not self._settlement.is_over(state.settled):
            return
        receipts = self._ledger.withdrawals(state.paid, self._ledger.entry(batch.last).sent)
        now = receipts[:PAYMENTS_MAX]
        later = receipts[PAYMENTS_MAX:]
        form = self._ledger.genesis.parameters.receipt_form
        paid = [(r.kind, r.sender, r.to, r.amount, r.gas_limit, r.fee, r.refund_to, r.data) for r in now]
        following = [receipt.identity(form) for receipt in later]
        try:
            self._settlement.submit(self._key, "settle", batch.argument, paid, following, payouts=len(paid) + 1)
        except NotCompleted:
            if self._settlement.state()[1:] == state[1:]:
                raise
            return  # somebody else was faster
        self.is_paying = True
        if now:
            yield f"paid {counted(len(now), 'withdrawals')} of batch {state.settled}"
        self._advance(self._settlement.state())


def follow(follower: Follower, ledger: Ledger, report: Callable[[str], None]) -> None:
    """Verify newly posted rollup batches. If a posted block conflicts with a stored one, truncate the ledger there and retry."""
    while True:
        try:
            for text in follower.poll():
                report(text)
            return
        except BlockReplaced as replaced:
            ledger.truncate(replaced.number - 1)
