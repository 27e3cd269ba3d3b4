"""Checks whether a peer runs a validator. The list of validators in its greeting proves nothing, so it must sign a challenge."""

from __future__ import annotations

import secrets
from collections.abc import Awaitable, Callable

from node.core.core import Core
from p2p.greetings import VALIDATORS_MAX, Challenge, Proofs, challenge_root, encode_greeting
from p2p.network import PeerId, RequestFailure
from primitives.errors import InvalidEncoding

CHALLENGE_TIMEOUT_SECONDS = 6.0
Greet = Callable[[PeerId, bytes, float], Awaitable[list[bytes | RequestFailure]]]
"""Sends a greeting to a peer with a timeout in seconds, and returns the result of each connection."""


async def validator_of(core: Core, greet: Greet, peer: str) -> int | None:
    """Return the index of the staked, unslashed validator with whose key a peer signs a fresh challenge, or None if there is none."""
    validators = core.beacon.final_state.validators
    staked = tuple(index for index, each in enumerate(validators) if each.stake and not each.slashed_at)[:VALIDATORS_MAX]
    # The challenge is marked as relayed, so that the peer does not pass it on.
    challenge = Challenge(secrets.token_bytes(32), 1, staked)
    results = await greet(PeerId(peer), encode_greeting(challenge), CHALLENGE_TIMEOUT_SECONDS)
    try:
        proofs = [proof for result in results if isinstance(result, bytes) for proof in Proofs.decode(result).proofs]
    except InvalidEncoding:
        return None
    if not proofs or proofs[0].validator not in staked:
        return None
    # A validator signs its own peer id, so no other peer can present its proof.
    root = challenge_root(core.context.genesis.root, challenge.nonce, peer.encode())
    index = proofs[0].validator
    return index if core.context.scheme.verify(validators[index].public_key, root, proofs[0].signature) else None
