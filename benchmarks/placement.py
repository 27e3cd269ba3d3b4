"""Measures the benefit of placement advice: runs the `defi` load profile on four shards, before and after the advised move."""

from __future__ import annotations

import time
from collections import Counter
from contextlib import closing
from dataclasses import dataclass

import coincurve

from benchmarks.cluster import CHAIN_ID_BASE, running_cluster
from benchmarks.load.profiles import Profile, send_burst
from benchmarks.load.stage import AWAY, HOME, POLL_SECONDS, Account, Stage, set_up
from benchmarks.load.target import running_network
from benchmarks.statistics import Figure
from primitives.api.placement import PlacementAdvice, SuggestedMove
from primitives.dev_accounts import FAUCET_ACCOUNT
from primitives.errors import UserError
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.apps.placement.apply import ContractMove
from shardnet.client.api.reading import parse
from shardnet.client.rpc import Client
from shardnet.cluster.layout import Options

SHARDS = 4
EPOCH_LENGTH = 10
TRANSACTIONS = 576
"""Transactions per burst. Three quarters cross shards, and the outbox accepts at most 434 such messages per block."""
TIMEOUT_SECONDS = 300.0
OWNER = coincurve.PrivateKey(bytes.fromhex(FAUCET_ACCOUNT.key.removeprefix("0x")))


@dataclass(frozen=True, slots=True)
class Burst:
    """The measurements of one batch of transactions that were all sent at once."""

    blocks: int
    """Number of blocks on the users' shard from the first transaction to the last swap or callback."""
    crossing_percent: float
    delivered_max: int
    """Largest number of cross-shard swaps delivered in one block."""


def measure_placement() -> list[Figure]:
    """Send the load, apply the first placement advice, and send the load again."""
    with running_cluster(Options(shards=SHARDS, epoch_length=EPOCH_LENGTH)) as cluster:
        target = running_network(cluster.url(0, HOME), CHAIN_ID_BASE, SHARDS)
        with closing(Client(target.url(HOME), TIMEOUT_SECONDS)) as home, closing(Client(target.url(AWAY), TIMEOUT_SECONDS)) as away:
            stage, _ = set_up(target, [home, away], OWNER)
            before = _burst(stage, home, away)
            with closing(Client(cluster.url(0, HOME), TIMEOUT_SECONDS)) as node:
                started = time.monotonic()
                advice = node.call("shard_advisePlacement")
                advice_ms = 1000 * (time.monotonic() - started)
                predicted = _apply_first(node, parse("shard_advisePlacement", advice, PlacementAdvice).moves)
            after = _burst(stage, home, away)
    return [
        Figure("placement", "most swaps from another shard in a block", before.delivered_max, "swaps"),
        Figure("placement", "time for advice", advice_ms, "ms", 250.0),
        Figure("placement", "crossing before the move", before.crossing_percent, "%"),
        Figure("placement", "crossing after the move", after.crossing_percent, "%"),
        Figure("placement", "its distance from the advice", abs(after.crossing_percent - predicted), "points", 5.0),
        Figure("placement", f"{TRANSACTIONS} transactions before the move", before.blocks, "blocks"),
        Figure("placement", "the same after the move", after.blocks, "blocks", 2 * before.blocks // 3),
    ]


def _apply_first(node: Client, moves: list[SuggestedMove]) -> float:
    """Perform the first contract move in `moves`. Return the percentage of cross-shard transactions that the node predicted after it."""
    if not moves:
        raise UserError("the node recommends no contract move, so there is nothing to measure: try again on an idle machine")
    move = moves[0]
    group = [contract.address for contract in move.contracts]
    list(ContractMove(node, FAUCET_ACCOUNT.key, TIMEOUT_SECONDS).steps(group, int(move.target), []))
    return 100 * move.after.crossing / move.after.transactions


def _burst(stage: Stage, home: Client, away: Client) -> Burst:
    first, first_away = (int(client.call("eth_blockNumber"), 16) + 1 for client in (home, away))
    send_burst(Profile.DEFI, stage, Account(home, CHAIN_ID_BASE, OWNER), TRANSACTIONS)
    sent = _heights(home, first, OUTBOX, OUTBOX_CONTRACT.topics["Sent"])
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while len(answered := _heights(home, first, stage.orders)) < len(sent):
        if time.monotonic() > deadline:
            raise UserError(f"some cross-shard calls got no result within {TIMEOUT_SECONDS:g} s: try again on an idle machine")
        time.sleep(POLL_SECONDS)
    local = _heights(home, first, stage.pool_home) + _heights(home, first, stage.pool_away)
    delivered = _heights(away, first_away, stage.pool_away)
    assert len(local) + len(delivered) == TRANSACTIONS, "each transaction has made one swap"
    heights = sent + answered + local
    return Burst(max(heights) - min(heights) + 1, 100 * len(sent) / TRANSACTIONS, max(Counter(delivered).values(), default=0))


def _heights(client: Client, first: int, contract: bytes, *topics: bytes) -> list[int]:
    """Return the block number of each matching event of a contract, starting at block `first`."""
    last = int(client.call("eth_blockNumber"), 16)
    if last < first:
        return []
    log_filter = {"address": "0x" + contract.hex(), "topics": ["0x" + topic.hex() for topic in topics], "fromBlock": hex(first)}
    return [int(log["blockNumber"], 16) for log in client.call("eth_getLogs", log_filter)]
