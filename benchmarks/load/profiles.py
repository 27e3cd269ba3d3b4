"""Loads to look at: contracts that begin on the wrong shard, and users who need them (`shardnet bench load --profile`)."""

from __future__ import annotations

import secrets
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing
from enum import StrEnum
from itertools import islice

import coincurve

from benchmarks.load.stage import AWAY, HOME, LOCAL_GAS, SECONDS_MAX, Account, Stage, call, set_up
from benchmarks.load.target import Target
from benchmarks.load.workload import MAX_FEE_WEI
from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused, Client

USERS = 24
TRANSACTIONS, PER_SECOND = 600, 12.0
"""Where the options name none."""
COINS = 1_000
"""Wei of one swap."""
SWAP_GAS, CALLBACK_GAS, MESSAGE_GAS = 120_000, 100_000, 500_000


class Profile(StrEnum):
    """Who needs what."""

    DEFI = "defi"
    """A contract of orders calls a pool on another shard. Its users also swap at home."""
    GAME = "game"
    """Players send messages to a contract on another shard, in turn with one at home."""
    DROP = "drop"
    """Everybody wants the same contract, which is on another shard."""


class Use(StrEnum):
    """What one transaction does."""

    ORDER = "order"
    """Calls the pool on the other shard through the contract of orders."""
    MESSAGE = "message"
    """Calls the pool on the other shard by a message of the user."""
    SWAP = "swap"
    """Calls the pool at home."""


TURNS = {Profile.DEFI: (Use.ORDER, Use.SWAP, Use.ORDER, Use.ORDER), Profile.GAME: (Use.MESSAGE, Use.SWAP), Profile.DROP: (Use.MESSAGE,)}
"""What each user does, again and again."""


def _has_come(client: Client, pool: bytes) -> bool:
    """Whether the pool lives on the users' shard by now. What stands there before it comes, or after it has gone, refuses calls."""
    try:
        return str(client.call("eth_call", {"to": "0x" + pool.hex(), "data": "0x" + call("token()").hex()}, "latest")) != "0x"
    except CallRefused:
        return False


def _uses(profile: Profile, stage: Stage, users: Sequence[Account]) -> Iterator[tuple[Account, int, bytes, int, bytes]]:
    """Transactions without end: account, gas limit, receiver, value and data."""
    outbox, turn, client = OUTBOX_CONTRACT, 0, users[0].client
    while True:
        use, has_come = TURNS[profile][turn % len(TURNS[profile])], _has_come(client, stage.pool_away)
        turn += 1
        # what is not used comes back
        fee = 4 * (SWAP_GAS + CALLBACK_GAS) * int(client.call("eth_gasPrice"), 16)
        for user in users:
            swap = call("swap(uint256,address)", 0, user.address)
            if use is Use.SWAP:
                yield user, LOCAL_GAS, stage.pool_home, COINS, swap
            elif use is Use.ORDER and has_come:
                yield user, 2 * LOCAL_GAS, stage.orders, COINS, call("orderHere(address,bytes)", stage.pool_away, swap)
            elif use is Use.ORDER:
                data = call("order(uint32,address,uint64,bytes)", AWAY, stage.pool_away, SWAP_GAS, swap)
                yield user, MESSAGE_GAS, stage.orders, fee, data
            elif has_come:
                yield user, LOCAL_GAS, stage.pool_away, COINS, swap
            else:
                data = outbox.encode_call("send", AWAY, stage.pool_away, COINS, SWAP_GAS, user.address, swap)
                yield user, MESSAGE_GAS, OUTBOX, COINS + fee, data


def play(
    profile: Profile, target: Target, payer: coincurve.PrivateKey, transactions: int, per_second: float, told: Callable[[int], None]
) -> Stage:
    """Deploys the contracts and sends the load. Returns the contracts. `told` is given the number of transactions sent.

    Raises:
        UserError: the network has one shard, the payer has too few coins, or no blocks are made.
    """
    if len(target.urls) < 2:
        raise UserError("a profile needs contracts on the wrong shard: start a network with --shards 2 or more")
    target.require_chain_ids()
    with ExitStack() as stack:
        clients = [stack.enter_context(closing(Client(target.url(shard), SECONDS_MAX))) for shard in (HOME, AWAY)]
        stage, bank = set_up(target, clients, payer)
        send_load(profile, stage, bank, transactions, per_second, told)
    return stage


def send_load(profile: Profile, stage: Stage, bank: Account, transactions: int, per_second: float, told: Callable[[int], None]) -> None:
    """Sends the load of new users, whom `bank` pays. They go to the pool on its shard as soon as it lives there."""
    users = _new_users(bank, transactions)
    began, sent = time.monotonic(), list[str]()
    for user, gas, to, value, data in islice(_uses(profile, stage, users), transactions):
        due = began + len(sent) / per_second
        time.sleep(max(0.0, due - time.monotonic()))
        sent.append(user.send(gas, to, value, data))
        told(len(sent))
    users[0].finish(sent[-USERS:], may_fail=True)  # a pool that is moving refuses them


def send_burst(profile: Profile, stage: Stage, bank: Account, transactions: int) -> None:
    """Sends the same load as `send_load` in one batch, so that only the network sets its pace."""
    users = _new_users(bank, transactions)
    signed = [user.signed(gas, to, value, data) for user, gas, to, value, data in islice(_uses(profile, stage, users), transactions)]
    bank.finish(bank.client.batch([("eth_sendRawTransaction", (raw,)) for raw in signed])[-USERS:])


def _new_users(bank: Account, transactions: int) -> list[Account]:
    """Accounts with the coins for so many transactions together."""
    users = [Account(bank.client, bank.chain_id, coincurve.PrivateKey(keccak256(secrets.token_bytes(32)))) for _ in range(USERS)]
    share = -(-transactions // USERS) * MESSAGE_GAS * MAX_FEE_WEI * 2
    bank.finish([bank.send(21_000, user.address, share, b"") for user in users])
    return users
