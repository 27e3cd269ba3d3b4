"""Reads a shard through its JSON-RPC methods, which also reach shards that this node does not host."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import msgspec

from node.rpc.dispatch import Charge, Dispatcher
from node.rpc.limits import BYTES_PER_CALL
from node.verification.messages import VerificationError


class RefusedError(VerificationError):
    """A JSON-RPC call has failed with the error `code`."""

    def __init__(self, message: str, code: int) -> None:
        super().__init__(message)
        self.code = code


class _Response(msgspec.Struct):
    result: msgspec.Raw = msgspec.Raw(b"null")
    error: dict[str, Any] | None = None


@dataclass(frozen=True, slots=True)
class Chain:
    """A shard, as one request of the API reads it. The client pays for the reads as for its own calls."""

    dispatcher: Dispatcher
    charge: Charge | None

    async def code(self, address: str, block: str = "latest") -> bytes:
        return bytes.fromhex((await self.call("eth_getCode", address, block))[2:])

    async def old_code(self, address: str, number: int) -> bytes:
        """Return the code after a block, for one of many such reads. The dispatcher takes a light call as paid by its request."""
        if self.charge is not None:
            self.charge(1)
        return await self.code(address, hex(number))

    def charge_bytes(self, count: int) -> None:
        if self.charge is not None:
            self.charge(count // BYTES_PER_CALL)

    async def call(self, method: str, *arguments: object) -> Any:
        """Return the result of a JSON-RPC call. Raise `RefusedError` if it fails."""
        return msgspec.json.decode(await self.call_raw(method, *arguments))

    async def call_raw(self, method: str, *arguments: object) -> msgspec.Raw:
        """Return the result of a JSON-RPC call, still encoded. Raise `RefusedError` if it fails."""
        request = msgspec.json.encode({"jsonrpc": "2.0", "id": 1, "method": method, "params": arguments})
        response = msgspec.json.decode(await self.dispatcher.dispatch(request, self.charge), type=_Response)
        if response.error is not None:
            raise RefusedError(response.error["message"], response.error["code"])
        return response.result
