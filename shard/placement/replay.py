"""Estimates the effect of moving contracts to other shards, by replaying recorded transactions as if the contracts had moved.

A recorded transaction lists its sender and the gas used by each contract that it ran, including contracts on other shards.

The replay adds the gas that the protocol would charge for crossing shards: the messages of each cross-shard call, and a coin transfer
whenever a user calls a contract on another shard. All other load stays as recorded.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from primitives.receipts import CALL_KINDS
from primitives.rules import BlockRules
from shard.placement.figures import Bottleneck
from shard.placement.names import address_of, is_system_address, name_of, shard_of
from shard.placement.prices import CALL_SENT, CALL_TAKEN, RESULT_TAKEN, Limits, rebate_of
from shard.placement.record import BlockLoad, Run
from shard.prices import CrossingGas

USER = b""
"""Special caller value in a recorded call. It stands for the user who sent the transaction, rather than for a contract."""
USERS_MAX = 65_536
"""Maximum number of users whose current shard is tracked while replaying traffic. A user who was evicted is treated as new."""

Call = tuple[bytes, bytes, int, int]
"""A recorded call: (caller or `USER`, callee, number of calls, gas)."""
Places = Mapping[bytes, int]
"""Hypothetical contract moves, as a map from contract to new shard. A key is the current shard (one byte) followed by the address."""


class Transaction(NamedTuple):
    """A recorded transaction of a user."""

    person: bytes
    shard: int
    """The shard to which the transaction was sent."""
    calls: tuple[Call, ...]
    always_crosses: bool = False
    """Whether it sent coins to somebody on another shard, or a message whose delivery is not in the record."""


class RecordedLoad(NamedTuple):
    """The transactions and gas use of all shards over a range of blocks, as input for estimating other contract placements."""

    blocks: tuple[int, ...]
    """Number of recorded blocks, by shard."""
    transactions: tuple[Transaction, ...]
    """The user transactions that ran a contract, in time order."""
    others: tuple[int, ...]
    """Gas on each shard that does not depend on where contracts are placed. Plain transfers are an example."""
    total: int
    """Total number of user transactions."""
    crossing: int
    """Number of the other transactions that crossed shards, such as coin transfers. Moving contracts cannot change this number."""
    left_out: int
    """Number of contract transactions missing from `transactions`, because their block's statistics had reached the size limit."""


class Outcome(NamedTuple):
    """The estimated load on the shards if the recorded transactions ran with a given placement of contracts."""

    gas: tuple[int, ...]
    """Total gas used, by shard."""
    fullest: tuple[Bottleneck, ...]
    transactions: int
    crossing: int
    split: int
    blocks: float
    """Number of full blocks that the replayed transactions would fill on the busiest shard."""


def join_blocks(blocks: Mapping[int, Iterable[tuple[BlockLoad, BlockRules]]], shards: int) -> RecordedLoad:
    """Merge the block records of all shards into one recorded workload. Its transactions are ordered by block time.

    Each block comes with its rules, so that its messages are taken out at the prices that they paid.
    """
    delivered: dict[tuple[int, int, int], tuple[Run, list[bytes], int]] = {}
    sent: list[tuple[int, int, int, Run, list[bytes], BlockRules]] = []
    counts = [0] * shards
    gas = [0] * shards
    transactions = 0
    crossing = 0
    left_out = 0
    for shard, loads in sorted(blocks.items()):
        for load, rules in loads:
            names = [name_of(shard, address) for address in load.addresses]
            counts[shard] += 1
            gas[shard] += load.gas.users + load.gas.credits + load.gas.calls
            transactions += load.transactions
            left_out += load.left_out
            deployments = set(load.deployments)
            for place, run in enumerate(load.runs):
                if run.came is not None:
                    delivered[run.came[0], shard, run.came[1]] = run, names, shard
                elif place in deployments:  # A move does not repeat the deployment.
                    crossing += bool(run.sent)
                else:
                    sent.append((load.timestamp, shard, place, run, names, rules))
    made = []
    for _, shard, _, run, names, rules in sorted(sent, key=lambda one: one[:3]):
        calls = list(_calls_of(run, names, USER))
        person = address_of(names[run.sender])
        always_crosses = False
        rebate = rebate_of(rules)
        for destination, nonce, kind, sender, to, _ in run.sent:
            found = delivered.get((shard, destination, nonce))
            if kind in CALL_KINDS and found is not None:
                calls += _calls_of(found[0], found[1], USER if sender == run.sender else names[sender])
                # The replay charges this again.
                gas[shard] -= CALL_SENT
            elif kind not in CALL_KINDS and to == run.sender:
                gas[shard] -= CrossingGas.of(rules).sending + rebate
            else:
                always_crosses = True
        if run.sent and not always_crosses:
            # The prices above exclude the rebate, which the transaction got once.
            gas[shard] += rebate
        crossing += always_crosses and not calls
        if calls:
            made.append(Transaction(person, shard, tuple(calls), always_crosses))
            for _, called, _, used in calls:
                gas[shard_of(called)] -= used
    return RecordedLoad(tuple(counts), tuple(made), tuple([max(0, one) for one in gas]), transactions, crossing, left_out)


