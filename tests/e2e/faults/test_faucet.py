"""The faucets of four real nodes pay a class at once, also while a node is killed and restarts."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from primitives.dev_accounts import FAUCET_ACCOUNT, GRANT_WEI
from tests.e2e.accounts import new_account
from tests.e2e.harness import balance, make_options, running, try_call, wait_for

pytestmark = pytest.mark.release


def test_every_grant_is_paid_once_by_the_returned_transaction(tmp_path: Path) -> None:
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
        cluster.wait_growth(0, 4)
        cluster.wait_in_step()
        client = cluster.client()
        for user, grant in grants:
            receipt = client.call("eth_getTransactionReceipt", grant["transactionHash"])
            assert (receipt["from"], receipt["to"]) == (FAUCET_ACCOUNT.address.lower(), user.lower())
            assert balance(client, user) == GRANT_WEI * sum(user == other for other, _ in grants)
        assert all(balance(client, user) <= GRANT_WEI for user in cut_off)
