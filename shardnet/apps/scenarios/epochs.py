"""Network-wide accounting during a scenario: who paid fees, and who received the fees and the newly issued coins."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from primitives.api.economy import EpochEconomy, SupplyFlow
from primitives.economy import STAKING
from primitives.receipts import alias_of
from shard.contracts import STAKING_CONTRACT
from shardnet.apps.scenarios.account import Account, Accounts
from shardnet.apps.scenarios.chain import ScenarioShard
from shardnet.apps.scenarios.progress import Progress
from shardnet.apps.scenarios.stage import Stage
from shardnet.client.api.beacon import get_crosslinks, get_head
from shardnet.client.api.economy import get_economy
from shardnet.client.api.parameters import get_parameters
from shardnet.client.api.reading import parse

STAKING_ADDRESS = "0x" + STAKING.hex()
CROSSLINKS_MAX = 32
"""Number of beacon blocks covered by one `beacon_getCrosslinks` call."""
BLOCKS_AT_ONCE = 16
"""Number of shard blocks fetched per request. It is small because full blocks make large responses."""
STAKERS = ("stakes", "delegated", "queued", "unbonding", "unclaimed")
OWNERS = {"treasury": "treasury"} | dict.fromkeys(STAKERS, "stakers")
"""Maps each pool of coins on the beacon chain to its owner in a scenario's report. For example, "unbonding" belongs to "stakers".

Balances on shards, and coins that have no owner yet, are not listed.
"""
# Beacon chain coin flows whose names start with one of these three prefixes count as income or spending in a scenario's report.
SHARE = "fees"
NEW = "issued"
LOST = "slashed"


@dataclass(frozen=True, slots=True)
class Fee:
    """The fee that one transaction paid."""

    hash: str
    payer: str
    shard: int
    """The real number of the transaction's shard. A scenario's script may number the shards differently."""
    block: int
    gas: int
    price: int
    """The effective gas price including the tip, in wei per gas."""
    base: int
    """The block's base fee, in wei per gas."""
    proposer: str
    """The address of the block's proposer, which received the transaction's tip."""

    @property
    def cost(self) -> int:
        """The total fee in wei, including the tip."""
        return self.gas * self.price

    @property
    def tip(self) -> int:
        """The proposer's part of the fee, in wei."""
        return self.gas * (self.price - self.base)


@dataclass(frozen=True, slots=True)
class Period:
    """The network's fees, issuance and burns over a range of completed epochs, and its balances at the end."""

    epochs: list[dict[str, Any]]
    """Each epoch's opening balances and coin flows, as returned by `beacon_getEconomyHistory`."""
    closing: Mapping[str, int]
    """The balances at the end of the period, in wei, keyed by where the coins are held, such as "stakes" or "treasury"."""
    fees: list[Fee]
    """The fee of every transaction in the period. A transaction belongs to the epoch in which its block was crosslinked."""
    staked: int
    """Net wei that moved from shards to the beacon chain as delegated stake during the covered epochs."""

    def records(self) -> list[EpochEconomy]:
        """Return `epochs` as records."""
        return parse("beacon_getEconomyHistory", self.epochs, list[EpochEconomy])

    def flow(self, *names: str, epochs: slice = slice(None)) -> int:
        """Sum the wei of the named coin flows, such as "feesBurned", over a slice of the epochs."""
        return sum(flow.value for epoch in self.records()[epochs] for flow in epoch.flows if flow.name in names)

    def accounts(self, stage: Stage) -> Accounts:
        """Return the income and spending of every party that is not an actor. The treasury, issuance and burns each count as a party."""
        known = {actor.address for actor in stage.actors}
        epochs = self.records()
        opening = epochs[0].opening.by_name()
        rest = sum(fee.cost for fee in self.fees if fee.payer not in known) + self.flow("callFees", "burnedOnShards")
        tips = sum(fee.tip for fee in self.fees)
        found = {name: Account() for name in ("everybody else", "new coins", "burned", "treasury", "stakers")}
        # Subtract the actors' share of the net stake, which equals their loss.
        moved = -self.staked - sum(actor.income for actor in stage.actors)
        found["everybody else"] = Account(spent=rest, moved=moved, change=moved - rest)
        found["proposers' tips"] = Account(earned=tips, change=tips)
        for flow in (flow for epoch in epochs for flow in epoch.flows):
            _book(found, flow)
        for term, owner in OWNERS.items():
            found[owner].change += self.closing[term] - opening[term]
        found["new coins"].change = -found["new coins"].spent
        found["burned"].change = sum(opening.values()) - sum(self.closing.values()) + found["new coins"].spent
        return {name: account for name, account in found.items() if account != Account()}


def _book(accounts: dict[str, Account], flow: SupplyFlow) -> None:
    """Record a coin flow of the beacon chain, such as issuance to stakers. Debit its source and credit its recipient."""
    wei = flow.value
    source = "new coins" if flow.source is None else OWNERS.get(flow.source)
    target = "burned" if flow.target is None else OWNERS.get(flow.target)
    if source == target:
        return
    is_income = flow.name.startswith((SHARE, NEW, LOST)) or target == "burned"
    if target is not None:
        accounts[target].earned += wei * is_income
        accounts[target].moved += wei * (not is_income)
    if source is not None:
        accounts[source].spent += wei * is_income
        accounts[source].moved -= wei * (not is_income)


