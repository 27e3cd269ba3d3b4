"""Sums all account balances at a block to audit the coin supply. Accounts are read in pages, so other requests can run in between."""

from __future__ import annotations

from shard.engine.interface import Engine, Meter
from shard.executor.queries.reads import ShardReader, require_block
from shard.views import BalancePage, BlockSelector, big

PAGE_ACCOUNTS_MAX = 2000


def balance_page(
    reader: ShardReader, engine: Engine, selector: BlockSelector, after: bytes | None, count: int, meter: Meter
) -> BalancePage:
    """Sum the balances of the next `count` accounts (at most `PAGE_ACCOUNTS_MAX`), ordered by hashed address.

    To continue, pass the previous page's `last` field as `after`. Use the same block number or hash for all pages, not a tag.
    Later pages are no slower to read than the first.

    Raises:
        InvalidQuery: UNKNOWN_BLOCK.
        Interrupted: raised by `meter`, which is called for every account.
    """
    header = require_block(reader.header(selector))
    accounts = 0
    total = 0
    last = after or b""
    limit = max(1, min(count, PAGE_ACCOUNTS_MAX))
    for key, account in engine.iterate_accounts(header.state_root, after or b""):
        meter()
        accounts = accounts + 1
        total = total + account.balance
        last = key
        if accounts == limit:
            return BalancePage(accounts, big(total), last)
    return BalancePage(accounts, big(total), None)
