"""Calls through contracts that are on all shards: their pairs, the advice, and the crossings after a move."""

import math
from collections import Counter
from itertools import pairwise
from random import Random

import msgspec
import pytest

from primitives.receipts import ReceiptKind
from shard.contracts import INBOX, OUTBOX
from shard.placement.advice import advise, graph_of
from shard.placement.crossings import predict_crossing
from shard.placement.following import follow_calls
from shard.placement.measure import ShardLoad, is_well_formed
from shard.placement.names import name_of, users_of
from shard.placement.paths import PATH_CONTRACTS_MAX, PATHS_MAX, SAMPLE_MAX, USERS, Arrival, CallPath, Departure, PathCounter, Paths
from shard.placement.record import BlockLoad, Gas, Run
from shard.placement.replay import join_blocks, replay
from tests.shard.placement.test_crossings import measured
from tests.shard.placement.test_measure import EPOCH, LIMITS, account

ADDRESSES = (OUTBOX, INBOX, *map(account, range(8)))
DIRECT, CALLBACK, USER, ALIAS, TOKEN, ROUTER, SHOP, POOL, GAME, VAULT = range(10)
EVERYWHERE = frozenset({ADDRESSES[TOKEN], ADDRESSES[ROUTER]})
SHARDS = 3


class Traffic:
    """One block per shard."""

    def __init__(self):
        self.runs = [[] for _ in range(SHARDS)]
        self.nonces = Counter()

    def add(self, times, *legs, is_callback=False):
        """Add transactions. A leg is a shard and a chain of calls, whose last contract sends a message that starts the next leg."""
        for _ in range(times):
            came = None
            if is_callback:
                came = legs[0][0] ^ 1, 10**6
            for index, (shard, *chain) in enumerate(legs):
                calls = tuple((caller, called, 1, 10_000) for caller, called in pairwise(chain))[::-1]
                sender = CALLBACK if is_callback else ALIAS if came else USER
                sent = ()
                if index + 1 < len(legs):
                    destination, to, *_ = legs[index + 1]
                    self.nonces[shard, destination] += 1
                    sent = ((destination, self.nonces[shard, destination], ReceiptKind.CALL, chain[-1] or USER, to, 400_000),)
                self.runs[shard].append(Run(sender, chain[0], 50_000, calls, sent, came))
                came = (shard, sent[0][1]) if sent else None
        return self

    def block(self, shard):
        own = [run for run in self.runs[shard] if run.came is None]
        return BlockLoad(0, 0, Gas(10**6), 0, len(own), sum(bool(run.sent) for run in own), 0, ADDRESSES, tuple(self.runs[shard]), 0)

    def loads(self):
        return {shard: measured(shard, [self.block(shard)]) for shard in range(SHARDS)}


def name(shard, contract):
    return users_of(shard) if contract == USER else name_of(shard, ADDRESSES[contract])


def pairs(loads):
    return {(one.caller, one.callee): (one.calls, *map(ADDRESSES.index, one.through)) for one in follow_calls(loads, EVERYWHERE)}


