"""Reads the accounts of transaction senders at a shard's head."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping

from node.admission.head_cache import HeadCache
from node.admission.head_reads import read_at_head
from node.core.chains.shard.chain import ShardChain
from node.executors.executor import Executor
from node.executors.requests.reads import Account, Accounts
from primitives.errors import Unavailable
from primitives.types import Address
from shard.views import AccountView


async def read_senders(
    chain: Callable[[], ShardChain], link: Executor, cache: HeadCache, senders: Collection[Address]
) -> tuple[Mapping[bytes, AccountView], Unavailable | None]:
    """Return the senders' accounts at the shard's latest final block, and the error if some of them could not be read.

    The accounts that `cache` lacks are read in one request. Use the result before the next `await`. After that, a newer block may be final.
    """

    def cached() -> dict[bytes, AccountView]:
        head = chain().tree.head
        return {sender: found for sender in senders if (found := cache.get(head.outcome, Account(head.info.height, sender))) is not None}

    async def read(root: bytes) -> dict[bytes, AccountView] | None:
        head = chain().tree.head
        outcome = head.outcome
        known = cached()
        missing = [sender for sender in senders if sender not in known]
        found = await link.request(Accounts(tuple((root, sender) for sender in missing))) if missing else ()
        if chain().tree.head.outcome is not outcome:
            return None
        for sender, account in zip(missing, found, strict=True):
            if account is None:
                return None
            known[sender] = account
            cache.put(outcome, Account(head.info.height, sender), account)
        return known

    try:
        return (await read_at_head(chain, read))[1], None
    except Unavailable as error:
        return cached(), error
