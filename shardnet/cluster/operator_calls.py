"""Calls a node's `operator_*` methods, with a proof that the caller has the node's key (p2p/operator_proofs.py)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from p2p.operator_proofs import prove_request
from primitives.errors import UserError
from shardnet.client.rpc import CallRefused, Client

ATTEMPTS_MAX = 8
"""Maximum number of times that one request is sent. Another operator's request to the same node invalidates a challenge."""
_OLD_REFUSAL = "wrong operator secret"
"""The beginning of the error with which nodes before 0.11.0 reject every proof."""


def call_as_operator(client: Client, secret: str, method: str, arguments: Sequence[object], path: str | None = None) -> Any:
    """Return the result of an operator's method. Raise `UserError` if the node rejects the request, or does not respond.

    The first attempt has an empty proof. A node rejects it with a challenge, and `dev` accepts it.
    """
    proof = ""
    for _ in range(ATTEMPTS_MAX):
        try:
            return client.batch([(method, (proof, *arguments))], path)[0]
        except CallRefused as error:
            if error.message.startswith(_OLD_REFUSAL):
                raise UserError("it runs a release before 0.11.0, so restart it with this release") from error
            if not isinstance(error.data, str):
                raise
            proof = prove_request(secret, error.data, method, arguments)
    raise UserError("its challenges keep expiring, so stop other commands that operate it, and use a URL of only this node")
