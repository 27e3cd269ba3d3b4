"""The transaction pool of one shard. It reads no clock and no chain: time and account state are arguments.

Before adding a transaction, the caller runs `check_stateless`, recovers the sender and checks that it is not a contract.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Collection, Container, Iterator, Mapping
from operator import attrgetter

from primitives.errors import InvalidTransaction, Reason, TransactionReason
from primitives.types import Address
from shard.outbox import Space
from shard.pool.accounts import Account, Entry, Ranks
from shard.pool.deferred import DeferredQueue, find_waiting
from shard.pool.draw import Draw
from shard.pool.dropped import Dropped, DroppedTransactions
from shard.pool.model import Added, DropReason, PoolContent, PoolLimits, PoolTransaction
from shard.pool.slow import SlowQueue
from shard.time_limits import LIGHT_GAS
from shard.transactions import Transaction
from shard.transactions.checks import insufficient_funds, nonce_too_low

_DROPPED_WITHOUT_BUILDER = frozenset({DropReason.REPLACED, DropReason.EVICTED, DropReason.UNAFFORDABLE})
"""Drop reasons that the block builder does not learn of. A transaction dropped for one of them may still end up in the current block."""


class Pool:
    """Transactions waiting for a block, bounded in number and bytes. Single operations take O(log n)."""

    def __init__(self, limits: PoolLimits) -> None:
        self.limits = limits
        self.drops: dict[DropReason, int] = dict.fromkeys(DropReason, 0)
        """Number of transactions that left the pool, by reason."""
        self.refusals: dict[Reason, int] = {}
        """Number of transactions that the pool refused to add, by reason."""
        self.dropped = DroppedTransactions(limits.dropped_records_max)
        """Records of recently dropped transactions, each with the reason why it left the pool without being mined."""
        self._accounts: dict[Address, Account] = {}
        self._entries: dict[bytes, Entry] = {}
        self._too_slow: dict[bytes, None] = {}
        self._banned: OrderedDict[bytes, None] = OrderedDict()
        self._heavy_count = 0
        """Number of pooled transactions whose gas limit exceeds `LIGHT_GAS`."""
        self._ranks = Ranks(limits.transactions_per_sender_protected)
        self.slow = SlowQueue(self._ranks.heads)
        """Transactions that timed out and now wait for a block with extra build time."""
        self.deferred = DeferredQueue()
        """Senders that wait for a block with room in Outbox."""
        self._bytes = 0
        self._arrivals = 0
        self._draw: Draw | None = None

    # reading

    def __len__(self) -> int:
        return len(self._entries)

    @property
    def size_bytes(self) -> int:
        return self._bytes

    @property
    def revision(self) -> tuple[int, int]:
        """A value that changes whenever a transaction enters or leaves the pool."""
        return self._arrivals, len(self._entries)

    @property
    def may_have_slow(self) -> bool:
        """Whether the pool may hold a slow transaction: one that has timed out before, or has a very high gas limit."""
        return bool(self._heavy_count or self.slow.entries)

    def counts(self) -> tuple[int, int]:
        """Return the numbers of executable transactions and of those behind a nonce gap."""
        queued = len(self._ranks.queued)
        return len(self._entries) - queued, queued

    def get(self, transaction_hash: bytes) -> PoolTransaction | None:
        entry = self._entries.get(transaction_hash)
        return entry.pooled if entry is not None else None

    def is_uncontested(self, transaction_hash: bytes) -> bool:
        """Return whether a transaction is pooled, and no other one with its sender and nonce has arrived since."""
        entry = self._entries.get(transaction_hash)
        return entry is not None and not entry.has_rival

    def why_dropped(self, transaction_hash: bytes) -> Dropped | None:
        """Return why a transaction was dropped. Return None if there is no record, or if the block being built may still include it."""
        dropped = self.dropped.get(transaction_hash)
        if dropped is not None and dropped.reason in _DROPPED_WITHOUT_BUILDER and self._draw is not None:
            return None if self._draw.has_passed(dropped.sender, dropped.nonce) else dropped
        return dropped

    def by_arrival(self) -> Iterator[PoolTransaction]:
        """Yield all transactions in order of arrival."""
        # `_entries` is nearly in that order, but `_make_room` puts transactions back at its end.
        return iter(sorted((entry.pooled for entry in self._entries.values()), key=attrgetter("arrival")))

    def pending_nonce(self, sender: Address, nonce: int) -> int:
        """Return the first nonce, starting at the sender's on-chain `nonce`, that no pooled transaction uses."""
        account = self._accounts.get(sender)
        if account is None:
            return nonce
        if account.nonce <= nonce <= account.end:
            return account.end
        # An EIP-7702 authorization has advanced the nonce without a transaction from this sender.
        while nonce in account.entries:
            nonce += 1
        return nonce

    def has_executable(self, base_fee: int) -> bool:
        """Return whether any executable transaction pays this base fee."""
        tops = (fees.peek() for fees in self._ranks.all_head_fees)
        return any(top is not None and -top[0][0] >= base_fee for top in tops)

    def content(self, sender: Address | None = None) -> PoolContent:
        """Return all pooled transactions, or those of one sender."""
        if sender is None:
            accounts = [self._accounts[address] for address in sorted(self._accounts)]
        else:
            accounts = [self._accounts[sender]] if sender in self._accounts else []
        pending = {account.address: tuple(entry.pooled for entry in account.run()) for account in accounts}
        queued = {account.address: tuple(entry.pooled for entry in account.queue()) for account in accounts}
        return PoolContent({a: t for a, t in pending.items() if t}, {a: t for a, t in queued.items() if t})

    def draw(self, base_fee: int, nonces: Mapping[Address, int] | None = None, only: Address | None = None) -> Draw:
        """Return a `Draw`, which selects transactions for a block. It sees new transactions until `end_draw` or the next `draw`."""
        self._draw = Draw(self._accounts, self._ranks, self.deferred, base_fee, nonces or {}, only)
        return self._draw

    def preview(self, base_fee: int, count_max: int, only: Address | None = None) -> list[PoolTransaction]:
        """Return the first `count_max` transactions that `draw` would select, without disturbing the selection for a real block."""
        return Draw(self._accounts, self._ranks, DeferredQueue(), base_fee, {}, only).take(count_max)

    def end_draw(self) -> None:
        """Detach the current transaction selection (`Draw`) from the pool, so that it receives no more new transactions."""
        self._draw = None

    # transactions that send messages

    def defer(self, transaction_hash: bytes, need: Space, limit: Space) -> None:
        """Record that a transaction waits for `need` of Outbox's `limit`. If it is slow, this uses up none of its attempts."""
        if (entry := self._entries.get(transaction_hash)) is not None:
            self._ranks.set_need(entry, need, is_large=not need.fits(limit.half))
            self.deferred.add(entry)
            self.slow.pass_turn(transaction_hash)
            if self._draw is not None and self._draw.has_passed(entry.account.address, entry.nonce):
                self._draw.skip(entry.account.address)

    def waiting_for_outbox(self, limit: Space) -> set[bytes]:
        """Return the hashes of the transactions that wait because a block may send only `limit`. This reads the whole pool."""
        return find_waiting(self._entries.values(), limit)

    # slow transactions

    def postpone(self, transaction_hash: bytes, now_ms: int) -> None:
        """Queue a timed-out transaction for a long view. Ordinary blocks then skip it."""
        self.slow.has_new_timeout = True
        entry = self._entries.get(transaction_hash)
        if entry is not None and entry.postponed_ms is None:
            self._ranks.postpone(entry, now_ms)
            self.slow.add(entry)

    def expire_repeats(self, now_ms: int, wait_ms: int) -> list[tuple[PoolTransaction, DropReason]]:
        """Drop the repeats of a flood that have waited `wait_ms`, or exceed `postponed_max`. Return each with its drop reason."""
        dropped = []
        for place, entry in enumerate(self.slow.repeats.find()):
            if place >= self.limits.postponed_max:
                self._drop(entry, DropReason.SLOW_QUEUE_FULL, now_ms, f"at most {self.limits.postponed_max} repeats")
                dropped.append((entry.pooled, DropReason.SLOW_QUEUE_FULL))
            elif now_ms - (entry.postponed_ms or 0) >= wait_ms:
                self._drop(entry, DropReason.SLOW_REPEAT, now_ms, "")
                dropped.append((entry.pooled, DropReason.SLOW_REPEAT))
        return dropped

    # adding

    def add(self, transaction: Transaction, sender: Address, nonce: int, balance: int, now_ms: int, *, is_delegated: bool = False) -> Added:
        """Add a transaction to the pool.

        Args:
            transaction: one that has passed `check_stateless`.
            sender: recovered from its signature.
            nonce: the sender's next nonce at the current final head. The pool stores this value, so it must be up to date.
            balance: the sender's balance at that head, in wei.
            now_ms: time on any monotonic clock.
            is_delegated: whether the sender has an EIP-7702 delegation. One transaction from anybody can drain many such accounts and
                invalidate the pool's content. So only their next transaction is accepted, as in geth.

        Raises:
            InvalidTransaction: TOO_SLOW, BANNED, ALREADY_KNOWN, NONCE_TOO_LOW, INSUFFICIENT_FUNDS (counting the sender's other
                transactions), REPLACEMENT_UNDERPRICED, SENDER_LIMIT, UNDERPRICED or POOL_FULL.
        """
        try:
            if is_delegated and transaction.nonce > nonce:
                raise InvalidTransaction(
                    TransactionReason.SENDER_LIMIT,
                    "account limit exceeded: an EIP-7702 delegated account cannot queue a future nonce; wait for earlier ones to be mined",
                    limit=1,
                )
            return self._add(transaction, sender, nonce, balance, now_ms)
        except InvalidTransaction as error:
            self.refusals[error.reason] = self.refusals.get(error.reason, 0) + 1
            raise

    def _add(self, transaction: Transaction, sender: Address, nonce: int, balance: int, now_ms: int) -> Added:
        if transaction.hash in self._too_slow:
            raise InvalidTransaction(TransactionReason.TOO_SLOW, "execution too slow for this network")
        if transaction.hash in self._banned:
            raise InvalidTransaction(TransactionReason.BANNED, "an operator dropped this transaction: correct it, or change its fee")
        if transaction.hash in self._entries:
            raise InvalidTransaction(TransactionReason.ALREADY_KNOWN, "already known")
        self.update(sender, nonce, balance, now_ms)
        if transaction.nonce < nonce:
            raise nonce_too_low(transaction, nonce)
        account = self._accounts.get(sender) or Account(sender, nonce, balance)
        replaced = account.entries.get(transaction.nonce)
        cost = transaction.cost
        if cost + account.cost_total > account.balance:
            self._check_funds(transaction, account, replaced)
        if replaced is not None:
            replaced.has_rival = True
            self._check_replacement(transaction, replaced.pooled.transaction)
        elif len(account.entries) >= self.limits.transactions_per_sender_max:
            raise InvalidTransaction(
                TransactionReason.SENDER_LIMIT,
                f"account limit exceeded: {len(account.entries)} transactions of this account are waiting",
                limit=self.limits.transactions_per_sender_max,
            )
        entry = Entry(PoolTransaction(transaction, sender, self._arrivals, now_ms), account, cost)
        has_room = len(self._entries) < self.limits.transactions_max and self._bytes + len(transaction.raw) <= self.limits.bytes_max
        evicted = () if has_room else self._make_room(entry, replaced, now_ms)
        self._arrivals += 1
        self.dropped.remove(transaction.hash)
        if replaced is not None:
            self._swap(replaced, entry)
        else:
            self._insert(entry)
        if self._draw is not None:
            self._draw.offer(account)
        return Added(entry.nonce < account.end, replaced.pooled.hash if replaced is not None else None, evicted)

    def _check_funds(self, transaction: Transaction, account: Account, replaced: Entry | None) -> None:
        if transaction.cost > account.balance:
            raise insufficient_funds(transaction, account.balance)
        others = account.cost_total - (replaced.cost if replaced is not None else 0)
        overshot = others + transaction.cost - account.balance
        if overshot > 0:
            raise InvalidTransaction(
                TransactionReason.INSUFFICIENT_FUNDS,
                f"insufficient funds for gas * price + value: balance {account.balance}, queued cost {others}, "
                f"tx cost {transaction.cost}, overshot {overshot}",
                balance=account.balance,
                queued_cost=others,
                cost=transaction.cost,
                overshot=overshot,
            )

    def _check_replacement(self, new: Transaction, old: Transaction) -> None:
        if self.limits.replaces_by_fee_cap and new.max_fee_per_gas > old.max_fee_per_gas:
            return
        percent = 100 + self.limits.price_bump_percent
        for have, had in ((new.max_fee_per_gas, old.max_fee_per_gas), (new.max_priority_fee_per_gas, old.max_priority_fee_per_gas)):
            if have <= had or have < had * percent // 100:
                raise InvalidTransaction(TransactionReason.REPLACEMENT_UNDERPRICED, "replacement transaction underpriced")

    def _make_room(self, entry: Entry, replaced: Entry | None, now_ms: int) -> tuple[bytes, ...]:
        """Evict lower-priority transactions until `entry` fits, and return their hashes. If it cannot fit, evict nothing and raise."""
        count, size = (0, -len(replaced.pooled.transaction.raw)) if replaced is not None else (1, 0)
        size += len(entry.pooled.transaction.raw)
        victims: list[Entry] = []
        while len(self._entries) + count > self.limits.transactions_max or self._bytes + size > self.limits.bytes_max:
            try:
                victim = self._victim(entry, replaced)
            except InvalidTransaction:
                for restored in reversed(victims):
                    self._insert(restored)
                raise
            self._remove(victim, now_ms)
            victims.append(victim)
        for victim in victims:
            self._record(victim, DropReason.EVICTED)
        return tuple(victim.pooled.hash for victim in victims)

    def _victim(self, entry: Entry, replaced: Entry | None) -> Entry:
        account = entry.account
        is_pending = account.nonce <= entry.nonce <= account.end
        top = self._ranks.queued.peek()
        if top is not None and top[1] is not replaced:
            # An executable transaction always displaces a queued one.
            if is_pending or entry.price > top[1].price:
                return top[1]
            raise InvalidTransaction(TransactionReason.UNDERPRICED, "transaction underpriced")
        top = self._ranks.worst_tail()
        if not is_pending or top is None:
            raise InvalidTransaction(TransactionReason.POOL_FULL, "txpool is full")
        before = account.entries.get(entry.nonce - 1) if entry.nonce > account.nonce else None
        price = min(entry.price, before.run_price) if before is not None else entry.price
        is_protected = entry.nonce < account.nonce + self.limits.transactions_per_sender_protected
        if top[1].account is account or (is_protected, *price) <= top[0][:3]:
            raise InvalidTransaction(TransactionReason.UNDERPRICED, "transaction underpriced")
        return top[1]

    # leaving

    def update(self, sender: Address, nonce: int, balance: int, now_ms: int, mined: Container[bytes] = ()) -> None:
        """Update a sender's nonce and balance, and drop its transactions that are now outdated or unaffordable.

        The nonce may decrease when a forced committee change undoes blocks (docs/reference/protocol/beacon.md#epochs-and-committees).
        Pass the hashes of mined transactions in `mined`, so that they are not reported as dropped.
        """
        account = self._accounts.get(sender)
        if account is None:
            return
        account.balance = balance
        # Drop these before the nonce changes, so that no transaction is promoted and then demoted again.
        if balance < account.cost_max:
            for entry in [entry for entry in account.entries.values() if entry.cost > balance and entry.nonce >= nonce]:
                self._drop(entry, DropReason.UNAFFORDABLE, now_ms, f"it may cost {entry.cost} wei, and the balance is {balance}")
        if nonce != account.nonce:
            self._set_nonce(account, nonce, now_ms, mined)
        if balance < account.cost_max:
            account.cost_max = max((entry.cost for entry in account.entries.values()), default=0)

    def on_block(
        self, accounts: Mapping[Address, tuple[int, int]], now_ms: int, mined: Collection[bytes] = (), gas_used: int = 0
    ) -> tuple[bytes, ...]:
        """Update the pool after a new block. Return the hashes of the transactions that expired.

        `accounts` maps each changed account to its new (nonce, balance). `mined` holds the hashes of the block's transactions.
        """
        if self.dropped:
            for transaction_hash in mined:
                self.dropped.remove(transaction_hash)
        included = frozenset(mined)
        self.slow.repeats.review(filter(None, map(self._entries.get, mined)), gas_used, now_ms)
        for sender, (nonce, balance) in accounts.items():
            self.update(sender, nonce, balance, now_ms, included)
        expired = []
        while (top := self._ranks.expiry.peek()) is not None and now_ms - top[0][0] > self.limits.queued_lifetime_ms:
            expired.append(top[1].pooled.hash)
            self._drop(top[1], DropReason.EXPIRED, now_ms, f"nonce {top[1].account.end} is missing")
        return tuple(expired)

    def discard(self, transaction_hash: bytes, reason: DropReason, now_ms: int, detail: str = "") -> bool:
        """Drop a transaction and return whether it was in the pool. Its sender's later ones then wait behind the nonce gap.

        `detail` is shown to the sender together with the reason.
        """
        entry = self._entries.get(transaction_hash)
        if entry is None:
            return False
        self._drop(entry, reason, now_ms, detail)
        return True

    def ban(self, transaction_hash: bytes, now_ms: int) -> bool:
        """Drop and ban a transaction, and return whether it was in the pool. Only the newest `transactions_max` bans are kept."""
        self._banned[transaction_hash] = None
        if len(self._banned) > self.limits.transactions_max:
            self._banned.popitem(last=False)
        return self.discard(transaction_hash, DropReason.OPERATOR, now_ms)

    def emptied(self, reason: DropReason) -> Pool:
        """Drop all transactions for the given reason. Return a new, empty pool that keeps the history of drops."""
        for entry in self._entries.values():
            self._record(entry, reason)
        empty = Pool(self.limits)
        empty.dropped = self.dropped
        return empty

    def reject_too_slow(self, transaction_hash: bytes, now_ms: int, detail: str = "") -> None:
        """Drop a transaction that exceeded the CPU time limit, and add it to the blocklist so that it is rejected if resent.

        See docs/reference/protocol/shards.md#no-transaction-can-stop-a-chain.
        """
        if (pooled := self.get(transaction_hash)) is not None:
            self.slow.convict(pooled, now_ms)
        self.discard(transaction_hash, DropReason.TOO_SLOW, now_ms, detail)
        self._too_slow[transaction_hash] = None
        if len(self._too_slow) > self.limits.too_slow_hashes_max:
            del self._too_slow[next(iter(self._too_slow))]

    def _set_nonce(self, account: Account, nonce: int, now_ms: int, mined: Container[bytes]) -> None:
        if nonce < account.nonce:
            self._ranks.cut_run(account, account.nonce, now_ms)
            account.nonce = nonce
            account.end = nonce
            self._ranks.extend_run(account)
            return
        passed = range(account.nonce, nonce) if nonce <= account.end else sorted(n for n in account.entries if n < nonce)
        gone = [account.entries[n] for n in passed]
        mined_count = 0
        for entry in gone:
            self._forget(entry)
            if entry.pooled.hash in mined:
                mined_count += 1
            else:
                self._record(entry, DropReason.NONCE_USED)
        self.drops[DropReason.NONCE_USED] += mined_count
        account.nonce = nonce
        account.end = max(nonce, account.end)
        self._ranks.extend_run(account)
        self._ranks.reprice_run(account, nonce)
        if self._draw is not None:
            self._draw.offer(account)

    def _drop(self, entry: Entry, reason: DropReason, now_ms: int, detail: str) -> None:
        self._record(entry, reason, detail)
        self._remove(entry, now_ms)

    def _record(self, entry: Entry, reason: DropReason, detail: str = "", replaced_by: bytes | None = None) -> None:
        """Count a dropped transaction, and record the reason so that the sender can look it up."""
        self.drops[reason] += 1
        self.dropped.add(entry.pooled.hash, Dropped(entry.pooled.sender, entry.nonce, reason, detail, replaced_by))

    def _remove(self, entry: Entry, now_ms: int) -> None:
        self._forget(entry)
        if entry.nonce < entry.account.end:
            self._ranks.cut_run(entry.account, entry.nonce, now_ms)

    def _forget(self, entry: Entry) -> None:
        account = entry.account
        del self._entries[entry.pooled.hash]
        del account.entries[entry.nonce]
        self._bytes -= len(entry.pooled.transaction.raw)
        account.cost_total -= entry.cost
        self._heavy_count -= entry.pooled.transaction.gas_limit > LIGHT_GAS
        if entry.postponed_ms is not None:
            self.slow.remove(entry)
        self._ranks.unqueue(entry)
        if not account.entries:
            del self._accounts[account.address]
            self.deferred.remove(account)

    def _insert(self, entry: Entry) -> None:
        account = entry.account
        self._accounts[account.address] = account
        self._hold(entry)
        if entry.nonce == account.end:
            self._ranks.extend_run(account)
        else:
            self._ranks.queue(entry)

    def _swap(self, old: Entry, new: Entry) -> None:
        self._record(old, DropReason.REPLACED, replaced_by=new.pooled.hash)
        self._forget(old)
        self._accounts[new.account.address] = new.account
        self._hold(new)
        if new.nonce < new.account.end:
            self._ranks.reprice_run(new.account, new.nonce)
        else:
            self._ranks.queue(new)

    def _hold(self, entry: Entry) -> None:
        account = entry.account
        self._entries[entry.pooled.hash] = entry
        account.entries[entry.nonce] = entry
        self._bytes += len(entry.pooled.transaction.raw)
        account.cost_total += entry.cost
        self._heavy_count += entry.pooled.transaction.gas_limit > LIGHT_GAS
        if entry.postponed_ms is not None:
            self.slow.add(entry)
        account.cost_max = max(account.cost_max, entry.cost)
