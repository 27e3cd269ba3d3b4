"""Moves that fail leave the contract intact and usable, on either the source or the target shard."""

import pytest

from primitives.genesis import GenesisAccount
from shard.contracts import MOVER
from shard.moving.records import Stage
from shard.moving.stubs import MOVED, MOVING, decode_stub
from tests.shard.executor.support import address
from tests.shard.moving.support import COIN, KEEPER, NOTICE, OTHER, STRANGER, Shards, call_data, error
from tests.simulation.receipt_world import PLAIN

WINDOW = 64
FICKLE, FICKLE_CODE = b"\x63" * 20, bytes.fromhex("366001146018575f5460145760015f5260205ff35b5f5ffd5b60015f5500")
"""Answers 1 to every function, until it is called with one byte. From then on it reverts."""


@pytest.fixture(scope="module")
def shards():
    return Shards()


def sell(shards, shard, shop, item, coins=1):
    return shards.act(shard, STRANGER, shop, call_data("buy(uint256)", item), value=coins * COIN)


def test_contract_stays_usable_on_its_shard_after_its_move_request_expires(shards):
    shop, _ = shards.open_shop()
    move = shards.request([shop])
    assert sell(shards, 0, shop, 1).status == 1
    shards.wait(0, NOTICE + WINDOW - 1)
    assert shards.mover(0, STRANGER, "leave", move).status == 0
    assert sell(shards, 0, shop, 1).status == 1
    held = shards.executors[0].account(MOVER)[1]
    assert shards.logs(shards.mover(0, OTHER, "cancel", move), "Cancelled")[0].topics[1] == move
    assert shards.executors[0].account(MOVER)[1] == held, "the deposit is lost"
    assert shards.request([shop]) != move


def test_all_contracts_of_a_move_return_intact_if_one_is_not_authorized_on_the_target_shard(shards):
    """The return is automatic, and works even through closed channels."""
    (shop, derivation), (other, _) = shards.open_shop(), shards.open_shop()
    assert sell(shards, 0, shop, 2, 3).status == 1
    move = shards.request([shop, other])
    assert shards.mover(1, KEEPER, "invite", shop, 0, derivation).status == 1
    shards.wait(0, NOTICE)
    assert shards.mover(0, STRANGER, "leave", move).status == 1
    assert shards.executors[0].account(shop)[1] == 0
    shards.extend_shard(1, [shards.transaction(1, STRANGER, i, "transfer", 0, PLAIN, value=7) for i in range(7)])
    shards.crosslink_shard(1)
    assert shards.state.shards[1].closed[0]
    shards.travel()
    assert shards.code(1, shop) == shards.code(1, other) == b""
    shards.travel()
    assert decode_stub(shards.code(0, shop)) is decode_stub(shards.code(0, other)) is None
    assert sell(shards, 0, shop, 2).status == 1
    assert shards.ask(0, shop, "sales(uint256)", 2) == 4 * COIN == shards.executors[0].account(shop)[1]
    assert shards.stage(0, move) == Stage.CANCELLED


def test_move_does_not_replace_an_existing_contract_at_the_same_address(shards):
    """The same team has deployed the same contract on both shards."""
    while (here := shards.executors[0].account(address(OTHER))[0]) != (there := shards.executors[1].account(address(OTHER))[0]):
        assert shards.act(0 if here < there else 1, OTHER, STRANGER.to_bytes(20, "big"), value=1).status == 1
    (shop, derivation), (same, _) = (shards.open_shop(shard, OTHER) for shard in range(2))
    assert shop == same
    assert sell(shards, 0, shop, 3).status == sell(shards, 1, shop, 3, 5).status == 1
    move = shards.request([shop], user=OTHER)
    assert shards.mover(1, OTHER, "invite", shop, 0, derivation).status == 1
    shards.wait(0, NOTICE)
    assert shards.mover(0, STRANGER, "leave", move).status == 1
    shards.travel(2)
    assert [shards.ask(shard, shop, "sales(uint256)", 3) for shard in range(2)] == [COIN, 5 * COIN]
    assert [shards.executors[shard].account(shop)[1] for shard in range(2)] == [COIN, 5 * COIN]


def test_moved_contract_is_activated_only_after_its_tokens_arrive(shards):
    token = shards.issue()
    shop, derivation = shards.open_shop()
    assert shards.act(0, KEEPER, token, call_data("transfer(address,uint256)", shop, 600)).status == 1
    move = shards.send_away([shop], [derivation], [token])
    early = shards.follow(0, shop, token)
    assert early.status == 0, "nothing follows before the group has arrived"
    shards.travel(2)
    assert shards.copy_storage(1)
    missing = error("BalanceMissing(address,address)", shop, token)
    assert shards.refusal(1, "open", move) == missing
    assert shards.follow(0, shop, token).status == 1
    shards.travel()
    assert shards.balance(1, token, shop) == 600
    shards.wait(1, WINDOW)
    assert shards.mover(1, OTHER, "cancel", move).status == 1
    assert decode_stub(shards.code(1, shop)) == (MOVED, 0, b"")
    shards.travel()
    assert decode_stub(shards.code(0, shop))[:2] == (MOVING, 1)
    assert shards.refusal(0, "open", move) == missing, "a pool would set a price from what is missing"
    assert shards.follow(1, shop, token).status == 1
    shards.travel()
    assert shards.mover(0, OTHER, "open", move).status == 1
    assert decode_stub(shards.code(0, shop)) is None
    assert shards.balance(0, token, shop) == 600


def test_failing_token_cannot_keep_moved_contracts_locked_forever():
    shards = Shards("fast", (GenesisAccount(address=FICKLE, nonce=1, code=FICKLE_CODE),))
    shop, derivation = shards.open_shop()
    assert sell(shards, 0, shop, 1).status == 1
    move = shards.send_away([shop], [derivation], [FICKLE])
    assert [shards.act(shard, STRANGER, FICKLE, b"\1").status for shard in range(2)] == [1, 1]
    shards.travel(2)
    shards.wait(1, WINDOW)
    assert shards.mover(1, OTHER, "cancel", move).status == 1
    assert shards.refusal(0, "waive", move, user=KEEPER) == error("WrongStage(uint256)", Stage.ACCEPTED)
    shards.travel()
    assert [shards.mover(0, KEEPER, step, move).status for step in ("open", "cancel")] == [0, 0]
    assert shards.refusal(0, "waive", move) == error("NotPermitted(address)", address(STRANGER))
    assert shards.mover(0, KEEPER, "waive", move).status == 1
    assert shards.mover(0, OTHER, "open", move).status == 1
    assert shards.ask(0, shop, "sales(uint256)", 1) == COIN == shards.executors[0].account(shop)[1]
