"""The challenge of a starting node, between real networks on loopback."""

from contextlib import asynccontextmanager
from dataclasses import replace
from types import SimpleNamespace

import pytest
import trio

from consensus.signatures import BlsScheme
from node.peers import key_check
from node.peers.key_check import KeyCheck
from p2p.adapter.host import Network
from p2p.adapter.session import Handlers
from p2p.greetings import Challenge, Proofs, decode_greeting
from p2p.network import PeerAddress, PeerConnected
from primitives import bls
from tests.p2p.adapter.harness import FAST, echo
from tests.waiting import HANG_TIMEOUT_SECONDS

KEY = bls.SecretKey((7).to_bytes(32, "big"))


@pytest.fixture(autouse=True)
def patient(monkeypatch):
    monkeypatch.setattr(key_check, "WAIT_SECONDS_MAX", HANG_TIMEOUT_SECONDS)
    monkeypatch.setattr(key_check, "RELAY_TIMEOUT_SECONDS", HANG_TIMEOUT_SECONDS)


class Node:
    """A network with a key check. It relays challenges to all its peers."""

    def __init__(self, identity, *, has_key=True, greets=True):
        self.handlers = Handlers(echo, greeting=self._answer if greets else None)
        self.network = Network(identity, "127.0.0.1", 0, lambda *arguments: None, FAST)
        context = SimpleNamespace(local=(3,) * has_key, expected_peers=None, scheme=BlsScheme({3: KEY}))
        context.genesis = SimpleNamespace(root=bytes(32))
        core = SimpleNamespace(
            context=context, production=SimpleNamespace(is_sole_producer=False), has_local_quorum=False, withhold_votes=lambda: None
        )
        self._told, self.results = trio.open_memory_channel(4)
        self.has_left = False
        self.keys = KeyCheck(core, self.network, self._told.send, lambda: setattr(self, "has_left", True))
        self.alter = lambda proofs: proofs

    async def _answer(self, peer, payload):
        return self.alter(await self.keys.answer(peer, decode_greeting(payload), self.network.peers())).encode()

    async def start(self, nursery, *peers):
        await nursery.start(self.network.run, self.handlers)
        self.network.keep(PeerAddress("127.0.0.1", peer.network.port, peer.network.peer_id) for peer in peers)
        nursery.start_soon(self.keys.run)
        nursery.start_soon(self._ask_peers, nursery)
        return self

    async def _ask_peers(self, nursery):
        async for event in self.network.events:
            if isinstance(event, PeerConnected):
                nursery.start_soon(self._ask, event.peer)

    async def _ask(self, peer):
        while not await self.keys.ask(peer):
            pass

    async def finds_key_in_use(self):
        return (await self.results.receive()).are_in_use


@asynccontextmanager
async def networks():
    with trio.fail_after(HANG_TIMEOUT_SECONDS):
        async with trio.open_nursery() as nursery:
            yield nursery
            nursery.cancel_scope.cancel()


@pytest.mark.parametrize("identity", ["other", "original"])
async def test_copy_finds_the_original_through_a_peer(tmp_path, identity):
    async with networks() as nursery:
        peer = await Node(tmp_path / "peer", has_key=False).start(nursery)
        original = await Node(tmp_path / "original").start(nursery, peer)
        assert not await original.finds_key_in_use()
        copy = await Node(tmp_path / identity).start(nursery, peer)
        assert await copy.finds_key_in_use()
        assert copy.has_left == (identity == "original")
        assert original.keys.found is None
        assert await copy.keys.answer("peer", Challenge(bytes(32), 1, (3,)), []) == Proofs((), 1)


async def test_failed_relay_does_not_count_as_a_free_key(tmp_path):
    async with networks() as nursery:
        peer = await Node(tmp_path / "peer", has_key=False).start(nursery)
        original = await Node(tmp_path / "original").start(nursery, peer)
        assert not await original.finds_key_in_use()
        failures = [RuntimeError("busy")] * 2

        def fail_twice(proofs):
            if failures:
                raise failures.pop()
            return proofs

        original.alter = fail_twice
        copy = await Node(tmp_path / "copy").start(nursery, peer)
        assert await copy.finds_key_in_use()
        assert not failures


@pytest.mark.parametrize("trick", ["replays", "renames"])
async def test_proof_of_an_earlier_challenge_silences_nobody(tmp_path, trick):
    async with networks() as nursery:
        peer = await Node(tmp_path / "peer", has_key=False).start(nursery)
        earlier = Node(tmp_path / "earlier")
        proof = earlier.keys._sign(3, earlier.keys._challenge.nonce, b"someone")
        peer.alter = lambda proofs: Proofs((proof if trick == "replays" else replace(proof, validator=4),), 1)
        node = await Node(tmp_path / "node").start(nursery, peer)
        assert not await node.finds_key_in_use()
        # Nor can the peer have the voting node sign its own challenge.
        assert await node.keys.answer("peer", node.keys._challenge, []) == Proofs((), 1)


async def test_peer_without_greetings_causes_no_wait(tmp_path):
    async with networks() as nursery:
        peer = await Node(tmp_path / "peer", has_key=False, greets=False).start(nursery)
        node = await Node(tmp_path / "node").start(nursery, peer)
        assert not await node.finds_key_in_use()
        assert node.keys._has_witness