def _calls_of(run: Run, names: list[bytes], caller: bytes) -> Iterable[Call]:
    if not is_system_address(address_of(names[run.contract])):
        yield caller, names[run.contract], 1, run.gas
    for inner, called, count, gas in run.calls:
        yield names[inner], names[called], count, gas


class _Ledger:
    """Adds up each shard's gas during a replay. Incoming transfers and calls are counted separately, as they have their own limits."""

    def __init__(self, recorded: RecordedLoad) -> None:
        self.gas = list(recorded.others)
        self.credits = Counter[int]()
        self.calls = Counter[int]()

    def fullest(self, shard: int, blocks: int, limits: Limits) -> Bottleneck:
        credits = self.credits[shard]
        calls = self.calls[shard]
        count = max(1, blocks)
        kinds = {"gas": (self.total(shard), limits.gas), "inbound": (credits + calls, limits.inbound), "calls": (calls, limits.calls)}
        return max((Bottleneck(name, used / count, most) for name, (used, most) in kinds.items()), key=lambda one: one.share)

    def total(self, shard: int) -> int:
        return self.gas[shard] + self.credits[shard] + self.calls[shard]


def replay(recorded: RecordedLoad, places: Places, limits: Limits, everywhere: frozenset[bytes] = frozenset()) -> Outcome:
    """Estimate the recorded transactions' gas if each contract were on the shard that `places` assigns to it.

    `everywhere` holds the addresses of contracts that exist on every shard. A local call to one stays local, and a message to one goes
    to the shard of the contract that it then called.
    """
    ledger = _Ledger(recorded)
    transfer = CrossingGas.of(limits.rules)
    user_shards = dict[bytes, int]()
    crossing = recorded.crossing
    split = 0
    for person, shard, calls, always_crosses in recorded.transactions:
        first = calls[0][1]
        is_split = False
        # A transaction that always crosses has kept its recorded rebate.
        rebate = 0 if always_crosses else rebate_of(limits.rules)
        located = _with_shared(calls, shard, places, everywhere)
        entry = _place(first, located)
        # Users who called through a message keep doing so. The others send coins ahead.
        home = shard if shard_of(first) != shard else entry
        source = user_shards.pop(person, shard)
        user_shards[person] = home
        if len(user_shards) > USERS_MAX:
            del user_shards[next(iter(user_shards))]
        if source != home:
            ledger.gas[source] += transfer.sending
            ledger.credits[home] += transfer.credit
        for caller, called, count, gas in calls:
            here = home if caller == USER else _place(caller, located)
            was_local = shard_of(called) == (shard if caller == USER else shard_of(caller))
            there = here if was_local and address_of(called) in everywhere else _place(called, located)
            if here == there:
                ledger.gas[there] += gas
                continue
            is_split |= caller != USER
            ledger.gas[here] += count * CALL_SENT
            if here == home:
                ledger.gas[here] -= rebate
                rebate = 0
            ledger.calls[there] += count * CALL_TAKEN + gas
            ledger.calls[here] += count * RESULT_TAKEN
        split += is_split
        crossing += always_crosses or is_split or source != home or home != entry
    shards = range(len(recorded.blocks))
    fullest = tuple([ledger.fullest(shard, recorded.blocks[shard], limits) for shard in shards])
    needed = max((one.share * max(1, blocks) for one, blocks in zip(fullest, recorded.blocks, strict=True)), default=0.0)
    return Outcome(tuple([ledger.total(shard) for shard in shards]), fullest, recorded.total, crossing, split, needed)


def _with_shared(calls: Sequence[Call], shard: int, places: Places, everywhere: frozenset[bytes]) -> Places:
    """Return `places`, with the shards on which the contracts from `everywhere` would run in one transaction that was sent to `shard`."""
    if not any(address_of(caller) in everywhere for caller, _, _, _ in calls):
        return places
    callees: dict[bytes, list[bytes]] = {}
    roots = []
    for caller, called, _, _ in calls:
        if caller != USER and shard_of(caller) == shard_of(called):
            callees.setdefault(caller, []).append(called)
        else:
            roots.append(called)
    located = {name: _place(name, places) for _, name, _, _ in calls if address_of(name) not in everywhere}
    for root in roots:
        # Outer calls come first, because the list grows while it is read.
        reached = [root]
        parents = {root: root}
        for caller in reached:
            fresh = [called for called in dict.fromkeys(callees.get(caller, ())) if called not in parents]
            parents.update(dict.fromkeys(fresh, caller))
            reached += fresh
        ends = [located[name] for name in reached if address_of(name) not in everywhere]
        located.setdefault(root, ends[0] if ends and shard_of(root) != shard else shard_of(root))
        for name in reached:
            located.setdefault(name, located[parents[name]])
    return located


def _place(name: bytes, places: Places) -> int:
    return places.get(name, shard_of(name))
