"""Permission to request a move or invite a contract, and the conditions that prevent a move."""

import pytest

from primitives.economy import STAKING
from primitives.genesis import GenesisAccount
from primitives.hashing import keccak256
from shard.contracts import MOVER, MOVER_CONTRACT, STAKING_CONTRACT
from shard.transactions.rlp import creation_address
from tests.shard.executor.support import address
from tests.shard.moving.support import (
    AGENT,
    AGENT_CODE,
    COIN,
    KEEPER,
    NOTICE,
    OTHER,
    OWNED,
    OWNED_CODE,
    REST,
    STRANGER,
    Shards,
    call_data,
    created_by,
    error,
)

OWNED_BY_AGENT = b"\x63" * 20


@pytest.fixture(scope="module")
def shards():
    return Shards(
        accounts=[
            GenesisAccount(address=AGENT, nonce=1, balance=COIN, code=AGENT_CODE),
            GenesisAccount(address=OWNED, nonce=1, code=OWNED_CODE, storage={0: int.from_bytes(address(KEEPER), "big")}),
            GenesisAccount(address=OWNED_BY_AGENT, nonce=1, code=OWNED_CODE, storage={0: int.from_bytes(AGENT, "big")}),
        ]
    )


def ask_for(shards, user, group, target=1, value=COIN):
    return shards.refusal(0, "request", group, [], target, user=user, value=value)


def test_move_requires_permission_of_the_contract_or_its_owner(shards):
    shop, _ = shards.open_shop()
    assert ask_for(shards, KEEPER, [shop]) == b""
    assert ask_for(shards, STRANGER, [shop]) == error("NotPermitted(address)", shop)
    assert ask_for(shards, KEEPER, [OWNED]) == b""
    assert ask_for(shards, STRANGER, [OWNED]) == error("NotPermitted(address)", OWNED)
    assert ask_for(shards, KEEPER, [shop, OWNED]) == b""
    assert ask_for(shards, KEEPER, [b"\x99" * 20]) == error("NoContract(address)", b"\x99" * 20)


def test_contract_owned_by_another_contract_can_move_only_together_with_its_owner(shards):
    assert ask_for(shards, KEEPER, [OWNED_BY_AGENT]) == error("OwnerStays(address)", AGENT)
    assert ask_for(shards, KEEPER, [AGENT, OWNED_BY_AGENT]) == error("NotPermitted(address)", OWNED_BY_AGENT), "but it must ask itself"


def test_move_request_with_an_insufficient_deposit_or_invalid_target_shard_is_rejected(shards):
    assert ask_for(shards, KEEPER, [OWNED], value=COIN - 1) == error("DepositShort(uint256)", COIN)
    for target in (0, 3, 4):
        assert ask_for(shards, KEEPER, [OWNED], target) == error("UnknownShard(uint32)", target)


def test_contract_that_owns_stake_cannot_move(shards):
    assert ask_for(shards, KEEPER, [AGENT]) == b""
    delegate = STAKING_CONTRACT.encode_call("delegate", 0)
    assert shards.act(0, KEEPER, AGENT, STAKING.rjust(32, b"\0") + delegate, value=COIN).status == 1
    assert ask_for(shards, KEEPER, [AGENT]) == error("OwnsStake(address)", AGENT)


def test_only_the_creator_of_a_contract_can_authorize_its_arrival_on_another_shard(shards):
    factory = creation_address(address(KEEPER), 5)
    salt, code = b"\1" * 32, keccak256(b"code")
    nested = creation_address(factory, 300)
    by_salt = keccak256(b"\xff" + nested + salt + code)[12:]
    steps = created_by(5, 300) + b"\1" + salt + code

    def invited(user, contract, derivation):
        return shards.refusal(1, "invite", contract, 0, derivation, user=user)

    assert invited(KEEPER, factory, created_by(5)) == invited(KEEPER, nested, created_by(5, 300)) == invited(KEEPER, by_salt, steps) == b""
    for nonce in (0, 1, 127, 128, 255, 256, 2**64 - 1):
        assert invited(KEEPER, creation_address(address(KEEPER), nonce), created_by(nonce)) == b""
    assert invited(STRANGER, factory, created_by(5)).startswith(error("BadDerivation(address)", factory)[:4])
    for bad in (b"", b"\0", b"\2" * 9, created_by(5)[:-1], created_by(5) + b"\0", created_by(*range(5))):
        assert invited(KEEPER, factory, bad) == error("BadDerivation(address)", b"\0" * 20)
    assert invited(KEEPER, address(KEEPER), b"") == error("BadDerivation(address)", b"\0" * 20)


def test_steps_of_a_contract_move_cannot_be_called_from_a_contract(shards):
    """So no contract is in the middle of a call when a group leaves or is activated."""
    for step in ("leave", "open"):
        outcome = shards.call(0, AGENT, MOVER.rjust(32, b"\0") + MOVER_CONTRACT.encode_call(step, b"\1" * 32))
        assert (outcome.success, outcome.output) == (False, error("NotDirect()"))


def test_contract_cannot_leave_its_shard_while_a_callback_is_pending(shards):
    shop, derivation = shards.open_shop()
    move = shards.request([shop])
    assert ask_for(shards, KEEPER, [shop]) == error("AlreadyMoving(bytes32)", move)
    assert shards.refusal(0, "leave", move)[:4] == error("NotNow(uint256,uint256)", 0, 0)[:4]
    order = call_data("restock(uint32,address,bytes)", 2, b"\xa1" * 20, b"")
    assert shards.act(0, KEEPER, shop, order, value=COIN).status == 1
    shards.wait(0, NOTICE)
    assert shards.refusal(0, "leave", move) == error("AwaitsResult(address)", shop)
    paused = shards.call(0, shop, order, value=COIN)
    assert (paused.success, paused.output) == (False, error("Moving(uint32)", 1)), "it gets no new ones now"
    shards.travel(2)
    assert shards.ask(0, shop, "answers()") == 1
    assert shards.mover(1, KEEPER, "invite", shop, 0, derivation).status == 1
    assert shards.mover(0, STRANGER, "leave", move).status == 1
    shards.travel()
    assert shards.copy_storage(1)
    assert shards.mover(1, OTHER, "open", move).status == 1
    rests = shards.executors[1].latest.result.number + REST
    assert shards.refusal(1, "request", [shop], [], 0, user=KEEPER, value=COIN) == error("Resting(uint256)", rests)
