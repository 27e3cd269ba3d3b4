"""Requests the history of a forked chain from its provider. Validates each result, and caches it for offline reruns."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from functools import partial
from typing import Any, NamedTuple

from node.rpc.errors import RpcError
from node.rpc.forwarding.routing import trimmed
from node.rpc.params.forms import parse_block
from shardnet.client.rpc import REVERTED_CODE
from shardnet.dev.fork.causes import LAGGING, REJECTED, UNSUPPORTED, Failure, ProviderFailed
from shardnet.dev.fork.provider import Call
from shardnet.dev.fork.remote import Remote, invalid_result

_WITH_HEX = ("eth_getBalance", "eth_getTransactionCount", "eth_getCode", "eth_getStorageAt", "eth_call", "eth_estimateGas")
_MAY_BE_NULL = re.compile(r".*(AndIndex|BySenderAndNonce)|ots_getContractCreator|eth_getAccount")
"""Methods that may find nothing in a block that exists. For others, null comes from a node that lacks the block."""


class NamedBlock(NamedTuple):
    """A block that argument number `at` of a request for state names by its hash."""

    at: int
    number: int
    hash: bytes


def is_inherited(remote: Remote, found: object, field: str) -> bool:
    """Return whether a result from the remote chain dates from the fork block or earlier. Its block number is `found[field]`."""
    try:
        return isinstance(found, dict) and int(found[field], 16) <= remote.pin.number
    except (KeyError, TypeError, ValueError):
        return False


def _is_valid(remote: Remote, name: str, arguments: Sequence[object], found: Any) -> bool:
    """Return whether `found` is a well-formed result of the JSON-RPC method `name`. For most methods, any result passes."""
    if name in ("eth_getLogs", "trace_filter"):
        return isinstance(found, list) and (name == "trace_filter" or all(is_inherited(remote, each, "blockNumber") for each in found))
    if name == "eth_feeHistory":
        return isinstance(found, dict) and "oldestBlock" in found
    if name == "eth_getBlockByNumber":
        wanted = arguments[0] if type(arguments[0]) is int else parse_block(arguments[0], "argument 0")
        return is_inherited(remote, found, "number") and (isinstance(wanted, bytes) or wanted == int(found["number"], 16))
    if name == "eth_getProof":
        return isinstance(found, dict) and all(isinstance(found.get(each), str) for each in ("nonce", "balance", "storageHash", "codeHash"))
    if name.startswith("ots_searchTransactions"):
        return isinstance(found, dict) and "lastPage" in found and all(isinstance(found.get(each), list) for each in ("txs", "receipts"))
    return name not in _WITH_HEX or (isinstance(found, str) and re.fullmatch("0x[0-9a-fA-F]*", found) is not None)


def _check(remote: Remote, may_be_null: bool, call: Call, found: object) -> Failure | None:
    if found is None:
        return None if may_be_null else Failure(LAGGING, f"null for {call[0]}")
    return None if _is_valid(remote, *call, found) else invalid_result(call[0])


def _request(remote: Remote, name: str, arguments: Sequence[object], place: str | None, block: NamedBlock | None) -> Any:
    """Fetch, cache and return the result of a call. Blocking. Raise `ProviderFailed` on failure."""
    key = json.dumps([name, arguments])
    provider = remote.provider
    witness = (remote.pin.number, remote.pin.hash)
    if block is not None and not provider.reads_by_hash:
        arguments = [hex(block.number) if at == block.at else each for at, each in enumerate(arguments)]
        witness = (block.number, block.hash)
    check = partial(_check, remote, place is not None or _MAY_BE_NULL.fullmatch(name) is not None)
    send = partial(remote.send_witnessed, provider, [(name, arguments)], check, witness)
    try:
        (found,) = send()
        if found is None or found == []:  # A provider may spread one batch over several nodes, so the witness is no proof.
            (found,) = send()
    except ProviderFailed as error:
        if error.cause is REJECTED and error.refusal is not None and error.refusal.code == REVERTED_CODE:
            remote.cache.add({f"revert {key}": json.dumps([error.refusal.message, error.refusal.data])})
        raise
    found = found if place is None or is_inherited(remote, found, place) else None
    remote.cache.add({key: json.dumps(found)})
    return found


async def forward(
    remote: Remote,
    name: str,
    arguments: Sequence[object],
    place: str | None = None,
    *,
    block: NamedBlock | None = None,
    is_optional: bool = False,
) -> Any:
    """Call the remote RPC method `name`, with caching. Return None if `place`, the result's block number field, is after the fork.

    With `is_optional`, also return None if the provider lacks the method.
    """
    arguments = trimmed(arguments)
    key = json.dumps([name, arguments])
    if (cached := remote.cache.get(key)) is not None:
        return json.loads(cached)
    if (revert := remote.cache.get(f"revert {key}")) is not None:
        raise RpcError(REVERTED_CODE, *json.loads(revert))
    try:
        return await remote.waits.in_thread(partial(remote.waits.run, partial(_request, remote, name, arguments, place, block)))
    except ProviderFailed as error:
        refusal = error.refusal
        if is_optional and error.cause is UNSUPPORTED:
            return None
        if refusal is None or not error.cause.is_passed_on:
            raise
        raise RpcError(refusal.code, refusal.message, refusal.data if isinstance(refusal.data, str) else None) from error
