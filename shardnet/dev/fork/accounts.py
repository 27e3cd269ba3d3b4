"""Reads of accounts, and of transactions by nonce, from before the fork. Many providers lack these methods, so others serve them."""

from __future__ import annotations

from dataclasses import replace

from node.rpc.errors import RpcError
from node.rpc.methods.dev.control_helpers import parse_number
from node.rpc.methods.otterscan import by_sender_and_nonce
from node.rpc.params.forms import data, parse_address, parse_block
from primitives.errors import InvalidQuery, QueryReason
from primitives.headers import EMPTY_CODE_HASH, EMPTY_TRIE_ROOT
from primitives.types import ZERO_ROOT
from shardnet.dev.fork import searches
from shardnet.dev.fork.causes import UNSUPPORTED, ProviderFailed
from shardnet.dev.fork.forwarding import forward
from shardnet.dev.fork.history import Asked, Route, state_at

_HASH_BY_NONCE = "ots_getTransactionBySenderAndNonce"
_INFO = {"balance": "eth_getBalance", "nonce": "eth_getTransactionCount", "code": "eth_getCode"}
_EMPTY_HASHES = {"storageRoot": data(EMPTY_TRIE_ROOT), "codeHash": data(EMPTY_CODE_HASH)}
_IN_PROOF = {"nonce": "nonce", "balance": "balance", "storageRoot": "storageHash", "codeHash": "codeHash"}


async def _account(asked: Asked) -> object:
    remote = asked.remote
    address = data(parse_address(asked.arguments[0], "argument 0"))
    block = parse_block(asked.arguments[1], "argument 1")
    height = await asked.height(block)
    if height is None or height >= remote.pin.number:
        return await asked.local()
    selector = {"blockHash": data(block)} if isinstance(block, bytes) else hex(height)
    if asked.name == "eth_getAccountInfo":
        return {field: await state_at(replace(asked, name=method), 1, height, [address, selector]) for field, method in _INFO.items()}
    proof = await state_at(replace(asked, name="eth_getProof"), 2, height, [address, [], selector])
    account = {field: proof[source] for field, source in _IN_PROOF.items()}
    # The proof of a missing account has zeros for both hashes.
    return account | _EMPTY_HASHES if account["codeHash"] == data(ZERO_ROOT) else account


async def _by_nonce(asked: Asked) -> object:
    try:
        if (found := await asked.local()) is not None:
            return found
    except InvalidQuery as error:
        if error.reason is not QueryReason.HISTORY_BEGINS:
            raise
    sender = data(parse_address(asked.arguments[0], "argument 0"))
    nonce = parse_number(asked.arguments[1], "argument 1")
    try:
        return await forward(asked.remote, asked.name, (sender, hex(nonce)), "blockNumber")
    except RpcError as error:
        if not isinstance(error.__cause__, ProviderFailed) or error.__cause__.cause is not UNSUPPORTED:
            raise
    wanted = await searches.ROUTES[_HASH_BY_NONCE](
        replace(asked, name=_HASH_BY_NONCE, handler=by_sender_and_nonce, arguments=[sender, nonce])
    )
    return None if wanted is None else await forward(asked.remote, "eth_getTransactionByHash", (wanted,), "blockNumber")


ROUTES: dict[str, Route] = {"eth_getAccount": _account, "eth_getAccountInfo": _account, "eth_getTransactionBySenderAndNonce": _by_nonce}
