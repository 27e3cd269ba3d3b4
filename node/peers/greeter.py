"""Greets each new peer, and tells the core only of those that share its history (`node.peers.restores`)."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import trio

from node.core.core import Core
from node.core.effects import Event, PeerConnected, PeerDisconnected, Persist
from node.core.records import RESTORE_KEY
from node.driver.store import NodeStore
from node.hosting.names import STORE, STORE_RECORD
from node.peers.key_check import KeyCheck
from node.peers.restores import CONFIGURED_WAIT_MS, Restores, Standing
from p2p.adapter.host import Network
from p2p.greetings import Challenge, Hello, decode_greeting, decode_hello, encode_greeting
from p2p.messages import Finality, Status, request_type
from p2p.network import GossipReceived, Observe, PeerId, RequestFailure
from primitives.errors import InvalidEncoding
from primitives.support.log_events import LogEvent

GREETING_TIMEOUT_SECONDS = 6.0
REVIEW_SECONDS = 0.5
"""Interval at which the standing of all peers is reviewed, and a failed greeting is repeated."""
REFUSAL_SECONDS = 10.0
"""Time for which a stale peer is banned. It is short, because the peer may return with an empty folder."""
NOTICE_SECONDS = 60.0
"""Time for which a node believes a peer that has named a later restore. It is also the interval between log lines on one peer."""
LOGGED_PEERS_MAX = 16
"""Maximum number of refused peers that are logged within `NOTICE_SECONDS`. The metric counts all."""
_LOG = logging.getLogger("shardnet.node")
_WAITING = "this empty node takes the history of a restored network only from a configured peer: start one, or add a restored node to peers"
_REFUSED = "refused peer {peer}: its data is from before restore {restore_id}, so its operator must start it with an empty folder"


@dataclass(slots=True)
class _Greeting:
    """The progress of greeting one peer."""

    scope: trio.CancelScope = field(default_factory=trio.CancelScope)
    is_challenged: bool = False
    is_done: bool = False


class Greeter:
    """Runs the greeting protocol for one node."""

    def __init__(
        self, core: Core, network: Network, store: NodeStore, keys: KeyCheck, tell: Callable[[Event], Awaitable[None]], observe: Observe
    ) -> None:
        self._core = core
        self._network = network
        self._store = store
        self._keys = keys
        self._tell = tell
        self._observe = observe
        self._restores = Restores(core, _now_ms())
        self._greeting: dict[PeerId, _Greeting] = {}
        self.members: set[PeerId] = set()
        """The peers that the core knows of."""
        self._changed = trio.Event()
        self._nursery: trio.Nursery | None = None
        self._logged: dict[str, float] = {}
        self._started = trio.current_time()
        self._notice = ""
        self._notice_until = 0.0

    async def run(self, *, task_status: Any = trio.TASK_STATUS_IGNORED) -> None:
        """Act on the standing of the peers, until cancelled."""
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            nursery.start_soon(self._keys.run)
            task_status.started()
            while True:
                self._changed = trio.Event()
                await self._review()
                with trio.move_on_after(REVIEW_SECONDS if self._greeting else float("inf")):
                    await self._changed.wait()

    def on_connected(self, peer: PeerId) -> None:
        self._restores.on_connected(peer)
        self._start_greeting(peer)
        self._changed.set()

    def on_disconnected(self, peer: PeerId) -> None:
        """Forget a peer. The caller tells the core."""
        if (greeting := self._greeting.pop(peer, None)) is not None:
            greeting.scope.cancel()
        self._restores.on_disconnected(peer)
        self._keys.forget(peer)
        self.members.discard(peer)
        self._changed.set()

    def screen(self, deliverer: PeerId, received: GossipReceived) -> bool:
        """Return whether gossip may reach the core."""
        return self._restores.accepts(deliverer, received.peer, received.message)

    def may_serve(self, peer: PeerId, payload: bytes) -> bool:
        """Return whether to serve an encoded request. `Finality` is the only one that passes data to the core."""
        kind = request_type(payload)
        if kind is Status and self._restores.own:
            self._restores.on_status(peer, Status.decode(payload[1:]))
        return kind is not Finality or self._restores.standing(peer) is Standing.MEMBER

    async def answer(self, peer: PeerId, payload: bytes) -> bytes:
        """Return the encoded response to a peer's greeting. Raise `InvalidEncoding` if it is malformed."""
        match decode_greeting(payload):
            case Hello() as hello:
                self._on_hello(peer, hello)
                return self._restores.hello(peer).encode()
            case Challenge() as challenge:
                return (await self._keys.answer(peer, challenge, self._restores.runners_of(set(challenge.validators)))).encode()
            case None:
                return b""

    def problems(self) -> list[str]:
        """Return the reasons why this node takes no part, for `/health`. A peer's word alone does not count while blocks arrive."""
        is_stale = trio.current_time() < self._notice_until and not self._core.context.is_recent(self._core.beacon.final_state.timestamp)
        is_waiting = self._restores.awaits_restored_peer and trio.current_time() > self._started + CONFIGURED_WAIT_MS / 1000
        return self._keys.problems() + [self._notice] * is_stale + [_WAITING] * is_waiting

    def _start_greeting(self, peer: PeerId) -> None:
        assert self._nursery is not None, "peers connect after `run` has started"
        if (earlier := self._greeting.get(peer)) is not None:
            earlier.scope.cancel()
        self._greeting[peer] = _Greeting()
        self._nursery.start_soon(self._greet, peer, self._greeting[peer])

    async def _greet(self, peer: PeerId, greeting: _Greeting) -> None:
        with greeting.scope:
            # The challenge comes first. Peers would take the greeting of a copied folder for that of the original.
            is_answered = await self._keys.ask(peer)
            greeting.is_challenged = True
            self._changed.set()
            while True:
                greeting.is_done = greeting.is_done or await self._exchange(peer)
                if greeting.is_done and is_answered:
                    return
                await trio.sleep(REVIEW_SECONDS)
                is_answered = is_answered or await self._keys.ask(peer)

    async def _exchange(self, peer: PeerId) -> bool:
        """Exchange greetings with a peer. Return False if that must be repeated."""
        results = await self._network.greet(peer, encode_greeting(self._restores.hello(peer)), GREETING_TIMEOUT_SECONDS)
        responses = [result for result in results if isinstance(result, bytes)]
        if responses:
            with suppress(InvalidEncoding):  # The peer stays unknown, which never gains it anything.
                self._on_hello(peer, max(map(decode_hello, responses), key=lambda hello: hello.restore_id))
        elif RequestFailure.UNSUPPORTED in results:
            self._on_hello(peer, None)
        return bool(responses) or RequestFailure.UNSUPPORTED in results

    def _on_hello(self, peer: PeerId, hello: Hello | None) -> None:
        self._restores.on_hello(peer, hello)
        self._note_missed_restore(peer)
        self._changed.set()

    def _note_missed_restore(self, peer: PeerId) -> None:
        """Tell the operator if a configured peer says that this node is stale. A stranger must not make anybody discard data."""
        configured = self._core.context.expected_peers
        restore_id = self._restores.has_missed(peer)
        if not restore_id or (configured and peer not in configured):
            return
        self._notice = _describe_missed(peer, restore_id.decode(), self._restores.own.decode())
        self._notice_until = trio.current_time() + NOTICE_SECONDS
        if self._may_log(""):
            _LOG.warning(LogEvent("restore_missed", "{problem}", problem=self._notice))

    async def _review(self) -> None:
        restores = self._restores
        if (chosen := restores.advance(_now_ms())) is not None:
            await self._store.write([Persist(RESTORE_KEY, chosen)])
            restores.join(chosen)
            _LOG.info(LogEvent("restore_joined", restore_id=chosen.decode()))
            for peer in list(self._greeting):
                self._start_greeting(peer)
        for peer, greeting in list(self._greeting.items()):
            if self._greeting.get(peer) is not greeting:
                continue  # It has disconnected during this review.
            self._note_missed_restore(peer)
            standing = restores.standing(peer)
            if standing is Standing.STALE and greeting.is_done:  # By then the peer knows why.
                self._refuse(peer)
            if standing is Standing.MEMBER and greeting.is_challenged and peer not in self.members:
                self.members.add(peer)
                await self._tell(PeerConnected(peer))
            elif standing is not Standing.MEMBER and peer in self.members:
                self.members.discard(peer)
                await self._tell(PeerDisconnected(peer))

    def _refuse(self, peer: PeerId) -> None:
        if self._network.is_banned(peer):
            return
        self._network.ban(peer, REFUSAL_SECONDS, "stale")
        self._observe("stale_peers_refused", {}, 1)
        if self._may_log(peer):
            _LOG.warning(LogEvent("stale_peer_refused", _REFUSED, peer=peer, restore_id=self._restores.own.decode()))

    def _may_log(self, subject: str) -> bool:
        now = trio.current_time()
        self._logged = {other: logged_at for other, logged_at in self._logged.items() if now < logged_at + NOTICE_SECONDS}
        if subject in self._logged or len(self._logged) >= LOGGED_PEERS_MAX:
            return False
        self._logged[subject] = now
        return True


def _describe_missed(peer: str, restore_id: str, own: str) -> str:
    emptying = f"move its {STORE}, {STORE_RECORD}, shard-* and *transactions* aside, and start it with a restored node as its peer"
    advice = f"if the network was restored, stop this node, {emptying}"
    if own and own != restore_id:
        advice = f"it has id {own}: if it was restored along with that peer, restore it again with the newest id; otherwise {emptying}"
    return f"peer {peer} refuses this node, because its data is from before restore {restore_id}; {advice}"


def _now_ms() -> int:
    return int(1000 * trio.current_time())
