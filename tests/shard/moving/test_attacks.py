"""Attacks on contract moves that need no corrupted shard."""

import pytest

from shard.contracts import ACCOUNTS, MOVER, MOVER_CONTRACT, OUTBOX
from shard.moving.records import Stage
from shard.moving.stubs import MOVED, decode_stub
from tests.shard.executor.support import address
from tests.shard.moving.support import COIN, KEEPER, NOTICE, STRANGER, Shards, call_data, error

CALL_GAS = 600_000


@pytest.mark.parametrize("engine", ["reference", "fast"])
def test_cross_shard_call_cannot_activate_a_moved_contract(engine):
    """Every node must deliver the call, including nodes that lack the contract's storage."""
    shards = Shards(engine)
    shop, derivation = shards.open_shop()
    move = shards.send_away([shop], [derivation])
    shards.travel(2)
    arguments = (1, MOVER, 0, CALL_GAS, address(KEEPER), MOVER_CONTRACT.encode_call("open", move))
    for is_whole in (False, True):
        if is_whole:
            assert shards.copy_storage(1)
        shards.extend_shard(2, [shards.transaction(2, STRANGER, 0, "send", *arguments, value=COIN)])
        shards.travel()
        assert [one.status for one in shards.executors[1].store.transactions(shards.executors[1].latest.result.hash)] == [0]
    assert shards.stage(1, move) == Stage.ARRIVED
    assert shards.mover(1, STRANGER, "open", move).status == 1


@pytest.mark.parametrize("data", [b"", b"\1\2\3\4", call_data("pay(address)", b"\1" * 20)[:10]], ids=["empty", "unknown", "cut short"])
def test_simulated_call_from_the_mover_contract_gets_no_special_rights(data):
    assert not Shards().call(0, ACCOUNTS, data, MOVER).success


def test_cancelled_move_lets_the_contract_send_calls_with_callbacks_again():
    shards = Shards()
    shop, _ = shards.open_shop()
    assert shards.act(0, STRANGER, shop, call_data("buy(uint256)", 1), value=COIN).status == 1
    move = shards.request([shop])
    shards.wait(0, NOTICE)
    arguments = (1, b"\1" * 20, 0, 21_000, 60_000, address(1), b"")
    call = call_data("callWithCallback(uint32,address,uint256,uint64,uint64,address,bytes)", *arguments)
    assert shards.call(0, OUTBOX, call, shop, COIN // 2).output == error("Moving(uint32)", 1)
    assert shards.mover(0, STRANGER, "leave", move).status == 1
    shards.travel(2)
    assert shards.stage(0, move) == Stage.CANCELLED
    assert shards.call(0, OUTBOX, call, shop, COIN // 2).success


def test_creator_cannot_deploy_another_contract_at_the_address_of_a_moved_one():
    """Users of the old contract have approved that address, and send tokens to it."""
    shards = Shards()
    shop, derivation = shards.open_shop()
    while shards.executors[2].account(address(KEEPER))[0] < int.from_bytes(derivation[1:], "big"):
        assert shards.act(2, KEEPER, b"\x77" * 20, value=1).status == 1
    same, _ = shards.open_shop(2)
    assert same == shop
    move = shards.send_away([shop], [derivation])
    shards.travel()
    assert shards.copy_storage(1)
    assert shards.mover(1, STRANGER, "open", move).status == 1
    shards.travel(2)
    assert decode_stub(shards.code(0, shop)) == (MOVED, 1, b"")
    other = shards.send_away([same], [derivation], source=2, target=0)
    shards.travel(2)
    assert decode_stub(shards.code(0, shop)) == (MOVED, 1, b"")
    assert shards.stage(2, other) == Stage.CANCELLED
