"""Client of a rollup's contract on the shard where it settles."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from typing import Any, NamedTuple

from eth_abi.exceptions import DecodingError
from msgspec import UNSET

from primitives.callbacks import CALLBACK_GAS_BYTES
from primitives.errors import UserError
from primitives.prices import PRAGUE_PRICES
from primitives.receipts import CrossShardReceipt, ReceiptKind
from primitives.rules import BLOCK_RULES, NEWEST, VERSIONS, Rules
from shard.contracts import REPLAY
from shard.contracts.artefacts import artefact, created_address
from shard.rollup.rules import CONTRACT, DATA_MAX, REFUNDING_CHAIN_ID_MIN, ROLLUP, Output
from shard.system import REPLAY_GAS_SLOT
from shardnet.apps.rollup.posted import Batch, read_post
from shardnet.apps.settling import POST_TIP_WEI, NoRollup, RollupContract
from shardnet.apps.stored import Edition
from shardnet.client.api.parameters import get_parameters
from shardnet.client.api.reading import Caller
from shardnet.client.blocks import Block, block_at, final_block
from shardnet.client.gas import rules_of
from shardnet.client.logs import creation_block, read_logs
from shardnet.client.rpc import PRUNED_CODE, CallRefused, Client, ShardClient
from shardnet.client.sender import TransactionSender, load_account
from shardnet.client.tracker import Step

NAME = "kit/rollup"
PROTECTING_NAME = "kit/rollup_v2"
"""The contract of every new rollup, which holds payouts to aliases. Its ABI extends that of `NAME`, which is only resumed."""
SALT = bytes(32)
RETRY_SECONDS = 6.0
"""How often an urgent transaction, such as a challenge, is resent with a doubled tip."""
RETRY_POLL_SECONDS = 0.25
"""How often we poll for the receipt of an urgent transaction."""
DEPOSIT_EVENT_BYTES_MAX = 9 * 32 + DATA_MAX
"""Size of the largest `Deposited` event: eight fields, a length and the call's data."""
HISTORY_ADVICE = "use a node that keeps old blocks"


class EventCursor:
    """Reads all of a contract's events of one type, oldest first. It skips blocks that the node does not have."""

    def __init__(self, rpc: ShardClient, address: str, topic: bytes) -> None:
        self._rpc = rpc
        self._address = address
        self._topics = ["0x" + topic.hex()]
        self._read: Block | None = None
        """The newest block whose events were all read."""
        self._pruned: int | None = None
        """The number of a block that the node has pruned. After a rewind, reading starts after it."""

    def rewind_if_undone(self, last: Block) -> bool:
        """Reset the cursor if the last block that it read was replaced or pruned. Return whether the caller must drop what it has read."""
        if self._read is not None and self._read != last:
            try:
                if block_at(self._rpc, self._read.number) == self._read:
                    return False
            except CallRefused as error:
                if error.code != PRUNED_CODE:
                    raise
                self._pruned = self._read.number
            self._read = None
        return self._read is None

    def read(self, last: Block) -> Iterator[dict[str, Any]]:
        """Yield the contract's new events up to block `last`. The cursor advances only if the caller consumes all of them."""
        before = self._pruned if self._read is None else self._read.number
        first = (creation_block(self._rpc, self._address) or 0) if before is None else before + 1
        yield from read_logs(self._rpc, self._address, self._topics, first, last.number, skips_missing=True)
        self.skip_to(last)

    def skip_to(self, last: Block) -> None:
        """Count the events up to block `last` as read."""
        if self._read is None or last.number > self._read.number:
            self._read = last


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