PAYMENT = (0, TOKEN), (1, TOKEN, SHOP)
ORDER = (0, GAME, TOKEN), (1, TOKEN, POOL)
TRANSFER = (0, TOKEN), (1, TOKEN)
PAYERS = name(0, USER), name(1, SHOP)
PLAYERS = name(0, GAME), name(1, POOL)
PAIRS = {
    "users pay": (Traffic().add(9, *PAYMENT), {PAYERS: (9, TOKEN)}),
    "payers share a token": (Traffic().add(9, *PAYMENT).add(7, *ORDER).add(5, *TRANSFER), {PAYERS: (9, TOKEN), PLAYERS: (7, TOKEN)}),
    "a reply": (
        Traffic().add(9, (0, GAME, TOKEN), (1, TOKEN, POOL, TOKEN), (0, TOKEN, GAME)),
        {PLAYERS: (9, TOKEN), PLAYERS[::-1]: (9, TOKEN)},
    ),
    "a chain": (Traffic().add(9, (0, VAULT, GAME, ROUTER, TOKEN), (1, TOKEN, ROUTER, POOL)), {PLAYERS: (9, ROUTER, TOKEN)}),
    "a third shard": (Traffic().add(9, (0, GAME, ROUTER), (2, ROUTER, TOKEN), (1, TOKEN, POOL)), {PLAYERS: (9, ROUTER, TOKEN)}),
    "only the sender is shared": (Traffic().add(9, (0, ROUTER), (1, SHOP)).add(5, (0, GAME), (1, SHOP)), {PAYERS: (9, ROUTER)}),
    "only the receiver is shared": (Traffic().add(9, (0, DIRECT), (1, ROUTER, SHOP)), {PAYERS: (9, ROUTER)}),
    "within a shard": (Traffic().add(9, (1, GAME, TOKEN, SHOP)), {(name(1, GAME), name(1, SHOP)): (9, TOKEN)}),
    "the first end takes the call": (Traffic().add(9, (0, TOKEN), (1, TOKEN, SHOP, VAULT)), {PAYERS: (9, TOKEN)}),
    "a transfer, or a failure before the end": (Traffic().add(9, *TRANSFER), {}),
    "a callback": (Traffic().add(9, (0, TOKEN, GAME), is_callback=True), {}),
}


@pytest.mark.parametrize(("traffic", "expected"), PAIRS.values(), ids=PAIRS)
def test_calls_are_followed_to_their_end(traffic, expected):
    assert pairs(traffic.loads()) == expected


def test_two_callers_of_one_router_in_a_transaction_keep_their_own_callees():
    traffic = Traffic()
    calls = (ROUTER, SHOP), (GAME, ROUTER), (ROUTER, POOL), (VAULT, ROUTER), (GAME, VAULT)
    traffic.runs[0].append(Run(USER, GAME, 0, tuple((*pair, 1, 1) for pair in calls)))
    assert (name(0, VAULT), name(0, POOL)) in pairs(traffic.loads())
    assert (name(0, GAME), name(0, SHOP)) in pairs(traffic.loads())
    assert len(pairs(traffic.loads())) == 2


def test_busy_channel_is_sampled_without_inventing_pairs():
    lot = Random(1)
    traffic = Traffic()
    for _ in range(6_000):
        traffic.add(1, *lot.choice([PAYMENT, ORDER, ((0, VAULT, TOKEN), (1, TOKEN, POOL)), ((0, TOKEN), (2, TOKEN))]))
    found = pairs(traffic.loads())
    assert found.keys() == {PAYERS, PLAYERS, (name(0, VAULT), name(1, POOL))}
    assert [calls for calls, _ in found.values()] == pytest.approx([1_500] * 3, rel=0.2)


def test_report_of_an_older_peer_leaves_only_the_shard_of_the_callers_known():
    loads = Traffic().add(9, *ORDER).loads()
    loads[0] = msgspec.msgpack.decode(msgspec.msgpack.encode(msgspec.structs.astuple(loads[0])[:10]), type=ShardLoad)
    assert pairs(loads) == {(name(0, USER), name(1, POOL)): (9, TOKEN)}


def test_old_calls_are_forgotten():
    block = Traffic().add(9, *PAYMENT).block(1)
    assert measured(1, [block, msgspec.structs.replace(block, beacon_height=30 * EPOCH, runs=())]).paths == Paths()


@pytest.mark.parametrize(("local", "moves"), [(0, [((name(1, SHOP),), 0, 40, 0)]), (10, [((name(1, SHOP),), 0, 40, 10)]), (40, [])])
def test_advice_weighs_remote_payments_against_local_ones(local, moves):
    loads = Traffic().add(40, *PAYMENT).add(local, (1, TOKEN, SHOP)).loads()
    found = advise(graph_of(loads, SHARDS, LIMITS, EVERYWHERE))
    assert [(move.contracts, move.target, move.before.crossing, move.after.crossing) for move in found] == moves


