"""Finds the cause of a provider's failure, whatever its form, and says what to do about it (docs/reference/providers.md)."""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import Enum

from primitives.errors import OriginFailed
from shardnet.client.rpc import CallRefused


class Fallback(Enum):
    """Another way to request the same data."""

    SMALLER_BATCH = "smaller batch"
    BLOCK_NUMBER = "block number"


@dataclass(frozen=True, slots=True)
class Cause:
    """A reason why a provider fails, and the policy for it."""

    summary: str
    """Follows the provider's name in an error message."""
    retries: int
    """Default number of retries. `--retries` replaces any number but 0."""
    retries_before_cache: int | None
    """Replaces `retries` if the fork can start from its cache. None means that it must not."""
    fallbacks: tuple[Fallback, ...]
    is_passed_on: bool
    """True if a client's request for history gets the provider's own JSON-RPC error."""
    advice: str


_BATCH = (Fallback.SMALLER_BATCH,)
_NUMBER = (Fallback.BLOCK_NUMBER,)
_LATER = "try again later, or use another endpoint"

# The table of causes. Columns: summary, retries, retries before the cache, fallbacks, passed on, advice.
DOWN = Cause("does not answer", 3, 1, (), False, "check the URL, the proxy variables and the network")
TIMEOUT = Cause("did not respond in time", 1, 0, _BATCH, False, "raise --timeout, or use another endpoint")
BROKEN = Cause("sent an invalid response", 5, 2, _BATCH, False, "check the URL, or try again")
OVERLOADED = Cause("is out of service", 5, 2, _BATCH, False, _LATER)
RATE_LIMITED = Cause("limits the rate of requests", 15, 2, _BATCH, False, _LATER)
QUOTA_SPENT = Cause("says that your quota is spent", 2, 0, (), False, "wait for its renewal, or use another key or endpoint")
DENIED = Cause("denies access", 0, 0, _BATCH, False, "check the key, user and password in the URL, the headers and the proxy")
MISADDRESSED = Cause("cannot be used at this URL", 0, 0, (), False, "give the final URL, with the right scheme and port")
UNTRUSTED = Cause("cannot be authenticated", 0, 0, (), False, "set SSL_CERT_FILE or reissue the certificate, as the error says")
LAGGING = Cause("lacks the block", 5, None, _NUMBER, False, "try again, or fork from an older block")
REORGED = Cause("had a reorg", 2, None, (), False, "fork from an older block")
PRUNED = Cause("has pruned the data", 2, 0, (), True, "use an archive node, or fork from a newer block")
BATCH_TOO_LARGE = Cause("limits batches", 0, 0, _BATCH, False, "use another endpoint")
TOO_LARGE = Cause("limits the size of a query", 0, 0, _BATCH, True, "request less, or use another endpoint")
UNSUPPORTED = Cause("does not support the method", 0, None, _BATCH + _NUMBER, True, "use another endpoint")
REJECTED = Cause("rejected the call", 0, None, _BATCH + _NUMBER, True, "check the call, the URL and the block")
UNKNOWN = Cause("reported an unknown error", 5, 2, _BATCH, True, _LATER)

