"""Reads a shard through its JSON-RPC methods, which also reach shards that this node does not host."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import msgspec

from node.rpc.dispatch import Charge, Dispatcher
from node.rpc.limits import BYTES_PER_CALL
from node.verification.messages import VerificationError
from primitives.hashing import keccak256

_IMPLEMENTATION_SLOT = hex(int.from_bytes(keccak256(b"eip1967.proxy.implementation")) - 1)


@dataclass(frozen=True, slots=True)
class Chain:
    """A shard, as one request of the API reads it. The client pays for the reads as for its own calls."""

    dispatcher: Dispatcher
    charge: Charge | None

    async def code(self, address: str) -> bytes:
        return bytes.fromhex((await self._hex("eth_getCode", address, "latest"))[2:])

    async def implementation(self, address: str) -> str:
        """Return the address in a proxy's slot of ERC-1967, or an empty text."""
        digits = (await self._hex("eth_getStorageAt", address, _IMPLEMENTATION_SLOT, "latest"))[2:][-40:]
        return f"0x{digits}" if digits.strip("0") else ""

    async def creation(self, address: str) -> dict[str, object] | None:
        """Return a contract's creator and creating transaction, in Etherscan's format."""
        found = await self._call("ots_getContractCreator", address)
        return None if found is None else {"contractAddress": address, "contractCreator": found["creator"], "txHash": found["hash"]}

    def charge_bytes(self, count: int) -> None:
        if self.charge is not None:
            self.charge(count // BYTES_PER_CALL)

    async def _hex(self, method: str, *arguments: str) -> str:
        return str(await self._call(method, *arguments))

    async def _call(self, method: str, *arguments: str) -> Any:
        request = msgspec.json.encode({"jsonrpc": "2.0", "id": 1, "method": method, "params": arguments})
        response = msgspec.json.decode(await self.dispatcher.dispatch(request, self.charge))
        if "error" in response:
            raise VerificationError(response["error"]["message"])
        return response["result"]
