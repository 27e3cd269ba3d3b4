"""Replays recorded load for other places of contracts.

A recorded transaction has its sender, the contracts that ran and their gas. Calls that other shards delivered belong to the transaction
that sent them. For given places, each transaction is charged as the protocol would: calls between shards need messages, and people send
coins ahead to the shard of the next contract that they use. Everything else stays as it was recorded.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from primitives.receipts import CALL_KINDS
from shard.placement.figures import Bottleneck
from shard.placement.names import address_of, is_system_address, name_of, shard_of
from shard.placement.prices import CALL_SENT, CALL_TAKEN, CREDIT_SENT, CREDIT_TAKEN, RESULT_TAKEN, Limits
from shard.placement.record import BlockLoad, Run

USER = b""
"""Caller of the first contract of a transaction."""
USERS_MAX = 65_536
"""People whose shard is remembered. The oldest are thought to be new when they come again."""

Call = tuple[bytes, bytes, int, int]
"""Caller or PERSON, called contract, number of calls, gas."""
Places = Mapping[bytes, int]
"""Shards of contracts that are not where their name says."""


class Transaction(NamedTuple):
    """A recorded transaction of a user."""

    person: bytes
    shard: int
    """Where it was sent."""
    calls: tuple[Call, ...]


class RecordedLoad(NamedTuple):
    """The load of some time."""

    blocks: tuple[int, ...]
    """By shard."""
    transactions: tuple[Transaction, ...]
    """Those that ran a contract."""
    others: tuple[int, ...]
    """Gas of everything else, by shard."""
    total: int
    """All transactions of users."""
    crossing: int
    """Of them, those that sent coins to other people on other shards."""
    left_out: int
    """Transactions with contracts that the record does not have."""


class Outcome(NamedTuple):
    """What a load comes to for given places."""

    gas: tuple[int, ...]
    """By shard."""
    fullest: tuple[Bottleneck, ...]
    transactions: int
    crossing: int
    split: int
    blocks: float
    """That the load needs at least, until the fullest shard is done."""


def join_blocks(blocks: Mapping[int, Iterable[BlockLoad]], shards: int) -> RecordedLoad:
    """Puts the records of all shards together: transactions in the order of their blocks' times."""
    delivered: dict[tuple[int, int, int], tuple[Run, list[bytes], int]] = {}
    sent: list[tuple[int, int, int, Run, list[bytes]]] = []
    counts, gas = [0] * shards, [0] * shards
    transactions = left_out = 0
    for shard, loads in sorted(blocks.items()):
        for load in loads:
            names = [name_of(shard, address) for address in load.addresses]
            counts[shard] += 1
            gas[shard] += load.gas.users + load.gas.credits + load.gas.calls
            transactions += load.transactions
            left_out += load.left_out
            for place, run in enumerate(load.runs):
                if run.came is not None:
                    delivered[run.came[0], shard, run.came[1]] = run, names, shard
                else:
                    sent.append((load.timestamp, shard, place, run, names))
    made, crossing = [], 0
    for _, shard, _, run, names in sorted(sent, key=lambda one: one[:3]):
        calls = list(_calls_of(run, names, USER))
        person = address_of(names[run.sender])
        for destination, nonce, kind, sender, to, _ in run.sent:
            found = delivered.get((shard, destination, nonce))
            if kind in CALL_KINDS and found is not None:
                calls += _calls_of(found[0], found[1], USER if sender == run.sender else names[sender])
                # charged again by the replay
                gas[shard] -= CALL_SENT
            elif kind not in CALL_KINDS and to == run.sender:
                gas[shard] -= CREDIT_SENT
            elif kind not in CALL_KINDS:
                crossing += 1
        if calls:
            made.append(Transaction(person, shard, tuple(calls)))
            for _, called, _, used in calls:
                gas[shard_of(called)] -= used
    return RecordedLoad(tuple(counts), tuple(made), tuple([max(0, one) for one in gas]), transactions, crossing, left_out)


def _calls_of(run: Run, names: list[bytes], caller: bytes) -> Iterable[Call]:
    if not is_system_address(address_of(names[run.contract])):
        yield caller, names[run.contract], 1, run.gas
    for inner, called, count, gas in run.calls:
        yield names[inner], names[called], count, gas


class _Ledger:
    """Gas by shard, each kind for its own limit."""

    def __init__(self, recorded: RecordedLoad) -> None:
        self.gas, self.credits, self.calls = list(recorded.others), Counter[int](), Counter[int]()

    def fullest(self, shard: int, blocks: int, limits: Limits) -> Bottleneck:
        credits, calls, count = self.credits[shard], self.calls[shard], max(1, blocks)
        kinds = {"gas": (self.total(shard), limits.gas), "inbound": (credits + calls, limits.inbound), "calls": (calls, limits.calls)}
        return max((Bottleneck(name, used / count, most) for name, (used, most) in kinds.items()), key=lambda one: one.share)

    def total(self, shard: int) -> int:
        return self.gas[shard] + self.credits[shard] + self.calls[shard]


def replay(recorded: RecordedLoad, places: Places, limits: Limits, everywhere: frozenset[bytes] = frozenset()) -> Outcome:
    """Charges every transaction for given places.

    Args:
        recorded: the load.
        places: new shards by the names of contracts. The others stay.
        limits: of a block.
        everywhere: addresses of contracts that are the same on all shards, so that a call of one is always local.
    """
    ledger, user_shards = _Ledger(recorded), dict[bytes, int]()
    crossing = recorded.crossing
    split = 0
    for person, shard, calls in recorded.transactions:
        first, is_split = calls[0][1], False
        entry = _place(first, places)
        # who called by message goes on to do so; others send coins ahead
        home = shard if shard_of(first) != shard else entry
        source = user_shards.pop(person, shard)
        user_shards[person] = home
        if len(user_shards) > USERS_MAX:
            del user_shards[next(iter(user_shards))]
        if source != home:
            ledger.gas[source] += CREDIT_SENT
            ledger.credits[home] += CREDIT_TAKEN
        for caller, called, count, gas in calls:
            here = home if caller == USER else _place(caller, places)
            there = here if address_of(called) in everywhere else _place(called, places)
            if here == there:
                ledger.gas[there] += gas
                continue
            is_split |= caller != USER
            ledger.gas[here] += count * CALL_SENT
            ledger.calls[there] += count * CALL_TAKEN + gas
            ledger.calls[here] += count * RESULT_TAKEN
        split += is_split
        crossing += is_split or source != home or home != entry
    shards = range(len(recorded.blocks))
    fullest = tuple([ledger.fullest(shard, recorded.blocks[shard], limits) for shard in shards])
    needed = max((one.share * max(1, blocks) for one, blocks in zip(fullest, recorded.blocks, strict=True)), default=0.0)
    return Outcome(tuple([ledger.total(shard) for shard in shards]), fullest, recorded.total, crossing, split, needed)


def _place(name: bytes, places: Places) -> int:
    return places.get(name, shard_of(name))
