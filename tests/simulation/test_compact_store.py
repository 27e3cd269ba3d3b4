"""Drawn networks run alike with both formats of the node's store, and end with the same records."""

import random

import pytest

from node.core.records import GENESIS_KEY, compact_beacon, marked_version
from shardnet.simulator import drawn
from shardnet.simulator.rules import NO_CHOICE, RulesChoice
from shardnet.simulator.runs import play

NODES = 4
VIEWS = 30


def run(seed, monkeypatch, compact_from_ms):
    """Return the report and the nodes' stores. Each node turns the format on at the time that `compact_from_ms()` returns."""
    worlds = []

    def turn_on(node):
        node.settings.is_compact = True
        node.store.records.is_requested = True

    def play_with_switches(world, *arguments):
        worlds.append(world)
        for node in world.nodes:
            world.at(compact_from_ms(), lambda node=node: turn_on(node))
        return play(world, *arguments)

    monkeypatch.setattr(drawn, "COMPACT_SHARE", 0)
    monkeypatch.setattr(drawn, "play", play_with_switches)
    rules = NO_CHOICE if seed % 2 else RulesChoice(rules_version=4)
    return drawn.run_drawn(seed, NODES, views=VIEWS, rules=rules), [node.store for node in worlds[0].nodes]


@pytest.mark.parametrize(
    "seed", [pytest.param(seed, marks=pytest.mark.long if seed == 7 else pytest.mark.release) for seed in range(1, 26)]
)
def test_both_formats_give_the_same_run_and_the_same_records(seed, monkeypatch):
    rng = random.Random(seed)
    expected, full = run(seed, monkeypatch, lambda: 10**12)
    report, compact = run(seed, monkeypatch, lambda: rng.choice((0, rng.randrange(20_000))))
    assert (report, report.violations) == (expected, [])
    assert any(compact_beacon(store.read(GENESIS_KEY) or b"") for store in compact)
    for plain, store in zip(full, compact, strict=True):
        wanted = plain.database.copy()
        found = dict(store.records.iterate(b"\0", b"\xff"))
        assert len(store.database.copy()) == len(found), "no record outlives its deletion"
        assert marked_version(found.pop(GENESIS_KEY, b"")) == marked_version(wanted.pop(GENESIS_KEY, b""))
        assert found == wanted
        assert {key: store.read(key) for key in wanted} == wanted
