"""A node activates a moved group only with its complete storage. Other transactions do not wait for the download."""

import pytest

from primitives.errors import BlockReason, InvalidBlock, InvalidTransaction, TransactionReason
from shard.contracts import MOVER, MOVER_CONTRACT
from shard.moving import records
from shard.moving.openings import PAUSE_BLOCKS
from shard.moving.records import Stage
from shard.results import CopyState
from shard.sync.moving import StorageCopies
from tests.shard.moving.support import COIN, KEEPER, OTHER, STRANGER, Shards, call_data


@pytest.fixture(scope="module")
def arrived():
    shards = Shards()
    shop, derivation = shards.open_shop()
    assert shards.act(0, STRANGER, shop, call_data("buy(uint256)", 7), value=COIN).status == 1
    move = shards.send_away([shop], [derivation])
    shards.travel()
    shards.wait(1, 1)
    return shards, shop, move


def test_proposer_delays_a_contract_activation_until_the_storage_is_copied(arrived):
    shards, _, move = arrived
    opening = MOVER_CONTRACT.encode_call("open", move)
    with pytest.raises(InvalidTransaction, match="still being copied") as caught:
        shards.call(1, MOVER, opening)
    assert caught.value.reason is TransactionReason.STORAGE_MISSING
    built = shards.attempt(1, STRANGER, MOVER, opening)
    assert (len(built.result.transaction_hashes), built.rejected) == (0, ()), "it stays in the pool"
    assert shards.act(1, STRANGER, b"\x77" * 20, value=1).status == 1, "nothing else waits"


def test_proposer_tries_to_activate_each_moved_contract_at_most_once_per_block(arrived, monkeypatch):
    """A failed attempt costs its sender nothing, and anyone can fill the pool with them."""
    shards, _, move = arrived
    asked = []
    monkeypatch.setattr(shards.executors[1].builder._openings, "_is_whole", lambda *which: asked.append(which))
    built = shards.attempt(1, STRANGER, MOVER, MOVER_CONTRACT.encode_call("open", move), others=(KEEPER, OTHER))
    assert (len(asked), built.result.transaction_hashes, built.rejected) == (1, (), ())


def test_proposer_pauses_before_it_retries_a_failed_contract_activation(arrived):
    """Otherwise a shard that serves the storage to only one validator could waste all of that validator's views."""
    shards, _, move = arrived
    other, opening = shards.other_node(1), MOVER_CONTRACT.encode_call("open", move)
    assert shards.copy_storage(1, other) == [CopyState.DONE]
    taken = []
    for _ in range(PAUSE_BLOCKS + 1):
        taken.append(len(shards.attempt(1, STRANGER, MOVER, opening, other).result.transaction_hashes))
        shards.wait(1, 1)
        shards.tell(1, shards.executors[1].latest.result.number, other)
    assert taken == [1, *[0] * (PAUSE_BLOCKS - 1), 1]


def test_block_that_activates_a_moved_contract_is_rejected_while_its_storage_is_missing(arrived):
    shards, shop, move = arrived
    other = shards.other_node(1)
    assert shards.copy_storage(1) == [CopyState.DONE]
    lacking = shards.state_root(1)
    assert shards.mover(1, STRANGER, "open", move).status == 1
    height = shards.executors[1].latest.result.number
    with pytest.raises(InvalidBlock, match="still being copied") as caught:
        shards.tell(1, height, other)
    assert caught.value.reason is BlockReason.STORAGE_MISSING
    assert shards.copy_storage(1, other, lacking) == [CopyState.DONE]
    shards.tell(1, height, other)
    assert other.latest.result.hash == shards.executors[1].latest.result.hash
    assert shards.ask(1, shop, "sales(uint256)", 7) == COIN


def test_proposer_does_not_pause_between_activating_two_contracts_with_identical_storage():
    """A proposer delays activations only after a block that was not accepted."""
    shards = Shards()
    shops = [shards.open_shop() for _ in range(2)]
    moves = [shards.send_away([shop], [derivation]) for shop, derivation in shops]
    shards.travel()
    shards.wait(1, 1)
    assert set(shards.copy_storage(1)) == {CopyState.DONE}
    assert [shards.mover(1, STRANGER, "open", move).status for move in moves] == [1, 1]


@pytest.mark.parametrize("is_accepted", [True, False])
def test_forced_committee_handover_lets_the_proposer_retry_a_contract_activation_immediately(is_accepted):
    shards = Shards()
    shop, derivation = shards.open_shop()
    move = shards.send_away([shop], [derivation])
    shards.travel()
    shards.wait(1, 1)
    shards.crosslink_shard(1)
    assert shards.copy_storage(1) == [CopyState.DONE]
    shards.wait(1, 3)
    if is_accepted:
        assert shards.mover(1, STRANGER, "open", move).status == 1
    else:
        assert shards.attempt(1, STRANGER, MOVER, MOVER_CONTRACT.encode_call("open", move)).result.transaction_hashes
    shards.void(1)
    assert shards.stage(1, move) == Stage.ARRIVED
    assert shards.mover(1, STRANGER, "open", move).status == 1


def test_newer_move_requests_do_not_evict_a_storage_download_that_a_block_needs(monkeypatch):
    """Anyone can request moves. A node that never learned which storage it lacks would be stuck at that block forever."""
    monkeypatch.setattr(records, "PENDING_MOVES_MAX", 2)
    shards = Shards("fast")
    shop, derivation = shards.open_shop()
    move = shards.send_away([shop], [derivation])
    shards.travel()
    assert shards.copy_storage(1) == [CopyState.DONE]
    for _ in range(records.PENDING_MOVES_MAX):
        shards.request([shards.open_shop(1, OTHER)[0]], source=1, target=2, user=OTHER)
    other = shards.other_node(1)
    assert shards.mover(1, STRANGER, "open", move).status == 1
    with pytest.raises(InvalidBlock, match="still being copied"):
        shards.tell(1, shards.executors[1].latest.result.number, other)
    assert [one.contract for one in StorageCopies(other).under_way(other.latest.result.hash).arrived] == [shop]
