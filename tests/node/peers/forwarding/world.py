"""A node without shard 0 and its three peers, with the real forwarder, the real servers and the real rate limit. Peers have faults."""

import json
from random import Random
from types import SimpleNamespace

import trio

from node.peers.forwarding.forwarder import Forwarder
from node.peers.forwarding.server import SERVED_MAX, PeerRpc
from node.rpc.transport.app import RpcRouter
from p2p.limits import REQUEST_LIMITS, RateLimiter
from p2p.messages import RpcCall, decode_request
from p2p.network import RequestFailed, RequestFailure
from tests.node.peers.forwarding.model import OLD_BLOCKS, Chain, Copy, payment
from tests.node.rpc.fake import FakeNode, Observer
from tests.node.support import make_core

ARCHIVE = "archive"
FAULTS = ("busy", "slow", "lagging", "restart", "seat", "own seat")
_SLOW_CALL = b'[{"jsonrpc":"2.0","id":0,"method":"eth_call","params":[{}]}]'


class Node(FakeNode):
    """A node that hosts shard 0 only while it has a seat."""

    def serves(self, shard) -> bool:
        return self.shard(shard) is not None

    def always_hosts(self, shard) -> bool:
        return False


def router_of(node: FakeNode, **options) -> RpcRouter:
    return RpcRouter(node, version="test", allowed_hosts=[], observe=Observer(), **options)


class Peer:
    def __init__(self, chain: Chain, *, prunes: bool) -> None:
        self.copy = Copy(chain, prunes=prunes)
        self.node = Node()
        self.node.shards = [self.copy, None]
        self.server = PeerRpc(router_of(self.node), lambda *_: None)
        self.rate = RateLimiter()
        self.delay_seconds = chain.random.uniform(0.001, 0.02)
        self.requests: set[trio.CancelScope] = set()
        self.is_connected = True


class World:
    def __init__(self, seed: int, nursery: trio.Nursery) -> None:
        self.random = Random(seed)
        self.nursery = nursery
        self.chain = Chain(self.random, nursery)
        for nonce in range(OLD_BLOCKS):
            self.chain.add_block([payment(bytes(20), nonce)])
        names = self.random.sample([ARCHIVE, "first", "second"], 3)
        self.hosts = {name: Peer(self.chain, prunes=name != ARCHIVE) for name in names}
        self.archive_absences = 0
        """Counts each departure and each return of the only peer with the whole history."""
        self.penalized: list[str] = []
        core = make_core(hosted=())
        core.beacon = SimpleNamespace(final_state=SimpleNamespace(shards=[SimpleNamespace(height=OLD_BLOCKS)] * 2))
        self._fetcher = core.context.fetcher
        for name in names:
            self._fetcher.connect(name)
            self._announce(name)
        self.node = Node()
        self.node.shards = [None, None]
        self.forwarder = Forwarder(self, core, lambda *_: None, lambda peer, reason: self.penalized.append(peer))
        self.forwarder.serves = self.node.serves
        self._endpoint = router_of(self.node, remote=self.forwarder, shown=self.forwarder.shown)._addresses["/shard/0"]
        nursery.start_soon(self.chain.produce)

    async def ask(self, method: str, *params) -> dict:
        """Return the node's response to a client's call."""
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
        return json.loads(await self._endpoint.dispatch(body.encode()))

    def peers(self) -> list[str]:
        return [name for name, peer in self.hosts.items() if peer.is_connected]

    async def request(self, name: str, payload: bytes, timeout_s: float) -> bytes:
        peer = self.hosts[name]
        if not peer.is_connected:
            raise RequestFailed(RequestFailure.NOT_CONNECTED)
        with trio.move_on_after(timeout_s) as scope:
            peer.requests.add(scope)
            try:
                return await self._exchange(peer, payload)
            finally:
                peer.requests.remove(scope)
        raise RequestFailed(RequestFailure.TIMEOUT if trio.current_time() >= scope.deadline else RequestFailure.REFUSED)

    async def _exchange(self, peer: Peer, payload: bytes) -> bytes:
        await trio.sleep(peer.delay_seconds)
        if not peer.rate.take("", "", REQUEST_LIMITS[RpcCall], len(payload), trio.current_time()):
            raise RequestFailed(RequestFailure.REFUSED)
        call = decode_request(payload)
        response = await peer.server.answer("asker", call.chain, call.body)
        await trio.sleep(peer.delay_seconds)
        return response

    def _announce(self, name: str) -> None:
        peer = self.hosts[name]
        self._fetcher.set_heights(name, {} if peer.node.shards[0] is None else {0: peer.copy.height})

    async def disturb(self, faults: tuple[str, ...]) -> None:
        """Cause one fault after another. Faults that only delay may overlap the next one."""
        while True:
            await trio.sleep(self.random.uniform(0, 1))
            fault = self.random.choice(faults)
            name = self.random.choice(sorted(self.hosts))
            seconds = self.random.uniform(0.2, 7)
            if fault in ("busy", "slow", "lagging"):
                self.nursery.start_soon(self._delay, fault, self.hosts[name], seconds)
                await trio.sleep(seconds / 2)
            elif fault == "own seat":
                await self._own_seat(seconds / 2)
            else:
                await self._absence(name, seconds / 2, is_restart=fault == "restart")

    async def _delay(self, fault: str, peer: Peer, seconds: float) -> None:
        if fault == "busy":
            peer.copy.call_seconds = seconds
            for other in range(SERVED_MAX):
                self.nursery.start_soon(peer.server.answer, f"other {other}", 0, _SLOW_CALL)
            await trio.sleep(0.001)
            peer.copy.call_seconds = 0.01
        elif fault == "slow":
            peer.delay_seconds += seconds / 4
            await trio.sleep(seconds)
            peer.delay_seconds -= seconds / 4
        else:
            peer.copy.lag_seconds = seconds / 3
            await trio.sleep(seconds)
            peer.copy.lag_seconds = 0

    async def _absence(self, name: str, seconds: float, *, is_restart: bool) -> None:
        """Stop a peer, or take its seat. It returns with its old height, and hears of the missed transactions only later."""
        peer = self.hosts[name]
        self.archive_absences += name == ARCHIVE
        if is_restart:
            peer.is_connected = False
            for scope in peer.requests:
                scope.cancel()
        else:
            peer.node.shards[0] = None
            self.chain.later(0.5, self._announce, name)
            await trio.sleep(1)  # Its gossip has gone out before it deletes its pool.
            peer.copy.waiting = {}
        peer.copy.is_up = False
        await trio.sleep(seconds)
        peer.copy.is_up = True
        peer.is_connected = True
        peer.node.shards[0] = peer.copy
        self._announce(name)
        self.archive_absences += name == ARCHIVE
        self.chain.later(self.random.uniform(0.1, 1), peer.copy.exchange_pools)

    async def _own_seat(self, seconds: float) -> None:
        """Let the node serve the shard itself for a while. It starts one block behind, and with an empty pool."""
        copy = Copy(self.chain, prunes=True)
        copy.height -= 1
        self.node.shards[0] = copy
        self.chain.later(self.random.uniform(0.1, 1), copy.exchange_pools)
        await trio.sleep(seconds)
        self.node.shards[0] = None
        await trio.sleep(1)
        self.chain.copies.remove(copy)
