"""Compares the latency of common development steps with anvil, and the startup and callback times of `dev` with `up --nodes 1`."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

import click
import coincurve

from benchmarks.cluster import CHAIN_ID_BASE, COMMAND, temporary_cluster
from benchmarks.load.anvil import find_anvil
from benchmarks.load.networks import fresh_anvil, fresh_shardnet
from benchmarks.load.pools import SMALL_GAS, Pool, creation_code, find_pool, swap_call
from benchmarks.load.stage import EXAMPLES, Account, call
from benchmarks.statistics import PAIRS, Figure, show
from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.errors import UserError
from shard.transactions.rlp import creation_address
from shardnet.cli.main import CONTEXT_SETTINGS
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import as_json
from shardnet.client.rpc import Client
from shardnet.client.sender import poll
from shardnet.cluster.layout import Options
from shardnet.testing.process import DevProcess

NAME = "dev"
SWAP_CALLS = "swap-calls"
TRANSFER = "transfer until its receipt"
SWAP = "swap until its receipt"
SNAPSHOT = "snapshot, transfer, revert"
CALL = "eth_call of a swap"
MINE = "mining 100 blocks"
RUN_BLOCKS = 1_000
MINE_RUN = f"mining {RUN_BLOCKS:,} blocks"
SET_BALANCE = "anvil_setBalance"
START = "start"
CALLBACK = "call to another shard until its callback"
RATIOS_MAX = {TRANSFER: 2.5, SWAP: 3.0, SNAPSHOT: 2.5, CALL: 3.5, MINE: 0.7, SET_BALANCE: 3.0, MINE_RUN: 1.1, START: 0.8, CALLBACK: 0.4}
"""Target for each step, as a multiple of the other node's time. `MINE_RUN` is against another `dev`, the last two against `up`."""
SWAP_RATIOS_MAX = {"eth_estimateGas": 1.0, "callTracer": 2.0}
"""Target for each request of `swap-calls`, as a multiple of anvil's time."""
QUERY_RATIOS_MAX = {"eth_simulateV1": 3.0, "eth_createAccessList": None, "prestateTracer": None}
"""Target for each further request of `swap-calls`, if it has one, as a multiple of the time of our own `eth_call`."""
SWAP_ROUNDS = 30
POLL_SECONDS = 0.001
TIMEOUT_SECONDS = 60.0
WARM_UP_ROUNDS = 3
MINE_ROUNDS_MAX = 15
"""Mining takes a hundred times as long as the other steps, so it gets fewer rounds."""
MANY_BLOCKS = 1_000_000
ALONE = Options(nodes=1, shards=1)
PROGRAM = UserPath(exists=True, dir_okay=False, executable=True, path_type=Path)
RECEIVER = b"\x5c" * 20

Step = Callable[[], object]


def orders_code() -> bytes:
    """Return the creation code of the example contract that calls another shard with a callback."""
    return creation_code(EXAMPLES / "callback" / "orders.json")


def order_call(shop: bytes) -> bytes:
    """Return the call data that makes the example contract of `orders_code` call `shop` on shard 1."""
    return call("order(uint32,address,uint64,bytes)", 1, shop, 100_000, b"")


def _wait(fetch: Callable[[], Any]) -> Any:
    late = UserError(f"a step has not finished in {TIMEOUT_SECONDS:g} s: run the benchmark on a machine with less load")
    return poll(lambda: fetch() or None, time.monotonic() + TIMEOUT_SECONDS, lambda: late, POLL_SECONDS)


def _account(client: Client) -> Account:
    return Account(client, CHAIN_ID_BASE, coincurve.PrivateKey.from_hex(TEST_ACCOUNTS[0].key.removeprefix("0x")))


def _deploy_pool(client: Client, pool: Pool) -> tuple[Account, bytes, dict[str, str]]:
    """Deploy a swap pool. Return the deployer's account, the trader contract's address, and the `eth_call` object of a swap."""
    account = _account(client)
    trader = creation_address(account.address, 0)
    account.finish([account.send(*transaction) for transaction in pool.setup(account.address, 0, CHAIN_ID_BASE)])
    return account, trader, {"from": "0x" + account.address.hex(), "to": "0x" + trader.hex(), "data": "0x" + swap_call(0, 1).hex()}


def _call_uncached(client: Client, swap: dict[str, str]) -> None:
    """Run a swap in `eth_call`. The contract ignores the bytes at the end of the input, which keep the node from using its cache."""
    client.call("eth_call", swap | {"data": f"{swap['data']}{time.monotonic_ns():016x}"}, "latest")


