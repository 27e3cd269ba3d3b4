"""A move costs gas for each slot that its block has changed. Work that the leader discarded must not count, or validators disagree."""

import pytest

from consensus.beacon.crosslinks import shard_reference
from primitives.errors import Interrupted, InvalidTransaction
from shard.contracts import MOVER, MOVER_CONTRACT
from shard.results import BuildContext
from shard.transactions import decode_transaction
from tests.consensus.beacon.network import GENESIS_TIME
from tests.shard.executor.support import ROOM_MS, address, transfer
from tests.shard.moving.support import COIN, NOTICE, OTHER, STRANGER, Shards, call_data
from tests.simulation.receipt_world import COINBASE


def interrupt(*_):
    raise Interrupted("test")


@pytest.mark.parametrize("engine", ["reference", "fast"])
@pytest.mark.parametrize("cause", ["time", "code gas", "supply"])
def test_discarded_transaction_leaves_no_trace_in_a_block_with_a_move(engine, cause, monkeypatch):
    shards = Shards(engine)
    shop, _ = shards.open_shop()
    move = shards.request([shop])
    shards.wait(0, NOTICE)
    leader, validator = shards.executors[0], shards.other_node(0)
    reference = shard_reference(*shards.states[shards.referenced[0][-1]], 0)
    context = BuildContext.of(reference, COINBASE, 0, leader.latest.result.number + 1, 0, GENESIS_TIME, {})
    execution = leader.builder.draft_of(leader.latest.result.hash, context).block.execution
    purchase = decode_transaction(transfer(shards.genesis, OTHER, 0, shop, COIN, 500_000, call_data("buy(uint256)", 7))[0])

    def interrupt_after_a_write():
        if execution._accounts.storage_of(shop).changed:
            interrupt()

    callbacks = {"time": [interrupt_after_a_write], "code gas": [None, interrupt], "supply": []}[cause]
    with monkeypatch.context() as patch:
        if cause == "supply":
            patch.setattr(execution._guard, "covers", lambda _: not execution._accounts.storage_of(shop).changed)
        with pytest.raises((Interrupted, InvalidTransaction)):
            execution.apply(purchase, address(OTHER), *callbacks)
    assert not {shop, address(OTHER)} & execution._accounts.before.keys()

    leave = transfer(shards.genesis, STRANGER, 0, MOVER, 0, 5_000_000, MOVER_CONTRACT.encode_call("leave", move))
    built = leader.build(leader.latest.result.hash, context, [leave], ROOM_MS)
    assert [each.status for each in leader.store.transactions(built.result.hash)] == [1]
    assert validator.execute(built.block, reference, COINBASE).hash == built.result.hash
