"""Range sync: choosing the next range, and rejecting forged ones."""

import pytest

from consensus.simplex.events import BlockInfo
from node.core import effects as fx
from node.core.core import Core
from node.core.records import beacon_block_key, certificate_key
from node.core.sync.ranges import RANGES_HELD_MAX, WALK_BLOCKS_MAX, RangeQueue, check_range, is_far
from p2p.messages import Blocks, BlocksByRange
from primitives.errors import BlockReason, ConsensusReason, Fault, InvalidBlock
from primitives.votes import EMPTY_SIGNATURE, Certificate, Instance, VoteKind
from shardnet.simulator import World

HERE = Instance(0, 0)
COUNT = 4


def info(height: int, parent: bytes | None = None) -> BlockInfo:
    return BlockInfo(
        bytes([height]) * 32,
        bytes([height - 1]) * 32 if parent is None else parent,
        height,
        height,
        0,
        0,
        is_boundary=False,  # type: ignore[arg-type]
    )


def certificate(height: int, kind: VoteKind = VoteKind.FINALIZE, instance: Instance = HERE) -> Certificate:
    return Certificate(instance, height, kind, bytes([height]) * 32, (), EMPTY_SIGNATURE)


def test_range_queue_is_bounded_and_drops_finalized_ranges() -> None:
    ranges = RangeQueue()
    for number in range(1, RANGES_HELD_MAX + 2):
        ranges.push(10 * number, certificate(number))
    assert (ranges.is_full, ranges.last) == (True, 10 * RANGES_HELD_MAX)
    assert ranges.front(0) == certificate(1)
    assert ranges.front(10) == certificate(2)
    assert not ranges.is_full
    assert ranges.front(1000) is None


def test_range_queue_ignores_a_range_that_adds_no_block() -> None:
    ranges = RangeQueue()
    ranges.push(10, certificate(10))
    ranges.push(10, certificate(9))
    ranges.push(8, certificate(8))
    assert ranges.front(0) == certificate(10)
    assert ranges.front(10) is None


def test_node_counts_as_far_behind_only_if_the_gap_exceeds_the_block_limit() -> None:
    assert not is_far(WALK_BLOCKS_MAX, 0)
    assert is_far(WALK_BLOCKS_MAX + 1, 0)


@pytest.mark.parametrize(
    ("infos", "proof", "first", "reason"),
    [
        ([info(1), info(2)], certificate(1), 1, BlockReason.BAD_PARENT_CERTIFICATE),
        ([info(1), info(2)], certificate(2, VoteKind.NOTARIZE), 1, BlockReason.BAD_PARENT_CERTIFICATE),
        ([info(1), info(2)], certificate(2, instance=Instance(1, 0)), 1, BlockReason.BAD_PARENT_CERTIFICATE),
        ([info(1), info(2, b"\xee" * 32)], certificate(2), 1, BlockReason.WRONG_PARENT),
        ([info(2), info(1)], certificate(1), 1, BlockReason.WRONG_PARENT),
        ([info(2), info(3)], certificate(3), 1, BlockReason.WRONG_HEIGHT),
        ([info(1), info(3, b"\x01" * 32)], certificate(3), 1, BlockReason.WRONG_HEIGHT),
    ],
)
def test_block_range_that_does_not_match_the_request_is_a_peer_fault(
    infos: list[BlockInfo], proof: Certificate, first: int, reason: BlockReason
) -> None:
    with pytest.raises(InvalidBlock) as refusal:
        check_range(infos, proof, HERE.chain, first)
    assert (refusal.value.reason, refusal.value.fault) == (reason, Fault.PEER)


class Late:
    """A node at genesis, in a network whose beacon chain is several blocks ahead."""

    def __init__(self) -> None:
        world = World(3, nodes=4, shards=1, faults="none", observers=[()], observers_join_ms=10_000_000)
        assert world.run_until(lambda: world.nodes[0].is_alive and world.nodes[0].core.beacon.tree.head.info.height >= 12, 300_000)
        self.node, self.late = world.nodes[0], world.nodes[4]
        self.late.start()
        self.core: Core = self.late.core
        self.core.context.fetcher.connect("peer")
        self.now = fx.Now(world.now_ms, world.now_ms)
        beacon = self.node.core.beacon.number
        self.last = max(h for h in range(1, 12) if self.node.store.read(certificate_key(beacon, h)) is not None)
        data = [self.node.store.read(beacon_block_key(beacon, height)) for height in range(1, self.last + 1)]
        proof = self.node.store.read(certificate_key(beacon, self.last))
        assert proof is not None
        self.blocks = Blocks(tuple(block for block in data if block is not None), (Certificate.decode(proof),))

    def offer(self, blocks: Blocks) -> list[fx.Effect]:
        """Announce the peer's height, then deliver `blocks` as the response to the node's range request."""
        self.core.context.fetcher.set_heights("peer", {self.core.beacon.number: self.last})
        self.core.beacon.catch_up()
        asked = [e for e in self.core.handle(fx.OutgoingRead(7, 7, None), self.now) if isinstance(e, fx.SendRequest)]
        (ask,) = [e for e in asked if isinstance(e.request, BlocksByRange)]
        assert ask.request == BlocksByRange(self.core.beacon.number, 1, self.last)
        return self.core.handle(fx.ResponseReceived(ask.request_id, blocks), self.now)

    def height(self) -> int:
        for _ in range(10):
            self.core.handle(fx.Tick(), self.now)
        return self.core.beacon.tree.head.info.height


def test_range_is_executed_over_several_turns_and_finalized_by_its_certificate() -> None:
    late = Late()
    late.offer(late.blocks)
    assert late.core.deadline_ms <= late.now.monotonic_ms, "there is more to do at once"
    assert late.core.beacon.tree.head.info.height == 0
    assert late.height() == late.last


def test_newer_finalization_with_missing_blocks_does_not_block_range_sync() -> None:
    late = Late()
    newest = late.node.core.beacon.certificate
    assert newest is not None
    late.core.beacon.pending_finalization = newest
    late.offer(late.blocks)
    assert late.height() == late.last


@pytest.mark.parametrize("harm", ["signature", "order", "hole", "nothing", "no proof"])
def test_forged_range_penalizes_the_peer_and_stores_no_block(harm: str) -> None:
    late = Late()
    good, (proof,) = late.blocks.blocks, late.blocks.finalization
    forged = Certificate(proof.instance, proof.view, proof.kind, proof.root, proof.participation, b"\x01" * 96)
    blocks = {
        "signature": Blocks(good, (forged,)),
        "order": Blocks(good[::-1], (proof,)),
        "hole": Blocks(good[:1] + good[2:], (proof,)),
        "nothing": Blocks((), (proof,)),
        "no proof": Blocks(good, ()),
    }[harm]
    effects = late.offer(blocks)
    blamed = [e.reason for e in effects if isinstance(e, fx.Penalize)]
    assert blamed
    assert all(reason.fault is Fault.PEER for reason in blamed)
    if harm == "signature":
        assert blamed == [ConsensusReason.BAD_CERTIFICATE]
    assert len(late.core.beacon.tree) == 0
    assert late.height() == 0
