"""The caller of Replay chooses the state, so a forged state must not take longer to execute than a real one."""

import pytest
import rlp

from primitives.hashing import keccak256
from shard.engine.trie import compact, to_nibbles
from shard.rollup.replay import InvalidRollupBlock
from tests.shard.rollup.claims import CALLED, Claim, calling

SHARING = [bytes([7, i]) * 10 for i in range(30)]
KEY = to_nibbles(keccak256(bytes(32)))
READING = b"\x5f\x54\x00"  # the word of slot 0
MANY = [b"\1"] * 50_000


def leaf(value):
    return rlp.encode([compact(KEY, is_leaf=True), value])


def behind_extensions(count):
    nodes = [leaf(b"\1")]
    for _ in range(count):
        nodes.append(rlp.encode([b"\0", keccak256(nodes[-1])]))
    return nodes


@pytest.mark.parametrize(
    "nodes",
    [
        [rlp.encode([MANY, *[b""] * 16])],
        [rlp.encode([b""] * 16 + [b"", *MANY])],
        [leaf(rlp.encode(MANY))],
        [leaf(rlp.encode(b"\xff" * 33))],
        behind_extensions(1000),
    ],
    ids=["long node within a node", "long branch", "long word", "large word", "extensions without a path"],
)
def test_rollup_block_is_invalid_if_its_storage_tries_are_too_expensive_to_read(nodes):
    """Many accounts can share one storage trie, which is then read again for each account."""
    root = keccak256(nodes[-1])
    codes = {CALLED: calling(*SHARING), **dict.fromkeys(SHARING, READING)}
    claim = Claim(codes, dict.fromkeys(SHARING, root), {keccak256(node): node for node in nodes})
    with pytest.raises(InvalidRollupBlock):
        claim.judge()


def test_rollup_replay_reads_a_well_formed_storage_slot_from_the_witness():
    node = leaf(rlp.encode(b"\xff" * 32))
    claim = Claim({CALLED: READING}, {CALLED: keccak256(node)}, {keccak256(node): node})
    assert claim.judge().result.outcomes[0].status == 1
