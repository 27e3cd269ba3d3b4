"""Pruning during the storage downloads of moving contracts."""

import pytest

from primitives.settings.retention import Retention
from shard.executor.store.schema import WHOLE_TABLE
from shard.moving.records import required_storage
from shard.pruning.pruner import Pruner
from shard.results import CopyState, RequiredStorage
from shard.sync.nodes import Kind, join
from shard.transactions.encoding import encode_impersonated
from tests.shard.moving.support import COIN, STRANGER, Shards, call_data
from tests.shard.pruning.support import KEPT, Shard, missing_nodes
from tests.shard.sync.test_storage import Contract
from tests.simulation import receipt_world


@pytest.fixture
def shard():
    return Shard()


def wanted(contract):
    return RequiredStorage(contract.code[:20], contract.code, contract.root, 1)


def download(shard, contract, step=None, steps=1000):
    step = step or shard.copies.step(wanted(contract), (), b"", 1, True)
    while step.state is CopyState.UNDER_WAY and steps:
        asked, steps = step.wanted[0] if step.wanted else (), steps - 1
        step = shard.copies.step(wanted(contract), asked, join(contract.answer(asked, 1000)), 1, False)
    return step


def is_complete(shard, contract):
    return shard.executor.is_whole(contract.root, contract.code) and not missing_nodes(shard.database, contract.root, Kind.STORAGE)


def test_pruning_removes_prefetched_storage_if_the_move_never_completes(shard):
    contract = Contract(60)
    shard.prune()
    download(shard, contract)
    shard.mine(2)
    shard.prune(Retention(0, 3))
    assert is_complete(shard, contract)
    shard.mine(2)
    shard.prune()
    assert missing_nodes(shard.database, contract.root, Kind.STORAGE) == [contract.root]
    assert not shard.keys(WHOLE_TABLE)
    download(shard, contract)
    assert is_complete(shard, contract), "the finished download was forgotten"


def test_pruning_keeps_downloaded_contract_storage_that_a_retained_block_may_need(shard):
    contract = Contract(60)
    shard.prune()
    download(shard, contract)
    shard.mine(4)
    assert shard.executor.claim(contract.root, contract.code)
    shard.mine(2)
    assert shard.prune().begins == 5
    assert is_complete(shard, contract)


def test_first_pruning_round_keeps_storage_downloaded_for_a_retained_block(shard):
    contract = Contract(60)
    shard.mine(4)
    download(shard, contract)
    shard.mine(1)
    assert shard.prune().begins == 4
    assert not missing_nodes(shard.database, contract.root, Kind.STORAGE)


def test_pruning_keeps_an_old_storage_trie_that_a_running_download_reuses(shard):
    first, second = Contract(60), Contract(60, b"other code")
    shard.prune()
    download(shard, first)
    shard.mine(4)
    step = download(shard, second, steps=0)
    shard.prune()
    assert download(shard, second, step).state is CopyState.DONE
    assert is_complete(shard, second)


def test_download_restarted_by_pruning_completes_without_blaming_the_peer(shard):
    contract = Contract(300)
    shard.prune()
    step = download(shard, contract, steps=4)
    assert step.state is CopyState.UNDER_WAY
    shard.mine(4)
    shard.prune()
    assert download(shard, contract, step).state is CopyState.DONE
    assert is_complete(shard, contract)


def test_a_contract_moves_while_both_shards_prune():
    shards = Shards("fast")
    pruners = [Pruner(executor) for executor in shards.executors[:2]]

    def prune():
        for number, pruner in enumerate(pruners):
            shards.wait(number, 3)
            shards.crosslink_shard(number)
            while not (step := pruner.step(KEPT)).is_done:
                pass
            assert step.begins == shards.executors[number].latest.result.number - 1

    shop, derivation = shards.open_shop()
    assert shards.act(0, STRANGER, shop, call_data("buy(uint256)", 4), value=COIN).status == 1
    move = shards.send_away([shop], [derivation])
    shards.travel()
    prune()
    assert shards.copy_storage(1) == [CopyState.DONE]
    prune()
    prune()
    (arrived,) = required_storage(lambda account, slot: shards.executors[1].engine.storage(shards.state_root(1), account, slot))
    assert shards.executors[1].is_whole(arrived.storage_root, arrived.code_hash)
    assert shards.mover(1, STRANGER, "open", move).status == 1
    prune()
    assert shards.ask(1, shop, "sales(uint256)", 4) == COIN


def test_pruning_keeps_the_index_entry_of_a_transaction_mined_again_in_a_later_block(monkeypatch):
    monkeypatch.setattr(receipt_world, "PARAMETERS", receipt_world.PARAMETERS.model_copy(update={"developer_controls": True}))
    shards = Shards("fast")
    executor, (shop, derivation) = shards.executors[1], shards.open_shop()
    shards.act(1, STRANGER, shop, value=COIN)
    move = shards.send_away([shop], [derivation])
    shards.travel()
    assert shards.copy_storage(1) == [CopyState.DONE]

    def impersonate(nonce):
        chain_id = shards.parameters.chain_id_base + 1
        raw = encode_impersonated(chain_id=chain_id, sender=shop, nonce=nonce, fee=10**10, tip=0, gas=50_000, to=shop, value=0, data=b"")
        shards.extend_shard(1, [(raw, shop)])
        return executor.latest.result

    impersonate(0)
    earlier = impersonate(1)
    assert shards.mover(1, STRANGER, "open", move).status == 1
    later = impersonate(1)
    assert later.transaction_hashes == earlier.transaction_hashes
    shards.crosslink_shard(1)
    assert Pruner(executor).step(KEPT, budget_ms=10**6).begins == earlier.number + 1
    assert executor.store.locate(later.transaction_hashes[0]) == (later.hash, 0)
