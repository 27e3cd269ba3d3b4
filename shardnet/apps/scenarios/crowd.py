"""Generates load for a scenario: many accounts fill the blocks until the base fee reaches their transactions' fee cap."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass

from shardnet.apps.scenarios.chain import NotPlayed, Transaction, WrongNetwork
from shardnet.apps.scenarios.playing import ACTOR_COINS
from shardnet.apps.scenarios.progress import Progress
from shardnet.apps.scenarios.stage import Actor, Stage
from shardnet.client.api.beacon import get_head
from shardnet.client.api.parameters import get_parameters
from shardnet.client.format import counted
from shardnet.client.rpc import CallRefused

NOTE = b"\x01" * 1_024
"""Filler calldata that makes each load-test payment use more gas, so that 32 payments fill a block of 2,000,000 gas."""
NOTE_GAS = 70_000
PAYMENT_GAS = 62_000
"""The gas that a payment with its note uses, rounded up."""
NOTE_SLOTS = 1
"""A payment creates no slot. The gas of one covers Amsterdam's higher price of the note."""
FEE_MAX = 500 * 10**9
"""Fee cap of the generated payments, in wei per gas. They stay pending while the base fee is above the cap."""
TIP = 2 * 10**9
"""Tip of the generated payments, in wei per gas."""
FEE_START = 100 * 10**9
"""The base fee at which a scenario starts, in wei per gas."""
PER_BLOCK = 0.8
"""Average number of payments that each payer sends per block. The base fee rises once all payers together send more than 16."""
WAITING_MAX = 6
"""Maximum number of pending payments per payer. At this limit the payer sends no more."""
STUCK_BLOCKS = 100
"""The payers give up if none of their pending payments is mined for this many blocks, and for the scenario's timeout."""
GAS_LIMIT = 2_000_000
"""The block gas limit for which `PER_BLOCK` is chosen."""
GAS_LIMIT_MAX = 4_000_000
EPOCH_SECONDS_MAX = 30
START = (
    "shardnet start --data-dir .shardnet-small --nodes 1 --validators-per-node 4 --epoch-length 4 --block-time 0.25 "
    "--idle-block-time 0.25 --gas-limit 2000000"
)


@dataclass(frozen=True, slots=True)
class Sent:
    """Records when a generated payment was sent: in which phase of the scenario, and at which block height."""

    phase: str
    height: int
    """The shard's latest block number when the payment was sent."""


def require_small_blocks(stage: Stage) -> None:
    """Raise WrongNetwork unless the network has rules version 2 or later, short epochs, and blocks small enough for a scenario to fill."""
    rules = get_parameters(stage.chains[0].rpc)
    epoch_seconds = rules.epoch_length * rules.idle_block_time_ms / 1000
    if rules.economy is None or rules.gas_limit > GAS_LIMIT_MAX or epoch_seconds > EPOCH_SECONDS_MAX:
        raise WrongNetwork(
            f"this scenario needs smaller blocks, shorter epochs or newer rules than this network has: start another network with {START}"
        )


def block_scale(stage: Stage) -> float:
    """Return how many times more often a crowd must pay to fill this network's blocks than blocks of `GAS_LIMIT`, at least 1."""
    return max(1.0, get_parameters(stage.chains[0].rpc).gas_limit / GAS_LIMIT)


def require_funds(stage: Stage, payers: int, per_block: float, epochs: int) -> None:
    """Raise WrongNetwork if `payers` that pay their fee cap for `epochs` epochs could run out of coins on this network."""
    rules = get_parameters(stage.chains[0].rpc)
    # At the fee cap, blocks are half full on average.
    gas_per_block = min(per_block * block_scale(stage) * PAYMENT_GAS, rules.gas_limit / 2 / payers)
    if gas_per_block * FEE_MAX * epochs * rules.epoch_length > ACTOR_COINS:
        raise WrongNetwork(
            f"this network's epochs have so many blocks that the payers could run out of coins: use fewer epochs or more payers, "
            f"or start another network with {START}"
        )


def raise_fees(stage: Stage) -> None:
    """Set the base fee to `FEE_START` to save time. On an idle network, traffic would need a minute to push the fee that high.

    This needs development controls. Without them it does nothing, and the scenario starts with low fees.
    """
    if not get_parameters(stage.chains[0].rpc).developer_controls:
        return
    # A node of a private network may refuse the controls that its genesis allows.
    with suppress(CallRefused):
        for chain in stage.chains:
            chain.ask("anvil_setNextBlockBaseFeePerGas", hex(FEE_START))


