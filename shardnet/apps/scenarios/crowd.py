"""Many payers that fill the blocks of small networks, each up to the highest fee that it accepts."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from shardnet.apps.scenarios.chain import Transaction, WrongNetwork
from shardnet.apps.scenarios.stage import Actor, Stage

NOTE = b"\x01" * 1_024
"""Makes a payment so large that 32 of them fill a block of 2,000,000 gas."""
NOTE_GAS = 70_000
FEE_MAX, TIP = 500 * 10**9, 2 * 10**9
"""Wei a gas that each payer accepts, and what the proposer gets of it. While blocks cost more, payments wait."""
FEE_START = 100 * 10**9
"""Wei a gas that the first blocks ask for."""
PER_BLOCK = 0.8
"""Payments of each payer. The fee rises if a block has more than 16."""
WAITING_MAX = 6
"""Payments of one payer that wait at the same time. It makes no others then."""
GAS_LIMIT_MAX, EPOCH_SECONDS_MAX = 4_000_000, 30
START = (
    "shardnet up --data-dir .shardnet-small --nodes 1 --validators-per-node 4 --epoch-length 4 --block-time 0.25 --idle-block-time 0.25 "
    "--gas-limit 2000000"
)


@dataclass(frozen=True, slots=True)
class Sent:
    """A payment on its way."""

    phase: str
    height: int
    """Of the shard's newest block then."""


def require_small_blocks(stage: Stage) -> None:
    """Looks at the network's rules.

    Raises:
        WrongNetwork: the crowd cannot fill its blocks, or its epochs take long.
    """
    rules = stage.chains[0].ask("beacon_getParameters")
    epoch_seconds = int(rules["epochLength"], 16) * int(rules["idleBlockTimeMs"], 16) / 1000
    if int(rules.get("rulesVersion", "0x1"), 16) < 2 or int(rules["gasLimit"], 16) > GAS_LIMIT_MAX or epoch_seconds > EPOCH_SECONDS_MAX:
        raise WrongNetwork(f"this scenario needs small blocks and short epochs: start another network with {START}")


def raise_fees(stage: Stage) -> None:
    """Sets the base fee to `FEE_START`, because it falls to almost nothing on a quiet network, and would take a minute to rise.

    Networks of several nodes have no such control, so the payers of these begin with cheap blocks.
    """
    if stage.chains[0].ask("beacon_getParameters")["developerControls"]:
        for chain in stage.chains:
            chain.ask("anvil_setNextBlockBaseFeePerGas", hex(FEE_START))


class Crowd:
    """Payers, and what they have sent."""

    def __init__(self, stage: Stage) -> None:
        self._stage = stage
        self.sent: dict[str, Sent] = {}
        """By the transaction's hash."""

    def is_waiting(self, shard: int) -> bool:
        """Whether a block of the scenario's shard costs more than payers accept."""
        return int(self._stage.chain(shard).ask("eth_getBlockByNumber", "latest", False)["baseFeePerGas"], 16) > FEE_MAX - TIP

    def pay(self, phase: str, places: Mapping[Actor, int], is_over: Callable[[], bool]) -> None:
        """Each payer pays on its shard of the scenario, again and again. Returns when it is over, and no payment waits any more.

        Raises:
            NotPlayed: a shard took too long.
        """
        lanes = [_Lane(self._stage, shard, [actor for actor, place in places.items() if place == shard]) for shard in set(places.values())]
        deadline, seen, is_open = time.monotonic() + self._stage.seconds_max, -1, True
        while True:
            is_open = is_open and not is_over()
            for lane in lanes:
                self.sent |= dict.fromkeys(lane.step(is_open), Sent(phase, lane.height))
            if not is_open and not any(lane.waiting for lane in lanes):
                return
            if (height := sum(lane.height for lane in lanes)) > seen:
                seen, deadline = height, time.monotonic() + self._stage.seconds_max
            self._stage.chains[0].pause(deadline, "makes no blocks")


class _Lane:
    """Payers of one shard."""

    def __init__(self, stage: Stage, shard: int, payers: list[Actor]) -> None:
        self._chain, self._payers = stage.chain(shard), payers
        self._start = self.height = int(self._chain.ask("eth_blockNumber"), 16)
        self._begun = [actor.nonces.get(self._chain.shard, 0) for actor in payers]
        self.waiting = 0
        """Payments that are in no block yet."""

    def step(self, is_open: bool) -> list[str]:
        """Sends what is due. Returns the hashes."""
        counts = [("eth_getTransactionCount", (actor.address, "latest")) for actor in self._payers]
        self.height, *taken = (int(answer, 16) for answer in self._chain.ask_many([("eth_blockNumber", ()), *counts]))
        due, self.waiting, payments = int((self.height - self._start + 1) * PER_BLOCK) if is_open else 0, 0, []
        for actor, begun, count in zip(self._payers, self._begun, taken, strict=True):
            nonce = actor.nonces.get(self._chain.shard, 0)
            more = max(0, min(due - (nonce - begun), WAITING_MAX - (nonce - count)))
            actor.nonces[self._chain.shard] = nonce + more
            self.waiting += nonce + more - count
            payments += [
                Transaction(actor.account, nonce + i, actor.address, 0, NOTE, "payment with a note", NOTE_GAS) for i in range(more)
            ]
        return self._chain.send(payments, (FEE_MAX, TIP)) if payments else []
