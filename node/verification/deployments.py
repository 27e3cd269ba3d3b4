"""Finds the init code of a deployed contract in the trace of the transaction that created it, which also covers factories."""

from __future__ import annotations

from typing import Generic, NamedTuple, TypeVar

import msgspec

from node.verification.chain import Chain
from node.verification.jobs import Metrics
from node.verification.limits import INIT_CODES_CACHED_MAX
from node.verification.origins import Target
from primitives.hashing import keccak256

Result = TypeVar("Result")


class _Response(msgspec.Struct, Generic[Result]):
    result: Result | None = None


class _Hashed(msgspec.Struct):
    hash: str


class _Action(msgspec.Struct):
    init: str = ""


class _Created(msgspec.Struct):
    address: str = ""
    code: str = ""


class _Frame(msgspec.Struct, rename="camel"):
    action: _Action
    block_number: int
    block_hash: str
    result: _Created | None = None


class _Creation(NamedTuple):
    init_code: bytes
    block_number: int
    block_hash: str


class Deployments:
    """Caches init code, because tracing is expensive. An entry is used only while its block is part of the chain."""

    def __init__(self, metrics: Metrics) -> None:
        self._metrics = metrics
        self._cache: dict[tuple[int, str, bytes], _Creation] = {}

    async def target(self, chain: Chain, address: str, code_hash: bytes, transaction_hash: str | None = None) -> Target:
        """Return the contract with this code at an address. Passing the hash of the transaction that created it saves a search.

        Its init code is unknown if the block is pruned or cannot be traced now, or if no transaction on this shard created the code:
        it came from the genesis, from a move or from a development method.
        """
        address = address.lower()
        key = (chain.dispatcher.chain, address, code_hash)
        creation = self._cache.get(key)
        if creation is None or not await _is_canonical(chain, creation):
            creation = await _find_creation(chain, address, code_hash, transaction_hash)
        self._cache.pop(key, None)
        if creation is None:
            return Target(chain.dispatcher.chain, address)
        self._cache[key] = creation
        if len(self._cache) > INIT_CODES_CACHED_MAX:
            del self._cache[next(iter(self._cache))]
            self._metrics.limit_hit("init_codes_cached_max")
        return Target(chain.dispatcher.chain, address, creation.init_code)


async def _is_canonical(chain: Chain, creation: _Creation) -> bool:
    block = await _call(chain, _Response[_Hashed], "eth_getBlockByNumber", hex(creation.block_number), False)
    return block is not None and block.hash == creation.block_hash


async def _find_creation(chain: Chain, address: str, code_hash: bytes, transaction_hash: str | None) -> _Creation | None:
    if transaction_hash is None:
        transaction = await _call(chain, _Response[_Hashed], "ots_getContractCreator", address)
        if transaction is None:
            return None
        transaction_hash = transaction.hash
    # Earlier creations at this address were reverted.
    for frame in reversed(await _call(chain, _Response[list[_Frame]], "trace_transaction", transaction_hash) or ()):
        if frame.result is not None and frame.result.address.lower() == address:
            if keccak256(bytes.fromhex(frame.result.code[2:])) != code_hash:
                return None
            return _Creation(bytes.fromhex(frame.action.init[2:]), frame.block_number, frame.block_hash)
    return None


async def _call(chain: Chain, form: type[_Response[Result]], method: str, *arguments: object) -> Result | None:
    """Return the result of a call, or None if it fails. A fork's remote node may also return another format."""
    request = msgspec.json.encode({"jsonrpc": "2.0", "id": 1, "method": method, "params": arguments})
    try:
        return msgspec.json.decode(await chain.dispatcher.dispatch(request, chain.charge), type=form).result
    except msgspec.ValidationError:
        return None
