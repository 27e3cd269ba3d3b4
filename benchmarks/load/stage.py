"""Deploys the contracts of a load profile: two pools and an order contract. The payer can move them to other shards."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import coincurve
from eth_abi import encode

from benchmarks.load.pools import creation_code
from benchmarks.load.signing import sign
from benchmarks.load.target import Target
from benchmarks.load.workload import address_of
from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.transactions.rlp import creation_address
from shardnet.client.gas import latest_rules
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sender import NotCompleted, poll
from shardnet.client.token_deploy import deploy_token

EXAMPLES = Path(__file__).parents[2] / "docs" / "examples"
HOME = 0
"""The users' shard."""
AWAY = 1
"""The shard of the contract that the users call."""
SUPPLY = 10**24
RESERVE = 10**18
LOCAL_GAS = 150_000
DEPLOY_GAS = 2_500_000
TIMEOUT_SECONDS = 120.0
POLL_SECONDS = 0.2


class Account:
    """An account that signs and sends transactions on one shard and tracks its own nonce."""

    def __init__(self, client: Client, chain_id: int, key: coincurve.PrivateKey) -> None:
        self.client = client
        self.chain_id = chain_id
        self.address = address_of(key)
        self.key = key
        self.nonce = int(self.client.call("eth_getTransactionCount", "0x" + self.address.hex(), "pending"), 16)
        self.rules = latest_rules(ShardClient(client))

    def signed(self, gas: int, to: bytes, value: int, data: bytes) -> str:
        """Sign a transaction with the account's next nonce and return it as hex. `gas` is its limit at Osaka's prices."""
        gas = max(self.rules.limit(gas), self.rules.prices.transfer_max)
        raw = sign(key=self.key, chain_id=self.chain_id, nonce=self.nonce, gas=gas, to=to, value=value, data=data)
        self.nonce += 1
        return "0x" + raw.hex()

    def send(self, gas: int, to: bytes, value: int, data: bytes) -> str:
        """Sign and send a transaction, and return its hash."""
        return str(self.client.call("eth_sendRawTransaction", self.signed(gas, to, value, data)))

    def finish(self, hashes: Sequence[str], *, may_fail: bool = False) -> None:
        """Wait until the transactions are mined. Raise `UserError` on timeout, or if one reverts and `may_fail` is false."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        late = UserError(f"{self.client.url} has not included a transaction in {TIMEOUT_SECONDS:g} s: check that it makes blocks")
        for name in hashes:
            receipt = poll(partial(self.client.call, "eth_getTransactionReceipt", name), deadline, lambda: late, POLL_SECONDS)
            if receipt["status"] != "0x1" and not may_fail:
                raise UserError(f"transaction {name} failed, perhaps because the payer lacks coins: choose another payer with --from")


@dataclass(frozen=True, slots=True)
class Stage:
    """The addresses of a load profile's contracts."""

    pool_home: bytes
    pool_away: bytes
    """Address of the pool that starts on a different shard from its users."""
    orders: bytes


def call(signature: str, *arguments: object) -> bytes:
    """Encode the call data for a function signature and its arguments."""
    kinds = signature[signature.index("(") + 1 : -1]
    return keccak256(signature.encode())[:4] + encode(kinds.split(",") if kinds else [], arguments)


def set_up(target: Target, clients: Sequence[Client], payer: coincurve.PrivateKey) -> tuple[Stage, Account]:
    """Deploy a profile's contracts. Return their addresses, and the payer's account on shard `HOME`, where the users will send from.

    `clients` has one client per shard. Raises `UserError` if the payer has too few coins or no blocks are produced.
    """
    tokens = [_token(clients[HOME], target.chain_id, payer, shard) for shard in (HOME, AWAY)]
    home, away = (Account(client, target.chain_id + shard, payer) for shard, client in zip((HOME, AWAY), clients, strict=True))
    orders = _deploy(home, creation_code(EXAMPLES / "callback/orders.json"))
    pool_home = _pool(home, tokens[HOME])
    # A contract cannot move to a shard where its creator has deployed another one with the same nonce.
    while home.client.call("eth_getCode", "0x" + creation_address(away.address, away.nonce).hex(), "latest") != "0x":
        away.finish([away.send(21_000, away.address, 0, b"")])
    return Stage(pool_home, _pool(away, tokens[AWAY]), orders), home


def _token(client: Client, first_chain: int, payer: coincurve.PrivateKey, shard: int) -> bytes:
    """Deploy a token on all shards, with the payer holding its whole supply on `shard`. Return its address."""
    arguments = ("Load", "LOAD", SUPPLY, address_of(payer), shard, first_chain)
    try:
        steps = list(deploy_token(client, "0x" + payer.secret.hex(), "token", arguments, TIMEOUT_SECONDS))
    except NotCompleted as error:
        raise UserError(f"cannot deploy the token contract that --profile needs: {error}") from error
    return bytes.fromhex(str(steps[-1].details["address"])[2:])


def _deploy(account: Account, creation: bytes) -> bytes:
    address = creation_address(account.address, account.nonce)
    account.finish([account.send(DEPLOY_GAS, b"", 0, creation)])
    return address


def _pool(account: Account, token: bytes) -> bytes:
    """Deploy a pool, fund it with the token's whole supply, and return its address."""
    pool = _deploy(account, creation_code(EXAMPLES / "swap/pool.json") + encode(["address"], [token]))
    account.finish(
        [
            account.send(LOCAL_GAS, token, 0, call("approve(address,uint256)", pool, SUPPLY)),
            account.send(LOCAL_GAS, pool, RESERVE, call("fund(uint256)", SUPPLY)),
        ]
    )
    return pool
