"""The command line on a live network: a cross-shard transfer, and audits during and after load."""

import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from primitives.dev_accounts import COIN
from shard.contracts import OUTBOX as OUTBOX_ADDRESS
from shard.contracts import OUTBOX_CONTRACT
from tests.e2e.accounts import known_account, new_account
from tests.e2e.harness import SHARDS, NodeCluster, balance, lines_of, wait_for
from tests.e2e.sockets import receipt_of, submit

CROSSING_STEPS = ["sent", "included", "safe", "crosslinked", "received", "credited", "finalized"]
OUTBOX = "0x" + OUTBOX_ADDRESS.hex()
TRANSFERS_PER_ROUND = 10


def test_cross_shard_send_prints_json_steps_and_credits_the_exact_amount(cluster: NodeCluster) -> None:
    receiver, sender = new_account().address, known_account(4).address
    source, destination = cluster.client(0, 0), cluster.client(2, 1)
    before = balance(source, sender)
    arguments = ("--from", "4", "--to", receiver, "--value", "1.5", "--shard", "0", "--to-shard", "1", "--wait", "finalized")
    told = cluster.send(*arguments, "--json")
    assert told.returncode == 0, told.stdout + told.stderr
    steps = lines_of(told)
    assert [step["step"] for step in steps] == CROSSING_STEPS
    wait_for("credit at another node", lambda: balance(destination, receiver, "finalized") == COIN * 3 // 2)
    assert balance(source, receiver) == 0
    receipt = source.call("eth_getTransactionReceipt", steps[0]["hash"])
    fee = int(receipt["gasUsed"], 16) * int(receipt["effectiveGasPrice"], 16)
    assert before - balance(source, sender) == COIN * 3 // 2 + fee
    for client in (source, destination):
        client.close()


def test_cross_shard_send_prints_one_readable_line_per_step(cluster: NodeCluster) -> None:
    arguments = ("--from", "4", "--to", "5", "--value", "1.5", "--shard", "1", "--to-shard", "0", "--wait", "finalized")
    told = cluster.send(*arguments)
    assert told.returncode == 0, told.stdout + told.stderr
    lines = told.stdout.splitlines()
    words = (
        "sent to shard 1",
        "included in block",
        "confirmed by the shard's committee",
        "crosslinked by beacon block",
        "received and proven on shard 0",
        "credited on shard 0 in block",
        "recorded in a final beacon block",
    )
    assert len(lines) == len(words)
    assert all(word in line for word, line in zip(words, lines, strict=True)), told.stdout


@contextmanager
def crossing_load(cluster: NodeCluster) -> Iterator[Callable[[], list[int]]]:
    """Keep sending transfers from each shard to the other. Yield a function that returns the counts of mined transfers by shard.

    Each round waits for the previous one, so that a slow machine builds up no backlog.
    """
    stop = threading.Event()
    counts = [0] * SHARDS

    def keep_sending(shard: int) -> None:
        account = known_account(6 + shard)
        client = cluster.client(3, shard)
        data = "0x" + OUTBOX_CONTRACT.encode_call("transfer", 1 - shard, account.address).hex()
        while not stop.is_set():
            sent = [submit(client, account, shard, to=OUTBOX, value=10**15 + 1, data=data, gas=300_000) for _ in range(TRANSFERS_PER_ROUND)]
            receipt_of(client, sent[-1])
            counts[shard] += len(sent)

    def mined() -> list[int]:
        for sender in senders:
            if sender.done():
                sender.result()
        return list(counts)

    with ThreadPoolExecutor(SHARDS) as threads:
        senders = [threads.submit(keep_sending, shard) for shard in range(SHARDS)]
        try:
            yield mined
        finally:
            stop.set()
    mined()


def test_audit_passes_during_and_after_cross_shard_load(cluster: NodeCluster) -> None:
    with crossing_load(cluster) as mined:
        wait_for("load on both shards", lambda: min(mined()) > 0)
        for _ in range(2):
            taken = mined()
            audit = cluster.command("audit", "--json")
            assert audit.returncode == 0, audit.stdout + audit.stderr
            assert lines_of(audit)[-1]["ok"] is True
            wait_for("more load", lambda taken=taken: all(new > old for new, old in zip(mined(), taken, strict=True)))
    cluster.wait_in_step()
    client = cluster.client()
    wait_for("end of all crossings", lambda: all(flight["value"] == "0x0" for flight in client.call("shard_getSupply")["inFlight"]))
    client.close()
    audit = cluster.command("audit")
    assert audit.returncode == 0, audit.stdout + audit.stderr
