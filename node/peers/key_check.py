"""Keeps a starting node from voting while another node votes with its keys (docs/contributing/decisions/recovery.md).

The node sends a random challenge to its peers, who pass it on to whoever runs those validators. Only a running holder of a key can sign
it, so no recorded message can silence a validator.
"""

from __future__ import annotations

import logging
import secrets
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace

import trio

from node.core.core import Core
from node.core.effects import Event, KeysChecked
from p2p.adapter.host import Network
from p2p.greetings import PROOFS_MAX, VALIDATORS_MAX, Challenge, Proof, Proofs, challenge_root, encode_greeting
from p2p.limits import GREETING_LIMIT, RateLimiter
from p2p.network import PeerId, RequestFailure
from primitives.errors import InvalidEncoding
from primitives.support.log_events import LogEvent

RELAY_TIMEOUT_SECONDS = 3.0
"""Time that a peer waits for the nodes to which it has passed a challenge."""
WAIT_SECONDS_MAX = 4.0
"""Longest time from its first connection for which a node withholds its votes without a proof."""
ASKING_SECONDS = 30.0
"""Time for which a node that has begun to vote still challenges new and slow peers. Its first peers may not have known the other node."""
STRANGERS_FACTOR = 0.5
"""Fraction of `GREETING_LIMIT` for which a node relays the challenges of all unconfigured peers together."""
_LOG = logging.getLogger("shardnet.node")


class KeyCheck:
    """Challenges the peers of a starting node, and answers the challenges of others."""

    def __init__(self, core: Core, network: Network, tell: Callable[[Event], Awaitable[None]], leave_network: Callable[[], None]) -> None:
        """Withhold the core's votes. `leave_network` closes all connections for good."""
        self._core = core
        self._network = network
        self._tell = tell
        self._leave_network = leave_network
        context = core.context
        self._challenge = Challenge(secrets.token_bytes(32), 0, context.local[:VALIDATORS_MAX])
        self._awaited: set[PeerId] = set()
        self._relays = RateLimiter()
        self._has_peer = trio.Event()
        self._is_answered = trio.Event()
        self._has_witness = False
        self._asks_until = float("-inf")
        self._is_cleared = True
        self.found: Proof | None = None
        """The proof that another node votes with one of the keys."""
        if context.local and not core.production.is_sole_producer and (context.expected_peers or not core.has_local_quorum):
            self._asks_until = float("inf")
            self._is_cleared = False
            core.withhold_votes()

    async def run(self) -> None:
        """Let the node vote once its peers have answered without a proof, or have taken too long."""
        if self._is_cleared:
            return
        if not self._core.has_local_quorum:
            await self._has_peer.wait()
        with trio.move_on_after(WAIT_SECONDS_MAX):
            await self._is_answered.wait()
        if self.found is None:
            self._is_cleared = True
            self._asks_until = trio.current_time() + ASKING_SECONDS
            await self._tell(KeysChecked(are_in_use=False))

    async def ask(self, peer: PeerId) -> bool:
        """Challenge a peer, unless the node has been voting for a while. Return False if that must be repeated."""
        if self.found is not None or trio.current_time() > self._asks_until:
            return True
        self._has_peer.set()
        self._awaited.add(peer)
        answer = await self._send(peer, self._challenge, WAIT_SECONDS_MAX)
        for proof in answer.proofs:
            if self.found is None and self._is_genuine(proof):
                await self._on_found(proof)
        if answer.is_complete:
            configured = self._core.context.expected_peers
            self._has_witness |= not configured or peer in configured
            self.forget(peer)
        return bool(answer.is_complete)

    def forget(self, peer: PeerId) -> None:
        """Stop waiting for a peer's answer."""
        self._awaited.discard(peer)
        if self._has_witness and not self._awaited:
            self._is_answered.set()

    async def answer(self, asker: PeerId, challenge: Challenge, runners: list[str]) -> Proofs:
        """Sign a challenge if this node votes with one of its keys, or else pass it on to `runners`, the peers that may do so."""
        context = self._core.context
        own = next((index for index in challenge.validators if index in context.local), None)
        if own is not None and self._is_cleared and self.found is None and challenge.nonce != self._challenge.nonce:
            return Proofs((self._sign(own, challenge.nonce, self._network.peer_id.encode()),), 1)
        if challenge.is_relayed or not runners:
            return Proofs((), 1)
        configured = context.expected_peers or ()
        # The receivers limit this node's challenges, and strangers must leave room for those of configured peers.
        if asker not in configured and not self._relays.take("", "", GREETING_LIMIT, 0, trio.current_time(), STRANGERS_FACTOR):
            return Proofs((), 0)
        answers: list[Proofs] = []

        async def relay(peer: str) -> None:
            answers.append(await self._send(PeerId(peer), replace(challenge, is_relayed=1), RELAY_TIMEOUT_SECONDS))

        async with trio.open_nursery() as nursery:
            for peer in sorted(runners, key=lambda peer: peer not in configured)[:PROOFS_MAX]:
                nursery.start_soon(relay, peer)
        proofs = tuple(proof for answer in answers for proof in answer.proofs[:1])
        return Proofs(proofs, int(all(answer.is_complete for answer in answers)))

    def problems(self) -> list[str]:
        """Return the reason why this node does not vote, for `/health`."""
        if self.found is None:
            return []
        peer_id = self.found.peer_id.decode(errors="replace")
        is_copy = peer_id == self._network.peer_id
        where = "another node with this node's peer id" if is_copy else f"node {peer_id}"
        outcome = "has left the network" if is_copy else "does not vote"
        return [
            f"the key of validator {self.found.validator} already votes on {where}, so this node {outcome}; "
            "two nodes with one key get it slashed: stop this node, or stop the other for good and restart this one"
        ]

    async def _send(self, peer: PeerId, challenge: Challenge, timeout_seconds: float) -> Proofs:
        """Return the joint answer of all connections to a peer. A peer without greetings has no proofs."""
        proofs: list[Proof] = []
        is_complete = True
        for result in await self._network.greet(peer, encode_greeting(challenge), timeout_seconds):
            if isinstance(result, RequestFailure):
                is_complete &= result is RequestFailure.UNSUPPORTED
                continue
            with suppress(InvalidEncoding):  # as good as no proof
                answer = Proofs.decode(result)
                proofs += answer.proofs
                is_complete &= bool(answer.is_complete)
        return Proofs(tuple(proofs[:PROOFS_MAX]), int(is_complete))

    def _sign(self, validator: int, nonce: bytes, peer_id: bytes) -> Proof:
        context = self._core.context
        return Proof(validator, peer_id, context.scheme.sign(validator, challenge_root(context.genesis.root, nonce, peer_id)))

    def _is_genuine(self, proof: Proof) -> bool:
        """Return whether a proof was made with one of this node's keys. A key has only one valid signature of a message."""
        return proof.validator in self._core.context.local and proof == self._sign(proof.validator, self._challenge.nonce, proof.peer_id)

    async def _on_found(self, proof: Proof) -> None:
        self.found = proof
        _LOG.error(LogEvent("key_in_use", "{problem}", problem=self.problems()[0]))
        if proof.peer_id == self._network.peer_id.encode():
            self._leave_network()  # Peers would send this node what is meant for the other.
        with trio.CancelScope(shield=True):
            await self._tell(KeysChecked(are_in_use=True))
