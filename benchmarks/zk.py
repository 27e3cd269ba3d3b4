"""Measures the zk rollup, and for comparison a payment channel and the optimistic rollup (docs/apps/zk.md).

Each runs with its default options on one node, whose shard has a block every second. A withdrawal is timed as the whole command.
"""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import trio

from benchmarks.cluster import BenchmarkNetwork, running_cluster, wait_until
from benchmarks.statistics import Figure, percentile
from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shardnet.apps.zk.contract import FEE_WEI, ZkContract
from shardnet.apps.zk.proving.prover import Prover
from shardnet.apps.zk.rules.ledger import Ledger
from shardnet.apps.zk.rules.operations import TRANSFER, Operation
from shardnet.apps.zk.rules.schnorr import Signer
from shardnet.apps.zk.rules.tree import Account
from shardnet.apps.zk.wallet import Wallet
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sender import TIP_WEI, Fees, TransactionSender, load_account
from shardnet.cluster.layout import Options

SLOTS = 4
PROOFS = 3
PAYMENTS = 1000
"""Number of payments through the channel."""
TRANSFERS = 100
"""Number of transfers on the optimistic rollup."""
OPERATOR = 1
ALICE = 3
BOB = 4
_NETWORK = Options(nodes=1, shards=1, idle_block_time_ms=1000)


@contextmanager
def _service(cluster: BenchmarkNetwork, *words: str) -> Iterator[tuple[dict[str, Any], list[str]]]:
    """Run the server `shardnet WORDS`. Yield the parsed JSON line with its URL, and a list that gets its later output once it stops."""
    command = [*cluster.command, *words, "--from", str(OPERATOR), "--port", "0", "--json", "--data-dir", str(cluster.folder)]
    later: list[str] = []
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            yield next(line for line in map(json.loads, process.stdout) if "url" in line), later
        finally:
            process.terminate()
            later += process.communicate()[0].splitlines()


def _gas_so_far(rpc: ShardClient) -> int:
    numbers = range(int(rpc.call("eth_blockNumber"), 16) + 1)
    return sum(int(rpc.call("eth_getBlockByNumber", hex(number), False)["gasUsed"], 16) for number in numbers)


async def _measure_prover(folder: Path) -> list[Figure]:
    signers = {1 + 1000 * slot: Signer(bytes([slot])) for slot in range(SLOTS)}
    ledger = Ledger(2**254, {index: Account(signer.key, 0, COIN) for index, signer in signers.items()})
    seconds = []
    async with Prover(folder, SLOTS) as prover:
        await prover.setup()
        for nonce in range(PROOFS):
            transfers = [Operation(TRANSFER, index, 1, FEE_WEI, COIN // 7, nonce=nonce) for index in signers]
            await prover.prove(ledger.batch([each.signed(signers[each.sender], ledger.rollup) for each in transfers], SLOTS))
            seconds.append(prover.costs["proof"].cpu_seconds)
    return [
        Figure("zk", "setup, processor time", prover.costs["setup"].cpu_seconds, "s", 20),
        Figure("zk", "proof, processor time, p50", percentile(seconds, 0.5), "s", 6),
        Figure("zk", "proof, peak memory", prover.costs["proof"].peak_bytes / 1e6, "MB", 250),
    ]


def measure_zk() -> list[Figure]:
    """Measure the zk rollup: prover setup, proving time and gas for a batch of four transfers, and the time of a withdrawal when idle."""
    with running_cluster(_NETWORK) as cluster:
        figures = trio.run(_measure_prover, cluster.folder / "rollups")  # The operator finds the key there.
        with _service(cluster, "zk", "start", "--slots", str(SLOTS)) as (place, events):
            contract = ZkContract(Client(cluster.url(0, 0), 30), 0, place["contract"])
            alice, bob = (Wallet(contract, TEST_ACCOUNTS[each].key) for each in (ALICE, BOB))
            for wallet in (alice, bob):
                list(wallet.deposit(5 * COIN))
            # The first transfer starts a proof. The others arrive meanwhile, and fill the next batch.
            transfers = [alice.send(place["url"], TEST_ACCOUNTS[BOB].address.lower(), COIN // 10) for _ in range(2 * SLOTS)]
            for steps in transfers:
                next(steps)
            list(transfers[-1])
            seconds = cluster.run("zk", "withdraw", contract.address, "--from", str(ALICE), "--amount", "1")
    gas = max(int(each.replace(",", "")) for each in re.findall(rf"with {SLOTS} operations for ([\d,]+) gas", "".join(events)))
    return [
        *figures,
        Figure("zk", "batch of transfers", gas, "gas", 280_000),
        Figure("zk", "transfer", gas / SLOTS, "gas"),
        Figure("zk", "withdrawal", seconds, "s", 15),
    ]


def measure_channel() -> list[Figure]:
    """Measure a payment channel: the gas to open and close it, divided by the number of payments, and the time of a cooperative close."""
    with running_cluster(_NETWORK) as cluster, _service(cluster, "pay", "serve") as (place, _):
        # The first channel also pays for the contract, so the second one counts.
        for payer in (str(ALICE), str(BOB)):
            before = _gas_so_far(cluster.rpc(0))
            command = [*cluster.command, "pay", "open", place["url"], "--from", payer, "--deposit", "10", "--json"]
            channel = json.loads(subprocess.check_output([*command, "--data-dir", cluster.folder]).splitlines()[-1])["channel"]
            cluster.run("pay", "send", channel, "--from", payer, "--amount", "0.001", "--count", str(PAYMENTS))
            seconds = cluster.run("pay", "close", channel, "--from", payer)
        gas = _gas_so_far(cluster.rpc(0)) - before
    return [Figure("channel", f"payment, one of {PAYMENTS:,}", gas / PAYMENTS, "gas"), Figure("channel", "cooperative close", seconds, "s")]


def measure_rollup() -> list[Figure]:
    """Measure the optimistic rollup: the shard gas per transfer, and the time of a withdrawal, including the challenge window."""
    with running_cluster(_NETWORK) as cluster, _service(cluster, "rollup", "start") as (place, _):
        rollup = ShardClient(Client(place["url"], 30))
        account = load_account(TEST_ACCOUNTS[ALICE].key)

        def has_posted(nonce: int) -> bool:
            return int(rollup.call("eth_getTransactionCount", account.address, "safe"), 16) == nonce

        cluster.run("rollup", "deposit", place["contract"], "--from", str(ALICE), "--amount", "5")
        wait_until(lambda: int(rollup.call("eth_getBalance", account.address, "safe"), 16))
        before = _gas_so_far(cluster.rpc(0))
        sender = TransactionSender(rollup, place["chainId"])
        receiver = bytes.fromhex(TEST_ACCOUNTS[BOB].address[2:])
        for nonce in range(TRANSFERS):
            sender.send(
                sender.sign(account=account, nonce=nonce, to=receiver, value=COIN // 1000, data=b"", gas=21_000, fees=Fees(10**11, TIP_WEI))
            )
        wait_until(lambda: has_posted(TRANSFERS))
        gas = _gas_so_far(cluster.rpc(0)) - before
        seconds = cluster.run("rollup", "withdraw", place["contract"], "--from", str(ALICE), "--amount", "1")
    return [Figure("rollup", f"transfer, one of {TRANSFERS}", gas / TRANSFERS, "gas"), Figure("rollup", "withdrawal", seconds, "s")]
