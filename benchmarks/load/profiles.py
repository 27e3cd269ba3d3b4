"""Demonstration loads for `shardnet bench load --profile`: users who call contracts that start on the wrong shard."""

from __future__ import annotations

import secrets
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing
from enum import StrEnum
from itertools import islice

import coincurve

from benchmarks.load.stage import AWAY, HOME, LOCAL_GAS, TIMEOUT_SECONDS, Account, Stage, call, set_up
from benchmarks.load.target import Target
from benchmarks.load.workload import MAX_FEE_WEI
from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused, Client

USERS = 24
TRANSACTIONS = 600
"""Default of --transactions for a profile."""
PER_SECOND = 12.0
"""Default of --rate for a profile."""
COINS = 1_000
"""Value of one swap in wei."""
SWAP_GAS = 120_000
CALLBACK_GAS = 100_000
MESSAGE_GAS = 500_000


class Profile(StrEnum):
    """A pattern of user traffic to contracts on another shard."""

    DEFI = "defi"
    """An order contract calls a pool on another shard. Its users also swap on their own shard."""
    GAME = "game"
    """Players alternate between a contract on another shard and one on their own."""
    DROP = "drop"
    """All users call the same contract on another shard."""


class Use(StrEnum):
    """The kind of call that one transaction of a profile makes."""

    ORDER = "order"
    """A call to the pool on the other shard through the order contract."""
    MESSAGE = "message"
    """A cross-shard message from the user directly to the pool on the other shard."""
    SWAP = "swap"
    """A call to the pool on the user's own shard."""


TURNS = {Profile.DEFI: (Use.ORDER, Use.SWAP, Use.ORDER, Use.ORDER), Profile.GAME: (Use.MESSAGE, Use.SWAP), Profile.DROP: (Use.MESSAGE,)}
"""The sequence of calls that each user repeats, by profile."""


def _has_moved(client: Client, pool: bytes) -> bool:
    """Return whether the swap pool has moved to the shard of `client`. Until then, calls to its address there fail or return nothing."""
    try:
        return str(client.call("eth_call", {"to": "0x" + pool.hex(), "data": "0x" + call("token()").hex()}, "latest")) != "0x"
    except CallRefused:
        return False


def _uses(profile: Profile, stage: Stage, users: Sequence[Account]) -> Iterator[tuple[Account, int, bytes, int, bytes]]:
    """Yield the profile's transactions forever, as (account, gas limit, receiver, value, data)."""
    outbox = OUTBOX_CONTRACT
    turn = 0
    client = users[0].client
    while True:
        use = TURNS[profile][turn % len(TURNS[profile])]
        has_moved = _has_moved(client, stage.pool_away)
        turn += 1
        # The unused part of the fee is refunded.
        fee = 4 * (SWAP_GAS + CALLBACK_GAS) * int(client.call("eth_gasPrice"), 16)
        for user in users:
            swap = call("swap(uint256,address)", 0, user.address)
            if use is Use.SWAP:
                yield user, LOCAL_GAS, stage.pool_home, COINS, swap
            elif use is Use.ORDER and has_moved:
                yield user, 2 * LOCAL_GAS, stage.orders, COINS, call("orderHere(address,bytes)", stage.pool_away, swap)
            elif use is Use.ORDER:
                data = call("order(uint32,address,uint64,bytes)", AWAY, stage.pool_away, SWAP_GAS, swap)
                yield user, MESSAGE_GAS, stage.orders, fee, data
            elif has_moved:
                yield user, LOCAL_GAS, stage.pool_away, COINS, swap
            else:
                data = outbox.encode_call("send", AWAY, stage.pool_away, COINS, SWAP_GAS, user.address, swap)
                yield user, MESSAGE_GAS, OUTBOX, COINS + fee, data


def play(
    profile: Profile, target: Target, payer: coincurve.PrivateKey, transactions: int, per_second: float, progress: Callable[[int], None]
) -> Stage:
    """Deploy a profile's contracts, send its load, and return the contracts. `progress` receives the number sent.

    Raises `UserError` if the network has only one shard, the payer has too few coins, or no blocks are produced.
    """
    if len(target.urls) < 2:
        raise UserError("--profile sends cross-shard calls, but the network has one shard: start one with --shards 2 or more")
    target.require_chain_ids()
    with ExitStack() as stack:
        clients = [stack.enter_context(closing(Client(target.url(shard), TIMEOUT_SECONDS))) for shard in (HOME, AWAY)]
        stage, bank = set_up(target, clients, payer)
        send_load(profile, stage, bank, transactions, per_second, progress)
    return stage


def send_load(profile: Profile, stage: Stage, bank: Account, transactions: int, per_second: float, progress: Callable[[int], None]) -> None:
    """Send a profile's load from new users funded by `bank`. They call a swap pool on another shard, or locally once it has moved."""
    users = _new_users(bank, transactions)
    started = time.monotonic()
    sent = list[str]()
    for user, gas, to, value, data in islice(_uses(profile, stage, users), transactions):
        due = started + len(sent) / per_second
        time.sleep(max(0.0, due - time.monotonic()))
        sent.append(user.send(gas, to, value, data))
        progress(len(sent))
    users[0].finish(sent[-USERS:], may_fail=True)  # A pool that is moving rejects calls.


def _new_users(bank: Account, transactions: int) -> list[Account]:
    """Create user accounts and fund them for a total of `transactions` transactions."""
    users = [Account(bank.client, bank.chain_id, coincurve.PrivateKey(keccak256(secrets.token_bytes(32)))) for _ in range(USERS)]
    share = -(-transactions // USERS) * bank.rules.limit(MESSAGE_GAS) * MAX_FEE_WEI * 2
    bank.finish([bank.send(21_000, user.address, share, b"") for user in users])
    return users
