"""Turns a request body into a response body: JSON-RPC 2.0 envelopes, batches and errors (docs/reference/json-rpc.md#request-format)."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, TypeVar

import msgspec
import trio

from node.backend.turns import CHARGE, CLIENT
from node.executors.rebuild_time import BatchDeadline
from node.rpc.context import CLIENT_USAGE, USER_AGENT, Context, Method
from node.rpc.dialects import DIALECT, Dialect, advise_on_code_size, choose_dialect, in_dialect
from node.rpc.errors import (
    BATCH_PAUSED,
    CODES,
    INTERNAL,
    INVALID_REQUEST,
    METHOD_NOT_FOUND,
    PARSE_ERROR,
    PRUNED,
    RESPONSE_TOO_LARGE,
    TIMEOUT,
    NotFound,
    RpcError,
    batch_too_slow,
    control_error,
    invalid_params,
    query_error,
    timeout_error,
    transaction_error,
    unavailable_error,
)
from node.rpc.grants.turns import turn
from node.rpc.limits import (
    BATCH_CALLS_AT_ONCE_MAX,
    BATCH_CALLS_MAX,
    BATCH_CALLS_PER_TURN,
    BATCH_TIMEOUT_SECONDS,
    BRACKETS_UNCHECKED_MAX,
    COMMAS_FREE_MAX,
    COMMAS_PER_CALL,
    DEV_TRACE_BYTES_MAX,
    HEAVY_CALL_COST,
    JSON_VALUES_MAX,
    NESTING_MAX,
    PEER_BATCH_TIMEOUT_SECONDS,
    RESPONSE_BYTES_MAX,
    SINGLE_RESPONSE_BYTES_MAX,
)
from node.rpc.methods.registry import HEAVY, QUEUED
from node.rpc.nesting import shape_of
from node.rpc.pacing import pacer_of
from node.rpc.params.forms import IS_LENIENT
from node.rpc.rollbacks import has_rolled_back, repeat_after_rollbacks
from node.rpc.subscriptions.session import Notifier
from primitives.errors import (
    Busy,
    ControlReason,
    Interrupted,
    InvalidControl,
    InvalidQuery,
    InvalidTransaction,
    QueryReason,
    RequestCrashed,
    Unavailable,
)
from primitives.support.log_events import LogEvent

_LOG = logging.getLogger(__name__)
_NULL = b"null"
_NAME_CHARACTERS_MAX = 100
CONTROL_LIMITS = frozenset(
    {ControlReason.TOO_MANY_BLOCKS, ControlReason.TOO_MANY_SNAPSHOTS, ControlReason.SNAPSHOTS_TOO_LARGE, ControlReason.TOO_MANY_ACCOUNTS}
)
"""The errors of development methods, such as dev_snapshot, that mean "limit exceeded". They are counted in the metrics."""
_NOT_FOUND = object()
"""Placeholder for a result that has not been computed yet."""
Result = TypeVar("Result")
Charge = Callable[[int], None]
"""Callback that charges a number of calls to a client's rate limit. It raises `RateLimitError` if the client is over the limit."""


class _Call(msgspec.Struct, gc=False):
    """A JSON-RPC request object. Its fields are not validated, so that the id of an invalid request can still be echoed."""

    jsonrpc: object = None
    id: msgspec.Raw = msgspec.Raw(b"")
    """The request id as raw JSON, so that it is echoed exactly. Empty for a notification."""
    method: object = None
    params: object = None

    @property
    def has_good_id(self) -> bool:
        """True if the id is a string, a number, null or absent."""
        return bytes(self.id)[:1] in _ID_STARTS


_CALL = msgspec.json.Decoder(_Call)
_CALLS = msgspec.json.Decoder(list[msgspec.Raw])
_GOOD_CALLS = msgspec.json.Decoder(list[_Call])
_ANYTHING = msgspec.json.Decoder(msgspec.Raw)
_ENCODER = msgspec.json.Encoder()
_SPACE = b" \t\r\n"
_ID_STARTS = b'"-0123456789n'
"""The possible first bytes of a valid request id, which is a JSON string, number or null."""


