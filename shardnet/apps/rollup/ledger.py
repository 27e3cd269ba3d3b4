"""Executes and stores a rollup's blocks. It uses the same rules as the shard does when it re-executes a challenged block."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable
from functools import partial

import msgspec
from eth_abi import encode as abi_encode

from node.hosting.predeployed import PREDEPLOYED
from primitives.errors import InvalidTransaction
from primitives.forks import GENESIS_VERSION
from primitives.genesis import Genesis
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.receipts import CrossShardReceipt, empty_summary
from primitives.support.log_events import LogEvent
from shard.database import Database, MemoryDatabase
from shard.engine.interface import BlockContext
from shard.engine.reference.rollup import RollupEngine
from shard.executor.blocks.rules import genesis_header
from shard.executor.store.schema import STATE_TABLE, StateReader
from shard.rollup.replay import InvalidRollupBlock, ReplayedBlock, WitnessRecorder, encode_witness, execute_block, replay
from shard.rollup.rules import CONTRACT, REFUNDING_CHAIN_ID_MIN, ROLLUP, Output, PostedBlock, genesis_of, parameters_of, reference_of
from shard.system import receipt_of_log
from shard.transactions import Transaction
from shard.views import CallRequest
from shardnet.apps.stored import Edition

_LOG = logging.getLogger(__name__)
BLOCK_TABLE = b"Y"
"""Key prefix of the ledger's blocks. The ledger shares a database with the executor's tables (shard/executor/store/schema.py)."""
SENT_TABLE = b"y"
"""Key prefix of the ledger's withdrawals, by nonce."""
ACCEPTED_TABLE = b"Mrollup-accepted"
"""Key prefix of the transactions that a sequencer has accepted and not put into a block yet, by nonce and hash."""


class Entry(msgspec.Struct, frozen=True, array_like=True):
    """A rollup block as the ledger stores it."""

    header: bytes
    data: bytes
    """The rollup block, encoded as it is posted to the shard."""
    output: Output
    sent: int
    """The total number of withdrawals from the rollup in all blocks up to and including this one."""

    @property
    def id(self) -> bytes:
        """The hash of the block's execution result, as computed locally. An honest sequencer posts this same hash."""
        return self.output.id

    def encode(self) -> bytes:
        """Encode the block for storage. Integers that exceed MessagePack's 64 bits, such as total burned fees, are stored as text."""
        output = [str(value) if isinstance(value, int) and value >= 2**64 else value for value in self.output]
        return msgspec.msgpack.encode((self.header, self.data, output, self.sent))

    @classmethod
    def decode(cls, stored: bytes) -> Entry:
        return msgspec.msgpack.decode(stored, type=cls, strict=False)


