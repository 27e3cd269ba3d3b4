"""Work that is undone leaves nothing behind that the reference engine would not have."""

import dataclasses

from primitives.hashing import keccak256
from shard.contracts import MOVER
from shard.transactions.rlp import creation_address
from shard.views import AccountOverride, TraceConfig, big
from tests.shard.engine.fast.both import Both, no_meter, request
from tests.shard.engine.native.host.support import CLOSE, changing
from tests.shard.engine.support import GWEI

OUTER, CREATOR = b"\xe1" * 20, b"\xe2" * 20


def test_writes_to_a_storage_whose_creation_was_undone_do_not_reach_the_storage_that_it_replaced():
    """CREATE2 gives the address a new storage, and the init code writes to it. Then the creator reverts."""
    init = "6001600155"
    created = keccak256(b"\xff" + CREATOR + bytes(32) + keccak256(bytes.fromhex(init)))[12:]
    both = Both({OUTER: f"5f5f5f5f5f73{CREATOR.hex()}5af1", CREATOR: f"64{init}5f52" + "5f6005601b5ff5" + "5f5ffd"})
    call = request(OUTER, overrides=(AccountOverride(created, big(1), words=((big(1), big(2)),)),))
    config = TraceConfig("parity", diff_mode=True)
    trace = both.each(lambda shard: shard.engine.trace_call(shard.root, shard.context(), call, config, no_meter))
    assert b'"creationMethod":"create2"' in trace


def test_transaction_may_call_replay_although_the_supply_guard_makes_it_run_twice():
    """The recorded supply covers the base fee, but not the fast path's rough bound, which includes the tip."""
    gas = 3_000_000

    def mine(shard):
        block = shard.engine.begin(shard.root, dataclasses.replace(shard.context(), supply=gas * GWEI + 10))
        shard.send(block, 0, MOVER, 9, CLOSE, gas)
        return block.finish()

    assert changing().each(mine).outcomes[0].status


def test_new_contract_survives_a_selfdestruct_that_is_undone():
    """The contract's code is CALLER SELFDESTRUCT. A helper calls it, and then reverts."""
    create = "696133ff5f526002601ef35f52" + "600a60165ff05f52"
    both = Both({OUTER: create + f"5f5f60205f5f73{CREATOR.hex()}5af1", CREATOR: "5f5f5f5f5f5f355af1" + "5f5ffd"})
    assert b"SELFDESTRUCT" in both.trace(OUTER)
    assert both.mine(OUTER).accounts[creation_address(OUTER, 1)].has_contract_code
