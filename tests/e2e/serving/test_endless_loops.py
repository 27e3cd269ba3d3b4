"""Endless loops with the whole block gas limit, as transactions and as calls on both shards, stall no chain."""

import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager

import pytest
from eth_account import Account
from eth_account.signers.local import LocalAccount

from primitives.dev_accounts import COIN, FAUCET_ACCOUNT
from shardnet.client.rpc import CallRefused, Client, Unreachable
from tests.e2e.accounts import GWEI, LOOP_INIT, SLOW_LOOP_INIT, known_account, new_account, next_nonce, sign
from tests.e2e.harness import SHARDS, NodeCluster, balance, try_call, wait_for

LOOPING_SENDERS, LOOPING_CALLS, TRANSFERS = 20, 50, 2
VIEWS_WITHOUT_FINALIZATION_MAX = 12
"""Delta has doubled four times by then. A stalled chain would exceed this before the calls time out."""
RETRY_SECONDS = 0.5
CUT_OFF = -32002
"""Code of a call that ran into its deadline (docs/reference/json-rpc.md)."""


class Progress:
    """Tracks the longest run of views without a finalization, for every chain at every node."""

    def __init__(self, cluster: NodeCluster) -> None:
        self._cluster = cluster
        self._seen: dict[tuple[int, str], tuple[float, float]] = {}
        self.gaps: dict[tuple[int, str], float] = {}
        self.rounds = 0
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._watch)

    def __enter__(self) -> "Progress":
        self._thread.start()
        return self

    def __exit__(self, *error: object) -> None:
        self._stop.set()
        self._thread.join()

    def _watch(self) -> None:
        while not self._stop.wait(0.25):  # expires: a pause
            for node in range(self._cluster.options.nodes):
                samples = self._cluster.scrape(node)
                for chain in map(str, range(SHARDS + 1)):
                    view = samples["shardnet_view", (("chain", chain),)]
                    height = samples["shardnet_head_height", (("chain", chain), ("tag", "safe"))]
                    self._note((node, chain), view, height)
            self.rounds += 1

    def _note(self, key: tuple[int, str], view: float, height: float) -> None:
        known_height, known_view = self._seen.get(key, (-1.0, view))
        if height > known_height:
            self._seen[key] = (height, view)
        else:
            self.gaps[key] = max(self.gaps.get(key, 0.0), view - known_view)


def deploy(cluster: NodeCluster, shard: int, init_code: str) -> str:
    client, account = cluster.client(0, shard), known_account(8)
    raw = sign(account, 735_700 + shard, next_nonce(client, account), data=init_code, gas=100_000)
    transaction = client.call("eth_sendRawTransaction", raw)
    receipt = wait_for("receipt of the deployment", lambda: client.call("eth_getTransactionReceipt", transaction))
    client.close()
    return str(receipt["contractAddress"])


def fund(cluster: NodeCluster, shard: int, addresses: list[str]) -> None:
    client, faucet = cluster.client(0, shard), Account.from_key(FAUCET_ACCOUNT.key)
    nonce = next_nonce(client, faucet)
    for offset, address in enumerate(addresses):
        client.call("eth_sendRawTransaction", sign(faucet, 735_700 + shard, nonce + offset, to=address, value=10 * COIN))
    for address in addresses:
        wait_for("funds", lambda address=address: balance(client, address) == 10 * COIN)
    client.close()


@contextmanager
def calling(cluster: NodeCluster, shard: int, loop: str) -> Iterator[list[int]]:
    """Call the loop repeatedly from fifty threads. Yield the count of calls that hit their deadline."""
    stop, cut_off = threading.Event(), [0]
    gas = hex(cluster.options.gas_limit)

    def keep_calling(number: int) -> None:
        with closing(Client(cluster.options.url(number % cluster.options.nodes, shard), 30.0)) as client:
            while not stop.is_set():
                try:
                    client.call("eth_call", {"to": loop, "gas": gas}, "latest")
                except CallRefused as error:
                    cut_off[0] += error.code == CUT_OFF
                except Unreachable:
                    pass
                stop.wait(RETRY_SECONDS)  # expires: a pause

    threads = [threading.Thread(target=keep_calling, args=(number,)) for number in range(LOOPING_CALLS)]
    for thread in threads:
        thread.start()
    try:
        yield cut_off
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def send_loops(cluster: NodeCluster, shard: int, loop: str, senders: list[LocalAccount], value: int) -> int:
    """Send a looping transaction from each sender, and return how many were accepted.

    A new `value` gives hashes that no pool has dropped.
    """
    taken = 0
    for number, sender in enumerate(senders):
        client = cluster.client(number % cluster.options.nodes, shard)
        fees = {"maxFeePerGas": 20 * GWEI, "maxPriorityFeePerGas": 10 * GWEI}
        raw = sign(sender, 735_700 + shard, 0, to=loop, value=value, gas=cluster.options.gas_limit, **fees)
        taken += try_call(client, "eth_sendRawTransaction", raw) is not None
        client.close()
    return taken


@pytest.mark.release
@pytest.mark.timeout(480)
def test_endless_loops_stall_no_chain_and_other_users_are_still_served(cluster: NodeCluster) -> None:
    senders = [new_account() for _ in range(LOOPING_SENDERS)]
    slow = [deploy(cluster, shard, SLOW_LOOP_INIT) for shard in range(SHARDS)]
    # Shard 0 mines its looping transactions, which run out of gas in time. Those of shard 1 exceed the time limit.
    loops = [deploy(cluster, 0, LOOP_INIT), slow[1]]
    for shard in range(SHARDS):
        fund(cluster, shard, [sender.address for sender in senders])
    user, receiver = known_account(9), new_account()
    with Progress(cluster) as progress, calling(cluster, 0, slow[0]) as cut_0, calling(cluster, 1, slow[1]) as cut_1:
        for shard in range(SHARDS):
            assert send_loops(cluster, shard, loops[shard], senders, 0) == LOOPING_SENDERS
        for number in range(TRANSFERS):
            for shard in range(SHARDS):
                send_loops(cluster, shard, loops[shard], senders, number + 1)
                client = cluster.client(shard, shard)
                raw = sign(user, 735_700 + shard, next_nonce(client, user), to=receiver.address, value=1)
                transaction = client.call("eth_sendRawTransaction", raw)
                told = wait_for("receipt", lambda c=client, t=transaction: try_call(c, "eth_getTransactionReceipt", t), 60.0)
                assert told["status"] == "0x1"
                client.close()
        wait_for("calls cut off on both shards", lambda: cut_0[0] > 0 and cut_1[0] > 0)
        cluster.wait_growth(0, 3)
        rounds = progress.rounds
        wait_for("a look at every chain", lambda: progress.rounds > rounds)
    print("views without a finalization, at most:", progress.gaps, "looks:", progress.rounds, "cut off:", cut_0, cut_1)
    assert {key: gap for key, gap in progress.gaps.items() if gap > VIEWS_WITHOUT_FINALIZATION_MAX} == {}
