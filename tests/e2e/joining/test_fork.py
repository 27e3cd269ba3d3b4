"""Four running nodes change from Prague to Osaka, and a node that joins later executes both sides on the other engine."""

import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from shard.engine.precompiles.self_check import P256_SIGNATURE
from tests.e2e.accounts import known_account, sign
from tests.e2e.harness import NodeCluster, final_blocks, make_options, running, try_call, wait_for
from tests.e2e.joining.guest import joining

OSAKA_AFTER_SECONDS = 3600
"""Longer than the test may run. The test reaches the fork by moving the nodes' clocks."""


@pytest.fixture
def shift_clocks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[int], None]:
    """Return a function that sets how many seconds the clocks of this test's nodes are ahead."""
    path = tmp_path / "clock-shift"

    def shift(seconds: int) -> None:
        draft = path.with_suffix(".new")
        draft.write_text(str(seconds))
        draft.replace(path)

    shift(0)
    monkeypatch.setenv("CLOCK_SHIFT_FILE", str(path))
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[1] / "shifted_clock"), prepend=os.pathsep)
    return shift


def mine_probes(cluster: NodeCluster, nonce: int) -> list[dict[str, Any]]:
    """Mine a creation that runs CLZ and a call of P256VERIFY, and return their receipts."""
    client, chain_id = cluster.client(), cluster.options.chain_id_base
    probes = ({"data": "0x60011e"}, {"to": f"0x{0x100:040x}", "data": "0x" + P256_SIGNATURE.hex()})
    signed = [sign(known_account(0), chain_id, nonce + i, gas=100_000, **probe) for i, probe in enumerate(probes)]
    hashes = [client.call("eth_sendRawTransaction", raw) for raw in signed]
    return [wait_for("receipt", lambda sent=sent: client.call("eth_getTransactionReceipt", sent)) for sent in hashes]


@pytest.mark.release
@pytest.mark.timeout(400)
def test_node_that_joins_after_osaka_activates_replays_blocks_from_before_and_after_the_fork(
    tmp_path: Path, shift_clocks: Callable[[int], None]
) -> None:
    with running(tmp_path / "network", make_options(shards=1, idle_block_time_ms=3000, osaka_after=OSAKA_AFTER_SECONDS)) as cluster:
        before = mine_probes(cluster, 0)
        osaka = cluster.client().call("eth_config")["next"]
        assert osaka["activationTime"] == cluster.genesis.timestamp + OSAKA_AFTER_SECONDS
        shift_clocks(OSAKA_AFTER_SECONDS)
        wait_for("fork", lambda: cluster.client().call("eth_config")["current"] == osaka)
        after = mine_probes(cluster, 2)
        assert [receipt["status"] for receipt in before + after] == ["0x0", "0x1", "0x1", "0x1"]
        assert int(after[1]["gasUsed"], 16) > int(before[1]["gasUsed"], 16), "the precompile charges gas"

        last = int(after[1]["blockNumber"], 16)
        blocks = final_blocks(cluster.client(), 1, last, 0)
        with joining(cluster, tmp_path / "observer", engine="reference") as guest, guest.client() as observer:
            for client in (observer, *map(cluster.client, range(1, 4))):
                wait_for("last block", lambda client=client: int(try_call(client, "eth_blockNumber") or "0x0", 16) >= last)
                assert final_blocks(client, 1, last, 0) == blocks
            assert "state_sync" not in guest.log.read_text(), "the observer executed the blocks instead of fetching a snapshot"
