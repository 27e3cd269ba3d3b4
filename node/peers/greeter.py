"""Greets each new peer, and tells the core only of those that share its history (`node.peers.restores`)."""

from __future__ import annotations

import logging
from collections import OrderedDict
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
from node.peers.restores import Restores, Standing
from p2p.adapter.host import Network
from p2p.greetings import Challenge, Hello, decode_greeting, decode_hello, encode_greeting
from p2p.messages import Finality, Status, request_type
from p2p.network import GossipReceived, Observe, PeerId, RequestFailed, RequestFailure
from primitives.errors import InvalidEncoding
from primitives.support.log_events import LogEvent

GREETING_TIMEOUT_SECONDS = 6.0
REVIEW_SECONDS = 0.5
"""Interval at which the standing of all peers is reviewed, and a failed greeting is repeated."""
REFUSAL_SECONDS = 10.0
"""Time for which a stale peer is banned. It is short, because the peer may return with an empty folder."""
NOTICE_SECONDS = 60.0
"""Time for which a node believes a peer that has named a later restore. It is also the interval between log lines on one peer."""
LOGGED_PEERS_MAX = 256
_LOG = logging.getLogger("shardnet.node")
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
        self._logged: OrderedDict[str, float] = OrderedDict()
        self._later_restore = ""
        self._later_until = 0.0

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
                return self._restores.hello().encode()
            case Challenge() as challenge:
                return (await self._keys.answer(challenge, self._restores.runners_of(set(challenge.validators)))).encode()
            case None:
                return b""

    def problems(self) -> list[str]:
        """Return the reasons why this node takes no part, for `/health`. A peer's word alone does not count while blocks arrive."""
        is_stale = trio.current_time() < self._later_until and not self._core.context.is_recent(self._core.beacon.final_state.timestamp)
        return self._keys.problems() + ([self._stale_problem()] if is_stale else [])

    def _stale_problem(self) -> str:
        return (
            f"this node's data is from before restore {self._later_restore} of the network, so its peers refuse it; stop it, move "
            f"its {STORE}, {STORE_RECORD} and shard-* aside, and start it with a restored node as its peer"
        )

    def _start_greeting(self, peer: PeerId) -> None:
        assert self._nursery is not None, "peers connect after `run` has started"
        if (earlier := self._greeting.get(peer)) is not None:
            earlier.scope.cancel()
        self._greeting[peer] = _Greeting()
        self._nursery.start_soon(self._greet, peer, self._greeting[peer])

    async def _greet(self, peer: PeerId, greeting: _Greeting) -> None:
        with greeting.scope:
            # The challenge comes first. Peers would take the greeting of a copied folder for that of the original.
            await self._keys.ask(peer)
            greeting.is_challenged = True
            self._changed.set()
            while not await self._exchange(peer):  # noqa: ASYNC110 - a retry, for which there is no event
                await trio.sleep(REVIEW_SECONDS)
            greeting.is_done = True

    async def _exchange(self, peer: PeerId) -> bool:
        """Exchange greetings with a peer. Return False if that must be repeated."""
        try:
            responses = await self._network.greet(peer, encode_greeting(self._restores.hello()), GREETING_TIMEOUT_SECONDS)
        except RequestFailed as error:
            if error.reason is RequestFailure.UNSUPPORTED:
                self._on_hello(peer, None)
            return error.reason in (RequestFailure.UNSUPPORTED, RequestFailure.NOT_CONNECTED)
        with suppress(InvalidEncoding):  # The peer stays unknown, which never gains it anything.
            self._on_hello(peer, max(map(decode_hello, responses), key=lambda hello: hello.restore_id))
        return True

    def _on_hello(self, peer: PeerId, hello: Hello | None) -> None:
        self._restores.on_hello(peer, hello)
        self._changed.set()
        own = self._restores.hello()
        if hello is None or hello.genesis_root != own.genesis_root or hello.restore_id <= own.restore_id:
            return
        if own.restore_id or not own.is_empty:
            self._later_restore = hello.restore_id.decode()
            self._later_until = trio.current_time() + NOTICE_SECONDS
            if self._may_log(""):
                _LOG.warning(LogEvent("restore_missed", "peer {peer} says: {problem}", peer=peer, problem=self._stale_problem()))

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
        self._network.ban(peer, REFUSAL_SECONDS)
        self._observe("stale_peers_refused", {}, 1)
        if self._may_log(peer):
            _LOG.warning(LogEvent("stale_peer_refused", _REFUSED, peer=peer, restore_id=self._restores.own.decode()))

    def _may_log(self, subject: str) -> bool:
        now = trio.current_time()
        if now < self._logged.get(subject, float("-inf")) + NOTICE_SECONDS:
            return False
        self._logged[subject] = now
        self._logged.move_to_end(subject)
        if len(self._logged) > LOGGED_PEERS_MAX:
            self._logged.popitem(last=False)
        return True


def _now_ms() -> int:
    return int(1000 * trio.current_time())