def _failure(identity: bytes, error: RpcError) -> bytes:
    return b'{"jsonrpc":"2.0","id":%b,"error":%b}' % (identity, _ENCODER.encode(error.body()))


def error_response(error: RpcError) -> bytes:
    """Return an error response with a null id, for a request whose id is not known."""
    return _failure(_NULL, error)


def _parse_error(error: Exception) -> RpcError:
    return RpcError(PARSE_ERROR, f"parse error: {error}")


def _outcome(error: RpcError) -> str:
    """Return an error's code as a metric label. Unknown codes relayed from peers share one label, to keep the number of labels bounded."""
    return str(error.code) if error.code in CODES else "peer_error"


def _decode(body: bytes) -> _Call:
    """Decode a single call. Raise `RpcError` if the body is not a JSON object."""
    try:
        call = _CALL.decode(body)
        # The id is echoed verbatim, and the decoder has not checked that it is valid UTF-8.
        str(call.id, "utf-8")
        return call
    except msgspec.ValidationError as error:
        if body.lstrip(_SPACE)[:1] == b"{":
            raise _parse_error(error) from error
        try:
            _ANYTHING.decode(body)
        except (msgspec.DecodeError, RecursionError) as malformed:
            raise _parse_error(malformed) from error
        raise RpcError(INVALID_REQUEST, "invalid request: the body is not an object or an array of objects") from error
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise _parse_error(error) from error


def _decode_batch(body: bytes) -> Sequence[_Call | RpcError]:
    """Decode a batch, with an error in place of each invalid call. Raise `RpcError` if the body is not a JSON array."""
    if body.isascii():
        try:
            return _GOOD_CALLS.decode(body)
        except (msgspec.DecodeError, RecursionError):
            pass  # some call is invalid, but the others must still be served
    try:
        items = _CALLS.decode(body)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise _parse_error(error) from error
    return [_try_decode(bytes(item)) for item in items]


async def _excess(body: bytes, commas: int) -> tuple[str, RpcError] | None:
    """Check a request's size and depth before decoding. Return (name of the exceeded limit, error), or None if within all limits.

    `commas`, the number of commas in `body`, is a cheap bound on the batch size. Decoding a deep body could overflow the C stack and
    crash the process, because the EVM library sets Python's recursion limit very high.
    """
    may_be_deep = body.count(b"[") + body.count(b"{") > BRACKETS_UNCHECKED_MAX
    if not may_be_deep and commas < BATCH_CALLS_MAX:
        return None
    levels_max = NESTING_MAX if may_be_deep else BRACKETS_UNCHECKED_MAX
    shape = await shape_of(body, levels_max, JSON_VALUES_MAX)
    if shape.depth > levels_max:
        return "nesting_max", RpcError(PARSE_ERROR, f"parse error: arrays and objects nest deeper than {NESTING_MAX} levels")
    if shape.values > JSON_VALUES_MAX:
        return "json_values_max", RpcError(INVALID_REQUEST, f"request too large: over {JSON_VALUES_MAX} values, send it in parts")
    if shape.items > BATCH_CALLS_MAX and body.lstrip(_SPACE)[:1] == b"[":
        return "batch_calls_max", RpcError(INVALID_REQUEST, f"batch too large: {shape.items} calls, at most {BATCH_CALLS_MAX}")
    return None


