"""Serves the JSON-RPC requests of a closure from the model, and records them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple, cast

import msgspec
import trio

from node.backend.interface import NetworkBackend
from node.rpc.context import Context, Method, ShardCache
from node.rpc.errors import SERVER, RpcError
from primitives.errors import ShardnetError
from shardnet.client.calls import CALL_TRACER
from shardnet.dev.exploring.asserts import error_shows_assert, trace_shows_assert
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.merging.requests import note_request
from shardnet.dev.exploring.model.methods import NETWORK_FIELDS, READS, WRITES
from shardnet.dev.exploring.model.network import ModelNetwork

_HINTS = {"setNextBlockTimestamp": ", instead of evm_increaseTime", "setTime": ", instead of evm_increaseTime"}
"""Completes the refusal of a method, by its name without the prefix."""


class Request(NamedTuple):
    """A JSON-RPC request to a shard."""

    shard: int
    method: str
    arguments: bytes
    """A JSON array."""


@dataclass(slots=True)
class Recording:
    """The requests of one run of a closure."""

    responses: dict[Request, bytes] = field(default_factory=dict)
    """The encoded result or error of each request, in the order of arrival."""
    has_written: bool = False
    shows_assert: bool = False
    """Whether a request was rejected because a Solidity `assert` failed."""
    refusal: Unsupported | None = None
    """The first refusal. A closure may catch the error that it gets, but the search must end all the same."""


class ModelServer:
    """Runs the ordinary handlers of `methods` on the model, one at a time."""

    def __init__(self, network: ModelNetwork, methods: Mapping[str, Method], context: Context) -> None:
        """`context` is that of any real shard."""
        backend = cast(NetworkBackend, network)
        shards = range(len(network.shards))
        self._contexts = [replace(context, backend=backend, chain=shard, cache=ShardCache(), methods=methods) for shard in shards]
        self._real_context = context
        self._network = network
        self._shards = network.shards
        self._methods = methods
        self.lock = trio.StrictFIFOLock()

    async def serve(self, recording: Recording, shard: int, name: str, arguments: list[object]) -> object:
        """Return the result of a closure's request, or raise its error."""
        request = Request(shard, name, msgspec.json.encode(arguments))
        try:
            self.lock.acquire_nowait()  # Most requests arrive alone, and need no turn of the event loop.
        except trio.WouldBlock:
            await self.lock.acquire()
        try:
            result = await self._result(request, arguments)
        except Unsupported as error:
            recording.refusal = recording.refusal or error
            raise RpcError(SERVER, f"the search over states cannot continue, because {error}") from None
        except (RpcError, ShardnetError) as error:
            recording.responses[request] = _encode_error(error)
            recording.shows_assert |= error_shows_assert(error)
            raise
        else:
            recording.responses[request] = msgspec.json.encode(result)
            return result
        finally:
            recording.has_written |= name in WRITES
            self.lock.release()

    async def response(self, request: Request) -> bytes:
        """Return what `serve` would record for a request that only reads."""
        try:
            return msgspec.json.encode(await self._result(request, msgspec.json.decode(request.arguments)))
        except (RpcError, ShardnetError) as error:
            return _encode_error(error)

    async def has_mined_failed_assert(self) -> bool:
        """Return whether the closure that has just run has mined a transaction in which a Solidity `assert` failed."""
        for shard, hash in self._network.reverted:
            frame = await self._methods["debug_traceTransaction"].handler(self._contexts[shard], ["0x" + hash.hex(), CALL_TRACER])
            if trace_shows_assert(msgspec.json.decode(msgspec.json.encode(frame))):
                return True
        return False

    async def _result(self, request: Request, arguments: list[object]) -> object:
        if request.shard == len(self._contexts):
            raise Unsupported(f"a step or check calls {request.method} on the beacon chain")
        if request.method in ("shard_getCrossShardTransaction", "shard_getOutcome"):
            raise Unsupported(
                f"a step or check calls {request.method}, as jobs() does while a message is in flight", option="delay_arrivals"
            )
        if request.method not in READS and request.method not in WRITES:
            hint = _HINTS.get(request.method.partition("_")[2], "")
            raise Unsupported(f"a step or check calls {request.method}{hint}")
        if (ledger := self._shards[request.shard].ledger) is not None:
            note_request(ledger, request.method, arguments)
        handler = self._methods[request.method].handler
        if request.method == "shard_getNetwork":
            network: Any = await handler(self._real_context, arguments)
            return {name: network[name] for name in NETWORK_FIELDS if name in network} | {"minesOnDemand": True}
        return await handler(self._contexts[request.shard], arguments)


def _encode_error(error: RpcError | ShardnetError) -> bytes:
    return b"error " + (msgspec.json.encode(error.body()) if isinstance(error, RpcError) else str(error).encode())
