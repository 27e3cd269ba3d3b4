"""Selecting a node's persona on the command line and in its configuration."""

from pathlib import Path

import pytest

from node.config import NodeConfig
from node.core.effects import Observe, Publish
from node.faults.personas.names import PERSONA_NAMES, parse_personas
from node.faults.personas.registry import PERSONAS
from node.wiring import Identity, persona_type
from p2p.messages import TransactionBatch
from p2p.topics import Topic, TopicKind
from primitives.errors import InvalidConfig
from tests.node.faults.personas.support import GENESIS, KEYS, OWN, persona


def test_every_persona_name_has_an_implementation():
    assert tuple(PERSONAS) == PERSONA_NAMES


def test_persona_option_maps_node_numbers_to_names():
    assert parse_personas(["double-voter@2", "vote-withholder@0"], 7) == {2: "double-voter", 0: "vote-withholder"}
    assert parse_personas([], 1) == {}


@pytest.mark.parametrize(
    ("texts", "nodes", "sentence"),
    [
        (["saint@1"], 4, "there is no persona 'saint': use one of equivocating-proposer, "),
        (["double-voter"], 4, "such as double-voter@2"),
        (["@2"], 4, "such as double-voter@2"),
        (["double-voter@x"], 4, "such as double-voter@2"),
        (["double-voter@4"], 4, "there is no node 4: use one of 0 to 3"),
        (["double-voter@1", "vote-withholder@1"], 7, "node 1 has two personas: give it one"),
        (["double-voter@1", "vote-withholder@2"], 4, "give personas to at most 1 of them, or start at least 7 nodes"),
    ],
)
def test_invalid_persona_option_error_shows_the_correct_form(texts, nodes, sentence):
    with pytest.raises(InvalidConfig, match=sentence):
        parse_personas(texts, nodes)


def config(name):
    return NodeConfig(genesis=Path("g"), data_dir=Path("d"), node_key=Path("k"), persona=name)


def test_personas_are_allowed_only_for_devnet_validators():
    identity = Identity(GENESIS, KEYS.scheme(OWN), (OWN,), (0,))
    assert persona_type(config(None), identity) is None
    assert persona_type(config("double-voter"), identity) is PERSONAS["double-voter"]
    with pytest.raises(InvalidConfig, match="there is no persona 'saint'"):
        persona_type(config("saint"), identity)
    with pytest.raises(InvalidConfig, match="a validator node of a development network"):
        persona_type(config("double-voter"), Identity(GENESIS, KEYS.scheme(None), (), (0,)))
    serious = GENESIS.model_copy(update={"parameters": GENESIS.parameters.model_copy(update={"devnet": False})})
    with pytest.raises(InvalidConfig, match="a validator node of a development network"):
        persona_type(config("double-voter"), Identity(serious, KEYS.scheme(OWN), (OWN,), (0,)))


@pytest.mark.parametrize("name", [name for name in PERSONAS if name != "lagger"])
def test_faulty_persona_leaves_unrelated_messages_and_metrics_unchanged(name):
    for effect in (Observe("anything"), Publish(Topic(TopicKind.TRANSACTIONS, 0), TransactionBatch((b"x",)))):
        assert list(persona(name).alter(effect)) == [effect]
