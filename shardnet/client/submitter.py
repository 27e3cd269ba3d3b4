"""Sends an application's transactions, raises their fees if they get stuck, and raises their gas limits after a hard fork."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from primitives.forks import TRANSACTION_GAS_CAP
from primitives.hashing import keccak256
from primitives.prices import OSAKA_PRICES, Prices
from shardnet.client.fees import FEE_CAP_WEI, first_offer, next_offer, replacement
from shardnet.client.format import show_gas_price
from shardnet.client.gas import GasRules, rules_of
from shardnet.client.journal import Call, Journal, Pending
from shardnet.client.rpc import CallRefused, ShardClient, Unreachable, suppress_pruned
from shardnet.client.sender import POLL_SECONDS, TIP_WEI, Fees, NotCompleted, TransactionSender, load_account
from shardnet.client.sent.failures import DUPLICATE
from shardnet.client.sent.guard import waiting_until

REPLACE_SECONDS = 12.0
"""Default time that a transaction waits before its tip is raised. One that offers less than the base fee is replaced at once."""
TEND_SECONDS = 1.0
"""Longest interval between two checks of a waiting transaction. The first checks come sooner."""
GAS_PERCENT = 120
"""Gas limit as a percentage of the estimate, because the state may change before the transaction is included."""
EMPTY_GAS = 21_000
"""Gas limit of a transaction to its own sender. It creates no account, so this is enough under every fork."""
PENDING_MAX = 64
"""Maximum number of pending transactions of one account. Further jobs are refused."""
_NONCE_TAKEN = ("nonce too low", "replacement")
_TOO_CHEAP = ("underpriced", "base fee", "txpool is full")


class Superseded(NotCompleted):
    """Raised when another transaction has used the nonce. Before retrying, check on chain that the call is still needed."""


class StillPending(NotCompleted):
    """Raised when a transaction is not mined in time, but may still be mined later. `gas` is its gas limit."""

    def __init__(self, message: str, gas: int) -> None:
        super().__init__(message)
        self.gas = gas


class _Market(NamedTuple):
    mined: int
    """The account's next nonce according to the newest block."""
    pooled: int
    """The account's next nonce, counting its transactions in the pool."""
    height: int
    base_fee: int
    rules: GasRules


class _Need(NamedTuple):
    """The caller's arguments that determine a gas limit, and the prices for which the job's limit was chosen."""

    gas: int | None = None
    spare_gas: int = 0
    fills_reservoir: bool = False
    prices: Prices = OSAKA_PRICES
    """The prices when the job's first transaction was signed. That one may be mined even after it was replaced."""
    checked: Prices | None = None
    """Later prices that the job's newest transaction can pay."""


