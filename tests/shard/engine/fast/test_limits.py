"""Both engines agree at the EVM's limits: the stack's height, the call depth, the size of code, and the most gas."""

import json
from dataclasses import replace

import pytest

from shard.engine.fast import FastEngine
from shard.views import AccountOverride
from tests.shard.engine.fast.both import RETURN_MEMORY, Both, request
from tests.shard.engine.support import Shard

TARGET, INNER = b"\xe7" * 20, b"\xe8" * 20
GAS_MAX = 2**63 - 1


@pytest.mark.parametrize("is_static", [False, True], ids=["CALL", "STATICCALL"])
def test_every_opcode_fails_alike_on_a_short_or_full_stack(is_static):
    """Each opcode runs in an inner frame, whose error the trace shows. Its code arrives as an override."""
    both = Both({TARGET: "5f5f5f5f" + ("73{}5afa" if is_static else "5f73{}5af1").format(INNER.hex())}, rules_version=3, osaka_time=0)
    errors = set()
    for opcode in range(256):
        heights = (0, 1, 7) if is_static else (0, 2, 1024) if opcode % 16 in (0, 15) or not 0x60 < opcode < 0xA0 else (0,)
        for height in heights:
            override = AccountOverride(INNER, code=b"\x5f" * height + bytes([opcode]))
            errors.add(json.loads(both.trace(TARGET, 100_000, overrides=(override,)))["calls"][0].get("error"))
    assert errors >= {None, "invalid opcode", "stack underflow", "write protection" if is_static else "stack limit reached 1024 (1023)"}


@pytest.mark.parametrize("push", ["5f", "6001", "8f", "5a", "47"], ids=["PUSH0", "PUSH1", "DUP16", "GAS", "SELFBALANCE"])
def test_stack_holds_exactly_1024_items(push):
    both = Both({TARGET: "5f" * 1023 + push, INNER: "5f" * 1024 + push})
    assert [both.call(to).error for to in (TARGET, INNER)] == ["", "stack limit reached 1024 (1023)"]


@pytest.mark.parametrize(
    "call", ["5f5f5f305af1", "5f5f5f305af2", "5f5f305af4", "5f5f305afa"], ids=["CALL", "CALLCODE", "DELEGATECALL", "STATICCALL"]
)
def test_calls_nest_exactly_to_the_depth_limit(call):
    both = Both({TARGET: f"60205f{call}505f516001015f52{RETURN_MEMORY}"})
    assert int.from_bytes(both.call(TARGET, 10**12).output) == 1025
    assert (both.counts.messages, both.counts.reruns) == (1, 0)


def test_creations_nest_exactly_to_the_depth_limit():
    """The init code creates a contract from a copy of itself, and then reverts with one byte more than that creation."""
    assert len(Both({}).call(None, 2**60, bytes.fromhex("385f5f39" + "385f5ff0" + "3d6001015ffd")).output) == 1025


@pytest.mark.parametrize("gas", [2**32, 2**62, GAS_MAX])
def test_most_gas_of_a_block_is_counted_exactly(gas):
    """The contract calls itself with value, and each frame returns the gas that it has. The innermost frame fails."""
    both = Both({TARGET: f"36600314601e57 60205f366001015f6001305af1 5a602052 {RETURN_MEMORY} 00 00 00 5bfe"})
    assert both.call(TARGET, gas, value=1).success
    both.trace(TARGET, gas, value=1)
    assert (both.counts.messages, both.counts.reruns) == (2, 0)


@pytest.mark.parametrize("body", ["5a5c50", "5a5f5d", "5f5a5d", "5a5f55"], ids=["new TLOAD", "same TSTORE", "zero TSTORE", "same SSTORE"])
def test_loop_of_cheap_slot_accesses_needs_no_rerun(body):
    """Only new words take room in the arena. The reference engine would need far more than the time limit for these loops."""
    shard = Shard({TARGET: bytes.fromhex("5b" + body * 100 + "5f56")}, engine=FastEngine)
    assert shard.engine.call(shard.root, shard.context(), request(TARGET, 250_000_000)).error == "out of gas"
    assert (shard.engine.counts.messages, shard.engine.counts.reruns) == (1, 0)


