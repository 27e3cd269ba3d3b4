"""Client of a rollup's contract on the shard where it settles."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

from eth_abi.exceptions import DecodingError

from primitives.callbacks import CALLBACK_GAS_BYTES
from primitives.errors import UserError
from primitives.receipts import CrossShardReceipt, ReceiptKind
from primitives.rules import NEWEST, VERSIONS, Rules
from shard.contracts import REPLAY
from shard.contracts.artefacts import DEPLOYER, artefact, created_address
from shard.rollup.rules import CONTRACT, DATA_MAX, ROLLUP, Output
from shard.system import REPLAY_GAS_SLOT
from shardnet.apps.rollup.events import EventCursor
from shardnet.apps.rollup.posted import Batch, read_post
from shardnet.client.blocks import Block, final_block
from shardnet.client.logs import read_logs
from shardnet.client.outbox import SourceTransaction
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sender import NotCompleted, TransactionSender, load_account
from shardnet.client.submitter import Submitter
from shardnet.client.tracker import Step, TransactionRequest, TransactionTracker

NAME = "kit/rollup"
SALT = bytes(32)
TRANSACTION_TIMEOUT_SECONDS = 120.0
"""Time to wait for a transaction to be included in a block."""
RETRY_SECONDS, RETRY_POLL_SECONDS = 6.0, 0.25
"""How often an urgent transaction, such as a challenge, is resent with a doubled tip, and how often we poll for its receipt."""
POST_TIP_WEI = 10**7
"""First tip of a post or a settlement, in wei per gas. It is low because the rollup's users pay it, and it rises if it is too low."""
SUBMIT_TIMEOUT_SECONDS = 20.0
"""Time to wait for a post or a settlement. It is short, because no batches are verified meanwhile. The transaction stays pending."""
DEPOSIT_EVENT_BYTES_MAX = 9 * 32 + DATA_MAX
"""Size of the largest `Deposited` event: eight fields, a length and the call's data."""
HISTORY_ADVICE = "use a node that keeps old blocks"


class NoRollup(UserError):
    """The shard has no contract at the rollup's address."""


class Terms(NamedTuple):
    """The fixed parameters of a rollup, which are its contract's constructor arguments."""

    chain_id: int
    sequencer: bytes
    genesis: bytes
    """The hash of the execution result of the rollup's block 0. The first batch builds on that result."""
    window_seconds: int
    window_blocks: int
    bond: int


class State(NamedTuple):
    """The state of a rollup's contract at one shard block."""

    batches: int
    """The number of posted batches, not counting those that a challenge removed."""
    settled: int
    head: bytes
    deposits: int
    paid: int