CROSSINGS = {
    "the end joins its payers": (Traffic().add(9, *PAYMENT), {name(1, SHOP): 0}, 0),
    "the end goes elsewhere": (Traffic().add(9, *PAYMENT), {name(1, SHOP): 2}, 9),
    "the caller joins the end, and its user follows once": (Traffic().add(9, *ORDER), {name(0, GAME): 1}, 1),
    "transfers remain": (Traffic().add(9, *PAYMENT).add(5, *TRANSFER), {name(1, SHOP): 0}, 5),
    "a reply disappears": (Traffic().add(9, (0, TOKEN), (1, TOKEN, SHOP, TOKEN), (0, TOKEN)), {name(1, SHOP): 0}, 0),
    "an acknowledged transfer remains": (Traffic().add(9, *TRANSFER, (0, TOKEN)), {name(1, SHOP): 0}, 9),
    "callbacks do not count": (Traffic().add(9, *PAYMENT).add(9, (1, TOKEN), is_callback=True), {name(1, SHOP): 0}, 0),
    "a chain": (Traffic().add(9, (0, ROUTER, TOKEN), (1, TOKEN, ROUTER, SHOP)), {name(1, SHOP): 0}, 0),
    "local payments cross": (Traffic().add(9, (1, TOKEN, SHOP)), {name(1, SHOP): 0}, 9),
    "both local ends move": (Traffic().add(9, (1, GAME, TOKEN, SHOP)), {name(1, SHOP): 0, name(1, GAME): 0}, 1),
}


@pytest.mark.parametrize(("traffic", "places", "crossing"), CROSSINGS.values(), ids=CROSSINGS)
def test_prediction_and_replay_follow_calls_to_their_end(traffic, places, crossing):
    recorded = join_blocks({shard: [(traffic.block(shard), LIMITS.rules)] for shard in range(SHARDS)}, SHARDS)
    now = sum(traffic.block(shard).crossing for shard in range(SHARDS))

    assert predict_crossing(traffic.loads(), {}, EVERYWHERE) == now
    assert replay(recorded, {}, LIMITS, EVERYWHERE).crossing == now
    assert predict_crossing(traffic.loads(), places, EVERYWHERE) == pytest.approx(crossing)
    assert replay(recorded, places, LIMITS, EVERYWHERE).crossing == crossing


def test_paths_are_bounded_in_number_and_length():
    addresses = tuple(map(account, range(PATHS_MAX + 64)))
    chains = [tuple((at, at + 1, 1, 1) for at in range(first, first + 64))[::-1] for first in range(0, PATHS_MAX, 64)]
    runs = [Run(0, chain[-1][0], 0, chain) for chain in chains] + [Run(0, 1, 0, ((1, 3, 1, 1),))] * 2
    counter = PathCounter(0)
    assert counter.add(BlockLoad(0, 0, Gas(), 0, 0, 0, 0, addresses, tuple(runs), 0)) == PATHS_MAX // 2 + 1
    first, *others = counter.report(1).counted
    assert first == CallPath(USERS, addresses[1] + addresses[3], 2, 2)
    assert max(len(path.addresses) for path in others) == 20 * PATH_CONTRACTS_MAX


@pytest.mark.parametrize(
    "paths",
    [
        Paths(counted=(CallPath(USERS, b"", 1, 1),)),
        Paths(counted=(CallPath(SHARDS, bytes(20), 1, 1),)),
        Paths(counted=(CallPath(0, bytes(20), math.nan, 1),)),
        Paths(departures=(Departure(1, 0, USERS, bytes(21), 0),)),
        Paths(arrivals=(Arrival(-1, 0, bytes(20)),)),
        Paths(arrivals=(None,) * (SAMPLE_MAX + 1)),
    ],
)
def test_malformed_paths_of_a_peer_are_rejected(paths):
    assert not is_well_formed(msgspec.structs.replace(measured(0, []), paths=paths), 0, SHARDS)
