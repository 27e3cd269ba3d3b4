"""A leader leaves out a source only after its own block has failed, and keeps trying it."""

from dataclasses import replace

from node.core.receipts.omissions import Omissions
from primitives.receipts import EMPTY_CHANNEL, empty_summary

START = empty_summary(3)


def propose(omissions, sources, lacked, parent=START):
    """Propose a block with the sources that are not left out, and return them. It fails if it has one of `lacked`."""
    included = [source for source in sources if source not in omissions.sources(parent)]
    omissions.on_proposed(b"own", {source: parent.incoming[source].count for source in included})
    omissions.on_view(lambda: b"parent" if set(included) & set(lacked) else b"own")
    return included


def test_failing_source_is_tried_at_least_in_every_fourth_block():
    omissions = Omissions()
    assert [turn for turn in range(18) if propose(omissions, [1], [1])] == [0, 2, 5, 9, 13, 17]


def test_failed_views_of_other_leaders_leave_nothing_out():
    omissions = Omissions()
    propose(omissions, [1], [])
    omissions.on_view(lambda: b"other")
    assert omissions.sources(START) == []


def test_source_is_included_again_once_another_block_has_delivered_from_it():
    omissions = Omissions()
    propose(omissions, [1, 2], [1])
    later = replace(START, incoming=(EMPTY_CHANNEL, replace(EMPTY_CHANNEL, count=1), EMPTY_CHANNEL, EMPTY_CHANNEL))
    assert omissions.sources(later) == [2]


def test_lacked_source_does_not_hold_back_another():
    omissions = Omissions()
    assert [propose(omissions, [1, 2], [1]) for _ in range(6)] == [[1, 2], [], [1], [], [], [2]]