class Settlement(RollupContract):
    """The contract of one optimistic rollup, with a cache of its deposits and batches."""

    artefact_name = NAME
    start_command = "rollup start"

    def __init__(self, client: Client, shard: int, address: str) -> None:
        super().__init__(client, shard, address)
        self.rereads = 0
        """Number of times that `posted` has read all batches from scratch, which it does at startup and after a reorg."""
        self.reset()

    def reset(self) -> None:
        """Discard all cached data from the shard, because the shard's chain may have been replaced."""
        for name in ("terms", "gas_limit", "rules"):
            self.__dict__.pop(name, None)
        topics = artefact(NAME).topics
        self._deposited, self._posts = (EventCursor(self.rpc, self.address, topics[name]) for name in ("Deposited", "Posted"))
        self._deposits: list[CrossShardReceipt] = []
        self._posted: dict[int, str] = {}
        self._count: int | None = None
        """The number of batches posted to the rollup's contract, according to the newest `Posted` event read so far."""
        self._read_last: tuple[str, Batch] | None = None
        self._newest: Batch | None = None
        self._submitter = None

    @classmethod
    def deploy(cls, client: Client, shard: int, key: str, terms: Terms, protects_aliases: bool = True) -> Iterator[Step]:
        """Deploy a rollup's contract unless it already exists."""
        return cls(client, shard, address_of(terms, protects_aliases)).create(key, SALT, _creation(terms, protects_aliases))

    def _read(self, *names: str) -> list[Any]:
        calls = [{"to": self.address, "data": "0x" + artefact(NAME).call(name, ()).hex()} for name in names]
        results = self.rpc.batch([("eth_call", (call, "latest")) for call in calls])
        if "0x" in results:
            raise self._no_rollup()
        return [artefact(NAME).decode_result(name, 0, bytes.fromhex(result[2:])) for name, result in zip(names, results, strict=True)]

    @cached_property
    def terms(self) -> Terms:
        """The rollup's fixed parameters, read from its contract. The genesis hash is not read, so that field is empty."""
        chain_id, sequencer, seconds, blocks, bond = self._read("CHAIN_ID", "SEQUENCER", "WINDOW_SECONDS", "WINDOW_BLOCKS", "BOND")
        return Terms(chain_id, bytes.fromhex(sequencer[2:]), b"", seconds, blocks, bond)

    @cached_property
    def gas_limit(self) -> int:
        """The gas limit of the rollup's blocks."""
        return gas_limit_on(self.client, self.shard)

    def edition(self) -> Edition:
        """Return the edition that the rollup's chain id stands for. An id that `rollup start` does not derive counts as unprotected."""
        return next((each for each in Edition if self.terms.chain_id == self._own_chain_id(each)), Edition.UNPROTECTED)

    def has_run(self) -> bool:
        """Return whether the sequencer has posted the first or the newest batch. After an hour of silence, anybody may post."""
        posters = (self._window(batch)[0] for batch in (0, max(0, self.state().batches - 1)))
        return "0x" + self.terms.sequencer.hex() in map(str.lower, posters)

    def _own_chain_id(self, edition: Edition) -> int:
        """Return the chain id that `rollup start` derives from this rollup's terms."""
        from shardnet.apps.rollup.ledger import chain_id_of  # slow to import, and `rollup status` does not need it

        terms = self.terms
        shard_id = int(self.rpc.call("eth_chainId"), 16)
        return chain_id_of(shard_id, terms.sequencer, terms.window_seconds, terms.window_blocks, terms.bond, edition)

    def require_genuine(self, *, allows_any_chain_id: bool = False) -> None:
        """Raise Lookalike unless the `rollup start` of some release created this contract. Call this before paying into it.

        The address commits to the creation code and its arguments, so this also excludes forged storage and a false genesis state.
        The chain id must follow from the terms. With the id of a shard, the sequencer could replay its users' transactions there.
        """
        from shardnet.apps.rollup.ledger import genesis_output  # slow to import, and `rollup status` does not need it

        try:
            terms = self.terms
        except (CallRefused, DecodingError) as error:
            if isinstance(error, CallRefused) and not error.is_revert:
                raise
            raise self._lookalike() from error
        if not 1 < terms.chain_id < _chain_id_end(self.rpc):
            raise self._lookalike()  # nobody could challenge its batches
        genesis = genesis_output(terms.chain_id, self.gas_limit)
        by_address = {address_of(terms._replace(genesis=genesis), protects): protects for protects in (False, True)}
        protects = by_address.get(self.address.lower())
        if protects is None:
            raise self._lookalike()
        editions = (Edition.REFUNDING, Edition.PROTECTED) if protects else (Edition.UNPROTECTED,)
        if not allows_any_chain_id and terms.chain_id not in map(self._own_chain_id, editions):
            raise self._lookalike()

    def state(self) -> State:
        return State(*self._read("count", "settled", "head", "deposits", "paid"))

    def _window(self, batch: int) -> tuple[str, int, int]:
        """Return who posted a batch, and the time and the shard block at which its challenge window ends."""
        poster, until, until_block = artefact(NAME).decode_result("window", 1, bytes.fromhex(self.read("window", batch)[2:]))
        return poster, until, until_block

    def window_left(self, batch: int) -> tuple[int, int]:
        """Return how many seconds and shard blocks remain in a batch's challenge window, as of the shard's newest block."""
        _, until, until_block = self._window(batch)
        head = self.head()
        return max(0, until - head.timestamp), max(0, until_block - head.number)

    def is_over(self, batch: int) -> bool:
        """Return whether a batch's challenge window has passed."""
        return self.window_left(batch) == (0, 0)

    def posting_price(self) -> int:
        """Return the price of posting a batch now, in wei per gas of Prague, in which the rollup counts its costs.

        Under Amsterdam a batch takes more of the shard's gas. Zero bytes of calldata rise most, so the price rises by their factor.
        """
        block = self.rpc.call("eth_getBlockByNumber", "latest", False)
        price = int(block["baseFeePerGas"], 16) + POST_TIP_WEI
        return price * rules_of(block).prices.floor_zero_byte // PRAGUE_PRICES.floor_zero_byte

    def backs(self, output: Output) -> bool:
        """Return whether the contract really received the deposits that a rollup block claims to have processed."""
        return self.read("roots", output.taken) == "0x" + output.taken_root.hex()

    def deposit_count(self, block: Block) -> int:
        """Return the number of deposits into the rollup as of a shard block. It is 0 before the contract was deployed."""
        try:
            return int(self.read("deposits", at=block.tag), 16)
        except NoRollup:
            return 0

    def deposits(self, first: int = 0) -> Sequence[CrossShardReceipt]:
        """Return the finalized deposits and messages sent to the rollup, starting at nonce `first`.

        `first` must never decrease between calls. Raise UserError if the node lacks a shard block that is needed.
        """
        last = final_block(self.rpc)
        found = [] if self._deposited.rewind_if_undone(last) else [deposit for deposit in self._deposits if deposit.nonce >= first]
        count = self.deposit_count(last)
        if first + len(found) >= count:
            self._deposited.skip_to(last)  # nothing is missing
        for log in self._deposited.read(last):
            if (nonce := int(log["topics"][1], 16)) >= first:
                found.append(read_deposit(nonce, bytes.fromhex(log["data"][2:])))
        self._deposits = found
        if [deposit.nonce for deposit in found] != list(range(first, first + len(found))) or first + len(found) < count:
            self._deposited = EventCursor(self.rpc, self.address, artefact(NAME).topics["Deposited"])
            raise UserError(f"the node lacks blocks that contain rollup deposits (deposit {first} or later): {HISTORY_ADVICE}")
        return found

    def waits_since(self, deposit: int) -> int | None:
        """Return the age in seconds of the deposit with nonce `deposit`, or None if there is no such deposit."""
        posted = int(self.read("times", deposit), 16)
        return self.now() - posted if posted else None

    def silence(self) -> int:
        """Return the seconds since the newest batch was posted."""
        return self.now() - int(self.read("postedAt"), 16)

    def posted(self) -> tuple[dict[int, str], State]:
        """Find the transactions that posted the rollup's batches. Return (transaction hash by batch index, the contract's state).

        Batches are left out if a challenge removed them, or if the node has pruned their logs. Batches in unfinalized blocks are included,
        because their challenge window has already started.
        """
        # Read in this order, so that the logs cover every batch of the state.
        state = self.state()
        last = self.head()
        if self._posts.rewind_if_undone(last):
            self._posted = {}
            self._count = None
            self.rereads = self.rereads + 1
        for log in self._posts.read(last):
            index = int(log["topics"][1], 16)
            self._posted[index] = log["transactionHash"]
            self._count = index + 1
        # A batch may have been replaced since the state was read, which voids the batches after it.
        if self._count is not None:
            state = state._replace(batches=min(state.batches, self._count))
        return {index: transaction for index, transaction in self._posted.items() if index < state.batches}, state

    def batch(self, index: int) -> Batch:
        """Return the batch with this index. Call `posted()` first: it finds the transactions from which batches are read."""
        transaction = self._posted.get(index)
        if transaction is None:
            self.reread_posts()
            raise UserError(f"the node lacks the block with batch {index}: {HISTORY_ADVICE}")
        if self._read_last is None or self._read_last[0] != transaction:
            self._read_last = transaction, self._batch(index, transaction)
        return self._read_last[1]

    def newest(self) -> Batch | None:
        """Return the newest batch, or None if there is none. Raise HistoryMissing if the node lacks the block that holds it."""
        state = self.state()
        index = state.batches - 1
        if index < 0:
            return None
        if self._newest is not None and (self._newest.place, self._newest.last.id) == (index, state.head):
            return self._newest
        topics = ["0x" + artefact(NAME).topics["Posted"].hex(), f"0x{index:064x}"]
        log = next(read_logs(self.rpc, self.address, topics, 0, self.head().number, newest_first=True), None)
        self._newest = None if log is None else self._batch(index, log["transactionHash"])
        return self._newest

    @cached_property
    def rules(self) -> Rules:
        """The genesis rules of the shard that holds the rollup's contract."""
        return VERSIONS.get(get_parameters(self.rpc).rules_version, VERSIONS[NEWEST])

    def _batch(self, index: int, transaction: str) -> Batch:
        call = self.rpc.call("eth_getTransactionByHash", transaction)
        if call is None:
            # Reading all events again leaves this batch out. If it was pruned, the follower then takes it from its ledger.
            self.reread_posts()
            raise UserError(f"the block with batch {index} was undone by a reorg of the shard, or pruned by the node: try again")
        data = bytes.fromhex(call["input"][2:])
        if call.get("kind") == hex(ReceiptKind.CALL_WITH_CALLBACK) and not self.rules.shows_executed_calls:
            data = data[CALLBACK_GAS_BYTES:]  # the contract does not see the callback's gas
        return read_post(index, call["from"], data)

    def reread_posts(self) -> None:
        """Make the next call of `posted` read all events again. Blocks that the node lacked may be back, if a peer serves them."""
        self._posts = EventCursor(self.rpc, self.address, artefact(NAME).topics["Posted"])

    def forget(self, end: int) -> None:
        """Evict the batches with an index below `end` from the cache."""
        self._posted = {index: transaction for index, transaction in self._posted.items() if index >= end}

    def call_urgently(self, key: str, method: str, *arguments: object, gas: int, cost_max: int, is_due: Callable[[], bool]) -> bool:
        """Send a fraud challenge to the contract, and keep raising its tip while `is_due()` is true. Return True on success.

        Only one challenge fits in a shard block. A dishonest sequencer could crowd ours out with challenges of its own, so we outbid it.
        `cost_max` limits `tip * gas`, in wei. The base fee comes on top, and is not limited.
        """
        receipt = TransactionSender(self.rpc).send_with_rising_tip(
            load_account(key),
            bytes.fromhex(self.address[2:]),
            artefact(NAME).call(method, arguments),
            gas,
            cost_max=cost_max,
            retry_seconds=RETRY_SECONDS,
            poll_seconds=RETRY_POLL_SECONDS,
            is_needed=is_due,
        )
        return receipt is not None and int(receipt["status"], 16) == 1