class Settlement:
    """Reads and calls one rollup's contract through a node."""

    def __init__(self, client: Client, shard: int, address: str) -> None:
        self.client, self.shard, self.address = client, shard, address
        self.rpc = ShardClient(client, shard)
        self.journal: Path | None = None
        """The file that records pending posts and settlements, so that a restart does not send them twice."""
        self.report: Callable[[str], None] = lambda _: None
        """Receives a sentence whenever the fees of a stuck transaction are raised."""
        self.rereads = 0
        """How often `posted` has read all batches: at the start, and after each undone block."""
        self.reset()

    def reset(self) -> None:
        """Discard everything that was read from the shard, which may be another chain by now."""
        for name in ("terms", "gas_limit", "rules"):
            self.__dict__.pop(name, None)
        topics = artefact(NAME).topics
        self._deposited, self._posts = (EventCursor(self.rpc, self.address, topics[name]) for name in ("Deposited", "Posted"))
        self._deposits: list[CrossShardReceipt] = []
        self._posted: dict[int, str] = {}
        self._count: int | None = None
        """The number of batches posted to the rollup's contract, according to the newest `Posted` event read so far."""
        self._read_last: tuple[str, Batch] | None = None
        self._submitter: Submitter | None = None

    @classmethod
    def deploy(cls, client: Client, shard: int, key: str, terms: Terms) -> Iterator[Step]:
        """Deploy a rollup's contract unless it already exists."""
        settlement = cls(client, shard, address_of(terms))
        if settlement.rpc.call("eth_getCode", settlement.address, "latest") == "0x":
            creation = artefact(NAME).creation(tuple(terms))
            yield from settlement.send(key, DEPLOYER, 0, SALT + creation)

    def _read(self, *names: str) -> list[Any]:
        calls = [{"to": self.address, "data": "0x" + artefact(NAME).call(name, ()).hex()} for name in names]
        results = self.rpc.batch([("eth_call", (call, "latest")) for call in calls])
        if "0x" in results:
            raise self._no_rollup()
        return [artefact(NAME).decode_result(name, 0, bytes.fromhex(result[2:])) for name, result in zip(names, results, strict=True)]

    def _no_rollup(self) -> NoRollup:
        advice = "copy its address from rollup start, which also creates it again after a reset of the chain"
        return NoRollup(f"there is no rollup at {self.address} on shard {self.shard}: {advice}")

    def read(self, name: str, *arguments: object, at: str = "latest") -> str:
        """Call a view function of the contract at a block, and return the raw result as hex. Raise NoRollup if there is no contract."""
        data = artefact(NAME).call(name, arguments)
        result = str(self.rpc.call("eth_call", {"to": self.address, "data": "0x" + data.hex()}, at))
        if result == "0x":
            raise self._no_rollup()
        return result

    @cached_property
    def terms(self) -> Terms:
        """The rollup's parameters as read from its contract. `genesis` is left empty."""
        chain_id, sequencer, seconds, blocks, bond = self._read("CHAIN_ID", "SEQUENCER", "WINDOW_SECONDS", "WINDOW_BLOCKS", "BOND")
        return Terms(chain_id, bytes.fromhex(sequencer[2:]), b"", seconds, blocks, bond)

    @cached_property
    def gas_limit(self) -> int:
        """The gas limit of the rollup's blocks."""
        return gas_limit_on(self.client, self.shard)

    def require(self, genesis: bytes) -> None:
        """Raise UserError unless the contract is a genuine rollup with this genesis hash. We check by recomputing its address."""
        if address_of(self.terms._replace(genesis=genesis)) != self.address.lower():
            raise UserError(f"{self.address} is not a rollup of this version of shardnet: copy the address from rollup start")

    def state(self) -> State:
        return State(*self._read("count", "settled", "head", "deposits", "paid"))

    def head(self) -> Block:
        """Return the shard's newest block."""
        return final_block(self.rpc, 0)

    def window_left(self, batch: int) -> tuple[int, int]:
        """Return the seconds and the shard blocks that are left of a batch's challenge window, after the shard's newest block."""
        (_, until, until_block) = artefact(NAME).decode_result("window", 1, bytes.fromhex(self.read("window", batch)[2:]))
        head = self.head()
        return max(0, until - head.timestamp), max(0, until_block - head.number)

    def is_over(self, batch: int) -> bool:
        """Return whether a batch's challenge window has passed."""
        return self.window_left(batch) == (0, 0)

    def posting_price(self) -> int:
        """Return the price of posting a batch now, in wei per gas."""
        return int(self.rpc.call("eth_getBlockByNumber", "latest", False)["baseFeePerGas"], 16) + POST_TIP_WEI

    def backs(self, output: Output) -> bool:
        """Return whether the contract has received exactly the deposits that the rollup has credited up to `output`."""
        return self.read("roots", output.taken) == "0x" + output.taken_root.hex()

    def deposit_count(self, block: Block) -> int:
        """Return the number of deposits up to a block of the shard, which may be older than the contract."""
        try:
            return int(self.read("deposits", at=block.tag), 16)
        except NoRollup:
            return 0

    def deposits(self, first: int = 0) -> Sequence[CrossShardReceipt]:
        """Return the deposits and calls in finalized shard blocks whose nonce is at least `first`, which must never decrease.

        Raise UserError if the node lacks the blocks with some of them.
        """
        last = final_block(self.rpc)
        found = [] if self._deposited.rewind_if_undone(last) else [deposit for deposit in self._deposits if deposit.nonce >= first]
        count = self.deposit_count(last)
        for log in self._deposited.read(last):
            if (nonce := int(log["topics"][1], 16)) >= first:
                found.append(read_deposit(nonce, bytes.fromhex(log["data"][2:])))
        self._deposits = found
        if [deposit.nonce for deposit in found] != list(range(first, first + len(found))) or first + len(found) < count:
            self._deposited = EventCursor(self.rpc, self.address, artefact(NAME).topics["Deposited"])
            raise UserError(f"the node lacks the blocks with the rollup's deposits from number {first} on: {HISTORY_ADVICE}")
        return found

    def waits_since(self, deposit: int) -> float | None:
        """Return the age in seconds of the deposit with nonce `deposit`, or None if there is no such deposit."""
        posted = int(self.read("times", deposit), 16)
        return self._now() - posted if posted else None

    def silence(self) -> float:
        """Return the seconds since the newest batch was posted."""
        return self._now() - int(self.read("postedAt"), 16)

    def _now(self) -> float:
        """Return the current Unix time: the local clock or the latest block's timestamp, whichever is later."""
        # Block time lags on an idle shard, and may run ahead on a devnet.
        return max(time.time(), self.head().timestamp)

    def posted(self) -> tuple[dict[int, str], State]:
        """Return a map from batch index to the hash of the transaction that posted the batch, and the contract's state.

        Batches that a challenge removed are left out, and later batches reuse their indices. So are batches older than the node's
        history. Batches count as soon as they are in a block, because their challenge windows start then.
        """
        # Read in this order, so that the logs cover every batch of the state.
        state, last = self.state(), self.head()
        if self._posts.rewind_if_undone(last):
            self._posted, self._count, self.rereads = {}, None, self.rereads + 1
        for log in self._posts.read(last):
            index = int(log["topics"][1], 16)
            self._posted[index], self._count = log["transactionHash"], index + 1
        # A batch may have been replaced since the state was read, which voids the batches after it.
        if self._count is not None:
            state = state._replace(batches=min(state.batches, self._count))
        return {index: transaction for index, transaction in self._posted.items() if index < state.batches}, state

    def batch(self, index: int) -> Batch:
        """Return the batch with this index, as the last call of `posted` found it."""
        transaction = self._posted.get(index)
        if transaction is None:
            raise UserError(f"the node lacks the block with batch {index}: {HISTORY_ADVICE}")
        if self._read_last is None or self._read_last[0] != transaction:
            self._read_last = transaction, self._batch(index, transaction)
        return self._read_last[1]

    def newest(self) -> Batch | None:
        """Return the newest batch, or None, by searching the logs backwards. Raise HistoryMissing if the node lacks its block."""
        index = self.state().batches - 1
        if index < 0:
            return None
        topics = ["0x" + artefact(NAME).topics["Posted"].hex(), f"0x{index:064x}"]
        log = next(read_logs(self.rpc, self.address, topics, 0, self.head().number, newest_first=True), None)
        return None if log is None else self._batch(index, log["transactionHash"])

    @cached_property
    def rules(self) -> Rules:
        """The protocol rules of the shard that holds the rollup's contract."""
        return VERSIONS.get(int(self.rpc.call("beacon_getParameters").get("rulesVersion", "0x1"), 16), VERSIONS[NEWEST])

    def _batch(self, index: int, transaction: str) -> Batch:
        call = self.rpc.call("eth_getTransactionByHash", transaction)
        if call is None:
            # Reading all events again leaves this batch out. If it was pruned, the follower then takes it from its ledger.
            self._posts = EventCursor(self.rpc, self.address, artefact(NAME).topics["Posted"])
            raise UserError(f"the shard has undone the block with batch {index}, or the node has pruned it: try again")
        data = bytes.fromhex(call["input"][2:])
        if call.get("kind") == hex(ReceiptKind.CALL_WITH_CALLBACK) and not self.rules.shows_executed_calls:
            data = data[CALLBACK_GAS_BYTES:]  # the contract does not see the callback's gas
        return read_post(index, call["from"], data)

    def forget(self, end: int) -> None:
        """Evict the batches with an index below `end` from the cache."""
        self._posted = {index: transaction for index, transaction in self._posted.items() if index >= end}

    def send(self, key: str, to: str, value: int, data: bytes) -> Iterator[Step]:
        """Send a transaction to the shard and yield progress reports until a block includes it."""
        through = SourceTransaction(bytes.fromhex(to[2:]), value, data)
        request = TransactionRequest(key, to, value, self.shard, self.shard, b"", "included", through=through)
        yield from TransactionTracker(self.client, request, TRANSACTION_TIMEOUT_SECONDS).steps()

    def call(self, key: str, method: str, *arguments: object, value: int = 0) -> Iterator[Step]:
        """Send a transaction that calls the rollup's contract, and yield its progress until it is mined."""
        yield from self.send(key, self.address, value, artefact(NAME).call(method, arguments))

    def submit(self, key: str, method: str, *arguments: object, value: int = 0) -> None:
        """Get a call of the contract mined, raising its fees while it is stuck. Raise NotCompleted if it fails or is still pending.

        A call that would fail is not sent. At most one call is pending: the next one continues or replaces it.
        """
        if self._submitter is None:
            self._submitter = Submitter(self.rpc, key, self.journal, tip_wei=POST_TIP_WEI, report=self.report)
        data, action = artefact(NAME).call(method, arguments), f"the call of {method}"
        receipt = self._submitter.send(self.address, data, value, job="rollup", timeout=SUBMIT_TIMEOUT_SECONDS, action=action)
        if int(receipt["status"], 16) != 1:
            raise NotCompleted(f"{action} failed in {receipt['transactionHash']}, because the contract's state changed meanwhile")

    def call_urgently(self, key: str, method: str, *arguments: object, gas: int, cost_max: int, is_due: Callable[[], bool]) -> bool:
        """Call the contract, resending with higher tips while `is_due()` is true. Spend at most `cost_max` wei. Return True on success.

        Challenges need this, because a shard block has room to re-execute only one rollup block. A dishonest sequencer could use up that
        room in every shard block, so a challenger must outbid it.
        """
        receipt = TransactionSender(self.rpc).send_with_rising_tip(
            load_account(key), bytes.fromhex(self.address[2:]), artefact(NAME).call(method, arguments), gas,
            cost_max=cost_max, retry_seconds=RETRY_SECONDS, poll_seconds=RETRY_POLL_SECONDS, is_needed=is_due,
        )  # fmt: skip
        return receipt is not None and int(receipt["status"], 16) == 1


