"""Transactions of simulated users, each with its own account: local transfers, cross-shard transfers and calls, and delegations."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from random import Random

import coincurve

from primitives.economy import COIN, STAKING
from primitives.forks import GENESIS_VERSION, Fork
from primitives.genesis import GenesisAccount
from primitives.hashing import keccak256, sha256
from primitives.parameters import Parameters
from primitives.receipts import alias_of
from shard.contracts import OUTBOX, OUTBOX_CONTRACT, STAKING_CONTRACT
from shard.transactions.encoding import encode_signed
from shardnet.simulator.contracts import CONTRACT_CODE, DEBTOR, DEBTOR_CODE, FORWARDER, MISSING, REFUSER

_FUNDS = 10**20
_GAS = 200_000
_MAX_FEE = 20 * 10**9
_TIP = 10**9
_CALL_GAS = 100_000
STAKING_GAS = 300_000
_CALLBACK_GAS = 30_000
_FEE_MULTIPLE = 4
"""A simulated cross-shard call prepays this many times its gas cost at the initial base fee. The minimum is 2x the current base fee."""


@dataclass(frozen=True, slots=True)
class User:
    """A funded account of a simulated user. `World.plan` schedules one transaction for each user."""

    secret: bytes
    address: bytes


def gas_factor(forks: Iterable[Fork]) -> int:
    """Return the factor for the gas limits of transactions that may run under any of `forks`. Messages keep their limits and prices."""
    return max([1, *[fork.prices.enough_for(1) for fork in forks]])


def make_users(seed: int, count: int) -> list[User]:
    """Derive `count` user accounts from the seed."""
    users = []
    for number in range(count):
        secret = sha256(b"shardnet.simulated-user" + seed.to_bytes(8, "big") + number.to_bytes(4, "big"))
        public = coincurve.PrivateKey(secret).public_key.format(compressed=False)
        users.append(User(secret, keccak256(public[1:])[12:]))
    return users


def genesis_accounts(users: list[User], parameters: Parameters) -> tuple[GenesisAccount, ...]:
    """Return the genesis accounts for every shard: the funded users and the contracts that they call."""
    codes = dict(CONTRACT_CODE)
    if parameters.block_rules(GENESIS_VERSION).returns_alias_coins:
        codes[DEBTOR] = DEBTOR_CODE
    accounts = tuple(GenesisAccount(address=user.address, balance=_FUNDS) for user in users)
    return accounts + tuple(GenesisAccount(address=address, nonce=1, code=code) for address, code in codes.items())


@dataclass(frozen=True, slots=True)
class Arrival:
    """The balance that a simulated transaction's recipient must end up with. It is a range, because fee refunds can vary."""

    shard: int
    account: bytes
    least: int
    """Lowest acceptable final balance of the account, in wei."""
    most: int


def draw_stake(drawn: bytes, validators: int) -> tuple[int, bytes]:
    """Return the wei and call data of a delegation, or sometimes an undelegation. The random bytes `drawn` make all choices."""
    validator = drawn[2] % validators
    if drawn[3] % 4 == 0:
        return 0, STAKING_CONTRACT.encode_call("undelegate", validator, 10**27)
    return COIN * (1 + drawn[4] % 5), STAKING_CONTRACT.encode_call("delegate", validator)


