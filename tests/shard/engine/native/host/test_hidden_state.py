"""Results do not depend on what an engine happens to have cached."""

import pytest
from eth_abi import encode

from primitives.errors import Interrupted
from primitives.hashing import keccak256
from shard.contracts import ACCOUNTS, MOVER
from shard.engine.native.host import runner
from shard.engine.native.host.arena import RegionFull
from shard.engine.native.machine.steps import Step
from shard.engine.state.accounts import Accounts
from tests.shard.engine.fast.both import Both
from tests.shard.engine.native.host.support import call
from tests.shard.engine.support import address

UNDONE, PLAIN = b"\xe1" * 20, b"\xe2" * 20
INIT = "60014755" + "60015ff3"
"""Init code that writes to the slot whose number is the new account's balance."""
CREATED = keccak256(b"\xff" + MOVER + bytes(32) + keccak256(bytes.fromhex(INIT)))[12:]
CREATE = f"67{INIT}5f52" + "5f600860185ff550"
BLOCK_HASH = "6001430340"
CLOSE = keccak256(b"close(address,uint32)")[:4] + encode(("address", "uint32"), (CREATED, 1))


def creating_twice() -> Both:
    """Return shards on which `MOVER` funds and creates a contract, undoes both, creates the contract again, and moves it.

    The move pays for the first creation's slot too, unless that creation had a storage cache of its own.
    """
    both = Both({UNDONE: call(CREATED, value=1) + CREATE + "5f5ffd", PLAIN: "00"}, rules_version=3)
    for shard in both.shards:
        accounts = Accounts(shard.nodes, shard.root)
        accounts.set_code(MOVER, bytes.fromhex(f"5f5f5f5f73{UNDONE.hex()}5af450" + CREATE + "365f5f37" + call(ACCOUNTS) + BLOCK_HASH))
        shard.root = accounts.commit(shard.nodes)
    return both


def move(shard, block):
    outcome = shard.send(block, 0, MOVER, 1, CLOSE)
    assert outcome.logs[-1].topics[1][-1] == 1, "the move has failed"
    return outcome.gas_used


def reference_gas() -> int:
    shard = creating_twice().reference
    return move(shard, shard.begin())


def name_storage(shard, block, charge=None):
    """Apply a transaction whose access list has a slot of `CREATED`."""
    block.apply(shard.transaction(1, PLAIN, access_list=((CREATED, (bytes(32),)),)), address(1), None, charge)


def test_call_to_an_account_does_not_change_the_price_of_its_later_move():
    creating_twice().mine(MOVER, data=CLOSE, value=1)


def test_storage_that_the_block_has_used_is_replaced_as_in_earlier_releases():
    def mine(shard):
        block = shard.begin()
        name_storage(shard, block)
        return move(shard, block)

    assert creating_twice().each(mine) == reference_gas() - 200


def test_storage_that_only_a_discarded_transaction_has_used_does_not_count():
    def interrupt(_gas):
        raise Interrupted("test")

    def mine(shard):
        block = shard.begin()
        with pytest.raises(Interrupted):
            name_storage(shard, block, interrupt)
        return move(shard, block)

    assert creating_twice().each(mine) == reference_gas()


def test_storage_that_only_the_parent_block_has_used_does_not_count():
    def mine(shard):
        parent = shard.begin()
        name_storage(shard, parent)
        shard.finish(parent)
        return move(shard, shard.begin())

    both = creating_twice()
    both.fast.engine.inherit_caches()
    both.each(mine)


def test_storage_that_only_an_abandoned_native_run_has_used_does_not_count(monkeypatch):
    def give_up(*_):
        raise RegionFull

    both = creating_twice()
    both.mine(PLAIN)  # This loads the interpreter, whose own checks need the real handler.
    monkeypatch.setitem(runner._HANDLERS, Step.READ_BLOCK_HASH, give_up)
    # An access list keeps the transaction off the fast path, which would discard it as a whole.
    listed = ((PLAIN, ()),)
    both.each(lambda shard: shard.begin().apply(shard.transaction(0, MOVER, 1, CLOSE, access_list=listed), address(0)))
    assert both.counts.reruns == 1
