"""A node reports the blocks that none of its peers has."""

from types import SimpleNamespace

import pytest

from node.peers.holders.only_copies import only_copies
from node.peers.holders.register import LAG_BLOCKS, Register
from tests.node.support import make_core

HEAD = 5000


def reported(peers, *, oldest=0, prunes=False):
    """Return the reported blocks of shard 0. `peers` has each peer's heights by chain, and the start of its history."""
    fetcher = make_core().context.fetcher
    shard = SimpleNamespace(number=0, tree=SimpleNamespace(head=SimpleNamespace(info=SimpleNamespace(height=HEAD))))
    beacon = SimpleNamespace(final_state=SimpleNamespace(shards=[SimpleNamespace(height=HEAD)]))
    core = SimpleNamespace(context=SimpleNamespace(fetcher=fetcher), chains=[shard], beacon=beacon)
    register = Register(core, lambda: fetcher.peers, None)
    for index, (heights, begins) in enumerate(peers):
        fetcher.connect(str(index))
        if heights is not None:
            fetcher.set_heights(str(index), heights)
        if begins is not None:
            register.record(str(index), 0, begins)
    return [(copy["name"], copy["first"], copy["last"]) for copy in only_copies(core, register, {0: oldest}, prunes=prunes)]


@pytest.mark.parametrize(
    ("peers", "last"),
    [
        pytest.param([({0: HEAD}, 300), ({0: HEAD}, 200)], 199, id="shorter histories"),
        pytest.param([({0: HEAD}, 300), ({0: HEAD}, 1)], None, id="second copy"),
        pytest.param([({1: HEAD}, None)], HEAD, id="no peer runs the shard"),
        pytest.param([({0: HEAD}, 300), ({0: HEAD - LAG_BLOCKS - 1}, 1)], 299, id="second copy is still replaying"),
        pytest.param([({0: HEAD}, 300), ({0: HEAD}, None)], None, id="history not known yet"),
        pytest.param([({0: HEAD}, 300), (None, None)], None, id="no status yet"),
        pytest.param([], None, id="no peers"),
    ],
)
def test_only_copy_is_reported_once_all_peers_are_known_to_lack_it(peers, last):
    assert reported(peers) == ([] if last is None else [("shard 0", 1, last)])


def test_nodes_that_prune_at_different_times_report_nothing():
    assert reported([({0: HEAD}, 2600)], oldest=2000) == [("shard 0", 2000, 2599)]
    assert reported([({0: HEAD}, 2600)], oldest=2000, prunes=True) == []
    assert reported([({0: HEAD}, 4000)], oldest=2000, prunes=True) == [("shard 0", 2000, 3999)]