def _swap_steps(client: Client, pool: Pool) -> dict[str, Step]:
    """Deploy a pool and mine one swap. Return a step that traces it with `callTracer`, and steps that query the next swap."""
    account, trader, swap = _deploy_pool(client, pool)
    account.finish([mined := account.send(SMALL_GAS, trader, 0, swap_call(0, 0))])
    return {
        "eth_estimateGas": lambda: client.call("eth_estimateGas", swap),
        "callTracer": lambda: client.call("debug_traceTransaction", mined, {"tracer": "callTracer"}),
        "eth_call": partial(_call_uncached, client, swap),
        "eth_simulateV1": lambda: client.call("eth_simulateV1", {"blockStateCalls": [{"calls": [swap]}]}, "latest"),
        "eth_createAccessList": lambda: client.call("eth_createAccessList", swap, "latest"),
        "prestateTracer": lambda: client.call("debug_traceCall", swap, "latest", {"tracer": "prestateTracer"}),
    }


def _suite_steps(client: Client, pool: Pool) -> dict[str, Step]:
    """Deploy a swap pool. Return functions to time, by name, for the typical operations of a contract test suite."""
    client.call("evm_setAutomine", True)
    account, trader, swap = _deploy_pool(client, pool)

    def mine(gas: int, to: bytes, value: int, data: bytes) -> None:
        sent = account.send(gas, to, value, data)
        if _wait(lambda: client.call("eth_getTransactionReceipt", sent))["status"] != "0x1":
            raise UserError(f"transaction {sent} failed on {client.url}: report this as a bug in the benchmark")

    def roll_back() -> None:
        snapshot = client.call("evm_snapshot")
        mine(21_000, RECEIVER, 1, b"")
        client.call("evm_revert", snapshot)
        account.nonce -= 1

    return {
        TRANSFER: lambda: mine(21_000, RECEIVER, 1, b""),
        SWAP: lambda: mine(SMALL_GAS, trader, 0, swap_call(0, account.nonce)),
        SNAPSHOT: roll_back,
        CALL: partial(_call_uncached, client, swap),
        SET_BALANCE: lambda: client.call("anvil_setBalance", "0x" + RECEIVER.hex(), hex(time.time_ns())),
        MINE: lambda: client.call("anvil_mine", hex(100)),
    }


def _callback_step(client: Client) -> Step:
    """Deploy the calling contract, and return a step that ends when the contract has logged its callback."""
    client.call("evm_setAutomine", True)
    account = _account(client)
    orders = creation_address(account.address, account.nonce)
    account.finish([account.send(SMALL_GAS, b"", 0, orders_code())])

    def step() -> None:
        wanted = {"address": "0x" + orders.hex(), "fromBlock": client.call("eth_blockNumber")}
        before = len(client.call("eth_getLogs", wanted))
        account.send(SMALL_GAS, orders, COIN, order_call(RECEIVER))
        _wait(lambda: len(client.call("eth_getLogs", wanted)) > before)

    return step


def start_dev() -> tuple[DevProcess, float]:
    """Start `shardnet dev`, and return it with the seconds that it took."""
    began = time.monotonic()
    return DevProcess(["--quiet"]), time.monotonic() - began


def _milliseconds(step: Step) -> float:
    began = time.perf_counter()
    step()
    return 1000 * (time.perf_counter() - began)


