"""The faucets of four real nodes pay a class at once, also while a node is killed and restarts, and after a stall."""

import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from node.rpc.faucet import PUBLIC_KEY
from primitives.dev_accounts import FAUCET_ACCOUNT, GRANT_WEI
from shard.transactions.encoding import encode_signed
from tests.e2e.accounts import new_account
from tests.e2e.harness import NodeCluster, balance, make_options, running, try_call, wait_for
from tests.node.rpc.grants.network import FAUCET
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.release


def test_every_grant_is_paid_once(tmp_path: Path) -> None:
    with ThreadPoolExecutor(40) as threads, running(tmp_path, make_options(4, shards=1)) as cluster:
        requests = []

        def call(node: int, user: str) -> dict[str, str] | None:
            return try_call(cluster.client(node), "dev_faucet", user)

        def request(nodes: list[int], user: str | None = None) -> None:
            for node in nodes:
                address = user or new_account().address
                requests.append((address, threads.submit(call, node, address)))

        request([0, 1, 2, 3], new_account().address)
        request([0, 1, 2, 3] * 8)
        assert all(future.result() for _, future in requests)
        before_stall = len(requests)

        cluster.wait_in_step()
        cluster.kill(1, 2)  # The chain stalls, so node 3 dies with its transfers in the journal.
        cut_off = [new_account().address for _ in range(4)]
        failed = [threads.submit(call, 3, user) for user in cut_off]
        request([0] * 4)
        wait_for("pooled transfers", lambda: any(user.lower() in str(cluster.client(3).call("txpool_content")) for user in cut_off))
        cluster.kill(3)
        assert not any(future.result() for future in failed)
        cluster.start(1, 2, 3)
        for node in (1, 2, 3):
            cluster.wait_ready(node)
            request([node] * 4)

        grants = [(user, future.result()) for user, future in requests]
        wait_for("the last grant", lambda: all(balance(cluster.client(), user) for user, _ in grants))
        cluster.wait_growth(0, 4)
        cluster.wait_in_step()
        client = cluster.client()
        for user, grant in grants[:before_stall]:
            receipt = client.call("eth_getTransactionReceipt", grant["transactionHash"])
            assert (receipt["from"], receipt["to"]) == (FAUCET_ACCOUNT.address.lower(), user.lower())
        for user, grant in grants:
            assert grant is not None
            assert balance(client, user) == GRANT_WEI * sum(user == other for other, _ in grants)
        assert all(balance(client, user) <= GRANT_WEI for user in cut_off)


def nullify_votes(cluster: NodeCluster) -> float:
    """Return the number of views of shard 0 that node 0 has given up."""
    samples = cluster.scrape(0).items()
    return sum(value for (name, labels), value in samples if name == "shardnet_nullify_votes_total" and ("chain", "0") in labels)


def test_command_sees_its_coins_if_its_hash_of_a_stall_loses_the_nonce(tmp_path: Path) -> None:
    user = new_account().address
    with running(tmp_path, make_options(2, shards=1)) as cluster:
        client = cluster.client()
        cluster.wait_growth(0, 1)
        votes = nullify_votes(cluster)
        cluster.kill(1)
        # Until then, node 0 may propose the faucet's transfer. That block could still be notarized, whatever replaces it in the mempool.
        wait_for("the stall", lambda: nullify_votes(cluster) > votes)
        with cluster.background("faucet", user, "--timeout", str(HANG_TIMEOUT_SECONDS), "--json") as command:
            events = command.events()
            assert next(events)["nonce"] == 0
            chain_id = int(client.call("eth_chainId"), 16)
            rival = encode_signed(PUBLIC_KEY, chain_id=chain_id, nonce=0, fee=10**14, tip=10**13, gas=21_000, to=FAUCET, value=0, data=b"")
            client.call("eth_sendRawTransaction", "0x" + rival.hex())
            # Node 0 has queued both transactions for gossip. If node 1 leads the view, it may propose the first before it reads the rival.
            cluster.processes[0].send_signal(signal.SIGSTOP)
            try:
                cluster.start(1)
                wait_for("the rival at node 1", lambda: try_call(cluster.client(1), "eth_sendRawTransaction", "0x" + rival.hex()))
            finally:
                cluster.processes[0].send_signal(signal.SIGCONT)
            assert [next(events)["nonce"], next(events)["step"]] == [1, "included"]
        cluster.wait_growth(0, 4)
        assert balance(client, user) == GRANT_WEI
