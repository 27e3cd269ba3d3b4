"""The largest request and response of each executor operation fit a frame. A new operation or field must state its bound here."""

from typing import get_args

import msgspec
import pytest

from node.admission.queue import BATCH_COST_MAX
from node.admission.recoverer import ADDRESS_BYTES, SIGNED_BYTES
from node.admission.recovery import SenderRecovery
from node.backend.shard_reads import ACCOUNTS_PER_READ_MAX
from node.core.building.pending_block import CANDIDATES_WAITING_MAX
from node.core.building.senders import SENDERS_WAITING_MAX
from node.core.chains.tree import BLOCK_BYTES_HELD_MAX, BLOCKS_HELD_MAX
from node.driver.trie_download import REQUESTS_MAX
from node.executors import wire
from node.executors.requests import REQUESTS, reads, work
from node.executors.requests.base import CLIENTS
from p2p.messages import ANCESTORS_PER_RESPONSE_MAX, STATE_PARTS_PER_REQUEST_MAX, StateNodes
from primitives.blocks import HEADER_BYTES_MAX, TRANSACTION_BYTES_MAX, TRANSACTIONS_PER_BLOCK_MAX, ShardReference
from primitives.receipts import CHANNELS_MAX, Bundle, CrossShardReceipt, Summary
from primitives.votes import BLOCK_BYTES_MAX
from shard import results
from shard.executor.executor import BLOCKS_PAGE_BYTES_MAX, BLOCKS_PAGE_MAX
from shard.executor.store.reports import LOGGED_DELIVERIES_MAX
from shard.moving.records import GROUP_MAX, PENDING_MOVES_MAX
from shard.outbox import Space
from shard.pool.draw import TAKEN_BYTES_MAX
from shard.pool.slow import REPEAT_SENDERS_MAX, SLOW_CANDIDATES_MAX
from shard.reverts import REVERT_BYTES_MAX
from shard.sync import moving
from shard.transactions.handover import CheckedTransaction
from shard.views import AccountView, DeliveryNote
from tests.node.sizes.support import largest
from tests.shard.executor.support import make_executor, make_genesis
from tests.waiting import HANG_TIMEOUT_SECONDS

# Sizes in bytes of MessagePack.
PREFIX = 5
NUMBER = 9
WORD = 34
"""A hash, an address or a 256-bit integer."""
TEXT = 1024
SCALARS = (int, float, bool, int | None, bytes, bytes | None, Space, Space | None)
UNSTATED = set()


def sized(kind, /, **stated):
    """Return a bound on a struct's size. A number or a byte string counts as one word, unless stated. Other fields must be stated."""
    fields = msgspec.structs.fields(kind)
    UNSTATED.update(f"{kind.__name__}.{field.name}" for field in fields if field.type not in SCALARS and field.name not in stated)
    return PREFIX + sum(len(field.name) + 2 * PREFIX + stated.get(field.name, WORD) for field in fields)


def ssz(kind):
    return PREFIX + len(largest(kind).encode())


def signed(count, total_bytes):
    """Return a bound on a list of (transaction, sender) pairs."""
    return total_bytes + count * (2 * PREFIX + WORD)


GAS_LIMIT = 5_000_000_000
"""Only gas bounds the accounts that a block debits, at 5,000 or more each. Beyond this, `test_oversized_frames.py` applies."""
ACCOUNTS = GAS_LIMIT // 5000 * (PREFIX + 2 * WORD + NUMBER)
RESULT = sized(
    results.BlockResult,
    header=HEADER_BYTES_MAX,
    summary=ssz(Summary),
    transaction_hashes=TRANSACTIONS_PER_BLOCK_MAX * WORD,
    senders=ACCOUNTS,
)
HEAD = sized(results.HeadInfo, result=RESULT, genesis_header=HEADER_BYTES_MAX)

