"""Network-wide accounting during a scenario: who paid fees, and who received the fees and the newly issued coins."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from primitives.economy import STAKING
from primitives.receipts import alias_of
from shard.contracts import STAKING_CONTRACT
from shardnet.apps.scenarios.account import Account, Accounts
from shardnet.apps.scenarios.chain import Chain
from shardnet.apps.scenarios.stage import Stage

STAKING_ADDRESS = "0x" + STAKING.hex()
CROSSLINKS_MAX = 32
"""Number of beacon blocks covered by one `beacon_getCrosslinks` call."""
BLOCKS_AT_ONCE = 16
"""Number of shard blocks fetched per request. It is small because full blocks make large responses."""
STAKERS = ("stakes", "delegated", "queued", "unbonding", "unclaimed")
OWNERS = {"treasury": "treasury"} | dict.fromkeys(STAKERS, "stakers")
"""Maps parts of the coin supply, such as "unbonding", to the row of a scenario's report that shows them, such as "stakers".

Parts that are not listed are either balances on shards or coins that have no owner yet.
"""
SHARE, NEW, LOST = "fees", "issued", "slashed"
"""Name prefixes of the beacon chain's fee, issuance and slashing records. Reports count these as income and spending, not transfers."""


@dataclass(frozen=True, slots=True)
class Fee:
    """The fee that one transaction paid."""

    hash: str
    payer: str
    shard: int
    """The shard's number in the network, which may differ from the number that the scenario's script uses for it."""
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
    """The network's fees, issuance, burns and final balances over a range of completed epochs."""

    epochs: list[dict[str, Any]]
    """The coin supply record of each epoch in the period, as returned by `beacon_getEconomyHistory`."""
    closing: Mapping[str, int]
    """The wei in each part of the coin supply, such as stakes or treasury, at the end of the last epoch covered."""
    fees: list[Fee]
    """The fee of every transaction in the shard blocks that were crosslinked during the covered epochs."""
    staked: int
    """Net wei that moved from shards to the beacon chain as delegated stake during the covered epochs."""

    def flow(self, *names: str, epochs: slice = slice(None)) -> int:
        """Return the total wei that the beacon chain recorded under `names`, such as "feesBurned", in all epochs or a slice of them."""
        return sum(int(flow["value"], 16) for epoch in self.epochs[epochs] for flow in epoch["flows"] if flow["name"] in names)

    def accounts(self, stage: Stage) -> Accounts:
        """Return the income and spending of all who are not actors, with entries for other users, issuance, burning, stakers and so on."""
        known = {actor.address for actor in stage.actors}
        opening = {name: int(value, 16) for name, value in self.epochs[0]["opening"].items()}
        rest = sum(fee.cost for fee in self.fees if fee.payer not in known) + self.flow("callFees", "burnedOnShards")
        tips = sum(fee.tip for fee in self.fees)
        found = {name: Account() for name in ("everybody else", "new coins", "burned", "treasury", "stakers")}
        # Subtract the actors' share of the net stake, which equals their loss.
        moved = -self.staked - sum(actor.income for actor in stage.actors)
        found["everybody else"] = Account(spent=rest, moved=moved, change=moved - rest)
        found["proposers' tips"] = Account(earned=tips, change=tips)
        for flow in (flow for epoch in self.epochs for flow in epoch["flows"]):
            _book(found, flow)
        for term, owner in OWNERS.items():
            found[owner].change += self.closing[term] - opening[term]
        found["new coins"].change = -found["new coins"].spent
        found["burned"].change = sum(opening.values()) - sum(self.closing.values()) + found["new coins"].spent
        return {name: account for name, account in found.items() if account != Account()}


def _book(accounts: dict[str, Account], flow: dict[str, Any]) -> None:
    """Book a coin movement recorded by the beacon chain, such as issuance to stakers, for both its payer and its recipient."""
    name, wei = flow["name"], int(flow["value"], 16)
    source = "new coins" if flow["from"] is None else OWNERS.get(flow["from"])
    target = "burned" if flow["to"] is None else OWNERS.get(flow["to"])
    if source == target:
        return
    is_income = name.startswith((SHARE, NEW, LOST)) or target == "burned"
    if target is not None:
        accounts[target].earned += wei * is_income
        accounts[target].moved += wei * (not is_income)
    if source is not None:
        accounts[source].spent += wei * is_income
        accounts[source].moved -= wei * (not is_income)


def _staked(chain: Chain, first: int, last: int) -> int:
    """Return the wei delegated minus the wei paid back to delegators, in a shard's blocks `first` + 1 through `last`."""
    sums = []
    for event in ("Delegated", "Settled"):
        query = {"address": STAKING_ADDRESS, "topics": ["0x" + STAKING_CONTRACT.topics[event].hex()]}
        logs = chain.ask("eth_getLogs", query | {"fromBlock": hex(first + 1), "toBlock": hex(last)}) if last > first else []
        # The amount is the last word of both events.
        sums.append(sum(int(log["data"][-64:], 16) for log in logs))
    return sums[0] - sums[1]