def draw(rng: Random, user: User, parameters: Parameters, validators: int, gas_factor: int = 1) -> tuple[int, bytes, Arrival]:
    """Create a random transfer, call or delegation. Return its shard, the signed transaction and the recipient's expected balance."""
    shard = rng.randrange(parameters.shard_count)
    to_shard = rng.randrange(parameters.shard_count)
    to = rng.randbytes(20)
    value = rng.randint(1, 10**18)
    gas = _GAS * gas_factor
    if shard == to_shard:
        return shard, sign(user, parameters, shard, to, value, b"", gas=gas), Arrival(shard, to, value, value)
    if parameters.rules.has_staking and to[1] % 4 == 0:
        # The value goes to the beacon chain, so no account balance is expected.
        wei, data = draw_stake(to, validators)
        return shard, sign(user, parameters, shard, STAKING, wei, data, gas=STAKING_GAS * gas_factor), Arrival(to_shard, to, 0, 0)
    form = rng.choice(("transfer", "call", "failing call"))
    if form == "transfer":
        raw = sign(user, parameters, shard, OUTBOX, value, OUTBOX_CONTRACT.encode_call("transfer", to_shard, to), gas=gas)
        return shard, raw, Arrival(to_shard, to, value, value)
    fee = _FEE_MULTIPLE * _CALL_GAS * parameters.base_fee_initial
    # Derived from bytes that are drawn anyway, so that existing seeds keep replaying the same run.
    if parameters.block_rules(GENESIS_VERSION).returns_alias_coins and to[2] % 2:
        # The protocol alone brings the coins to `to`, or back to the user.
        receiver, payee, arrival = (
            (MISSING, to, Arrival(shard, to, value, value + fee)),
            (FORWARDER, alias_of(shard, user.address), Arrival(to_shard, to, value, value + fee)),
            (FORWARDER, DEBTOR, Arrival(shard, user.address, _FUNDS - fee - gas * _MAX_FEE, _FUNDS - fee)),
        )[to[3] % 3]
        call = OUTBOX_CONTRACT.encode_call("send", to_shard, receiver, value, _CALL_GAS, to, payee.rjust(32, b"\0"))
        return shard, sign(user, parameters, shard, OUTBOX, value + fee, call, gas=gas), arrival
    if to[0] % 2:
        return (
            shard,
            _with_callback(user, parameters, (shard, to_shard), to, value, form == "call", gas),
            Arrival(
                to_shard if form == "call" else shard, to, value, value + fee + _FEE_MULTIPLE * _CALLBACK_GAS * parameters.base_fee_initial
            ),
        )
    if form == "call":
        call = OUTBOX_CONTRACT.encode_call("send", to_shard, FORWARDER, value, _CALL_GAS, user.address, to.rjust(32, b"\0"))
        return shard, sign(user, parameters, shard, OUTBOX, value + fee, call, gas=gas), Arrival(to_shard, to, value, value)
    call = OUTBOX_CONTRACT.encode_call("send", to_shard, REFUSER, value, _CALL_GAS, to, b"")
    return shard, sign(user, parameters, shard, OUTBOX, value + fee, call, gas=gas), Arrival(shard, to, value, value + fee)


def _with_callback(user: User, parameters: Parameters, way: tuple[int, int], to: bytes, value: int, succeeds: bool, gas: int) -> bytes:
    """Return a signed cross-shard call with a callback. `way` is (source, destination). `to` gets the value, or the refund on failure."""
    # The callee receives all the attached wei that is left after fees.
    attached = value + _FEE_MULTIPLE * (_CALL_GAS + _CALLBACK_GAS) * parameters.base_fee_initial
    receiver, refund_to, data = (FORWARDER, user.address, to.rjust(32, b"\0")) if succeeds else (REFUSER, to, b"")
    call = OUTBOX_CONTRACT.encode_call("sendWithCallback", way[1], receiver, _CALL_GAS, _CALLBACK_GAS, refund_to, data)
    return sign(user, parameters, way[0], OUTBOX, attached, call, gas=gas)


def sign(
    user: User,
    parameters: Parameters,
    shard: int,
    destination: bytes,
    value: int,
    data: bytes = b"",
    nonce: int = 0,
    gas: int = _GAS,
    tip: int = _TIP,
) -> bytes:
    """Return a user's signed EIP-1559 transaction."""
    key = coincurve.PrivateKey(user.secret)
    chain_id = parameters.chain_id(shard)
    return encode_signed(key, chain_id=chain_id, nonce=nonce, fee=_MAX_FEE, tip=tip, gas=gas, to=destination, value=value, data=data)