def read_deposit(nonce: int, event: bytes) -> CrossShardReceipt:
    """Decode a `Deposited` event into a cross-shard receipt. Raise UserError if the event is malformed."""
    try:
        if len(event) > DEPOSIT_EVENT_BYTES_MAX:
            raise ValueError("too long")
        kind, sender, to, amount, gas, fee, refund_to, data = artefact(NAME).decode_event("Deposited", event)
    except (ValueError, OverflowError, DecodingError) as error:
        raise UserError(f"the node returned a malformed event for deposit {nonce}: use another node") from error
    sender, to, refund_to = (bytes.fromhex(address[2:]) for address in (sender, to, refund_to))
    return CrossShardReceipt(
        source=CONTRACT,
        destination=ROLLUP,
        nonce=nonce,
        kind=kind,
        sender=sender,
        to=to,
        amount=amount,
        gas_limit=gas,
        fee=fee,
        refund_to=refund_to,
        data=data,
    )


def _creation(terms: Terms, protects_aliases: bool) -> bytes:
    return artefact(PROTECTING_NAME if protects_aliases else NAME).creation(tuple(terms))


def address_of(terms: Terms, protects_aliases: bool = True) -> str:
    """Return the address of the rollup contract that has these constructor arguments. It is the same on every shard."""
    return created_address(SALT, _creation(terms, protects_aliases))


def _chain_id_end(rpc: Caller) -> int:
    """Return the lowest chain id that is too high for Replay, under the protocol version that is in force."""
    parameters = get_parameters(rpc)
    version = parameters.rules_version if parameters.active_version is UNSET else parameters.active_version.rules
    return BLOCK_RULES[min(version, NEWEST)].rollup_chain_id_end


def editions_on(client: Client) -> list[Edition]:
    """Return the editions of the optimistic rollup whose disputes the network can decide, newest first."""
    return list(Edition) if _chain_id_end(client) > REFUNDING_CHAIN_ID_MIN else [Edition.PROTECTED, Edition.UNPROTECTED]


def gas_limit_on(client: Client, shard: int) -> int:
    """Return the block gas limit for rollups that settle on `shard`. Raise UserError if the network does not support rollups."""
    word = ShardClient(client, shard).call("eth_getStorageAt", "0x" + REPLAY.hex(), hex(REPLAY_GAS_SLOT), "latest")
    if not int(word, 16):
        raise UserError("this network uses version 1 of the protocol rules, which does not support rollups: create a new network")
    return int(word, 16)