def _pairs(ours: Step, theirs: Step, rounds: int) -> list[tuple[float, float]]:
    """Time two steps alternately, `rounds` times. Return the median ms of `ours` and of `theirs` for each fifth of the rounds."""
    times = [(_milliseconds(ours), _milliseconds(theirs)) for _ in range(WARM_UP_ROUNDS + rounds)][WARM_UP_ROUNDS:]
    parts = (times[rounds * part // PAIRS : rounds * (part + 1) // PAIRS] for part in range(PAIRS))
    return [(median(own for own, _ in part), median(other for _, other in part)) for part in parts if part]


def compare(benchmark: str, names: Sequence[str], pairs: Sequence[tuple[float, float]], unit: str, target: float | None) -> list[Figure]:
    """Summarize (our time, their time) pairs as three figures, labelled by `names`: our median, their median, and the ratio."""
    ours, theirs = (median(times) for times in zip(*pairs, strict=True))
    ratio = Figure.of_pairs(benchmark, names[2], [own / other for own, other in pairs], "x", target)
    return [Figure(benchmark, names[0], ours, unit), Figure(benchmark, names[1], theirs, unit), ratio]


def _compare(name: str, other: str, pairs: Sequence[tuple[float, float]]) -> list[Figure]:
    return compare(NAME, (name, f"{name}, {other}", f"{name}, relative"), pairs, "ms", RATIOS_MAX[name])


def measure_swap_calls() -> list[Figure]:
    """Estimate and trace a swap on one node and on anvil in turn. Then compare the node's other queries of a swap with its `eth_call`.

    Raise `UserError` if anvil is not installed.
    """
    program = find_anvil(Path.cwd())
    pool = find_pool(None, Path.cwd())
    figures = []
    with (
        fresh_shardnet(ALONE) as shardnet,
        fresh_anvil(ALONE, program) as anvil,
        closing(Client(shardnet.url(0))) as our_client,
        closing(Client(anvil.url(0))) as their_client,
    ):
        ours = _swap_steps(our_client, pool)
        theirs = _swap_steps(their_client, pool)
        for name, ratio_max in SWAP_RATIOS_MAX.items():
            names = f"{name} of a swap in {pool.description}", f"{name}, anvil", f"{name}, relative to anvil"
            figures += compare(SWAP_CALLS, names, _pairs(ours[name], theirs[name], SWAP_ROUNDS), "ms", ratio_max)
        for name, target in QUERY_RATIOS_MAX.items():
            names = f"{name} of a swap in {pool.description}", f"{name}, eth_call", f"{name}, relative to eth_call"
            figures += compare(SWAP_CALLS, names, _pairs(ours[name], ours["eth_call"], SWAP_ROUNDS), "ms", target)
    return figures


def measure_against_anvil(rounds: int) -> list[Figure]:
    """Run each step of a test suite on `dev` and on anvil in turn. Raise `UserError` if anvil is not installed."""
    program = find_anvil(Path.cwd())
    pool = find_pool(None, Path.cwd())
    click.echo(f"swaps use {pool.description}", err=True)
    with (
        fresh_anvil(Options(block_time_ms=3_600_000), program) as anvil,
        DevProcess(["--quiet"]) as process,
        closing(Client(process.ready["url"])) as our_client,
        closing(Client(anvil.url(0))) as their_client,
    ):
        ours = _suite_steps(our_client, pool)
        theirs = _suite_steps(their_client, pool)
        counts = dict.fromkeys(ours, rounds) | {MINE: min(rounds, MINE_ROUNDS_MAX)}
        figures = [figure for name in ours for figure in _compare(name, "anvil", _pairs(ours[name], theirs[name], counts[name]))]
        return [*figures, _mine_many(our_client)]


def _mine_many(client: Client) -> Figure:
    """Time mining a million blocks on `dev` alone. anvil executes each of them, which takes over half an hour."""
    times = [_milliseconds(lambda: client.call("anvil_mine", hex(MANY_BLOCKS))) for _ in range(PAIRS)]
    return Figure.of_pairs(NAME, f"mining {MANY_BLOCKS:,} blocks", times, "ms")


def measure_against_up(command: tuple[str, ...], starts: int, rounds: int) -> list[Figure]:
    """Compare the startup time and cross-shard callback latency of `dev` with those of `up --nodes 1`, which is run with `command`."""
    started = []
    called = []
    for start in range(starts):
        process, seconds = start_dev()
        with process, temporary_cluster(Options(nodes=1), command) as cluster:
            started.append((1000 * seconds, 1000 * cluster.up()))
            if start == starts - 1:
                with closing(Client(process.ready["url"])) as ours, closing(Client(cluster.url(0, 0))) as theirs:
                    called = _pairs(_callback_step(ours), _callback_step(theirs), rounds)
    return _compare(START, "up --nodes 1", started) + _compare(CALLBACK, "up --nodes 1", called)


def measure_mining_against(command: tuple[str, ...]) -> list[Figure]:
    """Mine `RUN_BLOCKS` empty blocks on `dev`, and on the `dev` that `command` starts, in turn."""
    with (
        DevProcess(["--quiet"]) as ours,
        DevProcess(["--quiet"], command=(*command, "dev", "--port", "0")) as theirs,
        closing(Client(ours.ready["url"])) as our_client,
        closing(Client(theirs.ready["url"])) as their_client,
    ):
        our_step, their_step = (partial(client.call, "anvil_mine", hex(RUN_BLOCKS)) for client in (our_client, their_client))
        return _compare(MINE_RUN, "the other dev", _pairs(our_step, their_step, PAIRS))


def other_command(program: Path | None) -> tuple[str, ...]:
    """Return the command that runs `program`, by default this shardnet. Also unset PYTHONPATH and PYTHONDONTWRITEBYTECODE, for fairness."""
    for name in ("PYTHONPATH", "PYTHONDONTWRITEBYTECODE"):
        os.environ.pop(name, None)
    return COMMAND if program is None else (str(program.absolute()),)


@click.command(epilog="Example: shardnet bench dev --against ../older/.venv/bin/shardnet", context_settings=CONTEXT_SETTINGS)
@click.option("--against", type=PROGRAM, help="The shardnet command whose up --nodes 1 and mining in dev are timed.  [default: this one]")
@click.option("--rounds", type=click.IntRange(1, 1000), default=50, show_default=True, help="Number of times that each step runs.")
@click.option(
    "--starts", type=click.IntRange(0, 100), default=PAIRS, show_default=True, help="Number of starts; 0 compares only with anvil."
)
@as_json
def dev(against: Path | None, rounds: int, starts: int, as_json: bool) -> None:
    """Compare dev with anvil on typical test suite operations, and with up --nodes 1 on startup time and callback latency."""
    command = other_command(against)
    figures = measure_against_anvil(rounds)
    if starts:
        figures += measure_against_up(command, starts, rounds)
    if starts and against is not None:
        figures += measure_mining_against(command)
    show(figures, as_json)
