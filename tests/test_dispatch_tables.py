"""Each table that dispatches on a union covers all its members. mypy checks that only for `match`."""

from typing import get_args, get_origin, get_type_hints

import pytest

from node.core.context import ConsensusMessage
from p2p import greetings, limits, messages
from p2p.topics import TopicKind, topics_of
from primitives import operations
from primitives.rules import NEWEST

REQUESTS = set(get_args(messages.Request))
BATCHED = [get_args(hint)[0] for hint in get_type_hints(messages.ConsensusBatch).values() if get_origin(hint) is tuple]

TABLES = {
    "type bytes of requests": (messages.REQUEST_TYPES, REQUESTS),
    "limits of requests": (limits.REQUEST_LIMITS, REQUESTS),
    "requests with a response": (messages._RESPONSES, REQUESTS - {messages.Finality}),
    "responses": (messages._RESPONSES.values(), get_args(messages.Response)),
    "topics with a payload": (messages._GOSSIP, TopicKind),
    "gossip payloads": (messages._GOSSIP.values(), get_args(messages.GossipPayload)),
    "limits of topics": (limits.GOSSIP_LIMITS, TopicKind),
    "topics of a network": ([topic.kind for topic in topics_of(1, NEWEST)], TopicKind),
    "fields of a consensus batch": (BATCHED, get_args(ConsensusMessage)),
    "type bytes of greetings": (greetings._REQUEST_TYPES, get_args(greetings.Greeting)),
    "type bytes of operations": (operations._KINDS.values(), get_args(operations.Operation)),
}


@pytest.mark.parametrize("name", TABLES)
def test_table_covers_its_union(name):
    table, members = TABLES[name]
    assert set(table) == set(members)
