"""While checkpoints come from one peer at a time, that peer cannot keep its turn by sending many small pages."""

from unittest.mock import Mock

from node.core.sync.needs import CheckpointNeed
from tests.node.core.sync.test_overdue_requests import later
from tests.node.support import make_core


def test_pages_do_not_restart_the_wait_for_another_peer():
    core = make_core()
    core.start()
    context = core.context
    fetcher = context.fetcher
    core.beacon.sync = Mock(must_skip=True, pruned_peers=lambda: fetcher.peers)
    core.checkpoints._lineage.extend = Mock(return_value=True)
    fetcher.connect("paging")
    context.now = later(context.now, 5000)
    core.checkpoints.advance()
    fetcher.on_overdue(context.effects[-1].request_id)
    core.checkpoints.advance()
    fetcher.connect("honest")
    for _ in range(2):
        context.now = later(context.now, 5000)
        sent = fetcher.finish(context.effects[-1].request_id)
        core.checkpoints.on_page(sent.peer, 0, Mock(checkpoint=()))
        core.checkpoints.advance()
    assert [sent.peer for sent in fetcher.pending(CheckpointNeed)] == ["paging", "honest"]
