"""Proves that a JSON-RPC request comes from the holder of a node's key (docs/contributing/decisions/upgrades.md#the-operators-requests).

The node issues a challenge. The operator authenticates it together with the method and its arguments, so a proof fits only one request.
A challenge is an expiry time with a tag, which only the node can compute. The node therefore stores nothing for strangers who ask for one.
"""

from __future__ import annotations

import hmac
import json
import secrets
from collections.abc import Sequence
from typing import Final

CHALLENGE_SECONDS: Final = 60
"""Time for which a challenge is valid. It limits how long somebody who intercepts a request can hold it back."""


def prove_request(secret: str, challenge: str, method: str, arguments: Sequence[object]) -> str:
    """Return the proof for one request, which is sent before its `arguments`. `secret` is the node's `operator_secret`."""
    request = json.dumps([challenge, method, arguments], sort_keys=True)
    return f"{challenge}/{hmac.new(secret.encode(), request.encode(), 'sha256').hexdigest()}"


class Challenges:
    """The challenges of one node. Their times are on the node's monotonic clock, so the operator's clock does not matter."""

    def __init__(self) -> None:
        self.revoke_all()

    def revoke_all(self) -> None:
        """Invalidate every challenge that has been issued. A restart of the node does the same."""
        self._salt = secrets.token_bytes()

    def issue(self, now_seconds: float) -> str:
        """Return a challenge that is valid for `CHALLENGE_SECONDS`."""
        return self._tagged(str(int(now_seconds) + CHALLENGE_SECONDS))

    def is_valid(self, challenge: str, now_seconds: float) -> bool:
        """Return whether this node has issued an ASCII `challenge`, which has neither expired nor been revoked."""
        expiry = challenge.partition(":")[0]
        return hmac.compare_digest(challenge, self._tagged(expiry)) and now_seconds < int(expiry)

    def _tagged(self, expiry: str) -> str:
        return f"{expiry}:{hmac.new(self._salt, expiry.encode(), 'sha256').hexdigest()}"


def challenge_of(proof: str) -> str:
    """Return the challenge that a proof claims to respond to."""
    return proof.rpartition("/")[0]
