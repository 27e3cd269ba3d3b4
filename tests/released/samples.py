"""One sample of every wire message, with a distinct value in each field."""

from __future__ import annotations

from consensus.beacon.lineage import BeaconHeader, Handover, SetProof
from consensus.beacon.receipt_proof import ReceiptProof
from consensus.beacon.state import EpochSet, FrozenMember
from p2p.messages import (
    Blocks,
    BlocksByRange,
    BlocksByRoot,
    BundleByNonce,
    Certificates,
    CertificatesByView,
    ChainStatus,
    ConsensusBatch,
    Finality,
    KnownPeer,
    KnownPeers,
    Peers,
    RpcAnswer,
    RpcCall,
    Status,
    TransactionBatch,
)
from primitives.blocks import BeaconBlock, Crosslink, Evidence, ExtraData, ShardBlock, SummaryChange
from primitives.headers import ShardHeader
from primitives.receipts import Bundle, ChannelTotals, CrossShardReceipt, Summary
from primitives.votes import Certificate, Instance, Proposal, Vote, Wake

WEI = 10**21 + 7


def root(number: int) -> bytes:
    """Return a distinct 32-byte value."""
    return bytes([number]) * 32


def signature(number: int) -> bytes:
    """Return a distinct 96-byte value."""
    return bytes([number, 0x5E]) * 48


INSTANCE = Instance(chain=2, epoch=5)
VOTE = Vote(instance=INSTANCE, view=17, kind=1, root=root(0x11), validator=3, signature=signature(0x12))
OTHER_VOTE = Vote(instance=INSTANCE, view=17, kind=1, root=root(0x13), validator=3, signature=signature(0x14))
CERTIFICATE = Certificate(
    instance=INSTANCE, view=16, kind=3, root=root(0x21), participation=(True, False, True, True), signature=signature(0x22)
)
PROPOSAL = Proposal(block=b"\x31\x32\x33", parent=CERTIFICATE, vote=VOTE)
EVIDENCE = Evidence(first=VOTE, second=OTHER_VOTE)
RECEIPT = CrossShardReceipt(
    source=1,
    destination=0,
    nonce=9,
    kind=3,
    sender=b"\x41" * 20,
    to=b"\x42" * 20,
    amount=WEI,
    gas_limit=200_000,
    fee=10**15,
    refund_to=b"\x43" * 20,
    data=b"\x06\x05\x73\x61\xd4",
)
TOTALS = ChannelTotals(count=10, value=WEI + 1, accumulator=root(0x51))
OTHER_TOTALS = ChannelTotals(count=4, value=WEI + 2, accumulator=root(0x52))
SUMMARY = Summary(burned=WEI + 3, fees=WEI + 4, outgoing=(TOTALS, OTHER_TOTALS), incoming=(OTHER_TOTALS, TOTALS))
BUNDLE = Bundle(source=1, destination=0, first_nonce=9, accumulator_before=root(0x53), receipts=(RECEIPT,))
EXTRA = ExtraData(version=1, epoch=5, view=18, proposer=2, missing=5)
HEADER = ShardHeader(
    parent_hash=root(0x61),
    uncles_hash=root(0x62),
    coinbase=b"\x63" * 20,
    state_root=root(0x64),
    transactions_root=root(0x65),
    receipts_root=root(0x66),
    logs_bloom=b"\x67" * 256,
    difficulty=0,
    number=41,
    gas_limit=30_000_000,
    gas_used=21_000,
    timestamp=1_700_000_001,
    extra_data=EXTRA.encode(),
    prev_randao=root(0x68),
    nonce=bytes(8),
    base_fee_per_gas=10**9,
    withdrawals_root=root(0x69),
    blob_gas_used=0,
    excess_blob_gas=0,
    parent_beacon_block_root=root(0x6A),
    requests_hash=root(0x6B),
)
SHARD_BLOCK = ShardBlock(header=HEADER.encode(), inbound=(RECEIPT,), transactions=(b"\x02\x71", b"\xf8\x72\x73"))
CROSSLINK = Crosslink(
    shard=1,
    header=HEADER.encode(),
    burned=WEI + 5,
    fees=WEI + 6,
    outgoing=(SummaryChange(chain=0, totals=TOTALS),),
    incoming=(SummaryChange(chain=2, totals=OTHER_TOTALS),),
    finalization=CERTIFICATE,
)
BEACON_BLOCK = BeaconBlock(
    version=1,
    height=23,
    view=24,
    epoch=6,
    parent_root=root(0x81),
    parent_certificate=CERTIFICATE,
    proposer=3,
    timestamp=1_700_000_002,
    randao_reveal=signature(0x82),
    crosslinks=(CROSSLINK,),
    evidence=(EVIDENCE,),
    operations=(b"\x83\x84",),
    state_root=root(0x85),
)
BEACON_HEADER = BeaconHeader(
    version=1,
    height=23,
    view=24,
    epoch=6,
    parent_root=root(0x81),
    parent_certificate=root(0x86),
    proposer=3,
    timestamp=1_700_000_002,
    randao_reveal=root(0x87),
    crosslinks=root(0x88),
    evidence=root(0x89),
    operations=root(0x8A),
    state_root=root(0x85),
)
SET = EpochSet(epoch=7, seed=root(0x91), members=(FrozenMember(index=1, public_key=b"\x92" * 48, stake=WEI + 7),), runs=(5, 6, 7))
HANDOVER = Handover(header=BEACON_HEADER, finalization=CERTIFICATE, successor=SetProof(members=SET, position=2, branch=(root(0xA6),)))
PROOF = ReceiptProof(
    receipt=RECEIPT,
    accumulator_before=root(0xA1),
    following=(root(0xA2), root(0xA3)),
    crosslink=CROSSLINK,
    position=1,
    branch=(root(0xA4), root(0xA5)),
    headers=(BEACON_HEADER,),
    finalization=CERTIFICATE,
    handovers=(HANDOVER,),
)

