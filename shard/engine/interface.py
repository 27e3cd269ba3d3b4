"""The interface of EVM engines. Every implementation gives the same bytes for the same input.

State is content-addressed: each trie node and each contract's code is stored under its keccak. So the writes of competing blocks never
collide and can be stored at any time, and every state root stays readable.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

import msgspec

from primitives.blocks import ChannelTerms, ShardReference
from primitives.genesis import GenesisAccount
from primitives.receipts import CrossShardReceipt, Summary
from shard.operations import Operation
from shard.outbox import Space
from shard.simulations import BlockToSimulate, SimulatedTransaction
from shard.transactions import Transaction
from shard.views import AccessOutcome, AccountProof, CallOutcome, CallRequest, DeliveryNote, Log, TraceConfig

Meter = Callable[[], None]
"""Callback that engines call regularly during execution. It can abort the execution by raising `Interrupted`."""
Charge = Callable[[int], None]
"""Callback that receives the gas of a transaction's code, just before the block keeps the transaction. It may raise `Interrupted`.

That gas is counted before refunds. It excludes intrinsic gas, state gas and the replay of a rollup block. A transfer may skip the callback.
"""
Call = tuple[bytes, bytes, int, int]
"""Call statistics for a pair of contracts: (caller, callee, number of calls, gas used by the callee's own code)."""
CALL_PAIRS_MAX = 64
"""Maximum number of (caller, callee) pairs in a transaction's call statistics. Beyond it, a callee's gas is attributed to its caller."""
MEMORY_BYTES_MAX = 2**30
"""Size limit of a call frame's memory. Reaching it costs 2^41 gas, so it matters only under the higher gas limits of `shardnet dev`."""
ANCESTORS_MAX = 256
"""Number of recent blocks whose hashes the BLOCKHASH instruction can return."""


ReplayFunction = Callable[[int, int, bytes, bytes, bytes, Meter | None], bytes]
"""Type of the function that re-executes a rollup block. Engines receive it as an argument, because importing it would be circular."""


class BadWitness(ValueError):
    """Raised when a rollup block's witness is malformed, incomplete or for the wrong parent. The block may still be valid."""


class NodeReader(Protocol):
    """Read-only source of trie nodes and contract code, keyed by their keccak."""

    def get(self, key: bytes) -> bytes | None:
        """Return the trie node or code whose keccak is `key`, or None if it is not stored."""


def reader_at(reader: NodeReader, state_root: bytes) -> NodeReader:
    """Return a reader that has all nodes of one state. The reader of a compact database must know the state to rebuild its nodes."""
    at = getattr(reader, "at", None)
    return reader if at is None else at(state_root)


RingWord = Callable[[bytes, bytes, int], bytes | None]
"""Takes a ring's address, its storage root and a slot. Returns the encoded word, empty for zero, or None if the trie is to be read."""


def ring_word_of(reader: NodeReader) -> RingWord | None:
    """Return the function with which a reader from `reader_at` reads the rings of a compact database, or None for other readers."""
    return getattr(reader, "ring_word", None)


@dataclass(slots=True)
class RingChanges:
    """The changes of one block to the ring buffers of EIP-4788 and EIP-2935."""

    words: dict[tuple[bytes, int], int] = field(default_factory=dict)
    """The written words by address and slot."""
    nodes: set[bytes] = field(default_factory=set)
    """Hashes of the new trie nodes that only the rings have written. Another contract can copy a ring's words, and so its nodes."""


@dataclass(frozen=True, slots=True)
class BlockContext:
    """The block environment in which transactions execute."""

    number: int
    timestamp: int
    """Unix time in seconds."""
    coinbase: bytes
    """Address that receives the priority fees."""
    gas_limit: int
    base_fee: int
    """Base fee in wei per gas."""
    parent_hash: bytes
    reference: ShardReference
    """Inputs taken from the referenced beacon block, such as its root, its randomness and the base fees of other chains."""
    block_hash: Callable[[int], bytes | None]
    """Function that returns the hash of a recent ancestor by block number, or None if it is out of range."""
    version: int
    """The block version. With `timestamp`, it selects the hard fork."""
    supply: int | None = None
    """The shard's coin supply in wei after the parent block, as the beacon chain counts it.

    The block may not send more than this to other chains. None disables that check.
    """
    is_whole: Callable[[bytes, bytes], bool] = lambda storage_root, code_hash: True
    """Function that tells whether a contract moving to this shard is fully downloaded. It takes the storage root and the code hash."""
    blob_base_fee: int = 1
    """The result of BLOBBASEFEE in wei. Only a simulation overrides it: without blobs, it stays at EIP-4844's minimum."""


class TransactionOutcome(msgspec.Struct, frozen=True, gc=False):
    """The result of executing a user transaction or delivering an inbound receipt."""

    raw: bytes
    """The encoded transaction. For a delivered cross-shard receipt, a type byte followed by the receipt's ABI encoding."""
    hash: bytes
    type: int
    sender: bytes
    """The `from` address: the signer, or a cross-shard transfer's sender. For a cross-shard call, an alias of the remote caller."""
    to: bytes | None
    status: int
    gas_used: int
    """Gas that this transaction adds to the block's total. An incoming cross-shard transfer adds 21,000, but nobody pays for it."""
    cumulative_gas_used: int
    effective_gas_price: int
    """Price paid in wei per gas. It is 0 for an incoming cross-shard transfer."""
    logs: tuple[Log, ...]
    logs_bloom: bytes
    contract_address: bytes | None
    receipt: bytes
    """The encoded transaction receipt, as stored in the receipts trie (EIP-2718)."""
    calls: tuple[Call, ...] | None = None
    """Statistics of the calls between contracts. None if no contract code ran."""
    note: DeliveryNote | None = None
    """Set only for a delivered cross-shard receipt that failed or ran no code."""


class AccountState(msgspec.Struct, frozen=True, gc=False):
    """The state of an account at a given state root."""

    nonce: int
    balance: int
    code_hash: bytes
    storage_root: bytes
    has_contract_code: bool
    """True if the account has code other than an EIP-7702 delegation. It then cannot send transactions (EIP-3607)."""


@dataclass(frozen=True, slots=True)
class ExecutionResult:
    """The result of executing a block: all values that the block's header commits to, and the new state to store."""

    state_root: bytes
    transactions_root: bytes
    receipts_root: bytes
    logs_bloom: bytes
    gas_used: int
    summary: Summary
    requests_hash: bytes
    """The header's `requests_hash`. Shards have no EIP-7685 requests, so this field holds the hash of `summary` instead."""
    taken_in: int
    """Wei that this block minted for the cross-shard receipts that it delivered."""
    sent: int
    """Wei that left the shard in this block's cross-shard receipts."""
    burned: int
    """Wei burned in this block by SELFDESTRUCT. It includes the base fees, unless the network pays those to the beacon chain."""
    fees: int
    """Base fees of this block that go to the beacon chain's fee pool instead of being burned, in wei."""
    balance_change: int
    """Change of the sum of all balances in this block, in wei."""
    outcomes: tuple[TransactionOutcome, ...]
    """Outcome of each transaction in block order, inbound receipts first."""
    accounts: Mapping[bytes, AccountState]
    """New state of every account that this block wrote. A deleted account appears as empty."""
    debited: frozenset[bytes]
    """Externally owned accounts whose nonce changed or whose balance fell in this block.

    This can happen without a transaction from the account: an EIP-7702 authorization raises its nonce, and delegated code can run CREATE or
    spend its balance.
    """
    writes: Mapping[bytes, bytes]
    """New trie nodes and code to store, keyed by their keccak. If developer controls are on, also the preimages of trie keys."""
    next_base_fee: int | None = None
    """Base fee for the next block in wei per gas, if a developer has overridden it. None means that EIP-1559 decides."""
    rings: RingChanges = field(default_factory=RingChanges, compare=False)

    @property
    def imbalance(self) -> int:
        """The change in total balances, in wei, that messages, burns and fees do not explain. Anything but 0 means an engine bug."""
        return self.balance_change - (self.taken_in - self.sent - self.burned - self.fees)


@dataclass(frozen=True, slots=True)
class GenesisState:
    """A shard's state at block 0, with the trie nodes and code to store."""

    state_root: bytes
    supply: int
    """Sum of all balances, in wei."""
    writes: Mapping[bytes, bytes]


@dataclass(frozen=True, slots=True)
class EditedState:
    """The state after a developer's account edits. It lists the changed accounts, and the trie nodes, code and preimages to store."""

    state_root: bytes
    accounts: Mapping[bytes, AccountState]
    writes: Mapping[bytes, bytes]


@dataclass(frozen=True, slots=True)
class SimulatedResult:
    """The result of one block of eth_simulateV1, with everything needed to build its header."""

    state_root: bytes
    transactions_root: bytes
    receipts_root: bytes
    logs_bloom: bytes
    gas_used: int
    raws: tuple[bytes, ...]
    """The encoded transactions, with all-zero signatures."""
    transactions: tuple[SimulatedTransaction, ...]
    calls: tuple[tuple[CallOutcome, int, tuple[Log, ...]], ...]
    """One (outcome, gas before refunds, logs) tuple per call. The logs include eth_simulateV1's transfer logs, if requested."""


class StepResult(msgspec.Struct, frozen=True):
    """The result of simulating one transaction or one cross-shard message delivery for shard_simulateTransaction."""

    outcome: CallOutcome
    logs: tuple[Log, ...]
    has_no_code: bool
    """True if the step called an address without code."""
    state_root: bytes = b""
    """The state after the step. Empty unless the caller asked for the step's writes."""


SimulateBlock = Callable[[bytes, BlockContext, BlockToSimulate], SimulatedResult]
"""Function that simulates one block, given its parent's state root and its context."""


class BlockExecution(Protocol):
    """A block being executed. Inbound receipts run first, then user transactions. Discarding the block has no side effects."""

    @property
    def gas_used(self) -> int:
        """Gas used by the block so far. Under Amsterdam it is the larger of the execution gas and the state gas."""

    @property
    def new_account_gas(self) -> int:
        """The state gas of the accounts that deliveries have created, if the rules count it. Nobody pays it, and `gas_used` omits it."""

    def gas_used_at_most(self, gas_limit: int) -> int:
        """Return the highest `gas_used` that the block can have after one more transaction with this gas limit."""

    def is_plain_transfer(self, transaction: Transaction) -> bool:
        """Return whether a transaction is known to run no code if it comes next."""

    @property
    def is_replaying(self) -> bool:
        """True while the current transaction is re-executing a challenged rollup block."""

    @property
    def outbox_limit(self) -> Space:
        """The messages and bytes that Outbox lets a block send."""

    @property
    def outbox_used(self) -> Space:
        """The part of `outbox_limit` that is used. Refunds, results, Staking's messages and Mover's replies do not count."""

    @property
    def outbox_refusals(self) -> int:
        """A number that grows whenever Outbox itself reverts with `OutboxFull()`, even if the error is caught or the call is undone."""

    def measure_outbox_need(self, transaction: Transaction, sender: bytes, meter: Meter | None) -> Space | None:
        """Run a valid transaction on an empty Outbox, and undo it. Return the space that it used, or None if Outbox refused it even so."""

    def deliver(self, receipt: CrossShardReceipt, meter: Meter | None = None, check: Meter | None = None) -> TransactionOutcome:
        """Deliver the next inbound receipt. No receipt is ever rejected, even one from a corrupted shard.

        Raises:
            Interrupted: raised by `meter`, or by `check`, which runs just before the block keeps the delivery. The block is unchanged.
        """

    def apply(
        self, transaction: Transaction, sender: bytes, meter: Meter | None = None, charge: Charge | None = None
    ) -> TransactionOutcome:
        """Execute a user transaction that has passed `check_stateless`.

        Raises:
            InvalidTransaction: the transaction is not valid in this block. The block is unchanged.
            Interrupted: raised by `meter` or `charge`. The block is unchanged.
        """

    def finish(self, transactions_root: bytes | None = None) -> ExecutionResult:
        """Finish the block: record its receipts, burns and fees in the system contracts, compute the roots and return the result.

        Do not use this object afterwards. Pass `transactions_root` if it is already known, to avoid computing it again.
        """


class Engine(Protocol):
    """The EVM of one shard. It executes blocks, simulates and traces calls, and reads state."""

    def genesis(self, accounts: Sequence[GenesisAccount]) -> GenesisState:
        """Build the genesis state. It holds the system contracts, and the given accounts that belong on this shard."""

    def begin(self, parent_state_root: bytes, context: BlockContext) -> BlockExecution:
        """Start executing a block. Run the EIP-4788 and EIP-2935 system calls, and update the Outbox contract."""

    def edit(self, state_root: bytes, number: int, operations: Sequence[Operation]) -> EditedState:
        """Apply a developer's edits to the state after block `number`. Raise `InvalidControl` (IMPOSSIBLE) if one is invalid."""

    def with_reader(self, reader: NodeReader) -> Engine:
        """Return an engine that reads all state through `reader`. Use it instead of this one."""

    def with_overlay(self, writes: Mapping[bytes, bytes]) -> Engine:
        """Return an engine that can also read `writes`, which holds trie nodes and code that are not in the database.

        Use the returned engine on the thread that serves client calls. Blocks executed on it do not affect the caches that real blocks use.
        """

    def call(self, state_root: bytes, context: BlockContext, request: CallRequest, meter: Meter | None = None) -> CallOutcome:
        """Simulate a message call or contract creation without storing anything.

        The request's overrides apply first. Gas defaults to the block's gas limit, and a gas price of 0 skips the fee checks.

        Raises:
            InvalidTransaction: INSUFFICIENT_FUNDS, FEE_BELOW_BASE, INTRINSIC_GAS, INIT_CODE_SIZE or AUTHORIZATION_LIST.
            Interrupted: raised by `meter`.
        """

    def access_list(self, state_root: bytes, context: BlockContext, request: CallRequest, meter: Meter | None = None) -> AccessOutcome:
        """Simulate a call, and return its outcome with the accounts and slots that it accessed. Raises the same errors as `call`.

        The list includes the request's own access list, and omits addresses that are warm anyway.
        """

    def simulation(self, validation: bool, transfers: bool, meter: Meter) -> SimulateBlock:
        """Return a function that runs the blocks of one eth_simulateV1 request, each on top of the last, without storing anything.

        Args:
            validation: check nonces and base fees. Senders and signatures are never checked.
            transfers: add a log for each transfer of value.
            meter: can interrupt the simulation.

        Raises (from the returned function):
            InvalidTransaction: a call would be invalid as a transaction: NONCE_TOO_LOW, NONCE_TOO_HIGH, NONCE_MAX, FEE_BELOW_BASE,
                TIP_ABOVE_FEE, INTRINSIC_GAS, INSUFFICIENT_FUNDS, GAS_LIMIT, INIT_CODE_SIZE or AUTHORIZATION_LIST.
            InvalidQuery: OVER_LIMIT, if the result is too large.
            Interrupted: raised by `meter`.
        """

    def simulate_step(
        self,
        state_root: bytes,
        context: BlockContext,
        step: CallRequest | CrossShardReceipt,
        gas: int,
        meter: Meter,
        writes: dict[bytes, bytes] | None = None,
    ) -> StepResult:
        """Simulate one transaction or one cross-shard delivery with the gas limit `gas`. Raise the same errors as `call`.

        Call this only on an engine that `with_overlay` returned. If `writes` is given, the new trie nodes and code are added to it.
        """

    def trace_call(self, state_root: bytes, context: BlockContext, request: CallRequest, config: TraceConfig, meter: Meter) -> bytes:
        """Simulate a call and return its trace as JSON. Raises the errors of `call`, and `InvalidQuery` if the trace is too large."""

    def trace_block(
        self,
        parent_state_root: bytes,
        context: BlockContext,
        items: Sequence[CrossShardReceipt | tuple[Transaction, bytes]],
        indices: Container[int],
        config: TraceConfig,
        meter: Meter,
    ) -> tuple[bytes, ...]:
        """Re-execute a valid block, or a prefix of it, and return the JSON traces of the items at `indices`.

        `items` are the block's inbound receipts, followed by its (transaction, sender) pairs.

        Raises:
            InvalidQuery: OVER_LIMIT, if the traces together are too large.
            Interrupted: raised by `meter`.
        """

    def terms(self, state_root: bytes) -> tuple[ChannelTerms, ...]:
        """Return, for each destination chain, the base fee for messages to it and whether it accepts them."""

    def account(self, state_root: bytes, address: bytes) -> AccountState:
        """Return an account's state. An account that does not exist appears as empty."""

    def code(self, state_root: bytes, address: bytes) -> bytes:
        """Return an account's code."""

    def storage(self, state_root: bytes, address: bytes, slot: int) -> int:
        """Return the word in one of an account's storage slots."""

    def proof(self, state_root: bytes, address: bytes, slots: Sequence[int], meter: Meter) -> AccountProof:
        """Return an account and the given storage slots with their Merkle proofs. `meter` is called before each slot."""

    def summary(self, state_root: bytes) -> Summary:
        """Return the shard's totals since genesis: cross-shard receipts sent and delivered, wei burned, and fees paid."""

    def fallback(self) -> Engine:
        """Return the engine on which to retry a block that crashed this engine. Both engines give the same results."""

    def take_evictions(self) -> int:
        """Return the number of contracts evicted from the fast engine's code cache since this method was last called."""

    def take_read_evictions(self) -> int:
        """Return and reset the count of evictions from the state cache that simulated calls use."""

    def take_reruns(self) -> int:
        """Return and reset the count of messages that were too large for the native interpreter, and ran again in py-evm."""

    def iterate_accounts(self, state_root: bytes, after: bytes = b"") -> Iterator[tuple[bytes, AccountState]]:
        """Yield (keccak of the address, account) in trie order, starting after the key `after`."""
