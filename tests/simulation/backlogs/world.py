"""Runs a load on two simulated nodes with two shards. The executors and the block builder are the real ones."""

import functools
import math
from collections import Counter
from random import Random
from typing import NamedTuple

from primitives.genesis import GenesisAccount
from primitives.parameters import Committees
from primitives.receipts import Summary
from shard.contracts import INBOX, OUTBOX_CONTRACT
from shard.engine.reference.messages import FEE_TOO_LOW
from shard.prices import DELIVERY_GAS
from shard.views import small
from shardnet.simulator.congestion.loads import DESTINATION, RECIPIENT, REPEATER, REPEATER_CODE, SOURCE
from shardnet.simulator.rules import RulesChoice
from shardnet.simulator.workload import sign
from shardnet.simulator.world import World, newest_parameters
from tests.simulation.backlogs.loads import BATCH, GAS_LIMIT, Kind

BURNER = b"\xe6" * 20
"""Address of a contract that uses all the gas it gets."""
SENDER, STEADY_USER, BURSTING_USER = range(3)
STEADY_GAS = GAS_LIMIT // 40
STEADY_PENDING_MAX = 120
"""Steady traffic pauses while this many of its transactions are in the mempool."""
BURST_GAS = GAS_LIMIT // 5
SENDING_GAS = 100_000 + 80_000 * BATCH
AMPLE_WEI = 10**16
"""The coins of a call with a callback. They pay for the callback, and for the call at any base fee that a load causes."""
START_MS = 8000
DRAIN_MS_MAX = 3_000_000


class Drained(NamedTuple):
    skipped: int
    """The number of calls and callbacks that did not run, because the base fee was too high for them."""
    seconds: int
    """Simulated time from sending the messages until the last delivery is final."""
    peak_fee: float
    """The highest base fee in that time, as a multiple of the base fee at which the messages were sent."""
    local_transactions: int
    """The number of the local users' transactions that were mined in that time."""


def worker_address(used_percent):
    return b"\xe5" * 19 + bytes([used_percent])


def worker_code(gas):
    """Return code that uses about `gas` for memory when Inbox calls it or there is no call data, and otherwise acts as `REPEATER`."""
    words = math.isqrt(768**2 + 512 * gas) - 768  # Memory costs 3 * words + words**2 / 512.
    is_delivery = f"3373{INBOX.hex()}14361517"
    repeat = f"365f5f375f5f365f73{REPEATER.hex()}5af400"
    work_offset = (len(is_delivery) + len(repeat)) // 2 + 3
    return bytes.fromhex(f"{is_delivery}60{work_offset:02x}57{repeat}5b62{32 * words:06x}5100")


