"""Repeated calls to the identity precompile and to accounts without code stay in native code, and give the reference engine's results."""

import random
from unittest.mock import Mock

import pytest

from primitives.forks import FORKS, PRAGUE, genesis_times
from primitives.rules import DRAFT, NEWEST
from shard.engine.fast.state import RunsNatively
from shard.engine.native.host import runner
from shard.engine.native.machine.steps import Step
from shard.engine.state.account import EMPTY_ACCOUNT
from shard.engine.state.accounts import Accounts
from shard.views import AccountOverride
from tests.shard.engine.fast.both import Both
from tests.shard.engine.support import address

MAIN, RETURNING, REVERTING, MISSING, EMPTY, TO_IDENTITY, TO_EMPTY = (bytes([byte]) * 20 for byte in range(0xE1, 0xE8))
SHA256, RIPEMD, IDENTITY = (number.to_bytes(20) for number in (2, 3, 4))
TARGETS = (IDENTITY, IDENTITY, SHA256, RIPEMD, MISSING, EMPTY, TO_IDENTITY, TO_EMPTY, address(1))
CALL, CALLCODE, DELEGATECALL, STATICCALL = KINDS = ("f1", "f2", "f4", "fa")


def call(to, kind=CALL, value=0, gas=0xFFFFFF, size=32, output=32):
    """Return code that makes a call, and logs its success, the size of its output, the gas left and the memory."""
    ranges = f"6028 60{output:02x} 60{size:02x} 5f"
    return f"{ranges} {f'60{value:02x}' if kind in (CALL, CALLCODE) else ''} 73{to.hex()} 62{gas:06x} {kind} 3d 5a 60805fa3"


def random_calls(chance, targets, count):
    """Return calls whose gas often lies at the price of the identity precompile."""
    return "365f5f37" + "".join(
        call(
            chance.choice(targets),
            chance.choice(KINDS),
            value=chance.random() < 0.1,
            gas=chance.choice((0, 14, 15, 17, 18, 20, 21, *[150_000] * 9)),
            size=chance.choice((0, 1, 32, 33)),
            output=chance.choice((0, 7, 64)),
        )
        for _ in range(count)
    )


def world(codes, fork=PRAGUE):
    """Return shards that also have delegations, and empty accounts, which a lasting touch deletes."""
    delegations = {TO_IDENTITY: b"\xef\1\0" + IDENTITY, TO_EMPTY: b"\xef\1\0" + EMPTY}
    both = Both(codes | delegations, rules_version=NEWEST, rules_draft=DRAFT, **genesis_times(fork))
    for shard in both.shards:
        accounts = Accounts(shard.nodes, shard.root)
        for place in (EMPTY, IDENTITY, RIPEMD, SHA256):
            accounts.set_account(place, EMPTY_ACCOUNT)
        shard.root = accounts.commit(shard.nodes)
    return both


@pytest.mark.parametrize("seed", range(18))
def test_engines_agree_on_random_repeated_calls(seed):
    chance = random.Random(seed)
    targets = chance.sample(TARGETS, 3)
    codes = {
        MAIN: random_calls(chance, [*targets, RETURNING, REVERTING], chance.choice((4, 25))),
        RETURNING: random_calls(chance, [*targets, REVERTING], 4),
        REVERTING: random_calls(chance, targets, 4) + "5f5ffd",
    }
    both, data = world(codes, FORKS[seed % len(FORKS)]), chance.randbytes(40)
    for run in (both.call, both.trace, both.mine):
        run(MAIN, 3_000_000, data, 5)
    assert both.counts.messages >= 3


@pytest.mark.parametrize("target", [EMPTY, IDENTITY])
@pytest.mark.parametrize("calls_again", [False, True])
def test_touch_that_was_undone_counts_again(target, calls_again):
    both = world({MAIN: call(REVERTING) + call(target) * calls_again, REVERTING: call(target) * 2 + "5f5ffd"})
    both.mine(MAIN)
    assert Accounts(both.fast.nodes, both.fast.root).account_exists(target) != calls_again


@pytest.mark.parametrize("kind", KINDS)
def test_requests_to_the_host_do_not_grow_with_the_calls(monkeypatch, kind):
    both = world({MAIN: "".join(call(target, kind) for target in (IDENTITY, MISSING, TO_IDENTITY, address(1))) * 10})
    handlers = {step: Mock(wraps=runner._HANDLERS[step]) for step in (Step.BEGIN_CALL, Step.READ_CODE)}
    monkeypatch.setattr(runner, "_HANDLERS", runner._HANDLERS | handlers)
    both.call(MAIN)
    assert [handler.call_count <= 4 for handler in handlers.values()] == [True, True]


@pytest.mark.parametrize("code", [b"", bytes.fromhex("60015ff3")])
def test_override_replaces_the_identity_precompile_in_every_call(code):
    both = world({MAIN: "365f5f37" + call(IDENTITY) * 3 + "3d5f52595ff3"})
    both.call(MAIN, data=b"\1" * 32, overrides=(AccountOverride(IDENTITY, code=code),))


def test_every_call_of_a_watched_address_is_noted(monkeypatch):
    noted = []
    monkeypatch.setattr(RunsNatively, "watched_addresses", {MISSING})
    monkeypatch.setattr(RunsNatively, "note_empty_call", lambda _, address, data: noted.append(address))
    world({MAIN: "".join(call(MISSING, kind) for kind in KINDS) * 2}).call(MAIN)
    assert noted == [MISSING] * 8