class Submitter:
    """Sends the transactions of one account on one chain. It is thread-safe.

    Each named job has at most one pending transaction. An optional journal file keeps this guarantee across restarts.
    """

    def __init__(
        self,
        rpc: ShardClient,
        key: str,
        journal: Path | None,
        *,
        replace_seconds: float = REPLACE_SECONDS,
        fee_cap_wei: int = FEE_CAP_WEI,
        tip_wei: int = TIP_WEI,
        report: Callable[[str], None] = lambda _: None,
    ) -> None:
        self._rpc = rpc
        self._account = load_account(key)
        self._report = report
        self._replace_seconds = replace_seconds
        self._cap = fee_cap_wei
        self._tip = tip_wei
        chain_id = int(rpc.call("eth_chainId"), 16)
        self._sender = TransactionSender(rpc, chain_id)
        self._journal = Journal(journal, f"{chain_id}:{self._account.address}")
        self._lock = threading.Lock()
        self._active: set[str] = set()
        self._read: tuple[float, _Market] | None = None
        """The account's nonces and the chain's fees as last fetched, with the time of that request."""
        self._offered: dict[int, tuple[float, int]] = {}
        """Maps each nonce to the time and block height at which its transaction was last sent."""
        self._needs: dict[str, _Need] = {}
        """The needs of the jobs in the journal, once their callers have started them in this process."""

    def send(
        self,
        to: str,
        data: bytes,
        value: int = 0,
        *,
        gas: int | None = None,
        job: str = "",
        timeout: float = 120.0,
        action: str = "the transaction",
        spare_gas: int = 0,
        fills_reservoir: bool = False,
    ) -> dict[str, Any]:
        """Send a transaction and return its receipt, even if it reverted. The gas limit defaults to an estimate plus `spare_gas`.

        `gas` and `spare_gas` are amounts at Osaka's prices. With `fills_reservoir`, the limit under Amsterdam exceeds the cap on
        execution gas. The excess pays for new state, also in inner calls whose gas the contract has fixed (EIP-8037).
        `job` is a key that prevents duplicates: a pending transaction with the same key is reused if identical, or else replaced.
        `action` describes the transaction in error messages.
        Raise NotCompleted if the node rejects it, StillPending on timeout, and Superseded if another transaction uses its nonce.
        """
        entry = self._start(job, Call(to.lower(), data, value), _Need(gas, spare_gas, fills_reservoir), action)
        return self.wait(entry, timeout, action)

    def start(self, to: str, data: bytes, value: int = 0, *, gas: int | None = None, job: str, action: str) -> Pending:
        """Send a transaction without waiting for it to be mined. The caller must pass the returned value to `wait`."""
        return self._start(job, Call(to.lower(), data, value), _Need(gas), action)

    def _start(self, job: str, call: Call, need: _Need, action: str) -> Pending:
        with self._lock:
            if job in self._active:
                raise NotCompleted(f"{action} is already being sent: wait for it")
            entry = self._begin(job, call, need, action)
            self._active.add(job)
        return entry

    def wait(self, entry: Pending, timeout: float, action: str) -> dict[str, Any]:
        """Wait until a submitted transaction is mined, and return its receipt. Increase its fees if it gets stuck.

        If a hard fork has raised the prices since it was signed, replace it, or send it again if it has failed already.
        """
        deadline = time.monotonic() + timeout
        with waiting_until(deadline):
            return self._wait(entry, deadline, timeout, action)

    def _wait(self, entry: Pending, deadline: float, timeout: float, action: str) -> dict[str, Any]:
        pause = POLL_SECONDS / 4
        job = entry.job or ""
        fresh = time.monotonic()
        try:
            while True:
                try:
                    with self._lock:
                        # Waiting jobs share one reading, so that their number does not multiply the requests.
                        market = self._read[1] if self._read is not None and self._read[0] > fresh else self._market()
                        if market.mined > entry.nonce:
                            need = self._needs.get(job, _Need())
                            receipt = self._conclude(entry, action)
                            if receipt["status"] == "0x1" or (again := self._repeat(entry, need, market, action)) is None:
                                return receipt
                            entry = again
                        self._tend(entry, market, action)
                        obstacle = self._obstacle(entry, market)
                except (Unreachable, CallRefused) as error:
                    # Giving up now would invite the caller to send again what may be mined already.
                    obstacle = f"look up {entry.hashes[-1]} before you repeat it, because {error}"
                if time.monotonic() > deadline:
                    raise StillPending(f"{action} was not mined within {timeout:g} s: {obstacle}", entry.gas)
                fresh = time.monotonic()
                time.sleep(pause)
                pause = min(1.3 * pause, TEND_SECONDS, max(self._replace_seconds / 2, POLL_SECONDS))
        finally:
            self._active.discard(job)

    def cancel(self, job: str = "") -> None:
        """Cancel a job's pending transaction by replacing it with an empty one, so that it does not block later nonces."""
        with self._lock:
            entry = self._journal.of_job(job)
            market = self._market()
            if entry is not None and entry.nonce >= market.mined:
                with suppress(NotCompleted):
                    self._replace(entry, self._nothing, EMPTY_GAS, market, "the empty transaction")
                entry.job = None
                self._needs.pop(job, None)
                self._journal.save()

    @property
    def _nothing(self) -> Call:
        return Call(self._account.address.lower(), b"", 0)

    def _market(self) -> _Market:
        address = self._account.address
        mined, pooled, block, price = self._rpc.batch(
            [
                ("eth_getTransactionCount", (address, "latest")),
                ("eth_getTransactionCount", (address, "pending")),
                ("eth_getBlockByNumber", ("latest", False)),
                ("eth_gasPrice", ()),
            ]
        )
        # The gas price reflects the next block, whose base fee may have jumped.
        base_fee = max(int(block["baseFeePerGas"], 16), int(price, 16) - TIP_WEI)
        market = _Market(int(mined, 16), max(int(mined, 16), int(pooled, 16)), int(block["number"], 16), base_fee, rules_of(block))
        self._read = time.monotonic(), market
        return market

    def _begin(self, job: str, call: Call, need: _Need, action: str) -> Pending:
        """Send a transaction for the call, unless the journal shows that one was already sent. Return its journal entry."""
        market = self._market()
        entry = self._journal.of_job(job)
        if entry is not None and entry.call == call:
            self._needs.setdefault(job, need)  # after a restart
        if entry is not None and entry.nonce < market.mined:
            if entry.call == call and self._receipt(entry.hashes) is not None:
                return entry
            self._estimate(call, action)  # the caller may have decided before that transaction was mined
        for each in list(self._journal.entries.values()):
            # After a reset of the chain, the node knows none of the journal's transactions.
            if each.job not in self._active and (each.nonce < market.mined or not self._is_known(each)):
                self._forget(each)
        if (entry := self._journal.of_job(job)) is not None:
            if entry.call != call:
                self._replace(entry, call, self._limit(call, need, market, action, "latest"), market, action)
                self._needs[job] = need._replace(prices=market.rules.prices)
            return entry
        if len(self._journal.entries) >= PENDING_MAX:
            raise NotCompleted(f"{action} was not sent: {self._account.address} is at the limit of {PENDING_MAX} pending transactions")
        nonce = market.pooled
        while nonce in self._journal.entries:
            nonce += 1
        entry = Pending(job, nonce, call, self._limit(call, need, market, action))
        self._journal.entries[nonce] = entry
        self._needs[job] = need._replace(prices=market.rules.prices)
        self._offer(entry, first_offer(market.base_fee, self._cap, self._tip), market, action)
        return entry

    def _limit(self, call: Call, need: _Need, market: _Market, action: str, *block: str) -> int:
        """Return the gas limit for a call at the chain's current prices. Raise NotCompleted if the node rejects the call."""
        rules = market.rules
        if need.gas:
            return rules.limit(need.gas)
        estimate = self._estimate(call, action, *block)
        if not rules.prices.has_state_gas:
            return estimate + need.spare_gas
        wanted = max(estimate + rules.prices.enough_for(need.spare_gas), 2 * TRANSACTION_GAS_CAP if need.fills_reservoir else 0)
        # The margin must not make a large deployment exceed the block.
        return max(min(wanted, rules.gas_max), -(-estimate * 100 // GAS_PERCENT))

    def _repeat(self, failed: Pending, need: _Need, market: _Market, action: str) -> Pending | None:
        """Send a failed transaction again if its job began before a hard fork, unless it would fail again. Otherwise return None."""
        if failed.job is None or need.prices is market.rules.prices:
            return None
        with suppress(NotCompleted):
            self._estimate(failed.call, action)
            return self._begin(failed.job, failed.call, need, action)
        return None

    def _reprice(self, entry: Pending, market: _Market, action: str) -> None:
        """Replace a waiting transaction if it was signed before a hard fork and needs more gas now."""
        need = None if entry.job is None else self._needs.get(entry.job)
        if entry.job is None or need is None or market.rules.prices in (need.prices, need.checked):
            return
        with suppress(NotCompleted):  # if it runs out of gas in its block, it is repeated
            if (gas := self._limit(entry.call, need, market, action, "latest")) > entry.gas:
                self._replace(entry, entry.call, gas, market, action)
            self._needs[entry.job] = need._replace(checked=market.rules.prices)

    def _estimate(self, call: Call, action: str, *block: str) -> int:
        """Estimate a gas limit for the call, with a safety margin. Raise NotCompleted if the node rejects the call."""
        # Without `block`, many nodes estimate on the pending state.
        request = {"from": self._account.address, "to": call.to, "value": hex(call.value), "data": "0x" + call.data.hex()}
        try:
            return int(self._rpc.call("eth_estimateGas", request, *block), 16) * GAS_PERCENT // 100
        except CallRefused as error:
            raise NotCompleted(f"{action} was rejected: {error.advised_message}") from error

    def _replace(self, entry: Pending, call: Call, gas: int, market: _Market, action: str) -> None:
        fees = replacement(Fees(entry.max_fee, entry.tip), market.base_fee, self._cap)
        if fees is None:
            raise NotCompleted(f"{action} cannot replace the pending transaction with nonce {entry.nonce} without exceeding the fee cap")
        if call == entry.call:
            new = Pending(entry.job, entry.nonce, call, gas, hashes=entry.hashes, earlier=entry.earlier)
        else:
            new = Pending(entry.job, entry.nonce, call, gas, earlier=entry.earlier + entry.hashes)
        self._journal.entries[entry.nonce] = new
        try:
            self._offer(new, fees, market, action)
        except NotCompleted:
            self._journal.entries[entry.nonce] = entry
            self._journal.save()
            raise
        entry.call = call
        entry.gas = gas
        entry.max_fee, entry.tip = fees
        entry.hashes = new.hashes
        entry.earlier = new.earlier
        self._journal.entries[entry.nonce] = entry

    def _offer(self, entry: Pending, fees: Fees, market: _Market, action: str) -> None:
        """Sign, record and send a transaction. Raise NotCompleted if the node rejects it for a reason that is not temporary."""
        call = entry.call
        is_first = not (entry.hashes or entry.earlier)
        old = Fees(entry.max_fee, entry.tip)
        raw = self._sender.sign(
            account=self._account,
            nonce=entry.nonce,
            to=bytes.fromhex(call.to[2:]),
            value=call.value,
            data=call.data,
            gas=entry.gas,
            fees=fees,
        )
        name = "0x" + keccak256(bytes.fromhex(raw[2:])).hex()
        is_new = name not in entry.hashes
        entry.max_fee, entry.tip = fees
        entry.hashes = entry.hashes + [name] * is_new
        self._journal.save()
        if is_new:
            self._offered[entry.nonce] = time.monotonic(), market.height
        try:
            self._sender.send(raw)
        except Unreachable:
            return  # it is sent again if the node turns out not to have it
        except CallRefused as error:
            text = error.message.lower()
            # A request that was repeated on a new connection may have succeeded the first time.
            if is_first and any(words in text for words in _NONCE_TAKEN) and not self._is_known(entry):
                self._forget(entry)
                raise Superseded(f"another transaction from {self._account.address} took the nonce of {action}: try again") from error
            if error.is_busy or any(words in text for words in DUPLICATE + _NONCE_TAKEN + _TOO_CHEAP):
                return
            if self._rpc.call("eth_getTransactionByHash", name) is not None:
                return  # a provider's gateway may report an error although its node took the transaction
            if is_new:
                entry.max_fee, entry.tip = old
                entry.hashes = entry.hashes[:-1]
            if not self._is_known(entry):
                self._forget(entry)
            raise NotCompleted(f"{action} was rejected: {error.advised_message}") from error

    def _tend(self, entry: Pending, market: _Market, action: str) -> None:
        """Unblock a stuck transaction. Fill a nonce gap before it, then resend it and earlier pending ones, with higher fees if needed."""
        if self._journal.entries.get(entry.nonce) is not entry:
            raise Superseded(f"{action} was dropped: try again")
        if market.pooled < entry.nonce and market.pooled == market.mined and market.mined not in self._journal.entries:
            if not self._is_known(entry):
                self._forget(entry)
                raise Superseded(f"a reorg has undone transactions that came before {action}: try again")
            gap = Pending(None, market.mined, self._nothing, EMPTY_GAS)
            self._journal.entries[market.mined] = gap
            self._offer(gap, first_offer(market.base_fee, self._cap), market, "the empty transaction")
        for each in list(self._journal.entries.values()):
            if market.mined <= each.nonce < entry.nonce and each.job not in self._active:
                with suppress(NotCompleted):  # its nonce becomes a gap, or it keeps its fees
                    self._renew(each, market, f"the transaction with nonce {each.nonce}")
        self._renew(entry, market, action)

    def _renew(self, entry: Pending, market: _Market, action: str) -> None:
        """Raise the fees of a transaction that is stuck, or resend one that the pool has dropped."""
        self._reprice(entry, market, action)
        since, height = self._offered.setdefault(entry.nonce, (time.monotonic(), market.height))
        old = Fees(entry.max_fee, entry.tip)
        waited = time.monotonic() - since
        if waited < min(TEND_SECONDS, self._replace_seconds):
            return
        is_lost = not self._is_known(entry)
        fees = None
        if waited >= self._replace_seconds or is_lost or old.max_fee < market.base_fee:
            was_left_out = not is_lost and market.height > height and entry.nonce == market.mined
            fees = next_offer(old, market.base_fee, self._cap, was_left_out=was_left_out)
        if is_lost and entry.nonce == market.mined:
            try:
                self._estimate(entry.call, action)  # the chain may have changed, and a failing call costs gas too
            except NotCompleted as error:
                if not (isinstance(error.__cause__, CallRefused) and error.__cause__.is_busy):
                    self._forget(entry)
                raise
        if fees is not None or is_lost:
            self._offer(entry, fees or old, market, action)
        if fees is not None:
            self._report(f"{action} is stuck: it now offers up to {show_gas_price(fees.max_fee)} a gas")

    def _conclude(self, entry: Pending, action: str) -> dict[str, Any]:
        receipt = self._receipt(entry.hashes)
        if receipt is None and self._receipt(entry.earlier) is None:
            time.sleep(TEND_SECONDS)  # a provider may answer from several nodes, of which one is a moment behind
            receipt = self._receipt(entry.hashes)
            if receipt is None and self._is_known(entry):
                raise Unreachable("a transaction with this nonce was mined, but the node has not returned its receipt yet")
        offered = self._offered.get(entry.nonce)
        is_unknown = receipt is None and offered is not None and self._is_pruned(offered[1] + 1)
        self._forget(entry)
        if is_unknown:
            problem = f"the node has pruned the blocks that show whether {action} was mined ({entry.hashes[-1]})"
            raise Superseded(f"{problem}: check its effect before you repeat it")
        if receipt is None:
            raise Superseded(f"another transaction of {self._account.address} was mined in place of {action}: try again")
        return receipt

    def _is_pruned(self, number: int) -> bool:
        with suppress_pruned():
            self._rpc.call("eth_getBlockByNumber", hex(number), False)
            return False
        return True

    def _receipt(self, hashes: list[str]) -> dict[str, Any] | None:
        return next(filter(None, (self._rpc.call("eth_getTransactionReceipt", name) for name in reversed(hashes))), None)

    def _is_known(self, entry: Pending) -> bool:
        return any(self._rpc.call("eth_getTransactionByHash", name) is not None for name in reversed(entry.earlier + entry.hashes))

    def _forget(self, entry: Pending) -> None:
        self._offered.pop(entry.nonce, None)
        if entry.job is not None:
            self._needs.pop(entry.job, None)
        self._journal.remove(entry)

    def _obstacle(self, entry: Pending, market: _Market) -> str:
        if market.base_fee > self._cap:
            return f"it waits until the base fee falls below {show_gas_price(self._cap)} a gas"
        if market.mined not in self._journal.entries:
            return f"it waits behind nonce {market.mined} of {self._account.address}, which another program sent: replace that transaction"
        return f"{entry.hashes[-1]} stays pending, so check that the chain makes blocks"
