"""Simulated links carry no more than their bandwidth, and order messages as the daemon does."""

import heapq
import itertools

import pytest

from shardnet.simulator.links.connection import Kind
from shardnet.simulator.links.wires import ENVELOPE_BYTES, MBIT, Bandwidth, Wires

FAST = 100 * MBIT


class Network:
    def __init__(self, *links):
        self.now_ms = 0
        self.wires = Wires(self, lambda node: Bandwidth(*links[node]), lambda *_: None)
        self._events = []
        self._numbers = itertools.count()
        self._arrivals = {}

    def at(self, time_ms, action):
        heapq.heappush(self._events, (time_ms, next(self._numbers), action))

    def send(self, name, source, target, kind=Kind.EXCHANGE, size_bytes=MBIT):
        return self.wires.send(source, target, kind, size_bytes - ENVELOPE_BYTES, lambda: self._arrivals.update({name: self.now_ms}))

    def expect(self, **arrivals_ms):
        while self._events:
            self.now_ms, _, action = heapq.heappop(self._events)
            action()
        assert self._arrivals == pytest.approx(arrivals_ms, abs=60)


def test_gossip_and_responses_share_an_uplink_but_not_its_other_direction():
    network = Network((MBIT, MBIT), (FAST, FAST), (FAST, FAST))
    network.send("gossip", 0, 1, Kind.GOSSIP)
    network.send("response", 0, 2)
    network.send("back", 1, 0)
    network.expect(gossip=2000, response=2000, back=1000)


def test_senders_share_a_downlink_and_keep_their_speed_to_others():
    network = Network((FAST, MBIT), (FAST, FAST), (FAST, FAST))
    network.send("one", 1, 0)
    network.send("other", 2, 0)
    network.send("past", 1, 2)
    network.expect(one=2000, other=2000, past=20)


def test_vote_overtakes_bulk_and_proposal_overtakes_waiting_transactions():
    network = Network((MBIT, MBIT), (MBIT, MBIT))
    network.send("started", 0, 1, Kind.GOSSIP)
    network.send("waiting", 0, 1, Kind.GOSSIP)
    network.send("proposal", 0, 1, Kind.CONSENSUS)
    network.at(500, lambda: network.send("vote", 0, 1, Kind.CONSENSUS, 500))
    network.expect(vote=500, started=1000, proposal=2000, waiting=3000)


def test_cancelled_response_frees_the_link():
    network = Network((MBIT, MBIT), (MBIT, MBIT))
    network.at(1000, network.send("cancelled", 0, 1))
    network.send("kept", 0, 1)
    network.expect(kept=1500)
