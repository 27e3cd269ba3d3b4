"""Tells from the error of a sending request whether the request may have taken effect."""

from __future__ import annotations

import re

from shardnet.client.rpc import TIMEOUT_CODE, CallRefused, RateLimited, Unreachable
from shardnet.client.sent.requests import FAUCET, RAW

NOT_MINED_CODE = 4
"""Error code of a faucet that has stopped waiting for a block. The same request then resumes the same grant."""
UNSUPPORTED_CODES = (-32600, -32601, -32602)
"""Error codes with which a node says that it does not know a method or its arguments."""
DUPLICATE = ("already known", "already imported", "known transaction")
"""The words in which nodes reject a transaction that is in their mempool."""
_INTERNAL_CODE = -32603
_SEEN_BY_PEER = ("a peer may have accepted", "a peer has seen")
"""The beginnings of a node's advice if it has forwarded a transaction before the error."""
_REJECTION = re.compile(
    r"nonce (too|has max)|insufficient funds|underpriced|txpool is full|intrinsic gas|gas limit|fee per gas|exceeds 256 bits"
    r"|invalid (sender|chain id|transaction)|replay-protected|transaction type|typed transaction|^rlp|sender not an eoa|initcode size"
    r"|EIP-7702|account limit|oversized data|^the storage of|can replay|an operator dropped|too slow for this network",
    re.IGNORECASE,
)
"""The words in which nodes reject an invalid transaction. Most are geth's."""
_LOST_RESPONSE = re.compile(r"timed? ?out|upstream|gateway|backend|connection (reset|closed)|too many large responses", re.IGNORECASE)
"""The words of a server that could not obtain or deliver the response to a request."""
_FULL_QUEUE = re.compile(r"busy: \d+ [a-z ]+ are (in flight|queued for validation)")


def may_have_run(method: str, error: Unreachable | CallRefused) -> bool:
    """Return whether a sending request may have taken effect despite its error."""
    if isinstance(error, Unreachable):
        return error.is_temporary and not isinstance(error, RateLimited) and not isinstance(error.__cause__, ConnectionRefusedError)
    if error.code in (TIMEOUT_CODE, NOT_MINED_CODE) or error.advice.startswith(_SEEN_BY_PEER):
        return True
    if error.code in UNSUPPORTED_CODES:
        return False
    if method == RAW:
        return not (is_duplicate(error) or _REJECTION.search(error.message))
    # The rejections of the other methods have no fixed wording. The faucet's "busy" reports its limits.
    return error.code == _INTERNAL_CODE or bool(_LOST_RESPONSE.search(error.message)) or (error.is_temporary and method != FAUCET)


def is_turned_away(error: Unreachable | CallRefused) -> bool:
    """Return whether a node had no room to start a request. Rarely, a node that forwards has tried another peer before it says so."""
    return isinstance(error, CallRefused) and not error.advice and _FULL_QUEUE.match(error.message) is not None


def is_duplicate(error: Unreachable | CallRefused) -> bool:
    """Return whether a node has rejected a transaction because it has the same one."""
    return isinstance(error, CallRefused) and error.message.lower().removeprefix("transaction ").startswith(DUPLICATE)
