"""`shardnet upgrade` moves real nodes from Osaka to Amsterdam, but only after more than two thirds of them have accepted it."""

import json
import re
import subprocess
import sys

import pytest

from primitives.rules import NEWEST
from primitives.upgrades import version_of
from shardnet.client.rpc import CallRefused
from shardnet.cluster.generation.toml_edits import add_setting
from shardnet.cluster.processes import stop_nodes
from tests.e2e.harness import ROOT, lines_of, make_options, run_command, running, wait_for
from tests.e2e.message_load import message_load, require_no_protocol_penalty, wait_for_new_messages
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.e2e, pytest.mark.release, pytest.mark.timeout(900)]

AMSTERDAM = version_of(NEWEST, "amsterdam")
WITHOUT_AMSTERDAM = (
    f"import runpy, primitives.forks; del primitives.forks.UPGRADES[{AMSTERDAM}]; runpy.run_module('shardnet', run_name='__main__')"
)
SLOTNUM = {"data": "0x4b5f5260205ff3"}
"""A call that only Amsterdam can run."""


def succeed(cluster, *arguments):
    done = cluster.command(*arguments, seconds=2 * HANG_TIMEOUT_SECONDS)
    assert done.returncode == 0, done.stdout + done.stderr
    return done


def versions(cluster, node):
    """Return a node's active and accepted version, from its metrics."""
    samples = cluster.scrape(node)
    return tuple(samples["shardnet_block_version", (("state", state),)] for state in ("active", "accepted"))


def outdated_observer(cluster, folder):
    """Return the command line of an observer of the beacon chain that does not know Amsterdam."""
    ports = make_options(nodes=1)
    return [
        *(sys.executable, "-P", "-c", WITHOUT_AMSTERDAM, "node", "--genesis", str(cluster.layout.genesis), "--data-dir", str(folder)),
        *("--peer", cluster.layout.peer_address(cluster.options, 0), "--shards", "", "--executor", "inline"),
        *("--rpc-port", str(ports.rpc_port), "--p2p-port", str(ports.p2p_port), "--metrics-port", str(ports.metrics_port)),
    ]


def test_four_nodes_adopt_amsterdam_under_load_and_lose_no_message(tmp_path):
    with running(tmp_path / "network", make_options()) as cluster:
        with message_load(cluster):
            token = lines_of(succeed(cluster, "token", "deploy", "--from", "2", "--json"))[-1]["address"]
            old_block = cluster.client().call("eth_blockNumber")
            first_example = re.search(r"^\$ shardnet (.*)", (ROOT / "docs/guide/upgrading.md").read_text(), re.MULTILINE)[1]
            done = succeed(cluster, *first_example.split(), "--json")
            assert [line["step"] for line in lines_of(done)] == ["checked", "accepted", "adopted", "crosslinked", "crosslinked", "upgraded"]
            assert "no way back" in done.stderr
            assert "partly tested" in done.stderr
            succeed(cluster, "token", "send", token, "--from", "2", "--to", "3", "--amount", "5", "--to-shard", "1")
            wait_for_new_messages(cluster, 0, 0)
        cluster.audit()
        held = json.loads(succeed(cluster, "token", "balance", token, "3", "--json").stdout)
        assert [each["balance"] for each in held["shards"]] == ["0", str(5 * 10**18)]
        assert cluster.client().call("eth_call", SLOTNUM, "latest")
        with pytest.raises(CallRefused):
            cluster.client().call("eth_call", SLOTNUM, old_block)
        assert [versions(cluster, node) for node in range(4)] == [(AMSTERDAM, 0)] * 4
        assert f"already runs rules {NEWEST}, amsterdam" in succeed(cluster, "upgrade", "--hardfork", "amsterdam").stdout
        require_no_protocol_penalty(cluster)

        command = outdated_observer(cluster, tmp_path / "observer")
        ended = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
        assert ended.returncode == 2, ended.stderr
        assert ended.stderr.splitlines()[-1].startswith(f"error: the network was upgraded to version {AMSTERDAM} at ")
        assert "Traceback" not in ended.stderr


def upgrade_at(cluster, node, *arguments):
    return run_command("upgrade", "--rpc", cluster.options.url(node), "--node-key", str(cluster.layout.node_key(node)), *arguments)


def restart(cluster, node):
    assert stop_nodes([cluster.processes.pop(node)]) == []
    cluster.start(node)
    cluster.wait_ready(node)


def refusals(cluster, node):
    return sum(count for (_, labels), count in cluster.scrape(node).items() if ("reason", "upgrade_not_accepted") in labels)


def test_two_thirds_of_the_weight_change_nothing_and_an_acceptance_survives_a_restart(tmp_path):
    with running(tmp_path, make_options(nodes=3, shards=1)) as cluster:
        refused = upgrade_at(cluster, 0, "--hardfork", "amsterdam")
        assert (refused.returncode, "validator 1, 2 runs on none of the given nodes" in refused.stderr) == (1, True), refused.stderr
        for node in (0, 1):
            accepted = upgrade_at(cluster, node, "--hardfork", "amsterdam", "--accept-only")
            assert accepted.returncode == 0, accepted.stderr
        wait_for("a refused proposal of each accepting leader", lambda: refusals(cluster, 2) >= 2)
        cluster.wait_growth(2, 3)
        assert [versions(cluster, node) for node in range(3)] == [(1, AMSTERDAM), (1, AMSTERDAM), (1, 0)]
        require_no_protocol_penalty(cluster)
        status = cluster.command("status").stdout  # The refused proposals may count as a stall.
        assert f"node 1  runs rules {NEWEST}, osaka; has accepted rules {NEWEST}, amsterdam (partly tested)" in status

        assert upgrade_at(cluster, 1, "--withdraw").returncode == 0
        cluster.kill(0, 1)
        config = cluster.layout.config(2)
        config.write_text(add_setting(config.read_text(), "upgrade_to", f"rules {NEWEST}, amsterdam"))
        cluster.start(0, 1)
        restart(cluster, 2)
        cluster.wait_ready()
        assert [versions(cluster, node) for node in range(3)] == [(1, AMSTERDAM), (1, 0), (1, AMSTERDAM)]

        succeed(cluster, "upgrade", "--hardfork", "amsterdam")
        cluster.wait_in_step()
        assert [versions(cluster, node) for node in range(3)] == [(AMSTERDAM, 0)] * 3