def _staked(chain: ScenarioShard, first: int, last: int) -> int:
    """Return the net wei delegated on a shard (delegations minus payouts) after block `first`, up to block `last`."""
    sums = []
    for event in ("Delegated", "Settled"):
        logs = chain.logs(STAKING_ADDRESS, ["0x" + STAKING_CONTRACT.topics[event].hex()], first + 1, last)
        # The amount is the last word of both events.
        sums.append(sum(int(log["data"][-64:], 16) for log in logs))
    return sums[0] - sums[1]


class Epochs:
    """Measures the network's fees and issuance over the epochs of a scenario run. Create it before the scenario's first transaction."""

    def __init__(self, stage: Stage) -> None:
        self._stage = stage
        self._beacon = stage.chains[0]
        rules = get_parameters(self._beacon.rpc)
        self._length = rules.epoch_length
        self._beacon_sender = "0x" + alias_of(rules.shard_count, bytes(20)).hex()
        """The address from which the beacon chain sends messages to delegators. These messages are free, so we omit them from fees."""
        self.first = self._await_crosslinks()
        """The first epoch whose fees count for the scenario."""
        self._opening = {chain.shard: self._epoch_start(chain, self.first) for chain in stage.network}

    @property
    def now(self) -> int:
        """The epoch of the newest final beacon block."""
        return int(get_head(self._beacon.rpc).epoch)

    def close(self) -> Period:
        """Wait until the beacon chain has accounted for every shard block so far, then return the scenario run's fees and issuance."""
        end = self._await_crosslinks()
        epochs = self._beacon.ask("beacon_getEconomyHistory", hex(self.first), hex(end - self.first))
        closing = get_economy(self._beacon.rpc, end).opening
        fees: list[Fee] = []
        staked = 0
        for chain in self._stage.network:
            (first, before) = self._opening[chain.shard]
            (last, after) = self._epoch_start(chain, end)
            fees += self._fees(chain, first, last)
            staked += _staked(chain, first, last) - (after - before)
        return Period(epochs, closing.by_name(), fees, staked)

    def wait_for(self, epoch: int) -> None:
        """Wait until `epoch` has started."""
        progress = Progress(self._stage.seconds_max)
        while (now := self.now) < epoch:
            self._beacon.pause(progress.deadline(now), "sees no new epoch")

    def _await_crosslinks(self) -> int:
        """Wait until every shard's current head is crosslinked, then until the next epoch starts. Return the new epoch's number."""
        heights = [int(chain.ask("eth_blockNumber"), 16) for chain in self._stage.network]
        deadline = time.monotonic() + self._stage.seconds_max
        while True:
            head = get_head(self._beacon.rpc)
            if all(link.number >= height for link, height in zip(head.crosslinks, heights, strict=True)):
                break
            self._beacon.pause(deadline, "waits for the beacon chain")
        epoch = head.epoch + 1
        self.wait_for(epoch)
        return epoch

    def _epoch_start(self, chain: ScenarioShard, epoch: int) -> tuple[int, int]:
        """Return a shard's crosslinked height and its Staking contract's balance, both as of the start of an epoch."""
        number = self._last_crosslinked(chain, epoch * self._length)
        return number, int(chain.ask("eth_getBalance", STAKING_ADDRESS, hex(number)), 16)

    def _fees(self, chain: ScenarioShard, first: int, last: int) -> Iterator[Fee]:
        """Yield the fee of each transaction in a shard's blocks from `first` (exclusive) to `last` (inclusive)."""
        for start in range(first + 1, last + 1, BLOCKS_AT_ONCE):
            numbers = [hex(number) for number in range(start, min(start + BLOCKS_AT_ONCE, last + 1))]
            blocks = chain.ask_many([("eth_getBlockByNumber", (number, False)) for number in numbers])
            full = [block for block in blocks if block["transactions"]]
            receipts = chain.ask_many([("eth_getBlockReceipts", (block["number"],)) for block in full]) if full else []
            for block, found in zip(full, receipts, strict=True):
                base = int(block["baseFeePerGas"], 16)
                number = int(block["number"], 16)
                for receipt in (receipt for receipt in found if receipt["from"] != self._beacon_sender):
                    gas = int(receipt["gasUsed"], 16)
                    price = int(receipt["effectiveGasPrice"], 16)
                    yield Fee(
                        hash=receipt["transactionHash"],
                        payer=receipt["from"],
                        shard=chain.shard,
                        block=number,
                        gas=gas,
                        price=price,
                        base=base,
                        proposer=block["miner"],
                    )

    def _last_crosslinked(self, chain: ScenarioShard, height: int) -> int:
        """Return the number of a shard's newest crosslinked block, as of beacon block `height`."""
        while height > 0:
            start = max(1, height - CROSSLINKS_MAX + 1)
            links = get_crosslinks(self._beacon.rpc, chain.shard, start, height - start + 1)
            if links:
                return links[-1].number
            height = start - 1
        return 0