class Epochs:
    """Tracks the epochs that a scenario spans. Create it before any actor pays a fee."""

    def __init__(self, stage: Stage) -> None:
        self._stage, self._beacon = stage, stage.chains[0]
        rules = self._beacon.ask("beacon_getParameters")
        self._length = int(rules["epochLength"], 16)
        self._free = "0x" + alias_of(int(rules["shardCount"], 16), bytes(20)).hex()
        """The sender address of the beacon chain's messages to delegators. These messages pay no fee, so fee totals skip them."""
        self.first = self._settled()
        """The first epoch whose fees count for the scenario."""
        self._opening = {chain.shard: self._place(chain, self.first) for chain in stage.network}

    @property
    def now(self) -> int:
        """The epoch of the newest final beacon block."""
        return int(self._beacon.ask("beacon_getHead")["epoch"], 16)

    def close(self) -> Period:
        """Wait for the beacon chain to record all payments so far and end that epoch. Return fees and issuance since tracking began."""
        end = self._settled()
        epochs = self._beacon.ask("beacon_getEconomyHistory", hex(self.first), hex(end - self.first))
        closing = self._beacon.ask("beacon_getEconomy", hex(end))["opening"]
        fees: list[Fee] = []
        staked = 0
        for chain in self._stage.network:
            (first, before), (last, after) = self._opening[chain.shard], self._place(chain, end)
            fees += self._fees(chain, first, last)
            staked += _staked(chain, first, last) - (after - before)
        return Period(epochs, {name: int(value, 16) for name, value in closing.items()}, fees, staked)

    def wait_for(self, epoch: int) -> None:
        """Wait until `epoch` has started."""
        deadline = time.monotonic() + self._stage.seconds_max
        known = self.now
        while (now := self.now) < epoch:
            if now > known:
                known, deadline = now, time.monotonic() + self._stage.seconds_max
            self._beacon.pause(deadline, "sees no new epoch")

    def _settled(self) -> int:
        """Wait until all current shard blocks are crosslinked and that epoch has ended. Return the number of the next epoch."""
        heights = [int(chain.ask("eth_blockNumber"), 16) for chain in self._stage.network]
        deadline = time.monotonic() + self._stage.seconds_max
        while True:
            head = self._beacon.ask("beacon_getHead")
            if all(int(link["number"], 16) >= height for link, height in zip(head["crosslinks"], heights, strict=True)):
                break
            self._beacon.pause(deadline, "waits for the beacon chain")
        epoch = int(head["epoch"], 16) + 1
        self.wait_for(epoch)
        return epoch

    def _place(self, chain: Chain, epoch: int) -> tuple[int, int]:
        """Return a shard's last block crosslinked before `epoch`, and the Staking contract's balance at that block."""
        number = self._recorded(chain, epoch * self._length)
        return number, int(chain.ask("eth_getBalance", STAKING_ADDRESS, hex(number)), 16)

    def _fees(self, chain: Chain, first: int, last: int) -> Iterator[Fee]:
        """Yield the fee of each transaction in a shard's blocks after `first` up to `last`."""
        for start in range(first + 1, last + 1, BLOCKS_AT_ONCE):
            numbers = [hex(number) for number in range(start, min(start + BLOCKS_AT_ONCE, last + 1))]
            blocks = chain.ask_many([("eth_getBlockByNumber", (number, False)) for number in numbers])
            full = [block for block in blocks if block["transactions"]]
            receipts = chain.ask_many([("eth_getBlockReceipts", (block["number"],)) for block in full]) if full else []
            for block, found in zip(full, receipts, strict=True):
                base, number = int(block["baseFeePerGas"], 16), int(block["number"], 16)
                for receipt in (receipt for receipt in found if receipt["from"] != self._free):
                    gas, price = int(receipt["gasUsed"], 16), int(receipt["effectiveGasPrice"], 16)
                    yield Fee(receipt["transactionHash"], receipt["from"], chain.shard, number, gas, price, base, block["miner"])

    def _recorded(self, chain: Chain, height: int) -> int:
        """Return the number of the newest shard block that was crosslinked at or below beacon height `height`."""
        while height > 0:
            start = max(1, height - CROSSLINKS_MAX + 1)
            links = self._beacon.ask("beacon_getCrosslinks", hex(chain.shard), hex(start), hex(height - start + 1))
            if links:
                return int(links[-1]["number"], 16)
            height = start - 1
        return 0
