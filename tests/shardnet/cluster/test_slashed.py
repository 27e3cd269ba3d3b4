"""A network with a slashed validator tolerates fewer personas."""

import json
from dataclasses import replace

import pytest

from node.core.records import beacon_state_key
from node.faults.personas.names import check_personas
from primitives.errors import InvalidConfig
from shard.database import LevelDatabase
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.slashed import slashed_nodes
from tests.node.support import make_core
from tests.released import genesis


def test_slashed_nodes_are_read_from_the_stored_beacon_state(tmp_path):
    state = make_core().beacon.final_state
    (validator,) = state.validators
    state = replace(state, validators=(validator, validator, replace(validator, slashed_at=9), validator))
    options, layout = Options(nodes=4, shards=2), Layout(tmp_path)
    layout.genesis.write_text(json.dumps(genesis.sample()))
    assert slashed_nodes(layout, options) == frozenset()
    database = LevelDatabase(layout.node(1) / "node")
    database.write_batch([(beacon_state_key(2), state.encode())], sync=True)
    database.close()
    assert slashed_nodes(layout, options) == {2}


def test_fewer_faulty_nodes_are_allowed_after_a_node_is_slashed():
    check_personas({1: "lagger"}, 4)
    check_personas({2: "lagger"}, 4, {2})
    check_personas({1: "lagger"}, 5, {2})
    with pytest.raises(
        InvalidConfig, match=r"1 of 3 unslashed nodes .*node 2 was slashed.* at most 0 of them, or delete the chains with --fresh"
    ):
        check_personas({1: "lagger"}, 4, {2})
