"""Placement advice for synthetic loads."""

import pytest

from primitives.forks import GENESIS_VERSION
from primitives.parameters import Parameters
from shard.placement.advice import SLOT_GAS, advise, graph_of
from shard.placement.choice import Dependency, choose
from shard.placement.measure import ContractLoad, Edge, ShardLoad, Totals
from shard.placement.names import name_of, users_of
from shard.placement.prices import Limits
from shard.placement.routes import Route
from shard.placement.warnings import warnings_of

LIMITS = Limits.of(Parameters(), GENESIS_VERSION)
ROUTER, POOL, TOKEN = b"\x71" * 20, b"\x72" * 20, b"\x73" * 20


def load(shard, gas, contracts=(), edges=(), transactions=1_000, crossing=0):
    """Return a report in which each call of an edge is a transaction of its own."""
    totals = Totals(blocks=60, users_gas=gas, transactions=transactions, crossing=crossing)
    routes = tuple(Route(b"", edge.a + edge.b, False, edge.calls) for edge in edges)
    return ShardLoad(shard, 60, 1.0, totals, tuple(contracts), tuple(edges), (), (), routes=routes)


def torn_apart():
    """Return the load of a router on shard 1 that calls its pool on shard 0, where the pool has no other users."""
    edge = Edge(name_of(0, POOL), name_of(1, ROUTER), 312, 30_000_000, 0)
    busy = [ContractLoad(ROUTER, 20_000_000, 300, 300)]
    return {0: load(0, 60_000_000, [ContractLoad(POOL, 18_000_000, 312, 0)]), 1: load(1, 50_000_000, busy, [edge], crossing=312)}


def test_advisor_suggests_moving_a_pool_to_the_shard_of_the_router_that_calls_it():
    (move, *_) = advise(graph_of(torn_apart(), 2, LIMITS))
    assert (move.contracts, move.target) == ((name_of(0, POOL),), 1)
    assert move.cost == (40 + 312 // 3) * SLOT_GAS
    assert (move.before.crossing, move.after.crossing, move.before.transactions) == (312, 0, 2_000)
    assert (move.before.gas, move.after.gas) == ((60_000_000, 50_000_000), (42_000_000, 68_000_000))
    assert move.epochs == 1


def test_advisor_suggests_moving_a_pool_together_with_its_token():
    """The pool and its token call each other more than their users call them."""
    calls = Edge(users_of(0), name_of(1, POOL), 72, 8_640_000, 0)
    pair = Edge(name_of(1, POOL), name_of(1, TOKEN), 145, 1_350_000, 0)
    contracts = [ContractLoad(POOL, 2_300_000, 74, 0), ContractLoad(TOKEN, 1_700_000, 147, 0)]
    loads = {0: load(0, 9 * 10**6, [], [calls], crossing=72), 1: load(1, 4 * 10**6, contracts, [pair])}
    (move,) = advise(graph_of(loads, 2, LIMITS))
    assert (move.contracts, move.target, move.after.crossing) == ((name_of(1, POOL), name_of(1, TOKEN)), 0, 0)


def test_advisor_includes_each_contract_in_at_most_one_suggested_move():
    found = advise(graph_of(torn_apart(), 2, LIMITS))
    assert len({name for move in found for name in move.contracts}) == sum(len(move.contracts) for move in found) == 1


def test_advisor_suggests_no_move_for_rare_cross_shard_calls():
    for calls, moves in ((4, 0), (5, 1)):
        edge = Edge(name_of(0, POOL), name_of(1, ROUTER), calls, 100, 0)
        loads = {0: load(0, 10**7, [ContractLoad(POOL, 10**5, calls, 0)]), 1: load(1, 10**7, [], [edge])}
        assert len(advise(graph_of(loads, 2, LIMITS))) == moves


def test_advisor_never_suggests_moving_a_contract_that_is_deployed_on_all_shards():
    assert advise(graph_of(torn_apart(), 2, LIMITS, {POOL})) == []


def test_advisor_does_not_suggest_moving_a_contract_with_many_local_users():
    calls = Edge(users_of(0), name_of(1, POOL), 20, 200_000, 0)
    loads = {0: load(0, 5 * 10**7, [], [calls]), 1: load(1, 5 * 10**7, [ContractLoad(POOL, 10**7, 1_020, 1_000)])}
    assert advise(graph_of(loads, 2, LIMITS)) == []
    loads[1] = load(1, 5 * 10**7, [ContractLoad(POOL, 10**6, 20, 0)])
    assert [(move.contracts, move.target) for move in advise(graph_of(loads, 2, LIMITS))] == [((name_of(1, POOL),), 0)]


def test_advisor_suggests_no_move_on_a_single_shard_network():
    assert advise(graph_of({0: load(0, 10**9)}, 1, LIMITS)) == []


@pytest.mark.parametrize(
    ("code", "sends", "warned"),
    [
        ("4300", False, ["block.number"]),
        ("604300", False, []),
        ("4600", False, ["chain id"]),
        ("620b39d400", False, ["chain id"]),
        ("6323b872dd604052", False, ["approved"]),
        ("6323b872dd14", False, []),
        ("6323b872dd8118", False, []),
        ("00", True, ["alias"]),
        ("00", False, []),
    ],
)
def test_advisor_warns_about_code_that_would_break_after_a_move(code, sends, warned):
    found = warnings_of(bytes.fromhex(code), 735_700, sends)
    assert len(found) == len(warned)
    assert all(word in text for word, text in zip(warned, found, strict=True))


def test_new_contract_is_placed_on_the_shard_of_its_dependencies():
    loads = torn_apart()
    assert choose({}, [Dependency(ROUTER, (1,)), Dependency(TOKEN, (0, 1), True)], loads, 2, LIMITS) == (
        1,
        (f"0x{ROUTER.hex()} is on this shard.", f"0x{TOKEN.hex()} is on every shard."),
    )
    assert choose({}, [], loads, 2, LIMITS) == (1, ("This shard has the least load.",))
    assert choose({0: 3}, [], loads, 2, LIMITS) == (0, ("The deployer's other contracts are here.",))
