"""A node whose executor is hung still has a status."""

from contextlib import closing
from pathlib import Path

import pytest

from shardnet.client.rpc import Client, Unreachable
from shardnet.cluster.layout import Layout
from shardnet.cluster.status import StatusPoller
from tests.shardnet.cluster.support import reserved_options, running_node


@pytest.mark.network
def test_node_that_cannot_read_its_blocks_only_lacks_the_views_of_its_shards(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    options = reserved_options(1, shards=2)
    batch = Client.batch

    def without_executors(client, calls, path=None):
        if calls[0][0] == "eth_getBlockByHash":
            raise Unreachable("timed out")
        return batch(client, calls, path)

    monkeypatch.setattr(Client, "batch", without_executors)
    with running_node(Layout(tmp_path), options), closing(StatusPoller(options)) as poller:
        status = poller.poll(0, with_views=True)
    assert [chain.view for chain in status.chains] == [None, None, 5]