class Crowd:
    """Sends the payments of many actors and records each one."""

    def __init__(self, stage: Stage, scale: float = 1.0, per_block: float | None = None) -> None:
        """Create a crowd in which each payer sends `scale` times `per_block` payments per block. The default is `PER_BLOCK`."""
        self._stage = stage
        self._rate = scale * (PER_BLOCK if per_block is None else per_block)
        self.sent: dict[str, Sent] = {}
        """The payments sent so far, by transaction hash."""

    def is_waiting(self, shard: int) -> bool:
        """Return whether the shard's base fee is too high for the scenario's payments."""
        return int(self._stage.chain(shard).ask("eth_getBlockByNumber", "latest", False)["baseFeePerGas"], 16) > FEE_MAX - TIP

    def pay(self, phase: str, places: Mapping[Actor, int], is_over: Callable[[], bool]) -> None:
        """Send payments until `is_over()` is true, then wait until they are mined.

        `places` maps each payer to the shard on which it pays. `phase` labels the payments in the scenario's report.
        Raise NotPlayed if a shard or the beacon chain stalls, or if the payments stay pending. Otherwise `is_over` must end the phase, so
        let it wait for an epoch, or use `RisingFee`.
        """
        lanes = [
            _Lane(self._stage, shard, [actor for actor, place in places.items() if place == shard], self._rate)
            for shard in set(places.values())
        ]
        chain = self._stage.chains[0]
        beacon = Progress(self._stage.seconds_max)
        is_open = True
        while True:
            is_open = is_open and not is_over()
            for lane in lanes:
                self.sent |= dict.fromkeys(lane.step(is_open), Sent(phase, lane.height))
            if not is_open and not any(lane.waiting for lane in lanes):
                return
            chain.pause(beacon.deadline(get_head(chain.rpc).number), "waits for the beacon chain")


class _Lane:
    """The group of load-generating accounts that send their payments on one shard."""

    def __init__(self, stage: Stage, shard: int, payers: list[Actor], rate: float) -> None:
        self._chain = stage.chain(shard)
        self._payers = payers
        self._rate = rate
        self._start = int(self._chain.ask("eth_blockNumber"), 16)
        self.height = self._start
        self._begun = [actor.nonces.get(self._chain.shard, 0) for actor in payers]
        self.waiting = 0
        """The number of payments sent on this shard that are not yet in a block."""
        self._blocks = Progress(stage.seconds_max)
        self._payments = Progress(stage.seconds_max)
        self._mined = 0
        self._served_height = self._start
        """The last height at which a payment was mined, or none was pending."""

    def _require_progress(self, mined: int) -> None:
        """Raise NotPlayed if the shard has stalled, or leaves the payments pending. `mined` is the sum of the payers' nonces."""
        self._chain.check_deadline(self._blocks.deadline(self.height), "makes no blocks")
        if mined > self._mined or not self.waiting:
            self._mined = mined
            self._served_height = self.height
        blocks = self.height - self._served_height
        if time.monotonic() > self._payments.deadline(self._served_height) and blocks >= STUCK_BLOCKS:
            raise NotPlayed(
                f"shard {self._chain.shard} has mined none of the pending payments in {counted(blocks, 'blocks')}, although they offer "
                f"{FEE_MAX / 10**9:g} gwei per gas: stop any other load on the network, and run the scenario again"
            )

    def step(self, is_open: bool) -> list[str]:
        """Send the next payments, at a fixed rate per block, and return their hashes. If `is_open` is False, only count pending ones."""
        counts = [("eth_getTransactionCount", (actor.address, "latest")) for actor in self._payers]
        self.height, *taken = (int(answer, 16) for answer in self._chain.ask_many([("eth_blockNumber", ()), *counts]))
        self._require_progress(sum(taken))
        due = int((self.height - self._start + 1) * self._rate) if is_open else 0
        self.waiting = 0
        payments = []
        for actor, begun, count in zip(self._payers, self._begun, taken, strict=True):
            nonce = actor.nonces.get(self._chain.shard, 0)
            more = max(0, min(due - (nonce - begun), WAITING_MAX - (nonce - count)))
            actor.nonces[self._chain.shard] = nonce + more
            self.waiting += nonce + more - count
            payments += [
                Transaction(
                    account=actor.account,
                    nonce=nonce + i,
                    to=actor.address,
                    value=0,
                    data=NOTE,
                    words="payment with a note",
                    gas=NOTE_GAS,
                    new_slots=NOTE_SLOTS,
                )
                for i in range(more)
            ]
        return self._chain.send(payments, (FEE_MAX, TIP)) if payments else []
