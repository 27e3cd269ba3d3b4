"""Any well-typed message from a stranger gets a response and changes no channel."""

import http.client
from contextlib import closing
from typing import get_args, get_origin, get_type_hints

import msgspec
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from shardnet.apps.payments.store import Claim
from shardnet.apps.payments.terms import LOCKS_MAX
from tests.shardnet.apps.payments.chain import COIN, playing
from tests.waiting import HANG_TIMEOUT_SECONDS

ALICE, BOB = 0, 2
INTEGERS = st.sampled_from([-1, 0, 1, 2, 9, 20, 600, 2**32, 2**64 - 1, 2**64, 2**256 - 1, 2**256, 10**4000])


def values(kind, known):
    """Return a strategy for values of a type, often drawn from an existing payment channel."""
    origin, inner = get_origin(kind), get_args(kind)
    if kind is int:
        return INTEGERS
    if kind is bytes:
        return st.sampled_from([*known, b"", b"x" * 20, b"x" * 32, b"x" * 33, b"x" * 65, b"x" * 64 + b"\0"])
    if kind is str:
        return st.text(max_size=5)
    if origin is list or (origin is tuple and inner[-1] is Ellipsis):
        return st.lists(values(inner[0], known), max_size=LOCKS_MAX + 1)
    if origin is tuple:
        return st.tuples(*(values(each, known) for each in inner))
    if inner:  # optional
        return st.one_of(st.none(), values(inner[0], known))
    return st.builds(kind, **{name: values(each, known) for name, each in get_type_hints(kind).items()})


@pytest.mark.parametrize("name", ["hello", "offer", "pay", "bill", "lock", "finish", "keep"])
def test_arbitrary_messages_get_a_response_and_leave_the_channel_unchanged(tmp_path, monkeypatch, name):
    with playing(tmp_path, monkeypatch, **{"2": {"forwards": True}}) as play:
        id = play.open(ALICE, BOB)
        list(play.alice.pay(id, COIN, 5))
        channel = play.bob.store.channel(id)
        known = [id, *channel.terms.parties, channel.terms.contract, channel.taken.signature]
        server = play.servers[BOB]
        monkeypatch.setitem(server.handlers, "keep", (Claim, play.tower.accept_claim))

        @settings(max_examples=20, deadline=None, suppress_health_check=list(HealthCheck))
        @given(values(server.handlers[name][0], known))
        def answers(message):
            with closing(http.client.HTTPConnection(*server.server_address, timeout=HANG_TIMEOUT_SECONDS)) as connection:
                connection.request("POST", f"/{name}", msgspec.json.encode(message))
                answer = connection.getresponse()
                said = answer.read().decode()
            assert answer.status in (200, 400, 409)
            assert said.strip()

        answers()
        assert play.bob.store.channel(id) == channel