class Dispatcher:
    """Decodes the requests of one endpoint, runs their handlers and encodes the responses."""

    def __init__(
        self, context: Context, methods: dict[str, Method], response_bytes_max: int | None = None, *, is_for_peers: bool = False
    ) -> None:
        self._single_bytes_max = response_bytes_max or (DEV_TRACE_BYTES_MAX if context.is_dev else SINGLE_RESPONSE_BYTES_MAX)
        self._response_bytes_max = RESPONSE_BYTES_MAX if response_bytes_max is None else response_bytes_max
        self._is_for_peers = is_for_peers
        self._context = replace(context, methods=methods)
        self._methods = methods
        self._observe = context.observe

    @property
    def chain(self) -> int:
        """The number of the endpoint's shard, or that of the beacon chain."""
        return self._context.chain

    def with_notifier(self, notifier: Notifier) -> Dispatcher:
        """Return a copy of this dispatcher that supports subscriptions, for handling one WebSocket message."""
        return Dispatcher(replace(self._context, notifier=notifier), self._methods)

    async def dispatch(self, body: bytes, charge: Charge | None = None) -> bytes:
        """Run a JSON-RPC request and return the response body, which is empty for notifications.

        `charge` is a callback that counts the request's cost against the client's rate limit. It may raise `RateLimitError`.
        """
        has_controls = self._context.backend.genesis.parameters.developer_controls
        CHARGE.set(charge)
        CLIENT.set(CLIENT_USAGE.get())
        IS_LENIENT.set(has_controls)
        DIALECT.set(choose_dialect(USER_AGENT.get(), is_anvil=self._context.is_anvil) if has_controls else Dialect.GETH)
        commas = body.count(b",")
        if charge is not None and commas > COMMAS_FREE_MAX:
            charge(commas // COMMAS_PER_CALL)
        if (excess := await _excess(body, commas)) is not None:
            self._observe.limit_hit(excess[0])
            return self._refused(excess[1])
        if body.lstrip(_SPACE)[:1] == b"[":
            return await self._batch(body, charge)
        try:
            call = _decode(body)
        except RpcError as error:
            return self._refused(error)
        if charge is not None and (cost := _cost([call])) > 1:
            charge(cost - 1)
        response = await self._call(call)
        if len(response) > self._single_bytes_max:
            return self._too_large(call, self._single_bytes_max)
        return response

    async def refusal(self, body: bytes, error: RpcError) -> bytes:
        """Return a JSON-RPC response that rejects every call in the request with `error`. No call is run."""
        if await _excess(body, body.count(b",")) is not None:
            return error_response(error)
        is_batch = body.lstrip(_SPACE)[:1] == b"["
        try:
            items = [bytes(item) for item in _CALLS.decode(body)] if is_batch else [body]
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
            return error_response(error)
        calls = [call for call in map(_try_decode, items) if isinstance(call, _Call)]
        identities = [identity for identity in (bytes(call.id) for call in calls) if identity and identity[:1] in _ID_STARTS]
        if not identities:
            return error_response(error)  # also for notifications, or the client would assume that they ran
        responses = [_failure(identity, error) for identity in identities]
        return b"[" + b",".join(responses) + b"]" if is_batch else b"".join(responses)

    async def _batch(self, body: bytes, charge: Charge | None) -> bytes:
        try:
            calls = _decode_batch(body)
        except RpcError as error:
            return self._refused(error)
        if not calls:
            return self._refused(RpcError(INVALID_REQUEST, "empty batch"))
        if charge is not None and (cost := _cost(calls)) > 1:
            charge(cost - 1)
        if any(map(_is_faucet, calls)) and not self._context.backend.runs_all_validators():
            async with trio.open_nursery() as grants:
                responses = await self._in_order(calls, grants)
        else:
            responses = await self._in_order(calls, None)
        return b"[" + b",".join(filter(None, responses)) + b"]" if any(responses) else b""

    async def _in_order(self, calls: Sequence[_Call | RpcError], grants: trio.Nursery | None) -> list[bytes]:
        """Return the response to each call. Faucet requests wait for their block in `grants`, and fill in their responses later."""
        responses = [b""] * len(calls)

        async def run_grant(place: int, call: _Call, turn_ended: trio.Event) -> None:
            with turn(turn_ended.set):
                responses[place] = await self._call(call)

        room = self._response_bytes_max
        found: list[object] = []
        late: RpcError | None = None
        deadline = BatchDeadline(PEER_BATCH_TIMEOUT_SECONDS if self._is_for_peers else BATCH_TIMEOUT_SECONDS)
        for i, call in enumerate(calls):
            if i % BATCH_CALLS_PER_TURN == BATCH_CALLS_PER_TURN - 1:
                await trio.lowlevel.checkpoint()
            if not found:
                late = late or self._lateness(deadline)
                found = [late] if late else await self._many(calls, i) if room > 0 else []
            result = found.pop() if found else _NOT_FOUND
            if isinstance(call, RpcError):
                response = self._refused(call)
            elif room <= 0:
                response = self._too_large(call, self._response_bytes_max) if call.id else b""
            elif grants is not None and result is _NOT_FOUND and _is_faucet(call):
                turn_ended = trio.Event()
                grants.start_soon(run_grant, i, call, turn_ended)
                await turn_ended.wait()
                continue
            else:
                response = await self._call(call) if result is _NOT_FOUND else self._response(call, result)
                room -= len(response) + 1
                if room < 0:
                    response = self._too_large(call, self._response_bytes_max)
                    room = 0
            responses[i] = response
        return responses

    async def _many(self, calls: Sequence[_Call | RpcError], first: int) -> list[object]:
        """Run `calls[first]` and the directly following calls of the same method together, through the method's batch handler.

        Return their results or errors in reverse order, ready to be popped. Return [] if the calls must run one by one.
        """
        call = calls[first]
        name = call.method if isinstance(call, _Call) else None
        method = self._methods.get(name) if isinstance(name, str) else None
        if method is None or method.many is None or not method.joins(self._context):
            return []
        results: list[object] = []
        good: list[tuple[int, list[object]]] = []
        for i in range(first, min(len(calls), first + BATCH_CALLS_AT_ONCE_MAX)):
            call = calls[i]
            if not isinstance(call, _Call) or call.method != name:
                break
            results.append(None)
            if not call.has_good_id:
                continue
            try:
                good.append((i - first, self._prepare(call)[1]))
            except RpcError as error:
                results[-1] = error
        if len(results) < 2:
            return []
        try:
            found = await self._guarded(str(name), method, method.many(self._context, [arguments for _, arguments in good]))
        except RpcError as error:
            found = [error] * len(good)
        for (place, _), result in zip(good, found, strict=True):
            results[place] = self._to_rpc_error(str(name), result) if isinstance(result, Exception) else result
        return results[::-1]

    def _lateness(self, deadline: BatchDeadline) -> RpcError | None:
        """Return the error for the remaining calls of a batch, or None if they may still start."""
        if deadline.has_passed:
            self._observe.limit_hit("batch_seconds_max")
            return batch_too_slow()
        return RpcError(TIMEOUT, BATCH_PAUSED) if self._is_for_peers and deadline.has_passed_with_rebuilds else None

    def _refused(self, error: RpcError) -> bytes:
        self._observe.request("unknown", _outcome(error))
        return error_response(error)

    def _too_large(self, call: _Call, most: int) -> bytes:
        self._observe.limit_hit("response_bytes_max")
        return _failure(bytes(call.id), RpcError(RESPONSE_TOO_LARGE, f"response too large: over {most} bytes"))

    async def _call(self, call: _Call) -> bytes:
        """Run one call and return its encoded response, which is empty for a notification."""
        result: object = None
        if call.has_good_id:
            try:
                result = await self._result(call)
            except RpcError as error:
                result = error
        return self._response(call, result)

    def _response(self, call: _Call, result: object) -> bytes:
        """Encode a call's result or error as a response. The response to a notification is empty."""
        if isinstance(result, RpcError):
            # An error and its frames refer to each other, which would keep the decoded arguments until a garbage collection.
            result.__traceback__ = None
            result.__context__ = None
            result.__cause__ = None
        identity = bytes(call.id)
        if identity and identity[:1] not in _ID_STARTS:
            return self._refused(RpcError(INVALID_REQUEST, "invalid request: id is not a string, a number or null"))
        name = call.method
        known = name if isinstance(name, str) and name in self._methods else "unknown"
        if isinstance(result, RpcError):
            # "Pruned" only tells a peer where to look. If a client gets that error, the client's node counts it.
            if not (self._is_for_peers and result.code == PRUNED):
                self._observe.request(known, _outcome(result))
            # An invalid request gets a response even without an id (JSON-RPC 2.0, section 5).
            if not identity and result.code != INVALID_REQUEST:
                return b""
            if self._context.backend.genesis.parameters.developer_controls:
                advise_on_code_size(result)
            return _failure(identity or _NULL, in_dialect(result, known, call.params))
        encoded = _ENCODER.encode(result)
        self._observe.request(known, "ok")
        return b'{"jsonrpc":"2.0","id":%b,"result":%b}' % (identity, encoded) if identity else b""

    def _prepare(self, call: _Call) -> tuple[Method, list[object]]:
        if call.jsonrpc != "2.0":
            raise RpcError(INVALID_REQUEST, 'invalid request: jsonrpc must be "2.0"')
        name = call.method
        if not isinstance(name, str):
            raise RpcError(INVALID_REQUEST, "invalid request: method must be a string")
        method = self._methods.get(name)
        if method is None:
            raise RpcError(METHOD_NOT_FOUND, f"the method {name[:_NAME_CHARACTERS_MAX]} does not exist/is not available")
        return method, _arguments(method, call.params)

    async def _result(self, call: _Call) -> object:
        method, arguments = self._prepare(call)

        def run() -> Awaitable[object]:
            return self._guarded(str(call.method), method, method.handler(self._context, arguments))

        began = trio.current_time()
        try:
            return await run()
        except NotFound:
            # A rollback may have undone the block that the handler chose for its reads. The call has changed nothing, so repeat it.
            if method.is_control or not has_rolled_back(self._context, began):
                raise
        return await repeat_after_rollbacks(self._context, run)

    async def _through_gate(self, method: Method, work: Coroutine[Any, Any, Result]) -> Result:
        if method.is_control:
            return await work
        async with self._context.call_gate.passed():
            return await work

    async def _guarded(self, name: str, method: Method, work: Coroutine[Any, Any, Result]) -> Result:
        """Await a handler and return its result. Convert any exception to `RpcError`."""
        try:
            if name in QUEUED and (usage := CLIENT_USAGE.get()) is not None:
                on_wait = partial(self._observe.limit_hit, "client_new_calls_max")
                return await pacer_of(usage).run(partial(self._through_gate, method, work), on_wait)
            return await self._through_gate(method, work)
        except RpcError:
            raise
        except Exception as error:
            raise self._to_rpc_error(name, error) from error
        finally:
            work.close()

    def _to_rpc_error(self, name: str, error: Exception) -> RpcError:
        """Convert an exception to the error that the client sees. If an exceeded limit caused it, count that in the metrics."""
        match error:
            case RpcError():
                return error
            case InvalidTransaction():
                return transaction_error(error)
            case InvalidControl():
                if error.reason in CONTROL_LIMITS:
                    self._observe.limit_hit(error.reason.code)
                return control_error(error)
            case InvalidQuery():
                if error.reason is QueryReason.OVER_LIMIT:
                    self._observe.limit_hit("query_max")
                return query_error(error)
            case Interrupted():
                self._observe.limit_hit(error.limit)
                return timeout_error(error)
            case Unavailable() if not isinstance(error, RequestCrashed):
                if isinstance(error, Busy):
                    self._observe.limit_hit(error.limit)
                return unavailable_error(error)
            case _:
                return _fault(name, error)


def _fault(name: str, error: Exception) -> RpcError:
    """Log an unexpected exception and return an internal error. A bug in serving a client must not stop a validator."""
    _LOG.error(LogEvent("rpc_fault", method=name), exc_info=error)
    return RpcError(INTERNAL, "internal error: see the node's log")


def _cost(calls: Sequence[_Call | RpcError]) -> int:
    names = (call.method if isinstance(call, _Call) else None for call in calls)
    return sum(HEAVY_CALL_COST if isinstance(name, str) and name in HEAVY else 1 for name in names)


def _is_faucet(call: _Call | RpcError) -> bool:
    return isinstance(call, _Call) and call.method == "dev_faucet"


def _try_decode(item: bytes) -> _Call | RpcError:
    try:
        return _decode(item)
    except RpcError as error:
        return error


def _arguments(method: Method, params: object) -> list[object]:
    """Check the number of arguments and return them, padded with None to the method's maximum."""
    if params is None:
        params = []
    if not isinstance(params, list):
        raise invalid_params("non-array args: params is not an array")
    most = method.required + method.optional
    if len(params) > most:
        raise invalid_params(f"too many arguments, want at most {most}")
    for i in range(method.required):
        if i >= len(params) or params[i] is None:
            raise invalid_params(f"missing value for required argument {i}")
    return params + [None] * (most - len(params))
