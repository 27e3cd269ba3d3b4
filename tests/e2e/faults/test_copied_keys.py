"""A second node starts with the keys of a validator that is voting (docs/guide/troubleshooting.md#one-key-on-two-machines)."""

import shutil

import pytest

from shardnet.cluster.processes import stop_nodes
from tests.e2e.extra_node import ExtraNode, problems_of, require_nobody_accused
from tests.e2e.harness import make_options, running, wait_for

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]


def test_copied_key_and_copied_folder_do_not_vote_until_the_original_is_gone(tmp_path):
    with running(tmp_path / "network", make_options(shards=1)) as cluster:
        assert stop_nodes([cluster.processes.pop(3)]) == []
        copied_folder = ExtraNode(cluster, shutil.copytree(cluster.layout.node(3), cluster.layout.folder / "copy"))
        cluster.start(3)
        cluster.wait_ready(3)
        cluster.kill(2)  # From here on, every block needs validator 3.
        cluster.wait_growth(0, 2)

        copied_key = ExtraNode(cluster, tmp_path / "copied-key")
        with copied_key.running(validator_keys=cluster.layout.validator_keys(3)):
            peer_id = cluster.layout.peer_id(3).read_text().strip()
            wait_for("reason", lambda: f"the key of validator 3 already votes on node {peer_id}" in copied_key.problems())
            copied_key.wait_at_head()
            cluster.wait_growth(0, 4)
            assert "does not vote" in copied_key.problems()

        with copied_folder.running():
            wait_for("reason", lambda: "already votes on another node with this node's peer id" in copied_folder.problems())
            cluster.wait_growth(0, 4)
        assert problems_of(cluster.options, 3) == ""

        # The copy knows that it lacks the original's votes, and takes over without contradicting them.
        assert stop_nodes([cluster.processes.pop(3)]) == []
        cluster.start(2)
        with copied_folder.running():
            copied_folder.wait_at_head()
            cluster.wait_ready(2)
            cluster.kill(1)
            cluster.wait_growth(0, 3)
            assert "already votes" not in copied_folder.problems()
        require_nobody_accused(cluster)
