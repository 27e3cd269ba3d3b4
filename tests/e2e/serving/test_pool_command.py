"""An operator lists and drops pooled transactions on all nodes, and they come back neither from peers nor from journals."""

import json
from pathlib import Path

import pytest

from shardnet.client.rpc import CallRefused
from tests.e2e.accounts import known_account, new_account, sign
from tests.e2e.harness import make_options, run_command, running, wait_for

GAP_NONCE = 5
"""Transactions behind a nonce gap stay in the pools."""


@pytest.mark.release
def test_transactions_dropped_by_the_operator_leave_all_nodes_permanently(tmp_path: Path) -> None:
    with running(tmp_path, make_options(2)) as cluster:

        def pool(*words: str) -> dict:
            done = cluster.command("pool", *words, "--json")
            assert done.returncode == 0, done.stderr
            return json.loads(done.stdout)

        def held() -> dict[str, int]:
            return {each["hash"]: each["nodes"] for each in pool("list")["transactions"]}

        targets = [new_account().address for _ in range(4)]
        raws = [sign(known_account(i), 735_700 + i % 2, GAP_NONCE, to=to) for i, to in enumerate(targets)]
        hashes = [cluster.client(i // 2, i % 2).call("eth_sendRawTransaction", raw) for i, raw in enumerate(raws)]
        wait_for("gossip", lambda: held() == dict.fromkeys(hashes, 2))
        assert hashes[0] in cluster.command("pool", "list", "--from", "0").stdout

        for proof in ("0" * 64, "é", 7):
            with pytest.raises(CallRefused, match="lacks a fresh proof"):
                cluster.client().call("operator_dropTransactions", proof, hashes, "0x0")
        other_key = run_command(
            "pool", "drop", "--from", "0", "--rpc", cluster.options.url(0), "--node-key", str(cluster.layout.node_key(1))
        )
        assert (other_key.returncode, "wrong node key" in other_key.stderr) == (1, True)
        assert [cluster.command("pool", "drop", *words).returncode for words in ((), ("--hash", "0x12"))] == [2, 2]
        assert pool("drop", "--slow")["dropped"] == pool("drop", "--from", "0", "--to", targets[1])["dropped"] == []

        assert pool("drop", "--from", "0")["dropped"] == hashes[:1]
        assert pool("drop", "--to", targets[1])["dropped"] == hashes[1:2]
        assert cluster.client(1).call("shard_getDroppedTransaction", hashes[0])["reason"] == "operator"
        assert cluster.scrape(1)["shardnet_pool_dropped_total", (("reason", "operator"), ("shard", "0"))] == 1
        with pytest.raises(CallRefused, match="an operator dropped"):
            cluster.client(1).call("eth_sendRawTransaction", raws[0])

        # Node 1 misses a drop, and gossips the transaction from its journal when it is back.
        cluster.kill(1)
        partial = cluster.command("pool", "drop", "--hash", hashes[2])
        assert (partial.returncode, "repeat the command for node 1" in partial.stderr) == (1, True)
        cluster.start(1)
        cluster.wait_ready()
        wait_for("the replay of the journal", lambda: hashes[2] in held())
        cluster.wait_growth(0, 3)
        assert held() == {hashes[2]: 1, hashes[3]: 2}
        assert pool("drop", "--hash", hashes[2])["dropped"] == hashes[2:3]

        cluster.kill(0, 1)
        cluster.start()
        cluster.wait_ready()
        wait_for("the replay of the journals", lambda: held().get(hashes[3]) == 2)
        assert list(held()) == hashes[3:]
