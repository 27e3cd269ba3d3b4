"""The predicted number of crossing transactions, for traffic whose true number is known."""

import math
from random import Random

import msgspec
import pytest

from primitives.receipts import ReceiptKind
from shard.contracts import OUTBOX
from shard.engine.interface import TransactionOutcome
from shard.placement.advice import advise, graph_of
from shard.placement.crossings import predict_crossing
from shard.placement.measure import LoadMeter, is_well_formed
from shard.placement.names import name_of
from shard.placement.record import BlockLoad, Gas, Run, load_of
from shard.placement.replay import join_blocks, replay
from shard.placement.routes import ROUTE_NAMES_MAX, ROUTES_MAX, Route
from tests.shard.placement.test_measure import EPOCH, LIMITS, account

ADDRESSES = (OUTBOX, *map(account, range(400)))
DIRECT, USER, ROUTER, SHOP, POOL, GAME, TOKEN, SHARED = range(8)
EVERYWHERE = frozenset({ADDRESSES[SHARED]})


def steps(caller, callees):
    return tuple((caller, called, 1, 10_000) for called in callees)


class Traffic:
    """One block of transactions on shard 0, and one of their deliveries on shard 1."""

    def __init__(self):
        self.runs = [], []
        self.deployments = ()

    def deploy(self, contract, **constructor):
        self.deployments += (len(self.runs[0]),)
        return self.add(1, contract, **constructor)

    def add(self, times, entry, *, calls=(), messages=(), then=(), payments=0):
        """Add transactions whose `entry` calls local contracts, sends messages and pays. Each delivery calls the contracts `then`."""
        for _ in range(times):
            sent = [(1, 0, ReceiptKind.CREDIT, entry, GAME, 0)] * payments
            for to in messages:
                nonce = len(self.runs[1])
                sent.append((1, nonce, ReceiptKind.CALL, entry or USER, to, 50_000))
                refund = (0, nonce, ReceiptKind.CREDIT, to, entry, 0)
                self.runs[1].append(Run(USER, to, 30_000, steps(to, then), (refund,), (0, nonce)))
            self.runs[0].append(Run(USER, entry, 50_000, steps(entry, calls), tuple(sent)))
        return self

    def block(self, shard):
        own = [run for run in self.runs[shard] if run.came is None]
        crossing = sum(bool(run.sent) for run in own)
        deployments = () if shard else self.deployments
        return BlockLoad(0, 0, Gas(10**6), 0, len(own), crossing, 0, ADDRESSES, tuple(self.runs[shard]), 0, deployments)

    def loads(self):
        return {shard: measured(shard, [self.block(shard)]) for shard in range(2)}


def measured(shard, blocks):
    meter = LoadMeter(shard, LIMITS, EPOCH)
    for height, block in enumerate(blocks, 1):
        meter.see(height, block)
    assert is_well_formed(meter.load(), shard, 3)
    return meter.load()


def moved(shard, *contracts):
    return {name_of(shard, ADDRESSES[contract]): 1 - shard for contract in contracts}


FAN_OUT = Traffic().add(6, ROUTER, messages=[POOL] * 4).add(18, SHOP, messages=[GAME])
CASES = {
    "many messages to one contract": (FAN_OUT, moved(1, POOL), 18),
    "one of two receivers moves": (Traffic().add(9, ROUTER, messages=[POOL, GAME]), moved(1, POOL), 9),
    "both receivers move": (Traffic().add(9, ROUTER, messages=[POOL, GAME]), moved(1, POOL, GAME), 0),
    "coins travel too": (Traffic().add(9, ROUTER, messages=[POOL], payments=2), moved(1, POOL), 9),
    "the receiver leaves its callee": (Traffic().add(9, DIRECT, messages=[POOL], then=[TOKEN]), moved(1, POOL), 9),
    "the receiver takes its callee": (Traffic().add(9, DIRECT, messages=[POOL], then=[TOKEN]), moved(1, POOL, TOKEN), 0),
    "its callee is on every shard": (Traffic().add(9, DIRECT, messages=[POOL], then=[SHARED]), moved(1, POOL), 0),
    "a token's transfer": (Traffic().add(9, SHARED, messages=[SHARED]), moved(1, POOL), 9),
    "two local callees leave": (Traffic().add(9, ROUTER, calls=[POOL, GAME]).add(20, SHOP), moved(0, POOL, GAME), 9),
    "the user follows once": (Traffic().add(9, ROUTER, messages=[POOL]), moved(0, ROUTER), 1),
    "the user goes and returns": (Traffic().add(3, SHOP).add(3, GAME).add(3, SHOP), moved(0, GAME), 2),
    "a deployer does not follow": (Traffic().deploy(GAME).deploy(SHOP, calls=[GAME]).add(3, SHOP), moved(0, GAME), 0),
    "a deployer follows to call": (Traffic().deploy(GAME).add(3, GAME), moved(0, GAME), 1),
    "a constructor's message": (Traffic().deploy(ROUTER, messages=[POOL]), moved(1, POOL), 1),
    "too many receivers": (Traffic().add(2, ROUTER, messages=range(10, 30)), moved(1, *range(10, 29)), 2),
}


