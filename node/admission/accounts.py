"""Accounts of one shard's senders in the state of its final head."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping

from node.admission.head_reads import read_at_head
from node.core.chains.shard_chain import ShardChain
from node.executors.executor import Executor
from node.executors.requests.reads import Accounts
from primitives.errors import Unavailable
from primitives.types import Address
from shard.views import AccountView

ACCOUNTS_CACHED_MAX = 16_384
"""Senders of one shard whose account at `latest` is remembered until the head moves."""


class SenderAccounts:
    """Asks the executor for many accounts at once, and for each only once per head. One caller at a time."""

    def __init__(self, chain: Callable[[], ShardChain], link: Executor) -> None:
        """`chain` returns the shard's chain as the core has it now."""
        self._chain, self._link = chain, link
        self._root = b""
        self._known: dict[bytes, AccountView] = {}

    async def at_head(self, senders: Collection[Address]) -> tuple[Mapping[bytes, AccountView], Unavailable | None]:
        """Returns the accounts that are known, and the error if some of those asked for are not.

        The accounts are those of the final head of now, until the caller waits for anything.
        """
        try:
            await read_at_head(self._chain, lambda root: self._read(root, senders))
        except Unavailable as error:
            is_current = self._root == self._chain().tree.head.info.root
            return (self._known if is_current else {}), error
        return self._known, None

    async def _read(self, root: bytes, senders: Collection[Address]) -> bool | None:
        """Completes what is known at a block; None if the executor does not know the block."""
        if root != self._root or len(self._known) + len(senders) > ACCOUNTS_CACHED_MAX:
            self._root, self._known = root, {}
        missing = [sender for sender in senders if sender not in self._known]
        if missing:
            found = await self._link.request(Accounts(tuple((root, sender) for sender in missing)))
            for sender, account in zip(missing, found, strict=True):
                if account is None:
                    return None
                self._known[sender] = account
        return True
