"""The eth_* methods that return several fields of an account at once, as reth and anvil do. A missing account appears as empty."""

from __future__ import annotations

import msgspec

from node.executors.requests.calls import PendingAccounts, PendingCode
from node.executors.requests.reads import Account, Code
from node.rpc.context import Context
from node.rpc.declarations import shard_method
from node.rpc.errors import require_block
from node.rpc.params.forms import data, parse_address, parse_block, quantity
from node.rpc.pending import next_block_to_read
from shard.views import AccountView, BlockSelector, NextBlock


def _parse(context: Context, arguments: list[object]) -> tuple[bytes, BlockSelector, NextBlock | None]:
    """Return the address, the block and, for `pending`, the next block. A tag becomes a number, so that all reads see one block."""
    address = parse_address(arguments[0], "argument 0")
    selector = parse_block(arguments[1], "argument 1")
    heads = context.shard().heads()
    numbers: dict[object, int] = {"latest": heads.latest.number, "safe": heads.safe.number, "finalized": heads.finalized.number}
    return address, numbers.get(selector, selector), next_block_to_read(context, arguments[1])


async def _account(context: Context, address: bytes, selector: BlockSelector, pending: NextBlock | None) -> AccountView:
    if pending is None:
        return require_block(await context.shard().request(Account(selector, address)))
    (account,) = await context.execute(PendingAccounts(pending, (address,)))
    # The preview may leave out some of the sender's pooled transactions, but eth_getTransactionCount counts them.
    return msgspec.structs.replace(account, nonce=await context.shard().pending_nonce(address))


@shard_method("eth_getAccount(address, block?) -> object")
async def get_account(context: Context, arguments: list[object]) -> object:
    """Nonce, balance, storage root and code hash of an account."""
    account = await _account(context, *_parse(context, arguments))
    hashes = {"storageRoot": data(account.storage_root), "codeHash": data(account.code_hash)}
    return {"nonce": hex(account.nonce), "balance": quantity(account.balance)} | hashes


@shard_method("eth_getAccountInfo(address, block?) -> object")
async def get_account_info(context: Context, arguments: list[object]) -> object:
    """Balance, nonce and code of an account."""
    address, selector, pending = _parse(context, arguments)
    account = await _account(context, address, selector, pending)
    if pending is None:
        code = require_block(await context.shard().request(Code(selector, address)))
    else:
        code = await context.execute(PendingCode(pending, address))
    return {"balance": quantity(account.balance), "nonce": hex(account.nonce), "code": data(code)}