def read_deposit(nonce: int, event: bytes) -> CrossShardReceipt:
    """Decode the data of a `Deposited` event. Raise UserError if the contract cannot have written it."""
    try:
        if len(event) > DEPOSIT_EVENT_BYTES_MAX:
            raise ValueError("too long")
        kind, sender, to, amount, gas, fee, refund_to, data = artefact(NAME).decode_event("Deposited", event)
    except (ValueError, OverflowError, DecodingError) as error:
        raise UserError(f"the node returned a malformed event for deposit {nonce}: use another node") from error
    sender, to, refund_to = (bytes.fromhex(address[2:]) for address in (sender, to, refund_to))
    return CrossShardReceipt(CONTRACT, ROLLUP, nonce, kind, sender, to, amount, gas, fee, refund_to, data)


def address_of(terms: Terms) -> str:
    """Return the address of the rollup contract with these terms. It is the same on every shard."""
    return created_address(SALT, artefact(NAME).creation(tuple(terms)))


def gas_limit_on(client: Client, shard: int) -> int:
    """Return the block gas limit for rollups that settle on `shard`. Raise UserError if the network does not support rollups."""
    word = ShardClient(client, shard).call("eth_getStorageAt", "0x" + REPLAY.hex(), hex(REPLAY_GAS_SLOT), "latest")
    if not int(word, 16):
        raise UserError("this network follows version 1 of the rules, which has no rollups: make a new network")
    return int(word, 16)
