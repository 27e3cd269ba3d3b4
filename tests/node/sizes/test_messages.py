"""The largest value of every message between nodes fits, with 32 shards and 1,024 validators, or its sender splits it.

A new message type is tested at the limits of its annotations. If that is too large, it needs a test of its sender in `SPLIT`.
"""

import json
from dataclasses import replace
from types import SimpleNamespace
from typing import get_args

import pytest

from consensus.beacon.inbound import choose_pages
from consensus.beacon.lineage import SetProof
from consensus.beacon.staked import OutgoingReceipt
from node.core import records
from node.core.gossip import consensus_batches, transaction_batches
from node.core.history.checkpoints import _handovers, checkpoint_of_head
from node.executors.requests import work
from node.peers.forwarding.encoding import CALLS_PER_REQUEST_MAX, decode_responses
from node.peers.serving import Server, _pooled
from node.rpc.errors import RESPONSE_TOO_LARGE
from p2p import greetings, messages
from p2p.limits import GOSSIP_LIMITS, GREETING_LIMIT, REQUEST_LIMITS
from p2p.network import GOSSIP_BYTES_MAX, LEARNED_PEERS_MAX, REQUEST_BYTES_MAX, RESPONSE_BYTES_MAX, TOPICS_MAX
from p2p.topics import topics_of
from primitives.blocks import OPERATION_BYTES_MAX, OPERATIONS_PER_BLOCK_MAX, SHARDS_MAX, TRANSACTION_BYTES_MAX, BeaconBlock, Evidence
from primitives.instructions import Instruction
from primitives.operations import FOLLOWING_MAX, Inbound, Operation, encode_operation
from primitives.parameters import Parameters
from primitives.receipts import BUNDLE_RECEIPTS_MAX, EMPTY_CHANNEL, RECEIPT_DATA_BYTES_MAX, Bundle, CrossShardReceipt, empty_summary
from primitives.rules import NEWEST
from primitives.votes import BLOCK_BYTES_MAX, COMMITTEE_SIZE_MAX, Certificate, Proposal, Vote, Wake
from shard.sync.nodes import join
from shard.sync.serving import read_parts
from shardnet.simulator.storage import SimulatedStore
from tests.node.core.receipts import test_backlog
from tests.node.peers.test_forwarding import ADDRESS, call, host
from tests.node.rpc.fake import FakeNode
from tests.node.sizes.support import largest

CERTIFICATE = largest(Certificate)
WIDEST = Parameters(shard_count=SHARDS_MAX, beacon_receipts_max=4096, beacon_receipt_bytes_max=BLOCK_BYTES_MAX)


def assert_fits(message, bytes_max):
    data = message.encode()
    assert len(data) <= bytes_max
    assert type(message).decode(data) == message


def test_consensus_messages_are_split():
    vote = largest(Vote)
    votes = [replace(vote, validator=number) for number in range(COMMITTEE_SIZE_MAX)]
    sent = []
    for view, size in enumerate((messages.PROPOSAL_INLINE_BYTES_MAX, messages.PROPOSAL_INLINE_BYTES_MAX, BLOCK_BYTES_MAX)):
        sent.append(Proposal(bytes(size), CERTIFICATE, replace(vote, view=view)))
        sent += [replace(each, view=view) for each in votes]
    sent += [replace(each, view=view) for each in (CERTIFICATE, largest(Wake)) for view in range(300)]
    sent += [Evidence(each, each) for each in votes]
    batches = list(consensus_batches(sent))
    for batch in batches:
        assert_fits(batch, GOSSIP_BYTES_MAX)
    assert sum(len(each.proposals + each.votes + each.certificates + each.wakes + each.evidence) for each in batches) == len(sent)


