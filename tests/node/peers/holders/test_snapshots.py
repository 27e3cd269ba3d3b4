"""The survey runs in the background, also while a snapshot or a revert has closed the node's store."""

from unittest.mock import MagicMock

from node.components.holders import create_survey
from primitives.errors import Busy

BEACON = 2


def test_closed_store_does_not_crash_the_survey():
    base = MagicMock()
    base.config.keep = None
    base.core.shards = {}
    base.core.beacon.number = BEACON
    base.core.context.read.return_value = None
    survey = create_survey(base, MagicMock(), MagicMock())
    assert survey.is_archived(BEACON)
    base.core.context.read.side_effect = Busy("store_held", "a snapshot is being taken")
    assert not survey.is_archived(BEACON)
