"""A node with the real forwarder, survey and guard, whose peers come and go."""

from functools import partial

import trio
import trio.testing

from node.peers.holders.guard import HistoryGuard
from node.peers.holders.register import Register
from node.peers.holders.survey import REVIEW_SECONDS, Survey
from node.peers.holders.validators import validator_of
from node.rpc.transport.app import RpcRouter
from p2p.network import RequestFailure
from tests.node.peers.test_forwarding import Guest, call

RETRY = -32005


class Asker(Guest):
    """It serves clients from `backend`. Peers whose names start with "configured" are in its configuration."""

    def __init__(self, backend, *, is_archive=False) -> None:
        super().__init__()
        self.greetings = {}
        self.limits = []
        self.core.context.expected_peers = frozenset({"configured", "configured too"})
        self.register = Register(self.core, self.network.peers, lambda name, labels, value: self.limits.append(labels["limit"]))
        self.survey = Survey(
            register=self.register,
            beacon=self.core.beacon.number,
            ask=self.forwarder.call_peer,
            validator_of=partial(validator_of, self.core, self._greet),
            is_archived=lambda chain: is_archive,
        )
        self.forwarder.serves = backend.serves
        self.guard = HistoryGuard(self.forwarder, self.register, backend.genesis.parameters.epoch_length)
        self.client.app = RpcRouter(
            backend, version="test", allowed_hosts=["node.example"], observe=self.client.observer, remote=self.guard
        )

    async def _greet(self, peer, payload, timeout_seconds):
        return [await self.greetings[peer](payload) if peer in self.greetings else RequestFailure.UNSUPPORTED]

    async def connect(self, name, answer, chains=(0, 1, 2)) -> None:
        self.network.answers[name] = answer
        self.fetcher.connect(name)
        self.fetcher.set_heights(name, dict.fromkeys(chains, 10))
        await self.advance(2 * REVIEW_SECONDS)

    def disconnect(self, name) -> None:
        del self.network.answers[name]
        self.fetcher.disconnect(name)

    async def advance(self, seconds) -> None:
        """Let time pass in steps of one review."""
        for _ in range(int(seconds / REVIEW_SECONDS)):
            await trio.testing.wait_all_tasks_blocked()
            trio.lowlevel.current_clock().jump(REVIEW_SECONDS)
        await trio.testing.wait_all_tasks_blocked()

    async def __call__(self, method, *params, shard=0):
        """Return a call's result, or its error code."""
        (response,) = await self.ask(call(1, method, *params), path=f"/shard/{shard}")
        return response["error"]["code"] if "error" in response else response["result"]
