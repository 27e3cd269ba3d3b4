"""Funds the senders of a workload and deploys its contracts, before timing starts."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import closing

import coincurve

from benchmarks.load.pools import Unsigned
from benchmarks.load.signing import TOKEN_UNITS, VALUE_WEI, contract_address, token_transfer
from benchmarks.load.stage import POLL_SECONDS, TIMEOUT_SECONDS, Account
from benchmarks.load.target import Target
from benchmarks.load.workload import MAX_FEE_WEI, Action, Workload, address_of
from primitives.errors import UserError
from shard.contracts.artefacts import artefact
from shardnet.client.format import show_coins
from shardnet.client.rpc import Client
from shardnet.client.sender import poll

BATCH_CALLS = 100
DEPLOY_GAS = 3_000_000
SHARE_GAS = 80_000
"""Gas limit of the transfer that gives a sender its tokens."""


def fund(workload: Workload, target: Target, payer: coincurve.PrivateKey) -> None:
    """Fund the senders on every shard, and deploy the contracts. Raise `UserError` on insufficient funds, failure or timeout."""
    target.require_chain_ids()
    for shard in range(workload.shards):
        with closing(Client(target.url(shard), TIMEOUT_SECONDS)) as client:
            _Funding(workload, client, shard).run(payer)
            head = int(client.call("eth_blockNumber"), 16)
        for url in target.urls[shard]:
            _wait_for_block(url, head)


def _wait_for_block(url: str, number: int) -> None:
    """Wait until a node has the block that funded the senders. Before that, it would reject their transactions."""
    late = UserError(f"{url} has not reached block {number} in {TIMEOUT_SECONDS:g} s: wait until it has caught up, or leave it out")
    deadline = time.monotonic() + TIMEOUT_SECONDS
    with closing(Client(url, TIMEOUT_SECONDS)) as client:
        poll(lambda: int(client.call("eth_blockNumber"), 16) >= number or None, deadline, lambda: late, POLL_SECONDS)


class _Funding:
    def __init__(self, workload: Workload, client: Client, shard: int) -> None:
        self._workload = workload
        self._client = client
        self._shard = shard
        self._chain_id = workload.chain_id + shard

    def run(self, payer: coincurve.PrivateKey) -> None:
        keys = [self._workload.key(sender) for sender in range(self._workload.senders)]
        addresses = [address_of(key) for key in keys]
        needs = [(address, self._needed_wei(sender)) for sender, address in enumerate(addresses)]
        deployer = self._workload.key(self._workload.senders)
        setup = self._setup(addresses)
        prices = self._workload.prices
        if setup:
            needs.append((address_of(deployer), sum(prices.enough_for(gas) for gas, *_ in setup) * MAX_FEE_WEI))
        self._require_coins(payer, sum(wei for _, wei in needs) + len(needs) * prices.transfer_max * MAX_FEE_WEI)
        self._send(payer, [(Action.TRANSFER.value, address, wei, b"") for address, wei in needs])
        if setup:
            self._require_success(self._send(deployer, setup))

    def _needed_wei(self, sender: int) -> int:
        """Return the wei that a sender needs for all its transactions at their maximum fee."""
        actions = [*self._workload.actions, *([Action.CROSSING] if self._workload.cross_percent else [])]
        most_gas = max(map(self._workload.gas_of, actions))
        return self._workload.count_of(sender, self._shard) * (most_gas * MAX_FEE_WEI + VALUE_WEI)

    def _require_coins(self, payer: coincurve.PrivateKey, wei: int) -> None:
        address = "0x" + address_of(payer).hex()
        balance = int(self._client.call("eth_getBalance", address, "latest"), 16)
        if balance < wei:
            raise UserError(
                f"{address} has {show_coins(balance)} coins on shard {self._shard}, but the run needs {show_coins(wei)}: "
                "name another payer with --from, or send fewer transactions"
            )

    def _setup(self, senders: Sequence[bytes]) -> list[Unsigned]:
        """Return the transactions that deploy the workload's pool, or that deploy its token and give every sender enough of it."""
        workload = self._workload
        deployer = address_of(workload.key(workload.senders))
        if workload.pool is not None:
            return workload.pool.setup(deployer, self._shard, workload.chain_id)
        if Action.ERC20 not in workload.actions:
            return []
        token = contract_address(workload)
        units = workload.transactions * TOKEN_UNITS
        code = artefact("token").creation(("Load", "LOAD", units * len(senders), deployer, self._shard, workload.chain_id))
        return [(DEPLOY_GAS, b"", 0, code), *((SHARE_GAS, token, 0, token_transfer(sender, units)) for sender in senders)]

    def _require_success(self, hashes: Sequence[str]) -> None:
        """Raise `UserError` if one of the first `BATCH_CALLS` setup transactions failed. All deployments are among them."""
        receipts = self._client.batch([("eth_getTransactionReceipt", (name,)) for name in hashes[:BATCH_CALLS]])
        if any(receipt["status"] != "0x1" for receipt in receipts):
            raise UserError(f"contract setup failed on {self._client.url}: use --kind transfer, which needs no contracts")

    def _send(self, key: coincurve.PrivateKey, transactions: Sequence[Unsigned]) -> list[str]:
        """Send transactions, wait until the last is mined, and return their hashes."""
        account = Account(self._client, self._chain_id, key)
        hashes = list[str]()
        signed = [account.signed(*transaction) for transaction in transactions]
        for first in range(0, len(signed), BATCH_CALLS):
            hashes += self._client.batch([("eth_sendRawTransaction", (raw,)) for raw in signed[first : first + BATCH_CALLS]])
        account.finish(hashes[-1:], may_fail=True)
        return hashes
