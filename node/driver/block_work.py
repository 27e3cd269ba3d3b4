"""Sends the core's requests to build and execute blocks to the executors, and returns the results as events. The simulator uses it too."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping, Sequence
from typing import Any, Protocol

from node.core.effects import (
    BlockBuilt,
    BlockExecuted,
    BlockFilled,
    Build,
    Event,
    Execute,
    ExecutionWithdrawn,
    Finalize,
    MarkCrosslinked,
    OutgoingRead,
    ReadOutgoing,
    ShardFinalized,
    ShardTruncated,
    Truncate,
)
from node.executors.gate import EXECUTION_WITHDRAWN
from node.executors.requests import reads, work
from node.executors.requests.base import Request, Result
from node.executors.wire import FRAME_TOO_LARGE
from node.faults.personas.second_blocks import BuildBoth
from primitives.blocks import ShardBlock
from primitives.errors import BlockReason, Interrupted, InvalidBlock, Unavailable
from primitives.headers import ShardHeader
from primitives.receipts import Bundle
from shard.results import BuiltBlock, FillProgress
from shard.views import small

Work = Execute | Build | BuildBoth | Finalize | Truncate | ReadOutgoing
"""A job that the consensus core asks a shard's executor to do, such as executing a block. The result reaches the core as an event."""


BringStorage = Callable[[int, bytes, float], Awaitable[None]]
"""A function (shard, parent block hash, timeout in seconds) that downloads the storage of contracts that moved to that shard."""
STORAGE_TIMEOUT_SECONDS = 0.5
"""How long a block waits for the storage of a contract that has just moved to its shard. After a timeout, the block is retried later."""
SEPARATE_READS_MAX = 8
"""Up to this many pages of outgoing receipts are read beside the block work, so that they never wait. A default block fills as many."""
UNDONE_BYTES_MAX = 128 * 1024 * 1024
"""Size limit of the transactions that one rollback returns to the pool: twice a default pool. The newest are dropped."""


class FrameTooLarge(Unavailable):
    """Raised when a request or its response does not fit the executor's pipe. Repeating the same work cannot help."""


class ExecutorClient(Protocol):
    """Anything that accepts executor requests: a real executor, or the simulator's stand-in."""

    async def request(self, request: Request[Result]) -> Result: ...


def complete(coroutine: Coroutine[Any, Any, Result]) -> Result:
    """Run a coroutine without an event loop and return its result. The coroutine must never suspend."""
    try:
        coroutine.send(None)
    except StopIteration as stop:
        result: Result = stop.value
        return result
    raise AssertionError("the coroutine suspended, but complete() has no event loop to resume it")