RECEIPTS = BLOCK_BYTES_MAX + 2 * CHANNELS_MAX * ssz(CrossShardReceipt)
SLOW = signed(2 * SLOW_CANDIDATES_MAX, 2 * SLOW_CANDIDATES_MAX * TRANSACTION_BYTES_MAX)
SLOW_WORK = sized(results.SlowWork, candidates=SLOW, repeats=SLOW, repeat_senders=REPEAT_SENDERS_MAX * WORD)
DRAWN = 2 * (TAKEN_BYTES_MAX + TRANSACTION_BYTES_MAX)  # the last step may draw twice
STEP = {
    "context": sized(results.BuildContext, reference=ssz(ShardReference), available=RECEIPTS, slow_work=SLOW_WORK),
    "candidates": signed(CANDIDATES_WAITING_MAX, DRAWN),
    "checked": CANDIDATES_WAITING_MAX * sized(CheckedTransaction, access_list=0) + 3 * DRAWN,  # the signed bytes, data and access list
}
TRIED = 2 * CANDIDATES_WAITING_MAX + 4 * SLOW_CANDIDATES_MAX
LEFT_OUT = {
    "rejected": TRIED * sized(results.RejectedTransaction, code=WORD, message=TEXT),
    "too_slow": TRIED * WORD,
    "postponed": TRIED * WORD,
    "deferred": TRIED * (PREFIX + 2 * WORD),
}

NOTED = sized(results.NotedDelivery, note=sized(DeliveryNote, error=TEXT, revert_data=REVERT_BYTES_MAX))
FINALIZED = sized(
    results.FinalizedBlock,
    transaction_hashes=BLOCK_BYTES_HELD_MAX // BLOCKS_HELD_MAX // 65 * WORD,  # the mean of a full tree, at one signature each
    sent=CHANNELS_MAX * WORD,
    gas=3 * NUMBER,
    crossing=2 * NUMBER,
    load_dropped=2 * NUMBER,
    moves=PENDING_MOVES_MAX * sized(results.EndedMove, outcome=WORD),
    noted=LOGGED_DELIVERIES_MAX * NOTED,
)

HEADERS = ANCESTORS_PER_RESPONSE_MAX * (PREFIX + HEADER_BYTES_MAX)
PARTS = STATE_PARTS_PER_REQUEST_MAX * (PREFIX + NUMBER + WORD)
NODES = StateNodes.encoded_bytes_max
STORAGE = sized(results.RequiredStorage, contract=WORD, code_hash=WORD, storage_root=WORD)
MOVING = PENDING_MOVES_MAX * GROUP_MAX * sized(results.Leaving, storage=STORAGE)
ACCOUNTS_READ = max(BATCH_COST_MAX, ACCOUNTS_PER_READ_MAX)

