"""Caches the accounts of transaction senders."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping

from node.admission.head_reads import read_at_head
from node.core.chains.shard.chain import ShardChain
from node.core.chains.shard.outcome import ShardOutcome
from node.executors.executor import Executor
from node.executors.requests.reads import Accounts
from primitives.errors import Unavailable
from primitives.types import Address
from shard.views import AccountView

ACCOUNTS_CACHED_MAX = 16_384
"""Maximum number of sender accounts cached per shard. The cache is cleared when it is full, and when a new block becomes final."""


class SenderAccounts:
    """Reads accounts from the executor in batches and caches them until the head changes. Not safe for concurrent callers."""

    def __init__(self, chain: Callable[[], ShardChain], link: Executor) -> None:
        self._chain = chain
        self._link = link
        self._outcome: ShardOutcome | None = None
        """Outcome of the block that the cache is valid for. It is compared by identity, because account edits keep the block's root."""
        self._known: dict[bytes, AccountView] = {}

    async def at_head(self, senders: Collection[Address]) -> tuple[Mapping[bytes, AccountView], Unavailable | None]:
        """Return the senders' accounts at the shard's latest final block, and the error if some of them could not be read.

        Use the accounts before the next `await`. After that, a newer block may be final.
        """
        try:
            await read_at_head(self._chain, lambda root: self._read(root, senders))
        except Unavailable as error:
            is_current = self._outcome is self._chain().tree.head.outcome
            return (self._known if is_current else {}), error
        return self._known, None

    async def _read(self, root: bytes, senders: Collection[Address]) -> bool | None:
        """Load the senders' accounts at the given block into the cache. Return True, or None if the block is unknown."""
        outcome = self._chain().tree.head.outcome
        if outcome is not self._outcome or len(self._known) + len(senders) > ACCOUNTS_CACHED_MAX:
            self._outcome = outcome
            self._known = {}
        missing = [sender for sender in senders if sender not in self._known]
        if missing:
            found = await self._link.request(Accounts(tuple((root, sender) for sender in missing)))
            for sender, account in zip(missing, found, strict=True):
                if account is None:
                    return None
                self._known[sender] = account
        return True
