"""A node whose executor is hung still has a status."""

from contextlib import closing
from pathlib import Path

import pytest

from shardnet.client.rpc import Client, Unreachable
from shardnet.cluster.layout import Layout
from shardnet.cluster.status import StatusPoller
from tests.shardnet.cluster.support import reserved_options, running_node


@pytest.mark.network
def test_node_that_cannot_read_the_blocks_of_a_shard_only_lacks_its_view(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    options = reserved_options(1, shards=2)
    batch = Client.batch

    def without_first_executor(client, calls, path=None):
        if calls[0][0] == "eth_getBlockByHash":
            if path == "/shard/0":
                raise Unreachable("timed out")
            return [{"extraData": "0x" + (bytes(9) + b"\7" + bytes(19)).hex()}]
        return batch(client, calls, path)

    monkeypatch.setattr(Client, "batch", without_first_executor)
    with running_node(Layout(tmp_path), options), closing(StatusPoller(options)) as poller:
        status = poller.poll(0, with_views=True)
    assert [chain.view for chain in status.chains] == [None, 7, 5]