CONSENSUS_BATCH = ConsensusBatch(
    certificates=(CERTIFICATE,),
    proposals=(PROPOSAL,),
    votes=(VOTE, OTHER_VOTE),
    wakes=(Wake(instance=INSTANCE, view=19),),
    evidence=(EVIDENCE,),
)
TRANSACTION_BATCH = TransactionBatch(transactions=(b"\x02\x71", b"\xf8\x72\x73"))
STATUS = Status(genesis_root=root(0xB1), chains=(ChainStatus(chain=2, epoch=5, view=17, height=23, root=root(0xB2)),))
REQUESTS = {
    "status": (STATUS, STATUS),
    "blocks_by_range": (
        BlocksByRange(chain=1, first_height=7, count=8),
        Blocks(blocks=(b"\xb3\xb4", b"\xb5"), finalization=(CERTIFICATE,)),
    ),
    "blocks_by_root": (BlocksByRoot(chain=2, roots=(root(0xB6), root(0xB7))), Blocks(blocks=(b"\xb3",), finalization=())),
    "certificates_by_view": (CertificatesByView(instance=INSTANCE, first_view=3, last_view=9), Certificates(certificates=(CERTIFICATE,))),
    "bundle_by_nonce": (BundleByNonce(source=1, destination=0, first_nonce=9, end_nonce=12), BUNDLE),
    "peers": (Peers(listen_port=9001), KnownPeers(peers=(KnownPeer(host=b"10.0.0.1", port=9002, peer_id=b"16Uiu2HA"),))),
    "rpc_call": (RpcCall(chain=1, body=b'{"id":1}'), RpcAnswer(body=b'{"result":2}')),
    "finality": (Finality(certificate=CERTIFICATE), None),
}
"""A sample of every request between nodes with its response, by protocol name."""
