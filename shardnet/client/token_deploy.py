"""Deploys a contract at the same address on every shard, by sending the creation from a one-off account with nonce 0.

That account's key is derived from the payer's key and the creation code. Rerunning an interrupted deployment therefore uses the same
account, and the coins already sent to it are not lost.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from functools import partial
from typing import Any

from primitives.hashing import keccak256
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sender import Fees, NotCompleted, TransactionSender, load_account, poll
from shardnet.client.sent.guard import end_preparation
from shardnet.client.tracker import Step, TransactionRequest, TransactionTracker, run_steps

FUNDS_MULTIPLE = 2
"""The deploying account is funded with this multiple of the estimated deployment cost, in case the base fee rises."""
DUPLICATES_MAX = 64
"""Maximum number of identical contracts (same code and arguments) that one payer can deploy."""


def deploy_everywhere(client: Client, payer: str, data: bytes, shards: int, timeout: float) -> Iterator[Step]:
    """Deploy the creation code `data` on every shard. `payer` is the paying account's secret key, and `timeout` applies per shard.

    Yield a progress step with the contract's address for each shard. Raise NotCompleted on failure or timeout.
    """
    found = _deployer(client, payer, data, shards)
    if found is None:
        raise NotCompleted(f"this account has already deployed this token {DUPLICATES_MAX} times: change the supply, --name or --symbol")
    deployer, address, done = found
    for shard in range(shards):
        if shard in done:
            yield Step("deployed", f"is on shard {shard} already: {address}", {"shard": shard, "address": address})
            continue
        rpc = ShardClient(client, shard)
        deadline = time.monotonic() + timeout
        if int(rpc.call("eth_getTransactionCount", deployer.address, "pending"), 16):
            poll(partial(_code, rpc, address), deadline, partial(_timeout_error, client, f"{address} is not on shard {shard}"))
            yield Step("deployed", f"came to shard {shard} as it was ordered before: {address}", {"shard": shard, "address": address})
            continue
        sender = TransactionSender(rpc)
        creation = {"from": deployer.address, "data": "0x" + data.hex()}
        gas, fees = _estimate(rpc, creation)
        if int(rpc.call("eth_getBalance", deployer.address, "latest"), 16) < gas * fees.max_fee:
            funds = TransactionRequest(
                key=payer,
                to=deployer.address.lower(),
                value=gas * fees.max_fee * FUNDS_MULTIPLE,
                shard=shard,
                to_shard=shard,
                data=b"",
                wait="included",
            )
            run_steps(TransactionTracker(client, funds, timeout).steps())
            yield Step("paid", f"the deployer {deployer.address} is paid on shard {shard}", {"shard": shard, "deployer": deployer.address})
            gas, fees = _estimate(rpc, creation)
            deadline = time.monotonic() + timeout
        if done.issuperset(range(shard + 1, shards)):
            end_preparation()  # Once the last shard has the contract, the same command deploys another one.
        hash = sender.send(sender.sign(account=deployer, nonce=0, to=b"", value=0, data=data, gas=gas, fees=fees))
        (receipt,) = sender.wait_for_receipts([hash], deadline, partial(_timeout_error, client, f"{hash} is in no block of shard {shard}"))
        if receipt["status"] != "0x1":
            raise NotCompleted(f"deployment {hash} failed on shard {shard}: run the command again to deploy at a new address")
        block = int(receipt["blockNumber"], 16)
        text = f"deployed on shard {shard} in block {block}: {address}"
        yield Step("deployed", text, {"shard": shard, "block": block, "address": address, "hash": hash})


def is_interrupted(client: Client, payer: str, data: bytes, shards: int) -> bool:
    """Return whether `payer` has started a deployment of the creation code `data` that `deploy_everywhere` would finish."""
    found = _deployer(client, payer, data, shards)
    if found is None:
        return False
    # A deployment starts with the funding of its account.
    requests = [(method, (found[0].address, "pending")) for method in ("eth_getBalance", "eth_getTransactionCount")]
    return any(int(number, 16) for shard in range(shards) for number in ShardClient(client, shard).batch(requests))


def _deployer(client: Client, payer: str, data: bytes, shards: int) -> tuple[Any, str, set[int]] | None:
    """Derive a single-use account to deploy a contract from. If an earlier deployment is unfinished, reuse its account.

    Return the account, the contract's address, and the shards that already have the contract. Return None if all accounts are used.
    """
    import rlp

    seed = keccak256(b"shardnet.deployer" + bytes.fromhex(payer.removeprefix("0x")) + data)
    rpcs = [ShardClient(client, shard) for shard in range(shards)]
    for number in range(DUPLICATES_MAX):
        account = load_account(keccak256(seed + number.to_bytes(4, "big")))
        address = "0x" + keccak256(rlp.encode([bytes.fromhex(account.address[2:]), 0]))[12:].hex()
        used = [shard for shard in range(shards) if int(rpcs[shard].call("eth_getTransactionCount", account.address, "latest"), 16)]
        done = {shard for shard in used if _code(rpcs[shard], address) is not None}
        # If the key's first transaction failed on a shard, nothing can be deployed at this address there any more.
        if len(used) == len(done) < shards:
            return account, address, done
    return None


def _code(rpc: ShardClient, address: str) -> str | None:
    code = str(rpc.call("eth_getCode", address, "latest"))
    return None if code == "0x" else code


def _estimate(rpc: ShardClient, creation: dict[str, str]) -> tuple[int, Fees]:
    """Return the gas limit and the fees for a contract creation."""
    gas, block = rpc.batch([("eth_estimateGas", (creation,)), ("eth_getBlockByNumber", ("latest", False))])
    return int(gas, 16), TransactionSender(rpc).fees(block)


def _timeout_error(client: Client, problem: str) -> NotCompleted:
    return NotCompleted(f"{problem} in time: {client.place.growth}")