@pytest.mark.parametrize(
    "access", ["5f3531", "5f5f5f5f353c", "5f5f5f5f5f355ffa"], ids=["BALANCE and its like", "EXTCODECOPY", "STATICCALL and its like"]
)
def test_accounts_that_a_frame_cannot_pay_for_take_no_room(access):
    calls = bytes.fromhex(f"5b 5a5f52 5f5f60205f73{INNER.hex()}6014fa50 5f56")
    shard = Shard({TARGET: calls, INNER: bytes.fromhex(access)}, engine=FastEngine)
    assert shard.engine.call(shard.root, shard.context(), request(TARGET, 40_000_000)).error == "out of gas"
    assert (shard.engine.counts.messages, shard.engine.counts.reruns) == (1, 0)


@pytest.mark.parametrize(("store", "load"), [("55", "54"), ("5d", "5c")], ids=["SSTORE", "TSTORE"])
def test_failed_frame_undoes_repeated_stores_after_its_own_calls(store, load):
    """Each frame stores twice before and after a call to itself, and reverts. It returns what it has read after the call."""
    stores = f"5a5f{store} 36 5f{store}"
    call = "6060 6020 6001 36 01 5f 5f 30 5a f1 50"
    recurse = f"{stores} {call} 5f{load} 5f52 {stores}"
    both = Both({TARGET: f"36 6003 14 60{7 + len(bytes.fromhex(recurse)):02x} 57 {recurse} 5b {stores} 595ffd"})
    output = both.call(TARGET).output
    assert [int.from_bytes(output[at : at + 32]) for at in (0, 32, 64)] == [0, 1, 2]


def test_block_hashes_end_256_blocks_back_and_are_fetched_once():
    numbers = (0, 43, 44, 299, 300, 301, 2**64 + 299, 2**256 - 1)
    both = Both({TARGET: "".join(f"7f{number:064x}405952" for number in numbers * 2) + RETURN_MEMORY})
    fetched = []

    def block_hash(number):
        fetched.append(number)
        return number.to_bytes(32)

    def call(shard):
        fetched.clear()
        return shard.engine.call(shard.root, replace(shard.context(), number=300, block_hash=block_hash), request(TARGET))

    assert both.each(call).output == b"".join(number.to_bytes(32) for number in (0, 0, 44, 299, 0, 0, 0, 0) * 2)
    assert fetched == [44, 299]


@pytest.mark.parametrize("create", ["5f5ff0", "5f5ff5"], ids=["CREATE", "CREATE2"])
def test_oversized_init_code_fails_its_creator_and_opens_no_frame_in_the_trace(create):
    """The creator is called twice, with different amounts of gas. The gas is also the salt."""
    calls = "".join(f"5f5f5f5f5f73{INNER.hex()}62{gas:06x}f1" for gas in (100_000, 110_000))
    for size, expected in ((49_152, [(None, 1)] * 2), (49_153, [("max initcode size exceeded", 0)] * 2)):
        trace = json.loads(Both({TARGET: calls, INNER: f"5a61{size:04x}{create}"}).trace(TARGET))
        assert [(frame.get("error"), len(frame.get("calls", []))) for frame in trace["calls"]] == expected


@pytest.mark.parametrize(
    ("init", "gas", "error"),
    [
        ("6160005ff3", 6_000_000, None),
        ("6160015ff3", 6_000_000, "max code size exceeded"),
        ("6160005ff3", 4_000_000, "out of gas"),
        ("60ef5f5360015ff3", 100_000, "invalid code: must not begin with 0xef"),
    ],
)
def test_new_code_must_be_small_enough_paid_for_and_not_reserved(init, gas, error):
    both = Both({TARGET: "365f5f37" + "365f5ff0" + "5f55"})
    assert json.loads(both.trace(TARGET, gas, bytes.fromhex(init)))["calls"][0].get("error") == error
    both.mine(TARGET, gas, bytes.fromhex(init))
    assert both.mine(None, gas, bytes.fromhex(init)).outcomes[0].status == (error is None)
