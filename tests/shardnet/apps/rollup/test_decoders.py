"""The decoders of sequencer and verifier, each at and beyond its limit, under a cap on memory."""

import resource
import tracemalloc
from contextlib import contextmanager
from pathlib import Path

import pytest
import rlp
from eth_abi import encode

from primitives.errors import InvalidTransaction, UserError
from shard.database import MemoryDatabase
from shard.engine.interface import BadWitness
from shard.rollup.replay import WITNESS_BYTES_MAX, replay
from shard.rollup.rules import BLOCK_BYTES_MAX, DATA_MAX, Output, PostedBlock
from shardnet.apps.rollup.contract import read_deposit
from shardnet.apps.rollup.ledger import Ledger
from shardnet.apps.rollup.posted import BLOCKS_MAX, read_post
from tests.shardnet.apps.rollup.lab import CHAIN_ID, GAS
from tests.shardnet.apps.rollup.test_chain import opened

MB = 2**20
OUTPUT = "(uint256,uint256,bytes32,uint256,bytes32,bytes32,uint256)"
EMPTY = Output(0, 0, bytes(32), 0, bytes(32), bytes(32), 0)


@contextmanager
def capped(megabytes):
    """Require that Python allocates at most this much. The limit on the address space stops a decoder that would take all memory."""
    before, statm = resource.getrlimit(resource.RLIMIT_AS), Path("/proc/self/statm")
    if statm.exists():
        resource.setrlimit(resource.RLIMIT_AS, (int(statm.read_text().split()[0]) * resource.getpagesize() + 512 * MB, before[1]))
    tracemalloc.start()
    try:
        yield
        assert tracemalloc.get_traced_memory()[1] < megabytes * MB
    finally:
        tracemalloc.stop()
        resource.setrlimit(resource.RLIMIT_AS, before)


def post(blocks, outputs):
    return bytes(4) + encode([OUTPUT, "bytes[]", "bytes32[]", OUTPUT], [EMPTY, blocks, [bytes(32)] * outputs, EMPTY])


def with_word(data, at, value):
    return data[:at] + value.to_bytes(32, "big") + data[at + 32 :]


def test_largest_batch_decodes_within_the_memory_cap():
    data = post([bytes(BLOCK_BYTES_MAX)] * BLOCKS_MAX, BLOCKS_MAX)
    with capped(1):
        assert len(read_post(0, "", data).blocks) == BLOCKS_MAX


SMALL = post([b"x"], 1)
LENGTHS = {"blocks": 4 + 16 * 32, "bytes": 4 + 18 * 32, "outputs": 4 + 20 * 32}
BATCHES = {
    "a block too many": post([b""] * (BLOCKS_MAX + 1), BLOCKS_MAX + 1),
    "a byte too many": post([bytes(BLOCK_BYTES_MAX + 1)], 1),
    "an output too few": post([b"", b""], 1),
    "nothing": b"",
    **{f"2^{bits} {name}": with_word(SMALL, at, 2**bits) for name, at in LENGTHS.items() for bits in (30, 255)},
}


@pytest.mark.parametrize("name", BATCHES)
def test_batch_that_the_contract_would_reject_fails_to_decode(name):
    with capped(1), pytest.raises(UserError, match="does not accept"):
        read_post(0, "", BATCHES[name])


def test_malformed_deposit_event_is_rejected_within_the_memory_cap():
    def event(size):
        kinds = ["uint8", "address", "address", "uint256", "uint64", "uint256", "address", "bytes"]
        return encode(kinds, [1, bytes(20), bytes(20), 0, 0, 0, bytes(20), bytes(size)])

    assert len(read_deposit(0, event(DATA_MAX)).data) == DATA_MAX
    for data in (event(DATA_MAX + 1), b"", *(with_word(event(1), at * 32, 2**bits) for at in (7, 8) for bits in (30, 255))):
        with capped(1), pytest.raises(UserError, match="malformed event"):
            read_deposit(0, data)


def test_posted_block_packed_with_one_byte_items_is_rejected_within_the_memory_cap():
    ledger, count = Ledger(MemoryDatabase(), CHAIN_ID, GAS), BLOCK_BYTES_MAX - 30
    wide = PostedBlock(1, bytes(20), (), (b"\1",) * count).encode()
    assert len(PostedBlock.decode(wide).transactions) == count
    for data in (wide, wide + bytes(100), rlp.encode([1, bytes(20), [b"\1"] * count, []]), b"\1" * BLOCK_BYTES_MAX):
        with capped(4):
            assert ledger.add_posted(data) is None


def test_witness_packed_with_one_byte_items_is_rejected_within_the_memory_cap():
    count = WITNESS_BYTES_MAX - 9
    witness = b"\xfa" + (count + 5).to_bytes(3, "big") + b"\x80\xfa" + count.to_bytes(3, "big") + b"\1" * count
    with capped(24), pytest.raises(BadWitness):
        replay(CHAIN_ID, GAS, bytes(32), b"", witness)


async def test_a_large_transaction_is_rejected_before_it_is_decoded():
    raw = b"\x02\xfa\x01\xff\x00" + b"\1" * 0x1FF00
    async with opened(MemoryDatabase()) as (chain, _, _):
        with capped(0.1), pytest.raises(InvalidTransaction, match="oversized data"):
            await chain.submit(raw)
        with pytest.raises(InvalidTransaction, match="blob transactions"):
            await chain.submit(b"\x03" + raw[1:])
