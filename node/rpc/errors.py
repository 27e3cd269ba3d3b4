"""JSON-RPC errors. Codes and messages are geth's, because clients match on them (docs/reference/json-rpc.md#errors)."""

from __future__ import annotations

import math
import re
from typing import TypeVar

from node.rpc.rate_limits import Overrun
from primitives.errors import (
    Interrupted,
    InvalidControl,
    InvalidQuery,
    InvalidTransaction,
    OriginFailed,
    QueryReason,
    SkippedCommittees,
    TransactionReason,
    Unavailable,
)
from shard.reverts import revert_reason
from shard.views import CallOutcome

T = TypeVar("T")

PARSE_ERROR = -32700
INVALID_REQUEST = -32600
METHOD_NOT_FOUND = -32601
INVALID_PARAMS = -32602
INTERNAL = -32603
SERVER = -32000
TIMEOUT = -32002
RESPONSE_TOO_LARGE = -32003
BUSY = -32005
REVERTED = 3
NOT_MINED = 4
"""Error code of eth_sendRawTransactionSync for a transaction that is still in the pool at the timeout (EIP-7966)."""
PRUNED = 4444
"""Error code for blocks that are older than the node's history (EIP-4444)."""
BLOCK_NUMBER_ORDER = -38020
BLOCK_TIME_ORDER = -38021
MOVED_TO_ITSELF = -38022
MOVED_TWICE = -38023
OVER_LIMIT = -38026
"""Error code for an eth_simulateV1 request that is too large. Only that method uses the -380xx codes."""
SIMULATION_CODES = {
    TransactionReason.NONCE_TOO_LOW: -38010,
    TransactionReason.NONCE_TOO_HIGH: -38011,
    TransactionReason.FEE_BELOW_BASE: -38012,
    TransactionReason.INTRINSIC_GAS: -38013,
    TransactionReason.INSUFFICIENT_FUNDS: -38014,
    TransactionReason.GAS_LIMIT: -38015,
    TransactionReason.SENDER_HAS_CODE: -38024,
    TransactionReason.INIT_CODE_SIZE: -38025,
    TransactionReason.NONCE_MAX: INTERNAL,
}
"""The eth_simulateV1 error code for each kind of invalid transaction. Kinds that are not listed get -32602."""
CODES = frozenset(
    {PARSE_ERROR, INVALID_REQUEST, METHOD_NOT_FOUND, INVALID_PARAMS, INTERNAL, SERVER, TIMEOUT, RESPONSE_TOO_LARGE, BUSY, REVERTED}
    | {NOT_MINED, PRUNED}
    | {BLOCK_NUMBER_ORDER, BLOCK_TIME_ORDER, MOVED_TO_ITSELF, MOVED_TWICE, OVER_LIMIT}
    | set(SIMULATION_CODES.values())
)
"""All error codes that this node produces itself in geth's dialect, as opposed to codes relayed from peers."""


class RpcError(Exception):
    """A JSON-RPC error: `code`, `message` and, where clients expect it, `data`."""

    def __init__(self, code: int, message: str, data: str | None = None, advice: str | None = None) -> None:
        super().__init__(message)
        self.code = code
        self.message = message
        self.data = data
        self.advice = advice
        """A remedy. It has a field of its own, so that `message` stays the text that clients know from geth."""

    def body(self) -> dict[str, object]:
        body: dict[str, object] = {"code": self.code, "message": self.message}
        if self.data is not None:
            body["data"] = self.data
        if self.advice is not None:
            body["advice"] = self.advice
        return body


class RateLimitError(RpcError):
    """Raised when a client exceeds its rate limit ("limit exceeded" in EIP-1474). The client may retry after `seconds`."""

    def __init__(self, overrun: Overrun) -> None:
        self.limit = overrun.limit
        self.seconds = max(1, math.ceil(overrun.seconds))
        rate = overrun.rate
        super().__init__(
            BUSY,
            f"limit exceeded: one {overrun.scope} may make {rate.per_second:g} calls a second, {rate.burst:g} in a burst; "
            f"the request was not processed, send it again in {self.seconds} s{overrun.hint}",
        )


class Unhosted(RpcError):
    """Raised when a shard is not hosted here, and no peer that hosts it responds."""

    def __init__(self, message: str) -> None:
        super().__init__(SERVER, message)


class PeerBusy(Unavailable):
    """Raised when a peer that may have the answer cannot give it now. The client gets `error`, which says to retry.

    Like the error of a busy local executor, it is no `RpcError`. So code that does without an absent peer does not take it for "unknown".
    """

    def __init__(self, error: RpcError) -> None:
        super().__init__(error.message)
        self.error = error


