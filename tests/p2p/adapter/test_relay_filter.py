"""Relay suppression: an author delivers its messages directly, and relays forward them only if it fails to."""

from contextlib import asynccontextmanager

import pytest
from libp2p.peer.id import ID

from p2p.adapter.identity import identity_of
from p2p.adapter.relay_filter import AUTHORS_MAX, QUEUED_IDS_MAX, RELAY_FALLBACK_SECONDS, RelayFilter, is_peer_id
from tests.p2p.adapter.harness import TOPIC, keep_each_other, nodes_in, running, subscribe

RELAY, OTHER = ID(b"relay"), ID(b"other")


@asynccontextmanager
async def _meshed(folder):
    """Run an author, a relay and a reader, each connected to the others."""
    author, relay, reader = nodes = nodes_in(folder, 3)
    subscribe(*nodes)
    async with running(*nodes):
        keep_each_other(*nodes)
        await author.until_meshed(relay, reader)
        await relay.until_meshed(author, reader)
        yield nodes


async def _until_spared(author, relay, reader, *, is_suppressed=True):
    """Publish until the relay starts, or stops, suppressing the author's messages to the reader."""
    left_out = relay.network._session.gossip.router._relay_filter._suppressed
    for number in range(1000):
        author.network.publish(TOPIC, f"{number} {relay.peer_id}".encode())
        await relay.until_received(f"{number} {relay.peer_id}".encode())
        if (identity_of(author.peer_id).to_bytes() in left_out.get(identity_of(reader.peer_id), ())) == is_suppressed:
            return
    raise AssertionError("nothing changed")


@pytest.mark.network
async def test_duplicate_deliveries_stop_once_peers_are_directly_connected(tmp_path):
    async with _meshed(tmp_path) as (author, relay, reader):
        await _until_spared(author, relay, reader)
        await _until_spared(author, reader, relay)
        repeated = [await _repeated(author, relay, reader, number) for number in range(10)]
        assert min(repeated) <= 2, "of 50; a busy machine may rescue some messages that were only slow"


async def _repeated(author, relay, reader, number):
    """Return how many of 50 messages reach the reader twice."""
    before = reader.count("p2p_messages", topic=TOPIC, result="duplicate")
    for one in range(50):
        author.network.publish(TOPIC, b"%d once %d" % (number, one))
    await reader.until_received(b"%d once 49" % number)
    await relay.until_received(b"%d once 49" % number)
    # Any earlier message from the relay arrives before this one.
    relay.network.publish(TOPIC, b"last %d" % number)
    await reader.until_received(b"last %d" % number)
    return reader.count("p2p_messages", topic=TOPIC, result="duplicate") - before


@pytest.mark.network
async def test_relays_resume_forwarding_when_author_stops_sending_to_a_peer(tmp_path):
    async with _meshed(tmp_path) as (author, relay, reader):
        await _until_spared(author, relay, reader)
        # The author stays connected, and sends nothing to the reader any more.
        author.network._session.gossip.peer_queues[identity_of(reader.peer_id)].push = lambda *args, **kwargs: True
        author.network.publish(TOPIC, b"announced")
        await reader.until_received(b"announced")
        await _until_spared(author, relay, reader, is_suppressed=False)
        author.network.publish(TOPIC, b"passed on")
        await reader.until_received(b"passed on")


@pytest.mark.network
async def test_relays_resume_forwarding_when_author_disconnects(tmp_path):
    async with _meshed(tmp_path) as (author, relay, reader):
        await _until_spared(author, relay, reader)
        reader.network._session.guard.admits = lambda peer, address: peer != identity_of(author.peer_id)
        reader.network.disconnect(author.peer_id)
        await _until_spared(author, relay, reader, is_suppressed=False)


def test_relay_suppression_is_paused_when_a_relayed_copy_arrives_before_the_direct_one():
    spared = RelayFilter()
    spared.on_repeated(RELAY, b"author")
    assert list(spared.new_suppressions(0.0)) == [(RELAY, [b"author"])]
    assert not spared.on_relayed_first(RELAY, b"author", 0.0), "this copy was sent before the request arrived"
    assert not list(spared.new_suppressions(0.0))
    assert not spared.on_relayed_first(OTHER, b"author", 0.0)
    assert spared.on_relayed_first(RELAY, b"author", 0.0)
    assert spared.resume_author(b"author") == [RELAY]
    spared.on_repeated(RELAY, b"author")
    assert not list(spared.new_suppressions(RELAY_FALLBACK_SECONDS - 1))
    assert not list(spared.new_suppressions(RELAY_FALLBACK_SECONDS))
    spared.on_repeated(RELAY, b"author")
    assert list(spared.new_suppressions(RELAY_FALLBACK_SECONDS)) == [(RELAY, [b"author"])]


def test_id_of_a_suppressed_message_is_announced_once_after_one_heartbeat():
    spared = RelayFilter()
    spared.suppress(RELAY, b"author")
    assert spared.is_suppressed(RELAY, b"author", TOPIC, b"id")
    assert not spared.is_suppressed(RELAY, b"somebody", TOPIC, b"id 2")
    assert not spared.is_suppressed(OTHER, b"author", TOPIC, b"id")
    assert not list(spared.announcements())
    assert list(spared.announcements()) == [(RELAY, TOPIC, [b"id"])]
    assert not list(spared.announcements())


def test_relay_filter_state_is_bounded_per_peer():
    spared = RelayFilter()
    for number in range(AUTHORS_MAX + 5):
        spared.suppress(RELAY, b"%d" % number)
        spared.on_repeated(OTHER, b"%d" % number)
    assert len(spared._suppressed[RELAY]) == AUTHORS_MAX
    [(_, authors)] = spared.new_suppressions(0.0)
    assert len(authors) == AUTHORS_MAX
    for number in range(QUEUED_IDS_MAX + 5):
        assert spared.is_suppressed(RELAY, b"1", TOPIC, b"%d" % number)
    assert len(spared._owed[RELAY][TOPIC]) == QUEUED_IDS_MAX
    spared.forget(RELAY)
    spared.forget(OTHER)
    assert not any([spared._suppressed, spared._requested, spared._to_request, spared._owed, spared._due])


def test_peer_id_is_distinguished_from_message_id_by_length():
    name = bytes(39)
    assert is_peer_id(name)
    assert not is_peer_id(name + bytes(8))
