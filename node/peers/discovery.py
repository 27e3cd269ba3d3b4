"""Peer discovery: requests known addresses from connected peers, and announces this node's port to them."""

from __future__ import annotations

from collections.abc import Callable, Mapping

import trio

from node.core.effects import Persist
from node.core.records import LEARNED_PEERS_KEY
from node.driver.store import NodeStore
from node.peers.addresses import AddressBook, announced_port
from p2p.adapter.host import Network
from p2p.messages import KnownPeers, Peers, decode_response, encode_request
from p2p.network import PeerId, RequestFailed
from primitives.errors import InvalidEncoding, Reason

PEERS_SOUGHT = 8
"""Target number of connected peers. While the node has fewer, it keeps asking its peers for more addresses."""
ROUND_SECONDS = 1.0
"""Pause between two rounds of peer discovery. Each round asks a few connected peers for addresses."""
ASK_AGAIN_SECONDS = 10.0
"""Minimum time between two requests for addresses to the same peer. Peers are asked again only while the node has too few of them."""
ASKED_PER_ROUND_MAX = 4
REQUEST_TIMEOUT_SECONDS = 6.0


class Discovery:
    """Polls connected peers for addresses, dials new ones, and stores them for the next start."""

    def __init__(
        self,
        network: Network,
        book: AddressBook,
        store: NodeStore,
        observe: Callable[[str, Mapping[str, str], float], None],
        penalize: Callable[[str, Reason], None],
    ) -> None:
        self._network = network
        self._book = book
        self._store = store
        self._observe = observe
        self._penalize = penalize
        self._asked: dict[PeerId, float] = {}

    async def run(self) -> None:
        """Dial the stored addresses, then run discovery rounds until cancelled."""
        stored = self._store.read(LEARNED_PEERS_KEY)
        if stored is not None:
            self._book.restore(stored, trio.current_time())
        while True:
            now = trio.current_time()
            self._book.expire(now)
            async with trio.open_nursery() as nursery:
                for peer in self._choose(now):
                    nursery.start_soon(self._ask, peer)
            await trio.sleep(ROUND_SECONDS)

    def _choose(self, now: float) -> list[PeerId]:
        peers = self._network.peers()
        self._asked = {peer: at for peer, at in self._asked.items() if peer in peers}
        few = len(peers) < PEERS_SOUGHT
        chosen = [p for p in peers if p not in self._asked or (few and now - self._asked[p] >= ASK_AGAIN_SECONDS)][:ASKED_PER_ROUND_MAX]
        self._asked |= dict.fromkeys(chosen, now)
        return chosen

    async def _ask(self, peer: PeerId) -> None:
        port = announced_port(self._network.listen_addresses, self._network.port, self._network.address_of(peer))
        request = Peers(port)
        try:
            payload = await self._network.request(peer, encode_request(request), REQUEST_TIMEOUT_SECONDS)
            answer = decode_response(request, payload)
            if isinstance(answer, KnownPeers) and self._book.learn(peer, answer, trio.current_time()):
                await self._store.write([Persist(LEARNED_PEERS_KEY, self._book.encode(), durable=False)])
        except RequestFailed as error:
            self._observe("requests_failed", {"reason": error.reason.value}, 1)
        except InvalidEncoding as error:
            self._penalize(peer, error.reason)