_TEXTS = (
    (BATCH_TOO_LARGE, r"batch.{0,40}(too (large|big|many)|limit|exceed|not (allowed|supported)|disabled)"),
    (BATCH_TOO_LARGE, r"(max|too many|support).{0,30}batch"),
    (QUOTA_SPENT, r"(daily|monthly).{0,30}(limit|exceed|quota)|(out of|no|insufficient) credits|payment required"),
    (RATE_LIMITED, r"rate.?limit|too many requests|request (rate|limit|count)|(per|a|/) ?(sec(ond)?|minute)\b|throttl|throughput"),
    (QUOTA_SPENT, r"quota|credits|billing"),
    (PRUNED, r"missing trie node|prun(ed|ing)|archive|historical state|state.{0,80}(not |un)available|no state|history.{0,30}begins"),
    (LAGGING, r"(header|block|hash|resource|transaction).{0,80}not found|unknown block|(not|n't) find block|not currently canonical"),
    (LAGGING, r"out.?of.?range.{0,20}block|block.{0,20}out.?of.?range|beyond.{0,20}head|after last accepted|future block|syncing"),
    (DENIED, r"unauthori[sz]ed|forbidden|authenticat|access denied|(invalid|missing|unknown) (api.?key|project id)"),
    (TOO_LARGE, r"returned more than|too (large|big|wide)|too many (results|logs|blocks)|(response|result) size|query (timeout|exceeds)"),
    (TOO_LARGE, r"block range|ranges? over|over the limit|limited to.{0,20}(range|blocks)"),
    (UNSUPPORTED, r"method.{0,60}(not (found|exist|supported|allowed|available|implemented)|disabled)|unsupported method|not support"),
    (REJECTED, r"insufficient (funds|balance)|intrinsic gas|gas required exceeds|nonce too|fee (cap|per gas)|gas limit|gas uint64"),
    (REJECTED, r"execution aborted|not traceable|invalid (argument|param|reward)|stack limit|write protection|return data out of bounds"),
    (REJECTED, r"max (init)?code size|contract address collision|both gasPrice|cannot fork itself"),
    (OVERLOADED, r"busy|overload|unavailable|timed? ?out|try again|capacity"),
)  # fmt: skip
"""Providers share few error codes, but their messages are alike. The first match counts."""
_STATUSES = {
    401: DENIED, 402: QUOTA_SPENT, 403: DENIED, 407: DENIED, 408: OVERLOADED, 413: TOO_LARGE, 429: RATE_LIMITED,
    502: OVERLOADED, 503: OVERLOADED, 504: OVERLOADED,
}  # fmt: skip
"""HTTP statuses, which some providers also use as JSON-RPC error codes."""
_CODES = {
    -32600: REJECTED, -32601: UNSUPPORTED, -32602: REJECTED, -32001: LAGGING, -32002: OVERLOADED, -32003: REJECTED, -32004: UNSUPPORTED,
    -32005: OVERLOADED, -32015: REJECTED, 4444: PRUNED,
}  # fmt: skip
"""Error codes of JSON-RPC, EIP-1474 and EIP-4444."""
_SIMULATION_CODES = range(-38026, -38009)
"""Error codes with which eth_simulateV1 rejects its argument."""


def find_cause(status: int, text: str, refusal: CallRefused | None = None) -> Cause:
    """Return the cause of a failure with an HTTP status, a message, and possibly a JSON-RPC error."""
    by_status = _STATUSES.get(status)
    is_brief = by_status in (RATE_LIMITED, OVERLOADED)
    if refusal is not None and refusal.is_revert and not is_brief:  # A contract's reason may be any text.
        return REJECTED
    if refusal is not None and text.lower() == "limit exceeded":  # EIP-1474 has one message for both limits.
        return TOO_LARGE if refusal.method == "eth_getLogs" and not is_brief else RATE_LIMITED
    for cause, pattern in _TEXTS:
        if re.search(pattern, text, re.IGNORECASE) and not (is_brief and cause in (DENIED, UNSUPPORTED, REJECTED)):
            return cause
    by_code = None if refusal is None else _CODES.get(refusal.code) or _STATUSES.get(refusal.code)
    if cause_of_form := by_status or by_code:
        return cause_of_form
    if 300 <= status < 400:  # Following a redirect would hand the keys to whichever host it names.
        return MISADDRESSED
    if refusal is not None:
        return REJECTED if refusal.code in _SIMULATION_CODES else UNKNOWN
    return OVERLOADED if status >= 500 else BROKEN


@dataclass(frozen=True, slots=True)
class Failure:
    """The reason why one call has no result. It contains no key."""

    cause: Cause
    detail: str
    refusal: CallRefused | None = None
    wait_seconds: float = 0.0
    """The pause that the provider demands with `Retry-After`."""
    advice: str | None = None
    """Replaces the cause's general advice."""


class ProviderFailed(OriginFailed):
    """Raised when a call has failed, and its cause permits no further retry."""

    def __init__(self, name: str, failure: Failure) -> None:
        cause = failure.cause
        super().__init__(f"{name} {cause.summary} ({failure.detail}): {failure.advice or cause.advice}")
        self.cause = cause
        self.refusal = failure.refusal