class HolderAway(RpcError):
    """The error for old blocks that only a peer has which is expected back. `instead` is the error that applies without that peer."""

    def __init__(self, instead: RpcError) -> None:
        super().__init__(BUSY, "busy: the peer that has these old blocks is offline and may be restarting, try again")
        self.instead = instead


class Rejected(RpcError):
    """Raised when a transaction or a call would not be valid in the next block."""


class Halted(RpcError):
    """Raised when execution fails without reverting, for example by running out of gas."""


class InnerOutOfGas(RpcError):
    """Raised when a call reverts without data because an inner call ran out of gas. The error gains the field `innerOutOfGas`."""

    def body(self) -> dict[str, object]:
        return super().body() | {"innerOutOfGas": True}


def invalid_params(message: str) -> RpcError:
    """Return an invalid-params error (-32602). `message` says which argument is wrong and why."""
    return RpcError(INVALID_PARAMS, message)


BATCH_PAUSED = "batch too slow: old states had to be rebuilt, so send this call again"
"""Tells a forwarding peer to send the rest of its batch again. That peer waits only a fixed time for each response."""


def is_paused(result: object) -> bool:
    """Return whether a peer has left a call for the next request, because it had to rebuild old states."""
    return isinstance(result, RpcError) and result.code == TIMEOUT and result.message == BATCH_PAUSED


def is_overload(result: object) -> bool:
    """Return whether a peer's result says that it lacked the room or the time for a call."""
    return isinstance(result, RpcError) and result.code in (BUSY, TIMEOUT)


def batch_too_slow() -> RpcError:
    """Return the error for a call that was not started because its batch had timed out."""
    return RpcError(TIMEOUT, "batch too slow: this call was not started in time, send it again in a smaller batch")


class NotFound(RpcError):
    """Raised when the requested block or transaction is not known to this node."""

    def __init__(self, message: str) -> None:
        super().__init__(SERVER, message)


def header_not_found() -> NotFound:
    """Return geth's error for a block parameter that names an unknown block."""
    return NotFound("header not found")


def require_block(result: T | None) -> T:
    """Return the result of a read at a block. Raise `header_not_found` if it is None, which means that the block is unknown."""
    if result is None:
        raise header_not_found()
    return result


_REASON = TransactionReason
_WORDS: dict[TransactionReason, tuple[str, ...]] = {
    _REASON.UNSUPPORTED_TYPE: ("transaction type not supported",),
    _REASON.BAD_SIGNATURE: ("invalid sender",),
    _REASON.WRONG_CHAIN_ID: ("invalid chain id for signer", "only replay-protected (EIP-155) transactions allowed"),
    _REASON.NONCE_TOO_LOW: ("nonce too low",),
    _REASON.NONCE_TOO_HIGH: ("nonce too high",),
    _REASON.NONCE_MAX: ("nonce has max value",),
    _REASON.INSUFFICIENT_FUNDS: ("insufficient funds for gas * price + value",),
    _REASON.INTRINSIC_GAS: ("intrinsic gas too low",),
    _REASON.GAS_LIMIT: ("exceeds block gas limit",),
    _REASON.GAS_CAP: ("transaction gas limit too high",),
    _REASON.FEE_BELOW_BASE: ("max fee per gas less than block base fee",),
    _REASON.TIP_ABOVE_FEE: ("max priority fee per gas higher than max fee per gas",),
    _REASON.FEE_OVERFLOW: ("max fee per gas higher than 2^256-1", "gas * price + value exceeds 256 bits"),
    _REASON.SENDER_HAS_CODE: ("sender not an eoa",),
    _REASON.INIT_CODE_SIZE: ("max initcode size exceeded",),
    _REASON.AUTHORIZATION_LIST: ("EIP-7702 transaction",),
    _REASON.SENDER_LIMIT: ("account limit exceeded",),
    _REASON.TOO_LARGE: ("oversized data",),
    _REASON.STORAGE_MISSING: ("the storage of",),
    _REASON.REPLAY_TAKEN: ("a shard block can replay",),
    _REASON.MALFORMED: ("rlp", "typed transaction", "invalid transaction"),
}
"""The allowed beginnings of the error message for each kind of invalid transaction. Most are geth's wording.

Clients recognize errors by these prefixes. A message that has none of them gets the first one prepended.
"""
_SENTENCES: dict[TransactionReason, tuple[int, str]] = {
    _REASON.ALREADY_KNOWN: (SERVER, "already known"),
    _REASON.REPLACEMENT_UNDERPRICED: (SERVER, "replacement transaction underpriced"),
    _REASON.UNDERPRICED: (SERVER, "transaction underpriced"),
    _REASON.POOL_FULL: (SERVER, "txpool is full"),
    _REASON.BANNED: (SERVER, "an operator dropped this transaction: correct it, or change its fee"),
    _REASON.TOO_SLOW: (SERVER, "execution too slow for this network"),
}
"""The error code and the complete message for some kinds of rejected transaction. No details are added to these messages."""


