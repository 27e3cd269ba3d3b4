"""Measures a workload on several numbers of shards of `shardnet dev`, or on a running network."""

from __future__ import annotations

import math
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.errors import InvalidConfig
from shardnet.client.api.network import get_network
from shardnet.client.format import counted
from shardnet.testing.network import Network, connect, start_network
from shardnet.testing.shards import client_of
from shardnet.workload.break_even import find_break_even
from shardnet.workload.driver import Driver
from shardnet.workload.engines import Engine, Rounds, Running
from shardnet.workload.file import Workload
from shardnet.workload.probing import Probe, probe
from shardnet.workload.results import BreakEven, Row, Study
from shardnet.workload.rows import measure_fixed_rate, measure_highest_rate
from shardnet.workload.wallets import Wallets

GENESIS_TIME = 1_767_225_600
"""The start of 2026. With a fixed time, contracts that read the clock behave the same in every run."""
SETUP_COINS = 1_000_000
"""The balance of each test account on `dev`, beyond what account 0 pays to the users."""
GAS_LIMIT_MIN = 3_000_000
GAS_LIMIT_STEP = 1_000_000
LARGEST_PER_BLOCK = 12
"""By default, a block has room for this many of the largest transactions or messages, so that little gas is left unused at its end."""


class Display(Protocol):
    """Shows the progress of a study."""

    def begin(self, stage: str) -> None:
        """Announce the next stage."""

    def advance(self, actions: int) -> None:
        """Count actions that have ended."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """The settings of a measurement, on either kind of network."""

    path: Path
    cross_percents: Sequence[int]
    users_per_shard: int
    user_wei: int
    blocks: int


class _Subject:
    """A workload that is set up and probed on one network, and the rows that have been measured there."""

    def __init__(self, request: Request, network: Network, payer: str, kind: type[Engine], display: Display) -> None:
        self._request = request
        self._display = display
        self.shards = len(network.shards)
        display.begin(f"{counted(self.shards, 'shards')}: setting up")
        workload = Workload(request.path)
        self.wallets = Wallets(network, payer, request.users_per_shard)
        self.wallets.fund(request.user_wei)
        workload.set_up(network, self.wallets.users)
        self.driver = Driver(workload, network, self.wallets, kind(network), display.advance)
        self.probe: Probe = probe(self.driver)
        self.rows: dict[int, Row] = {}

    def measure(self, percent: int, per_second: float | None = None) -> Row:
        """Return the row for a share of cross-shard actions. Measure it only once."""
        if percent not in self.rows:
            self._display.begin(f"{counted(self.shards, 'shards')}: measuring with {percent}% cross-shard")
            arguments = self.driver, self.probe, percent, self._request.blocks
            self.rows[percent] = measure_highest_rate(*arguments) if per_second is None else measure_fixed_rate(*arguments, per_second)
        return self.rows[percent]

    def measure_requested(self, per_second: float | None = None) -> None:
        """Measure the shares of `--cross`. If the workload ignores them, one row says it all."""
        for percent in self._request.cross_percents if self.probe.follows_shard else [0]:
            self.measure(percent, per_second)

    def break_even(self, baseline: Row) -> BreakEven | None:
        """Search for the break-even share. Predictions are scaled by how far a measured row has stayed below its own."""
        predicted = self.driver.costs.actions_per_block
        percent, row = next(iter(self.rows.items()))
        scale = row.total.actions_per_second / predicted(percent / 100)
        return find_break_even(baseline, lambda each: scale * predicted(each / 100), self.measure)


def study_in_rounds(
    request: Request, shard_counts: Sequence[int], gas_limit: int | None, options: Sequence[str], display: Display
) -> Study:
    """Measure a workload on a new `shardnet dev` for each number of shards. `options` are further options of `dev`.

    All networks are set up before the first row, so that a mistake shows early, and all can get the same gas limit.
    """
    Workload(request.path)  # A mistake in the file need not wait for a network.
    coins = SETUP_COINS + math.ceil(request.users_per_shard * request.user_wei / COIN)
    arguments = ["--quiet", "--timestamp", str(GENESIS_TIME), "--balance", str(coins), *options]
    with ExitStack() as networks:
        subjects = []
        for count in sorted(shard_counts):
            display.begin(f"{counted(count, 'shards')}: starting")
            network = networks.enter_context(start_network(count, arguments))
            network.shards[0].rpc("anvil_setBlockTimestampInterval", 1)
            subjects.append(_Subject(request, network, TEST_ACCOUNTS[0].key, Rounds, display))
        gas_limit = _choose_gas_limit(gas_limit, subjects)
        for subject in subjects:
            assert isinstance(subject.driver.engine, Rounds)
            subject.driver.engine.set_gas_limit(gas_limit)
            subject.measure_requested()
        baseline = subjects[0].rows[0] if subjects[0].shards == 1 else None
        comparable = [each for each in subjects if each.probe.follows_shard]
        break_even = [each.break_even(baseline) for each in comparable] if baseline and baseline.total.succeeded else []
    return _study(subjects, [each for each in break_even if each is not None], None)


def _choose_gas_limit(wanted: int | None, subjects: Sequence[_Subject]) -> int:
    """Return the gas limit of the measured blocks. Raise InvalidConfig if `wanted` has no room for a transaction or message."""
    largest = max(subject.probe.gas_limit_max for subject in subjects)
    engine = subjects[0].driver.engine
    if wanted is None:
        fitting = GAS_LIMIT_STEP * math.ceil(LARGEST_PER_BLOCK * largest / GAS_LIMIT_STEP)
        return min(max(GAS_LIMIT_MIN, fitting), engine.gas_limit)
    if wanted < (least := math.ceil(largest / engine.delivery_share)):
        raise InvalidConfig("--gas-limit", f"one of the workload's calls has a gas limit of {largest:,}: use at least {least}")
    return wanted


def study_running(request: Request, url: str, chain_id: int, payer: str, per_second: float | None, display: Display) -> Study:
    """Measure a workload on the network at `url`. Raise InvalidConfig unless it makes blocks by itself, and shard 0 has `chain_id`."""
    Workload(request.path)
    with connect(url) as network:
        if (found := network.shards[0].chain_id) != chain_id:
            raise InvalidConfig("--rpc", f"the network has chain id {found}, not {chain_id}: add --chain-id {found} to spend coins on it")
        if get_network(client_of(network.shards[0])).mines_on_demand is True:
            raise InvalidConfig("--rpc", "shardnet dev has no block time to measure against: leave out --rpc, or use shardnet start")
        subject = _Subject(request, network, payer, Running, display)
        subject.measure_requested(per_second)
        display.begin("returning the users' coins")
        subject.wallets.return_coins()
    return _study([subject], [], per_second)


def _study(subjects: Sequence[_Subject], break_even: list[BreakEven], offered_rate: float | None) -> Study:
    engine = subjects[0].driver.engine
    return Study(
        is_real=engine.is_real,
        offered_rate=offered_rate,
        gas_limit=engine.gas_limit,
        block_seconds=engine.block_seconds,
        highest_base_fee_wei=engine.highest_base_fee_wei,
        follows_shard=all(subject.probe.follows_shard for subject in subjects if subject.shards > 1),
        rows=[row for subject in subjects for _, row in sorted(subject.rows.items())],
        break_even=break_even,
    )