class Ledger:
    """Stores a rollup's blocks and the state after each of them."""

    def __init__(self, database: Database, chain_id: int, gas_limit: int, *, has_fee_floor: bool = False) -> None:
        """Open or create a rollup's block store in `database`. The block executor may use the same database."""
        self._database = database
        self._reader = StateReader(database)  # safe to share: the executor writes the same trie nodes
        self._execute = partial(execute_block, chain_id, gas_limit, has_fee_floor=has_fee_floor)
        self._block_reads: tuple[bytes, list[bytes]] = b"", []
        """Cache of (block id, keys of the trie nodes and code that even an empty child of that block reads)."""
        self.genesis: Genesis = genesis_of(parameters_of(chain_id, gas_limit, has_fee_floor=has_fee_floor), PREDEPLOYED)
        newest = next(iter(database.iterate(BLOCK_TABLE, b"Z", reverse=True)), None)
        if newest is not None:
            self.head = int.from_bytes(newest[0][1:], "big")
        else:
            self._create()

    def _create(self) -> None:
        parameters = self.genesis.parameters
        summary = empty_summary(2)
        state = RollupEngine(parameters, ROLLUP, self._reader, replay).genesis(self.genesis.accounts)
        header = genesis_header(parameters, 0, state.state_root, summary)
        self._put(Entry(header.encode(), b"", Output.of(header, summary), 0), 0, dict(state.writes), [])

    def _put(self, entry: Entry, number: int, writes: dict[bytes, bytes], sent: list[CrossShardReceipt]) -> None:
        items: list[tuple[bytes, bytes | None]] = [(STATE_TABLE + key, node) for key, node in writes.items()]
        items += [(_key(SENT_TABLE, receipt.nonce), receipt.encode()) for receipt in sent]
        self._database.write_batch([*items, (_key(BLOCK_TABLE, number), entry.encode())], sync=True)
        self.head = number

    def entry(self, number: int) -> Entry:
        """Return the stored block with this number, which must not exceed `head`."""
        found = self._database.get(_key(BLOCK_TABLE, number))
        assert found is not None, "the ledger has no gaps"
        return Entry.decode(found)

    def find(self, id: bytes) -> Output | None:
        """Return the execution result (`Output`) whose hash is `id`, or None if no stored block has it. The search is newest first."""
        outputs = (self.entry(number).output for number in range(self.head, -1, -1))
        return next((output for output in outputs if output.id == id), None)

    def transactions(self, first: int) -> list[bytes]:
        """Return the transactions of the blocks from number `first` on."""
        return [raw for number in range(first, self.head + 1) for raw in PostedBlock.decode(self.entry(number).data).transactions]

    def accepted(self) -> list[bytes]:
        """Return the transactions that wait for a block, lowest nonce first."""
        return [raw for _, raw in self._database.iterate(ACCEPTED_TABLE, ACCEPTED_TABLE + b"\xff" * 41)]

    def set_accepted(self, transactions: Iterable[Transaction], is_waiting: bool) -> None:
        """Save transactions to the on-disk pool if `is_waiting`, or else delete them from it. The write is not synced to disk."""
        items = [(_key(ACCEPTED_TABLE, each.nonce) + each.hash, each.raw if is_waiting else None) for each in transactions]
        self._database.write_batch(items, sync=False)

    def judge(self, number: int, data: bytes, note: Callable[[WitnessRecorder], None] = lambda _: None) -> ReplayedBlock | None:
        """Execute the encoded rollup block `data` at height `number`, without storing it. Return the result, or None if it is invalid.

        The callback `note` receives the trie nodes that the block read, even if the block is invalid.
        """
        parent = self.entry(number - 1)
        reader = WitnessRecorder(self._reader, len(data))
        try:
            return self._execute(parent.id, data, ShardHeader.decode(parent.header), reader)
        except InvalidRollupBlock as error:
            _LOG.info(LogEvent("rollup_block_invalid", number=number, reason=error))
            return None
        finally:
            note(reader)

    def reads_too_much(self, request: CallRequest, size: int, timestamp: int, coinbase: bytes) -> bool:
        """Return whether a transaction, together with the state that it reads, is too large for a rollup block."""
        parent = self.entry(self.head)
        header = ShardHeader.decode(parent.header)
        timestamp = max(timestamp, header.timestamp)
        parent_id, keys = self._block_reads
        if parent_id != parent.id:
            empty: list[WitnessRecorder] = []
            self.judge(header.number + 1, PostedBlock(timestamp, coinbase, (), ()).encode(), empty.append)
            keys = list(empty[0].found)
            self._block_reads = parent.id, keys
        reader = WitnessRecorder(self._reader, size)
        parameters = self.genesis.parameters
        context = BlockContext(
            number=header.number + 1,
            timestamp=timestamp,
            coinbase=coinbase,
            gas_limit=header.gas_limit,
            base_fee=header.base_fee_per_gas,
            parent_hash=header.hash(),
            reference=reference_of(header.hash()),
            block_hash=lambda _: None,
            version=GENESIS_VERSION,
        )
        try:
            for key in keys:
                reader.get(key)
            RollupEngine(parameters, ROLLUP, reader, replay).call(header.state_root, context, request)
        except InvalidRollupBlock:
            return True
        except InvalidTransaction:
            pass  # it may be valid after the sender's earlier transactions
        return False

    def add(self, block: PostedBlock) -> Entry | None:
        """Execute and store the next block. Return None, storing nothing, if it is invalid."""
        return self.add_posted(block.encode())

    def add_posted(self, data: bytes) -> Entry | None:
        """Execute and store the next block, given in its posted encoding. Return None, storing nothing, if it is invalid."""
        judged = self.judge(self.head + 1, data)
        if judged is None:
            return None
        logs = (log for outcome in judged.result.outcomes for log in outcome.logs)
        sent = [receipt for log in logs if (receipt := receipt_of_log(log, ROLLUP)) is not None]
        total = judged.result.summary.outgoing[CONTRACT].count
        entry = Entry(judged.header.encode(), data, judged.output, total)
        self._put(entry, self.head + 1, dict(judged.result.writes), sent)
        return entry

    def witness(self, number: int, data: bytes) -> bytes:
        """Return the trie nodes and code that a fraud proof needs to re-execute block `number`. `data` is the block, valid or not."""
        read: list[WitnessRecorder] = []
        self.judge(number, data, read.append)
        return encode_witness(self.entry(number - 1).header, read[0].found)

    def withdrawals(self, first: int, end: int) -> list[CrossShardReceipt]:
        """Return the withdrawals with nonces from `first` up to, but excluding, `end`."""
        found = self._database.iterate(_key(SENT_TABLE, first), _key(SENT_TABLE, end))
        return [CrossShardReceipt.decode(receipt) for _, receipt in found]

    def truncate(self, head: int) -> None:
        """Delete the blocks above `head`."""
        self._database.write_batch([(_key(BLOCK_TABLE, number), None) for number in range(head + 1, self.head + 1)], sync=True)
        self.head = head


def _key(table: bytes, number: int) -> bytes:
    return table + number.to_bytes(8, "big")


def chain_id_of(shard_chain_id: int, sequencer: bytes, window_seconds: int, window_blocks: int, bond: int, edition: Edition) -> int:
    """Derive a rollup's chain id from its parameters, so that no other rollup accepts its transactions."""
    values = (shard_chain_id, sequencer, window_seconds, window_blocks, bond)
    suffix = b"" if edition is Edition.UNPROTECTED else b"v2"
    digest = keccak256(abi_encode(("uint256", "address", "uint256", "uint256", "uint256"), values) + suffix)
    lowest = REFUNDING_CHAIN_ID_MIN if edition is Edition.REFUNDING else 2**31
    return lowest + int.from_bytes(digest, "big") % 2**30


def genesis_output(chain_id: int, gas_limit: int) -> bytes:
    """Return the hash that identifies a rollup's genesis state. The first batch builds on it."""
    return Ledger(MemoryDatabase(), chain_id, gas_limit).entry(0).id
