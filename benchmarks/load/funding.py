"""Funds the senders of a workload before timing starts, with coins and, if needed, tokens."""

from __future__ import annotations

import time
from collections.abc import Sequence

import coincurve

from benchmarks.load.signing import TOKEN_UNITS, VALUE_WEI, sign, token_address, token_transfer
from benchmarks.load.target import Target
from benchmarks.load.workload import MAX_FEE_WEI, Action, Kind, Workload, address_of
from primitives.errors import UserError
from shard.contracts.artefacts import artefact
from shardnet.client.format import show_coins
from shardnet.client.rpc import Client

BATCH_CALLS = 100
TIMEOUT_SECONDS = 120.0
"""Time allowed for funding the accounts of one shard."""
POLL_SECONDS = 0.1
DEPLOY_GAS = 3_000_000
SHARE_GAS = 80_000
"""Gas limit of the transfer that gives a sender its tokens."""


def fund(workload: Workload, target: Target, payer: coincurve.PrivateKey) -> None:
    """Fund the senders on every shard, deploying the token if needed. Raise `UserError` on insufficient funds or timeout."""
    target.require_chain_ids()
    for shard in range(workload.shards):
        client = Client(target.url(shard), TIMEOUT_SECONDS)
        try:
            _Funding(workload, client, shard).run(payer)
        finally:
            client.close()


class _Funding:
    def __init__(self, workload: Workload, client: Client, shard: int) -> None:
        self._workload, self._client, self._shard = workload, client, shard
        self._chain_id, self._deadline = workload.chain_id + shard, time.monotonic() + TIMEOUT_SECONDS

    def run(self, payer: coincurve.PrivateKey) -> None:
        keys = [self._workload.key(sender) for sender in range(self._workload.senders)]
        addresses = [address_of(key) for key in keys]
        needs = [(address, self._needed_wei(sender)) for sender, address in enumerate(addresses)]
        has_token = self._workload.kind is not Kind.TRANSFER
        deployer = self._workload.key(self._workload.senders)
        if has_token:
            needs.append((address_of(deployer), (DEPLOY_GAS + len(keys) * SHARE_GAS) * MAX_FEE_WEI))
        self._require_coins(payer, sum(wei for _, wei in needs) + len(needs) * Action.TRANSFER.value * MAX_FEE_WEI)
        self._send(payer, [(Action.TRANSFER.value, address, wei, b"") for address, wei in needs])
        if has_token:
            self._deploy(deployer, addresses)

    def _needed_wei(self, sender: int) -> int:
        """Return the wei that a sender needs for all its transactions at their maximum fee."""
        most_gas = max(
            Action.CROSSING.value if self._workload.cross_percent else 0,
            Action.TRANSFER.value if self._workload.kind is Kind.TRANSFER else Action.ERC20.value,
        )
        return self._workload.count_of(sender, self._shard) * (most_gas * MAX_FEE_WEI + VALUE_WEI)

    def _require_coins(self, payer: coincurve.PrivateKey, wei: int) -> None:
        address = "0x" + address_of(payer).hex()
        has = int(self._client.call("eth_getBalance", address, "latest"), 16)
        if has < wei:
            raise UserError(
                f"{address} has {show_coins(has)} coins on shard {self._shard}, and the run needs {show_coins(wei)}: "
                "name another payer with --from, or send fewer transactions"
            )

    def _deploy(self, deployer: coincurve.PrivateKey, holders: Sequence[bytes]) -> None:
        """Deploy a token with its whole supply on this shard, and give every holder enough for the run."""
        token, units = token_address(self._workload), self._workload.transactions * TOKEN_UNITS
        supply = units * len(holders)
        code = artefact("token").creation(("Load", "LOAD", supply, address_of(deployer), self._shard, self._workload.chain_id))
        self._send(deployer, [(DEPLOY_GAS, b"", 0, code), *((SHARE_GAS, token, 0, token_transfer(holder, units)) for holder in holders)])
        if self._client.call("eth_getCode", "0x" + token.hex(), "latest") == "0x":
            raise UserError(f"the token could not be deployed on {self._client.url}: send --kind transfer there")

    def _send(self, key: coincurve.PrivateKey, transactions: Sequence[tuple[int, bytes, int, bytes]]) -> None:
        """Send transactions given as (gas limit, receiver, value, data), and wait until the last is mined."""
        address = "0x" + address_of(key).hex()
        nonce = int(self._client.call("eth_getTransactionCount", address, "pending"), 16)
        signed = [
            "0x" + sign(key, self._chain_id, nonce + number, gas, to, value, data).hex()
            for number, (gas, to, value, data) in enumerate(transactions)
        ]
        for first in range(0, len(signed), BATCH_CALLS):
            self._client.batch([("eth_sendRawTransaction", (raw,)) for raw in signed[first : first + BATCH_CALLS]])
        while int(self._client.call("eth_getTransactionCount", address, "latest"), 16) < nonce + len(signed):
            if time.monotonic() > self._deadline:
                raise UserError(f"the senders were not paid within {TIMEOUT_SECONDS:g} s: check that {self._client.url} makes blocks")
            time.sleep(POLL_SECONDS)