class BlockWork:
    """Builds, executes and finalizes shard blocks on the node's executors, as the core requests."""

    def __init__(
        self,
        executors: Mapping[int, ExecutorClient],
        observe: Callable[[str, Mapping[str, str], float], None],
        bring_storage: BringStorage | None = None,
    ) -> None:
        self._executors = executors
        self._observe = observe
        self._bring_storage = bring_storage

    async def event_of(self, effect: Work, number: int | None = None) -> Event:
        """Run `effect` on a shard's executor, and return the result as an event. An `Execute` job can be cancelled by its `number`."""
        match effect:
            case Execute():
                return await self._execute(effect, number)
            case Build():
                return await self._build(effect)
            case BuildBoth(extra, keep, honest):
                built = await self._built(honest)
                second = await self._built(extra)
                if second is not None:
                    keep(second)
                return BlockBuilt(honest.shard, honest.parent, honest.context.view, built)
            case Finalize(shard, root):
                return await self._finalize(shard, root)
            case Truncate(shard, root):
                return await self._truncate(shard, root)
            case ReadOutgoing():
                return await self._read_outgoing(effect)

    async def mark_crosslinked(self, effect: MarkCrosslinked) -> None:
        """Notify a shard's executor of a new crosslink, so that it can delete the outgoing receipts that have been delivered."""
        executor = self._executors[effect.shard]
        try:
            await executor.request(work.SetFinalized(effect.height))
            for destination, below in effect.taken.items():
                await executor.request(work.PruneOutgoing(destination, below))
        except Unavailable:
            # The next crosslink repeats this update.
            self._observe("limit_hits", {"limit": "executor_unavailable"}, 1)

    async def _request(self, shard: int, request: Request[Result]) -> Result:
        """Return the result of an executor request. Count an oversized frame, and raise `FrameTooLarge` for it."""
        try:
            return await self._executors[shard].request(request)
        except Interrupted as error:
            if error.limit != FRAME_TOO_LARGE:
                raise
            self._observe("limit_hits", {"limit": FRAME_TOO_LARGE}, 1)
            raise FrameTooLarge(str(error)) from error

    async def _execute(self, effect: Execute, number: int | None) -> Event:
        shard = effect.shard
        root = effect.root
        request = work.Execute(
            effect.block, effect.reference.encode(), effect.coinbase, available=None, number=number, senders=effect.senders
        )
        try:
            result = await self._request(shard, request)
        except Interrupted as error:
            if error.limit != EXECUTION_WITHDRAWN:
                raise
            return ExecutionWithdrawn(shard, root)
        except InvalidBlock as error:
            if error.reason is not BlockReason.STORAGE_MISSING:
                return BlockExecuted(shard, root, error)
            if self._bring_storage is not None:
                parent = ShardHeader.decode(ShardBlock.decode(effect.block).header).parent_hash
                await self._bring_storage(shard, parent, STORAGE_TIMEOUT_SECONDS)
            return ExecutionWithdrawn(shard, root, lacks_storage=True)
        except FrameTooLarge as error:
            return BlockExecuted(shard, root, InvalidBlock(BlockReason.NOT_EXECUTABLE, str(error)))
        except Unavailable:
            return BlockExecuted(shard, root, None)
        self._observe("block_execution_seconds", {"shard": str(shard)}, result.execution_ms / 1000)
        return BlockExecuted(shard, root, result)

    async def _build(self, effect: Build) -> Event:
        shard = effect.shard
        parent = effect.parent
        view = effect.context.view
        if effect.is_sealed:
            return BlockBuilt(shard, parent, view, await self._built(effect))
        request = work.Fill(parent, effect.context, effect.candidates, effect.budget_ms, effect.checked)
        filled: FillProgress | None = None
        try:
            filled = await self._request(shard, request)
        except FrameTooLarge:
            # After a failed step, the core would send the same frame again at once. A full block gets only the step that seals it.
            filled = FillProgress(waiting=0, is_full=True, worked_ms=0, rejected=(), too_slow=())
        except (Unavailable, InvalidBlock) as error:
            self._failed(shard, error)
        return BlockFilled(shard, parent, view, filled)

    async def _built(self, effect: Build) -> BuiltBlock | None:
        """Build and seal a block. Return None if that fails."""
        shard = effect.shard
        request = work.Build(effect.parent, effect.context, effect.candidates, effect.budget_ms, effect.checked)
        try:
            built = await self._request(shard, request)
        except (Unavailable, InvalidBlock) as error:
            self._failed(shard, error)
            return None
        self._observe("block_execution_seconds", {"shard": str(shard)}, built.result.execution_ms / 1000)
        return built

    def _failed(self, shard: int, error: Exception) -> None:
        self._observe("builds_failed", {"shard": str(shard), "error": type(error).__name__}, 1)

    async def _finalize(self, shard: int, root: bytes) -> Event:
        try:
            return ShardFinalized(shard, root, await self._request(shard, work.Finalize(root)))
        except FrameTooLarge:
            # The blocks are on disk, and only their reports are lost. Destinations request the receipts that are not pushed.
            return ShardFinalized(shard, root, ())
        except Unavailable:
            return ShardFinalized(shard, root, None)

    async def _truncate(self, shard: int, root: bytes) -> Event:
        accounts: dict[bytes, tuple[int, int]] = {}
        undone: list[bytes] = []
        try:
            block_hash = await self._request(shard, work.Truncate(root))
            while block_hash != root and (block := await self._request(shard, work.ResultOf(block_hash))) is not None:
                undone.append(block_hash)
                for sender in [sender for sender in block.senders if sender not in accounts]:
                    account = await self._request(shard, reads.Account(root, sender))
                    assert account is not None, "the newest block has a state"
                    accounts[sender] = (account.nonce, small(account.balance))
                block_hash = block.parent
            transactions = await self._user_transactions(shard, reversed(undone))
            result = await self._request(shard, work.ResultOf(root))
        except Unavailable:
            return ShardTruncated(shard, root, None, {}, ())
        return ShardTruncated(shard, root, result, accounts, transactions)

    async def _user_transactions(self, shard: int, block_hashes: Iterable[bytes]) -> tuple[bytes, ...]:
        """Return the signed user transactions of the given blocks in order, up to `UNDONE_BYTES_MAX`."""
        raws: list[bytes] = []
        size = 0
        for block_hash in block_hashes:
            for raw, _ in await self._request(shard, work.UserTransactions(block_hash)):
                size += len(raw)
                if size > UNDONE_BYTES_MAX:
                    self._observe("limit_hits", {"limit": "undone_bytes_max"}, 1)
                    return tuple(raws)
                raws.append(raw)
        return tuple(raws)

    async def _read_outgoing(self, effect: ReadOutgoing) -> Event:
        try:
            data = await self._request(effect.source, _request_of(effect))
        except Unavailable:
            data = None
        return _page_read(effect, data)

    async def read_pages(self, source: int, effects: Sequence[ReadOutgoing], report: Callable[[Event], Awaitable[None]]) -> None:
        """Read many pages from one shard, in batches that take turns with its block work. Pass each page's event to `report`.

        Separate requests would queue in the pipe ahead of the one that seals the next block, and then compete with it for the processor.
        """
        for start in range(0, len(effects), work.BUNDLES_PER_READ):
            batch = effects[start : start + work.BUNDLES_PER_READ]
            try:
                pages = await self._request(source, work.OutgoingBundles(tuple(map(_request_of, batch))))
            except Unavailable:
                pages = (None,) * len(batch)
            for effect, data in zip(batch, pages, strict=True):
                await report(_page_read(effect, data))


def _request_of(effect: ReadOutgoing) -> work.OutgoingBundle:
    return work.OutgoingBundle(effect.destination, effect.first_nonce, effect.end_nonce - effect.first_nonce)


def _page_read(effect: ReadOutgoing, data: bytes | None) -> OutgoingRead:
    bundle = None if data is None else Bundle.decode(data)
    is_whole = bundle is not None and len(bundle.receipts) == effect.end_nonce - effect.first_nonce
    return OutgoingRead(effect.source, effect.destination, bundle if is_whole else None, effect.is_missing)
