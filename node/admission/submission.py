"""How user transactions reach a pool, from clients and from peers: checked in batches, then handed to the core.

While one batch of a shard is worked on, the next gathers. For each batch the executor is asked for accounts once at most, and the
core takes one turn.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from types import MappingProxyType

import trio

from node.admission.accounts import SenderAccounts
from node.admission.examining import Examination, Examined, Examiner
from node.admission.impersonated import Impersonated
from node.admission.known_senders import KnownSenders
from node.admission.waiting import Outcome, Sent, Waiting
from node.core.chains.shard_chain import ShardChain
from node.core.core import Core
from node.core.effects import Admit, Effect, Now
from node.core.submission import Submission
from node.executors.executor import Executor
from primitives.errors import Busy, ExecutorLost, Fault, InvalidTransaction, Reason, TransactionReason, Unavailable
from primitives.hashing import keccak256
from primitives.types import Address
from shard.transactions import Transaction, check_against_account
from shard.views import AccountView, small

RESTORED_TOGETHER = 512
"""Transactions of before a restart that wait to be checked at the same time."""

_Batch = tuple[Sequence[tuple[Sent, int]], Mapping[bytes, Examination]]
"""Places in what was sent together, and where the transactions there are examined."""


class Admission:
    """The one way into the pools of a node."""

    def __init__(
        self,
        core: Core,
        links: Mapping[int, Executor],
        now: Callable[[], Now],
        perform: Callable[[list[Effect]], None],
        observe: Callable[[str, Mapping[str, str], float], None],
        penalize: Callable[[str, Reason], None],
        pooled: Callable[[int, Transaction, Address], None],
        impersonated: Impersonated | None = None,
    ) -> None:
        """`impersonated` are the accounts whose transactions need no signature, where genesis grants such controls."""
        self._impersonated = impersonated or Impersonated()
        self._core, self._now, self._perform, self._observe, self._penalize = core, now, perform, observe, penalize
        self._pooled = pooled
        self._examiner = Examiner(core.context.parameters, observe)
        self._links = links
        self._waiting: dict[int, Waiting] = {}
        self._accounts: dict[int, SenderAccounts] = {}
        self._known_senders: dict[int, KnownSenders] = {}
        """By shard, where other nodes make blocks too."""
        self._clients: dict[int, set[Sent]] = {}
        """What clients of a shard wait for."""
        self._running: dict[int, tuple[trio.CancelScope, trio.Event]] = {}
        self._nursery: trio.Nursery | None = None
        for shard in links:
            self.host(shard)

    def host(self, shard: int) -> None:
        """Takes transactions of a shard from now on; its executor is there."""
        link = self._links[shard]
        self._waiting[shard], self._clients[shard] = Waiting(), set()
        self._accounts[shard] = SenderAccounts(partial(self._chain, shard), link)
        if len(self._core.context.local) < len(self._core.context.genesis.validators):
            self._known_senders[shard] = KnownSenders(link, self._observe)
        if self._nursery is not None:
            self._nursery.start_soon(self._run_shard, shard, self._nursery)

    async def release(self, shard: int) -> None:
        """Takes no more transactions of a shard; clients that wait are refused. Returns once nothing here asks for the shard."""
        if shard in self._running:
            scope, ended = self._running[shard]
            scope.cancel()
            await ended.wait()
            del self._running[shard]
        for sent in self._clients.pop(shard):
            sent.give_up(_given_up(shard))
        del self._waiting[shard], self._accounts[shard]
        self._known_senders.pop(shard, None)

    def _chain(self, shard: int) -> ShardChain:
        return self._core.shards[shard]

    async def submit(self, shard: int, raws: Sequence[bytes]) -> list[Outcome]:
        """Takes transactions of a client into a shard's pool. Returns for each, in order, its hash or an error.

        The errors are InvalidTransaction with the reason, and Unavailable if the sender's account cannot be read now. Any other is a bug.

        Raises:
            Busy: submitted_waiting_max, submitted_waiting_bytes_max.
            ExecutorLost: the node has given the shard up.
        """
        if shard not in self._waiting:
            raise _given_up(shard)
        sent = Sent(raws)
        self._waiting[shard].put_submitted(sent)
        assert sent.done is not None
        clients = self._clients[shard]
        clients.add(sent)
        try:
            await sent.done.wait()
        finally:
            sent.is_abandoned = True
            clients.discard(sent)
        return [outcome for outcome in sent.outcomes if outcome is not None]

    async def _restore(self, kept: Mapping[int, Sequence[bytes]]) -> None:
        """Takes in transactions that are not gossiped: the other nodes have them already, or had."""
        for shard in kept.keys() & self._waiting.keys():
            for first in range(0, len(kept[shard]), RESTORED_TOGETHER):
                sent = Sent(kept[shard][first : first + RESTORED_TOGETHER])
                sent.is_local = False
                if shard not in self._waiting:
                    break
                self._clients[shard].add(sent)
                try:
                    self._waiting[shard].put_submitted(sent)
                except Busy as error:
                    self._observe("limit_hits", {"limit": error.limit}, 1)
                    break
                assert sent.done is not None
                await sent.done.wait()
                self._clients.get(shard, set()).discard(sent)

    def enqueue(self, admit: Admit) -> None:
        """Takes in what a peer gossiped, or what undone blocks held, which is gossiped again; what finds no room is dropped and counted."""
        waiting, sent = self._waiting.get(admit.shard), Sent(admit.transactions, admit.peer, is_gossiped=True)
        sent.is_local = admit.peer is None
        if waiting is not None and not waiting.put_gossiped(sent):
            self._observe("limit_hits", {"limit": "gossiped_transactions_max"}, 1)

    async def run(self, kept: Mapping[int, Sequence[bytes]] = MappingProxyType({})) -> None:
        """Admits what comes until cancelled, `kept` first: what waited in the pools before a restart, by shard."""
        try:
            async with trio.open_nursery() as nursery:
                self._nursery = nursery
                nursery.start_soon(self._restore, kept)
                for shard in self._waiting:
                    nursery.start_soon(self._run_shard, shard, nursery)
                await trio.sleep_forever()  # there may be no shard for a while
        finally:
            await self._examiner.close()

    async def _run_shard(self, shard: int, examining: trio.Nursery) -> None:
        """Examines the next batch while the one before goes into the pool. An examination ends, even if the shard is given up."""
        send, receive = trio.open_memory_channel[_Batch](0)
        examined: dict[bytes, Examination] = {}
        scope, ended = self._running[shard] = trio.CancelScope(), trio.Event()
        known = self._known_senders.get(shard)
        with scope:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._examine, shard, examining, examined, send)
                nursery.start_soon(self._admit_all, shard, examined, receive)
                if known is not None:
                    nursery.start_soon(known.run)
        ended.set()

    async def _examine(
        self, shard: int, nursery: trio.Nursery, examined: dict[bytes, Examination], send: trio.MemorySendChannel[_Batch]
    ) -> None:
        """Begins to examine what waits; `examined` has what is on its way into the pool, which is not examined twice."""
        while True:
            places = await self._waiting[shard].take()
            pool = self._chain(shard).pool
            raws = dict.fromkeys(sent.raws[index] for sent, index in places)
            examination = Examination([raw for raw in raws if raw not in examined and pool.get(keccak256(raw)) is None])
            examined.update(dict.fromkeys(examination.raws, examination))
            nursery.start_soon(self._examiner.run, shard, examination)
            await send.send((places, {raw: examined[raw] for raw in raws if raw in examined}))

    async def _admit_all(self, shard: int, examined: dict[bytes, Examination], receive: trio.MemoryReceiveChannel[_Batch]) -> None:
        async for places, examinations in receive:
            for examination in set(examinations.values()):
                await examination.done.wait()
            outcomes = {raw: examination.outcomes[raw] for raw, examination in examinations.items()}
            for (sent, index), outcome in zip(places, await self._admit(shard, places, outcomes), strict=True):
                if sent.done is None:
                    self._judge(sent.peer, outcome)
                sent.settle(index, outcome)
            for raw in outcomes:
                examined.pop(raw, None)

    def _judge(self, peer: str | None, outcome: Outcome) -> None:
        """Holds a gossiped transaction against its peer if it could have known better."""
        match outcome:
            case InvalidTransaction():
                if outcome.fault is Fault.PEER and peer is not None:
                    self._penalize(peer, outcome.reason)
            case Unavailable():
                self._observe("limit_hits", {"limit": outcome.limit if isinstance(outcome, Busy) else "executor_unavailable"}, 1)
            case Exception():
                raise outcome

    async def _admit(self, shard: int, places: Sequence[tuple[Sent, int]], examined: Mapping[bytes, Examined]) -> list[Outcome]:
        """Returns what became of each transaction, in order. What is not in `examined` was in the pool already."""
        while True:
            senders = {found[1] for found in examined.values() if not isinstance(found, Exception)}
            accounts, failure = await self._accounts[shard].at_head(senders)
            known = {raw for sent, index in places if (raw := sent.raws[index]) not in examined}
            gone = [raw for raw in known if self._chain(shard).pool.get(keccak256(raw)) is None]
            if not gone:
                break
            # they have left the pool since
            examined = {**examined, **dict(zip(gone, await self._examiner.examine(shard, gone), strict=True))}
        # from here to the pool nothing waits: the accounts are those of the head of now
        head = self._chain(shard).tree.head
        assert head.outcome is not None
        base_fee = small(head.outcome.result.next_base_fee)

        def check(raw: bytes, is_local: bool) -> Submission | Exception:
            found = examined.get(raw) or InvalidTransaction(TransactionReason.ALREADY_KNOWN, "already known")
            if isinstance(found, Exception):
                return found
            account = accounts.get(found[1]) or failure
            assert account is not None, "an account is known, or there is a reason why not"
            return account if isinstance(account, Exception) else self._checked(*found, account, base_fee, is_local=is_local)

        checked = [check(sent.raws[index], sent.is_local) for sent, index in places]
        results = iter(self._hand_over(shard, head.info.root, [each for each in checked if isinstance(each, Submission)]))
        return [next(results) if isinstance(each, Submission) else each for each in checked]

    def _checked(
        self, transaction: Transaction, sender: Address, account: AccountView, base_fee: int, *, is_local: bool
    ) -> Submission | InvalidTransaction:
        is_impersonated, balance = transaction.is_impersonated, small(account.balance)
        if is_impersonated and not (is_local and self._impersonated.may_send(sender, transaction.hash)):
            return InvalidTransaction(TransactionReason.BAD_SIGNATURE, f"invalid sender: nobody impersonates 0x{sender.hex()} here")
        try:
            check_against_account(
                transaction,
                nonce=account.nonce,
                balance=balance,
                sender_has_code=account.has_contract_code and not is_impersonated,
                base_fee=base_fee,
                allow_nonce_gap=True,
                allow_fee_below_base=True,
            )
        except InvalidTransaction as error:
            return error
        return Submission(transaction, sender, account.nonce, balance, is_local and not is_impersonated, account.is_delegated)

    def _hand_over(self, shard: int, root: bytes, submissions: Sequence[Submission]) -> list[Outcome]:
        if not submissions:
            return []
        results, effects = self._core.submit(shard, root, submissions, self._now())
        self._perform(effects)
        outcomes: list[Outcome] = []
        known = self._known_senders.get(shard)
        for submission, result in zip(submissions, results, strict=True):
            if isinstance(result, InvalidTransaction):
                outcomes.append(result)
                continue
            transaction, sender = submission.transaction, submission.sender
            outcomes.append(transaction.hash)
            self._pooled(shard, transaction, sender)
            if known is not None:
                known.add(transaction.hash, sender)
        return outcomes


def _given_up(shard: int) -> ExecutorLost:
    return ExecutorLost(f"this node has given shard {shard} up: send it again, and another node takes it")