def transaction_error(error: InvalidTransaction) -> RpcError:
    """Return the JSON-RPC error for a rejected transaction."""
    reason = error.reason
    assert isinstance(reason, TransactionReason)
    if reason is _REASON.UNDERPRICED and "price" in error.details:
        return Rejected(SERVER, error.message)  # a rollup's sequencer names its price
    if reason in _SENTENCES:
        return Rejected(*_SENTENCES[reason])
    words = _WORDS[reason]
    message = error.message
    if not message.startswith(words):
        message = f"{words[0]}: {message}" if message else words[0]
    return Rejected(SERVER, message)


def is_rejection(message: str) -> bool:
    """Return whether a peer's error message says that a transaction or call is invalid, as opposed to failing when it runs."""
    return any(message.startswith(words) for words in _WORDS.values())


def is_for_reason(message: str, reason: TransactionReason) -> bool:
    """Return whether a peer's error message is the one that `transaction_error` gives for `reason`."""
    return message == _SENTENCES[reason][1] if reason in _SENTENCES else message.startswith(_WORDS[reason])


def simulation_error(error: InvalidTransaction) -> RpcError:
    """Return the eth_simulateV1 error for a call that is not a valid transaction."""
    reason = error.reason
    assert isinstance(reason, TransactionReason)
    return RpcError(SIMULATION_CODES.get(reason, INVALID_PARAMS), f"err: {transaction_error(error).message}")


def timeout_error(error: Interrupted) -> RpcError:
    """Return the JSON-RPC error for an aborted request, with the cause and the name of the limit."""
    cause = "the call took too long" if error.limit == "call_deadline_ms" else error
    return RpcError(TIMEOUT, f"execution aborted: {cause} ({error.limit})")


def unavailable_error(error: Unavailable) -> RpcError:
    """Return the "busy" error for a shard that is temporarily unavailable."""
    if isinstance(error, PeerBusy):
        return error.error
    message = str(error)
    return RpcError(BUSY, message if message.startswith("busy") or isinstance(error, OriginFailed) else f"busy: {message or 'try again'}")


def control_error(error: InvalidControl) -> RpcError:
    """Return the JSON-RPC error for a rejected development call, such as dev_revert. The error's `data` holds the reason code."""
    return RpcError(SERVER, error.message, error.reason.code)


def query_error(error: InvalidQuery) -> RpcError:
    """Return the JSON-RPC error for a query that the shard rejected."""
    if error.reason is QueryReason.UNKNOWN_BLOCK:
        return header_not_found()
    if isinstance(error, SkippedCommittees):
        return RpcError(PRUNED, f"pruned history unavailable: {error.message}: ask a node that has all committees, or connect one")
    if error.reason is QueryReason.HISTORY_BEGINS:
        return RpcError(PRUNED, f"pruned history unavailable: {error.message}: request later blocks, or use a node with a longer history")
    if error.reason in (QueryReason.NOT_TRACEABLE, QueryReason.NO_PREIMAGE):
        return RpcError(SERVER, error.message)
    return invalid_params(error.message or error.reason.code)


def history_start(error: InvalidQuery) -> int | None:
    """Parse the height of the oldest stored block from the message of a "pruned history" error. Return None for any other error."""
    found = re.search(r"begins at block (\d{1,18})\b", error.message, re.ASCII) if error.reason is QueryReason.HISTORY_BEGINS else None
    return None if found is None else int(found[1])


def outcome_error(outcome: CallOutcome) -> RpcError:
    """Return the JSON-RPC error for a simulated call that reverted or failed."""
    if not outcome.error.startswith("execution reverted"):
        return Halted(SERVER, outcome.error)
    reason = revert_reason(outcome.output)
    message = f"execution reverted: {reason}" if reason else "execution reverted"
    return (InnerOutOfGas if outcome.is_inner_out_of_gas else RpcError)(REVERTED, message, "0x" + outcome.output.hex())