@pytest.mark.parametrize(("count", "size"), [(3000, 100), (3000, 512), (9, TRANSACTION_BYTES_MAX)])
def test_transactions_are_split_for_gossip_and_for_a_peer_that_fetches_the_pool(count, size):
    raws = [number.to_bytes(size) for number in range(count)]
    entries = {raw: SimpleNamespace(arrival=number, transaction=SimpleNamespace(raw=raw)) for number, raw in enumerate(raws)}
    pool = SimpleNamespace(get=entries.get, by_arrival=entries.values)
    fetched = [b""]
    for batch in transaction_batches(raws):
        assert_fits(batch, GOSSIP_BYTES_MAX)
        fetched += messages.TransactionBatch.decode(_pooled(pool, fetched[-1])).transactions
    assert fetched[1:] == raws


@pytest.mark.parametrize("size", [1000, messages.BLOCKS_RESPONSE_BYTES_MAX // 64, BLOCK_BYTES_MAX // 2, BLOCK_BYTES_MAX])
@pytest.mark.parametrize(("request_", "count"), [(messages.BlocksByRange(0, 1, 2**32 - 1), 64), (largest(messages.BlocksByRoot), 16)])
async def test_blocks_are_served_in_pages(size, request_, count):
    async def read(request):
        return (bytes(size),) * request.count if isinstance(request, work.Blocks) else bytes(size)

    info = SimpleNamespace(height=1000, root=CERTIFICATE.root)
    chain = SimpleNamespace(tree=SimpleNamespace(head=SimpleNamespace(info=info), get=lambda _: None), decode=lambda _: info)
    store = SimpleNamespace(read=lambda _: CERTIFICATE.encode())
    server = Server(SimpleNamespace(chain=lambda _: chain), store, {0: SimpleNamespace(request=read)})
    response = messages.Blocks.decode(await server.answer("peer", messages.encode_request(request_)))
    assert_fits(response, RESPONSE_BYTES_MAX)
    assert len(response.blocks) == min(count, messages.BLOCKS_RESPONSE_BYTES_MAX // size)


@pytest.mark.parametrize("size", [32, messages.STATE_BYTES_MAX])
def test_state_is_served_in_pages(size):
    wanted = [(2, number.to_bytes(32)) for number in range(20_000)]
    nodes = read_parts(lambda _: bytes(size), wanted, messages.STATE_BYTES_MAX)
    assert nodes
    assert_fits(messages.StateNodes(join(nodes)), RESPONSE_BYTES_MAX)


@pytest.mark.parametrize("data_bytes", [0, RECEIPT_DATA_BYTES_MAX])
def test_checkpoint_is_saved_only_if_it_fits_with_its_undelivered_receipts(data_bytes):
    sent = OutgoingReceipt(bytes(32), largest(CrossShardReceipt, data=bytes(data_bytes))).encode()
    stored = {records.head_key(SHARDS_MAX): largest(records.HeadRecord).encode(), records.beacon_block_key(SHARDS_MAX, 1): b""}

    def checkpoint(per_shard):
        store = SimpleNamespace(read=stored.get, scan=lambda _: dict.fromkeys(range(per_shard), sent))
        return checkpoint_of_head(store, SimpleNamespace(beacon=SHARDS_MAX, height=1, encode=bytes))

    most = messages.CHECKPOINT_BYTES_MAX // len(sent) // SHARDS_MAX
    assert_fits(messages.CheckpointPage((), (checkpoint(most),)), RESPONSE_BYTES_MAX)
    assert checkpoint(most + 1) is None


@pytest.mark.parametrize("block_bytes", [1000, 500_000, BLOCK_BYTES_MAX])
def test_committee_changes_are_served_in_pages(block_bytes):
    store, block, proof = SimulatedStore(), bytes(block_bytes), largest(SetProof).encode()
    for epoch in range(1, 21):
        height = epoch * WIDEST.epoch_length
        changes = [
            (records.set_proof_key(SHARDS_MAX, epoch), proof),
            (records.beacon_block_key(SHARDS_MAX, height), block),
            (records.certificate_key(SHARDS_MAX, height), CERTIFICATE.encode()),
        ]
        store.database.write_batch(changes, sync=True)
    page = messages.CheckpointPage(tuple(_handovers(store, WIDEST, 1, 20)), ())
    assert page.handovers
    assert_fits(page, RESPONSE_BYTES_MAX)


@pytest.mark.parametrize(("waiting", "data_bytes"), [(2 * BUNDLE_RECEIPTS_MAX, 0), (BUNDLE_RECEIPTS_MAX, RECEIPT_DATA_BYTES_MAX)])
def test_beacon_block_fits_with_a_backlog_of_staking_receipts_from_every_shard(waiting, data_bytes):
    receipt = largest(CrossShardReceipt, destination=SHARDS_MAX, data=bytes(data_bytes))
    available = {shard: [replace(receipt, source=shard, nonce=nonce) for nonce in range(waiting)] for shard in range(SHARDS_MAX)}
    state = SimpleNamespace(beacon=SHARDS_MAX, height=0, own=empty_summary(SHARDS_MAX))
    state.recorded_out = lambda source, _: EMPTY_CHANNEL.add(available[source], WIDEST.receipt_form)
    pages = list(choose_pages(state, available, WIDEST))
    assert len(pages[0].receipts) == BUNDLE_RECEIPTS_MAX
    pages += [Inbound(0, (), ())] * (SHARDS_MAX - len(pages))
    operations = [replace(page, following=(bytes(32),) * FOLLOWING_MAX) for page in pages]
    operations += [largest(Instruction)] * (OPERATIONS_PER_BLOCK_MAX - SHARDS_MAX)
    assert_fits(largest(BeaconBlock, operations=tuple(map(encode_operation, operations))), BLOCK_BYTES_MAX)


async def test_forwarded_batch_whose_errors_overflow_the_response_gets_an_error():
    node = FakeNode()
    node.shards[1].word = bytes((messages.RPC_RESPONSE_BYTES_MAX - 1000) // 2)
    body = json.dumps([call(number, "eth_getStorageAt", ADDRESS, "0x0", "latest") for number in range(CALLS_PER_REQUEST_MAX)])
    answer = messages.RpcAnswer.decode(await host(node)(messages.encode_request(messages.RpcCall(1, body.encode()))))
    assert (await decode_responses(answer.body, CALLS_PER_REQUEST_MAX))[-1].code == RESPONSE_TOO_LARGE


def test_lists_hold_every_chain_topic_and_learned_peer():
    assert messages.CHAINS_MAX > SHARDS_MAX
    assert len(topics_of(SHARDS_MAX, NEWEST)) <= TOPICS_MAX
    assert LEARNED_PEERS_MAX <= messages.PEERS_PER_RESPONSE_MAX


LIMITS = {
    **{("gossip", kind): GOSSIP_LIMITS[topic].bytes_max for topic, kind in messages._GOSSIP.items()},
    **{("request", kind): min(REQUEST_LIMITS[kind].bytes_max, REQUEST_BYTES_MAX - 1) for kind in get_args(messages.Request)},
    **{("request", kind): GREETING_LIMIT.bytes_max for kind in get_args(greetings.Greeting)},
    **{("response", kind): RESPONSE_BYTES_MAX for kind in (*get_args(messages.Response), greetings.Hello, greetings.Proofs)},
    **{("operation", kind): (kind.encoded_bytes_max if kind is Inbound else OPERATION_BYTES_MAX) - 1 for kind in get_args(Operation)},
}
SPLIT = {
    ("gossip", messages.ConsensusBatch): test_consensus_messages_are_split,
    ("gossip", messages.TransactionBatch): test_transactions_are_split_for_gossip_and_for_a_peer_that_fetches_the_pool,
    ("gossip", Bundle): test_backlog.test_largest_page_is_split_for_gossip,
    ("response", messages.TransactionBatch): test_transactions_are_split_for_gossip_and_for_a_peer_that_fetches_the_pool,
    ("response", messages.Blocks): test_blocks_are_served_in_pages,
    ("response", messages.StateNodes): test_state_is_served_in_pages,
    ("response", messages.CheckpointPage): test_checkpoint_is_saved_only_if_it_fits_with_its_undelivered_receipts,
}


@pytest.mark.parametrize(("use", "kind"), [row for row in LIMITS if row not in SPLIT])
def test_largest_message_fits(use, kind):
    assert_fits(largest(kind), LIMITS[use, kind])