class BacklogWorld(World):
    """A network whose shard `DESTINATION` gets all of a load: the calls, the callbacks, the transfers and the local traffic."""

    def __init__(self, load, rules):
        self._load = load
        self._nonces = Counter()
        self._start = None
        """The destination's latest block when the messages were sent."""
        self._draws = Random(load.seed)
        """The network's own generator is used differently under each version of the rules, so the load has another one."""
        parameters = RulesChoice(rules).apply_to(newest_parameters(2, 10_000, Committees.EVERYONE))
        parameters = parameters.model_copy(update={"gas_limit": GAS_LIMIT, "base_fee_initial": 10**7})
        super().__init__(load.seed, 2, 2, "none", executors="fast", parameters=parameters, wallets=3)

    def _make_genesis(self, *arguments):
        genesis = super()._make_genesis(*arguments)
        codes = {REPEATER: REPEATER_CODE, BURNER: b"\xfe"}
        for percent in self._load.used_percents:
            codes[worker_address(percent)] = worker_code(self._load.reserved_gas * percent // 100 - DELIVERY_GAS)
        contracts = [GenesisAccount(address=address, nonce=1, code=code) for address, code in codes.items()]
        return genesis.model_copy(update={"accounts": (*genesis.accounts, *contracts)})

    @property
    def _destination(self):
        return self.nodes[0].executors[DESTINATION]

    def drain(self):
        self.at(START_MS, self._send_backlog)
        local_ms = START_MS + 1000 * self._load.quiet_seconds
        self.at(local_ms, self._send_steady_traffic)
        self.at(local_ms + 1000 * self._load.burst_second, self._send_burst)
        assert self.run_until(self._has_delivered_backlog, DRAIN_MS_MAX), self.checks.violations or "some messages were never delivered"
        store = self._destination.store
        heights = range(1, self._destination.latest.result.number + 1)
        errors = [each.note.error for height in heights for each in store.transactions(store.canonical(height)) if each.note]
        assert set(errors) <= {FEE_TOO_LOW}
        peak = max(small(store.block(store.canonical(height)).result.base_fee) for height in heights[self._start.number :])
        mined = sum(self._mined_count(user) for user in (STEADY_USER, BURSTING_USER))
        return Drained(len(errors), round((self.now_ms - START_MS) / 1000), peak / small(self._start.base_fee), mined)

    def _mined_count(self, user):
        nonce, _ = self._destination.account(self.wallets[user].address)
        return nonce

    def _has_delivered_backlog(self):
        return self.now_ms > START_MS and _delivered_count(self._destination.latest.result.summary) == self._load.messages

    def _send_backlog(self):
        load = self._load
        self._start = self._destination.latest.result
        base_fee = small(self._start.base_fee)
        for _ in range(load.messages // BATCH):
            worker = worker_address(self._draws.choice(load.used_percents))
            match self._draws.choice(load.kinds):
                case Kind.CALL:
                    fee = base_fee * self._draws.choice(load.offer_percents) // 100 * load.reserved_gas
                    self._send_batch(SOURCE, worker, fee, "send", DESTINATION, worker, 0, load.reserved_gas, RECIPIENT, b"")
                case Kind.CALLBACK:
                    arguments = (SOURCE, RECIPIENT, 0, DELIVERY_GAS, load.reserved_gas, RECIPIENT, b"")
                    self._send_batch(DESTINATION, worker, AMPLE_WEI, "callWithCallback", *arguments)
                case Kind.TRANSFER:
                    self._send_batch(SOURCE, worker, 1, "transfer", DESTINATION, RECIPIENT)

    def _send_batch(self, shard, worker, wei, function, *arguments):
        """Let a worker call a function of Outbox `BATCH` times. The tip puts that ahead of the local traffic."""
        data = BATCH.to_bytes(32) + wei.to_bytes(32) + OUTBOX_CONTRACT.encode_call(function, *arguments)
        self._submit(SENDER, shard, worker, SENDING_GAS, BATCH * wei, data, tip=2)

    def _send_steady_traffic(self):
        gas = self._draws.uniform(0.5, 1.5) * GAS_LIMIT * self._load.local_percent / 100
        pending = self._nonces[STEADY_USER, DESTINATION] - self._mined_count(STEADY_USER)
        for _ in range(min(round(gas / STEADY_GAS), STEADY_PENDING_MAX - pending)):
            self._submit(STEADY_USER, DESTINATION, BURNER, STEADY_GAS)
        self.at(self.now_ms + 1000, self._send_steady_traffic)

    def _send_burst(self):
        for _ in range(self._load.burst_blocks * GAS_LIMIT // BURST_GAS):
            self._submit(BURSTING_USER, DESTINATION, BURNER, BURST_GAS)

    def _submit(self, wallet, shard, to, gas, wei=0, data=b"", tip=1):
        raw = sign(self.wallets[wallet], self.genesis.parameters, shard, to, wei, data, self._nonces[wallet, shard], gas, tip)
        self._nonces[wallet, shard] += 1
        self.nodes[0].submit(shard, raw, is_local=True)


@functools.lru_cache(maxsize=1)
def _delivered_count(summary):
    """Return how many messages of `SOURCE` a block's encoded summary counts. The simulation asks after every event."""
    return Summary.decode(summary).incoming[SOURCE].count


def drain(load, rules):
    return BacklogWorld(load, rules).drain()