@pytest.mark.parametrize(("traffic", "places", "crossing"), CASES.values(), ids=CASES)
def test_prediction_and_replay_count_each_crossing_transaction_once(traffic, places, crossing):
    recorded = join_blocks({shard: [(traffic.block(shard), LIMITS.rules)] for shard in range(2)}, 2)
    for placement, expected in (({}, traffic.block(0).crossing), (places, crossing)):
        assert predict_crossing(traffic.loads(), placement, EVERYWHERE) == pytest.approx(expected)
        assert replay(recorded, placement, LIMITS, EVERYWHERE).crossing == expected


def test_advice_counts_transactions_and_not_messages():
    loads = FAN_OUT.loads()
    assert [(move.before.crossing, move.after.crossing) for move in advise(graph_of(loads, 2, LIMITS))] == [(24, 18), (18, 0)]


@pytest.mark.parametrize(("onward", "crossing"), [((2, GAME), 1), ((0, ROUTER), 0)], ids=["third shard", "cycle"])
def test_prediction_follows_the_messages_of_deliveries(onward, crossing):
    traffic = Traffic().add(1, ROUTER, messages=[POOL])
    traffic.runs[1][0] = Run(USER, POOL, 0, (), ((onward[0], 0, ReceiptKind.CALL, POOL, onward[1], 0),), (0, 0))
    traffic.runs[0].append(msgspec.structs.replace(traffic.runs[0][0], came=(1, 0)))
    assert predict_crossing(traffic.loads(), moved(1, POOL)) == crossing


def test_sample_of_many_rare_routes_predicts_within_five_points():
    lot = Random(1)
    blocks = []
    for _ in range(20):
        traffic = Traffic()
        for number in range(500):
            traffic.add(1, ROUTER, calls=lot.sample(range(10, 400), 2), messages=[POOL if number % 4 else GAME])
        blocks.append(traffic.block(0))
    assert predict_crossing({0: measured(0, blocks)}, moved(1, POOL)) == pytest.approx(2_500, abs=500)


def test_routes_decay_and_stand_for_the_transactions_that_a_record_leaves_out():
    full = msgspec.structs.replace(Traffic().add(10, ROUTER, calls=[POOL]).block(0), transactions=30, left_out=20)
    later = msgspec.structs.replace(Traffic().add(50, SHOP).block(0), beacon_height=2 * EPOCH - 1)
    assert predict_crossing({0: measured(0, [full, later])}, moved(0, POOL)) == pytest.approx(30 * 0.7 / 1.7)


def test_record_lists_its_deployments_and_a_stored_one_may_lack_them():
    def outcome(to, created, calls):
        return TransactionOutcome(b"", b"", 2, ADDRESSES[USER], to, 1, 0, 0, 0, (), b"", created, b"", calls)

    payment = outcome(ADDRESSES[USER], None, None)
    block = load_of(0, 0, [payment, outcome(ADDRESSES[SHOP], None, ()), outcome(None, ADDRESSES[GAME], ())], (), (), 0)
    assert block.deployments == (1,)
    older = msgspec.defstruct("Older", [(each.name, each.type) for each in msgspec.structs.fields(BlockLoad)[:10]], array_like=True)
    written = msgspec.msgpack.encode(msgspec.msgpack.decode(msgspec.msgpack.encode(block), type=older))
    assert msgspec.msgpack.decode(written, type=BlockLoad) == msgspec.structs.replace(block, deployments=())


@pytest.mark.parametrize("field", ["contracts", "edges", "routes", "sent", "came"])
def test_oversized_report_is_rejected_before_its_entries_are_read(field):
    unreadable = (None,) * (ROUTES_MAX + 1)
    assert not is_well_formed(msgspec.structs.replace(FAN_OUT.loads()[0], **{field: unreadable}), 0, 2)


@pytest.mark.parametrize(
    "routes",
    [
        [Route(b"", b"", True, math.nan)],
        [Route(b"\0", b"", True, 1)],
        [Route(b"", bytes(20), False, 1)],
        [Route(b"", bytes(21) * (ROUTE_NAMES_MAX + 1), False, 1)],
        [Route(b"", b"", True, 1)] * (ROUTES_MAX + 1),
    ],
)
def test_malformed_routes_of_a_peer_are_rejected(routes):
    assert not is_well_formed(msgspec.structs.replace(FAN_OUT.loads()[0], routes=routes), 0, 2)
