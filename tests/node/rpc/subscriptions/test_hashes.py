"""The recent block hashes of a stream, after reorgs of any depth."""

import pytest

from node.rpc.subscriptions.hashes import RecentHashes

HEIGHTS = (5, 10**12, 3, 4, 10**12 - 1)


@pytest.mark.parametrize("height", [0, 3, 5, 10**12 - 2, 10**12 - 1, 10**12, 10**13])
def test_undo_deletes_exactly_the_hashes_above_a_height(height: int) -> None:
    hashes = RecentHashes()
    for each in HEIGHTS:
        hashes.add(each, b"hash")
    hashes.undo(height)
    assert [each for each in HEIGHTS if hashes.get(each)] == [each for each in HEIGHTS if each <= height]
    hashes.undo(3)
    assert [each for each in HEIGHTS if hashes.get(each)] == [each for each in HEIGHTS if each <= min(height, 3)]