BOUNDS = {
    work.Fill: (STEP, sized(results.FillProgress, **LEFT_OUT)),
    work.Build: (STEP, sized(results.BuiltBlock, block=BLOCK_BYTES_MAX, result=RESULT, user_room=2 * WORD, **LEFT_OUT)),
    work.Execute: (
        {
            "block": BLOCK_BYTES_MAX,
            "reference": ssz(ShardReference),
            "available": RECEIPTS,
            "senders": SENDERS_WAITING_MAX * (PREFIX + 2 * WORD),
        },
        RESULT,
    ),
    work.Finalize: ({}, BLOCKS_HELD_MAX * FINALIZED),
    work.Truncate: ({}, WORD),
    work.SetFinalized: ({}, 0),
    work.PruneOutgoing: ({}, 0),
    work.Prune: ({}, sized(results.PruneStep)),
    work.Settle: ({}, 0),
    work.WithdrawExecutions: ({}, 0),
    work.Hold: ({}, 0),
    work.Resume: ({"moved_to": 4096}, HEAD),
    work.Head: ({}, HEAD),
    work.ResultOf: ({}, RESULT),
    work.Body: ({}, BLOCK_BYTES_MAX),
    work.Blocks: ({}, BLOCKS_PAGE_BYTES_MAX + BLOCKS_PAGE_MAX * PREFIX),
    work.UserTransactions: ({}, signed(TRANSACTIONS_PER_BLOCK_MAX, BLOCK_BYTES_MAX)),
    work.OutgoingBundle: ({}, ssz(Bundle)),
    work.OutgoingBundles: ({"pages": work.BUNDLES_PER_READ * 32}, work.BUNDLES_PER_READ * (PREFIX + ssz(Bundle))),
    work.KeepOutgoing: ({"page": ssz(Bundle)}, 0),
    work.Ancestry: ({}, HEADERS + ssz(Summary)),
    work.StateParts: ({"wanted": PARTS}, NODES),
    work.StorageUnderWay: ({}, sized(results.MovingStorage, arrived=moving.ARRIVED_LISTED_MAX * STORAGE, leaving=MOVING)),
    work.CopyStorage: (
        {"wanted": STORAGE, "asked": PARTS, "nodes": NODES},
        sized(results.CopyStep, wanted=REQUESTS_MAX * PARTS, state=WORD),
    ),
    work.BeginJoining: ({"headers": HEADERS, "summary": ssz(Summary)}, 0),
    work.Join: ({"asked": PARTS, "nodes": NODES}, sized(results.JoinStep, wanted=REQUESTS_MAX * PARTS)),
    work.EndJoining: ({}, HEAD),
    reads.Account: ({"selector": WORD}, sized(AccountView)),
    reads.Accounts: ({"wanted": ACCOUNTS_READ * (PREFIX + 2 * WORD)}, ACCOUNTS_READ * sized(AccountView)),
    reads.Storage: ({"selector": WORD}, WORD),
    reads.LeavingStorage: ({}, MOVING),
}
"""For each request that the node makes for itself: the sizes of its large fields, and the size of its result."""


def test_every_request_has_a_bound_or_a_client_who_gets_the_error():
    of_clients = {kind for kind in REQUESTS.values() if kind.lane in CLIENTS} | {work.Edit}
    assert set(REQUESTS.values()) - of_clients - set(BOUNDS) == set()


def test_every_list_in_a_frame_has_a_bound():
    for kind, (fields, _) in BOUNDS.items():
        sized(kind, **fields)
    assert not UNSTATED, "state the largest size of these fields in this file"


@pytest.mark.parametrize("kind", BOUNDS)
def test_largest_request_and_response_fit_a_frame(kind):
    fields, result = BOUNDS[kind]
    assert result > WORD or get_args(kind.__orig_bases__[0])[0] in (*SCALARS, type(None)), "state the size of the new result"
    assert sized(wire.RequestFrame, kind=WORD, request=sized(kind, **fields)) <= wire.FRAME_BYTES_MAX
    assert sized(wire.ResponseFrame, failure=0, result=result) <= wire.FRAME_BYTES_MAX


def test_arrived_contracts_are_listed_in_parts(monkeypatch):
    arrived = tuple(results.RequiredStorage(bytes(20), bytes(32), number.to_bytes(32), 1) for number in range(3))
    monkeypatch.setattr(moving, "ARRIVED_LISTED_MAX", 2)
    monkeypatch.setattr(moving, "required_storage", lambda *_, **__: arrived)
    executor = make_executor(make_genesis())
    copies = moving.StorageCopies(executor)
    assert copies.under_way(executor.latest.result.hash).arrived == arrived[:2]
    monkeypatch.setattr(moving, "is_whole", lambda _, root, __: root == arrived[0].storage_root)
    assert copies.under_way(executor.latest.result.hash).arrived == arrived[1:]


async def test_sender_recovery_takes_batches_larger_than_its_pipes(monkeypatch):
    monkeypatch.setattr("node.admission.recovery.RECOVERY_START_TIMEOUT_SECONDS", HANG_TIMEOUT_SECONDS)
    count = max(BATCH_COST_MAX, 128 * 1024 // ADDRESS_BYTES)
    recovery = SenderRecovery(lambda *_: None)
    try:
        assert await recovery.signers([bytes(SIGNED_BYTES)] * count) == [None] * count
        assert recovery.pid is not None, "a thread had to do the work"
    finally:
        await recovery.close()
