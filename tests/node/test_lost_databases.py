"""A node that starts with a missing or older database: with peers it says so, and alone it refuses."""

import dataclasses
import shutil
from contextlib import closing
from pathlib import Path

import pytest
import trio
from msgspec.structs import replace

from consensus.beacon.genesis import build_genesis_state
from node import wiring
from node.config import load_config
from node.controls.snapshots import GENESIS_ID, Snapshots
from node.core.chains.shard.chain import ShardChain
from node.core.effects import Now, Persist
from node.core.records import INCARNATION_KEY, HeadRecord, beacon_state_key, head_key
from node.driver.losses import Losses
from node.hosting.shards import _make_head, genesis_of_shards
from primitives.errors import ControlReason, InvalidControl, StartupRefused
from primitives.votes import Instance, base_certificate
from shard.database import LevelDatabase
from shard.executor.store import schema
from shardnet.cluster.copies import require_intact_copies, take_inventories
from shardnet.cluster.fleet import NetworkFailed
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options
from tests.damage import damage

VOTE = Persist(b"~vote", b"1")
FINAL_BLOCK = Persist(head_key(0), HeadRecord(bytes(32), 7, base_certificate(Instance(0, 0), bytes(32))).encode())


def check_copies(layout: Layout, options: Options) -> list[str]:
    return require_intact_copies(layout, options, list(take_inventories(layout, options).values()))


class Stopped:
    """Node 0 of a new network, with the steps by which the daemon opens its databases."""

    def __init__(self, folder: Path, nodes: int, **options: object) -> None:
        self.options = Options(nodes=nodes, **{"shards": 1} | options)
        self.layout = Layout(folder)
        write_network(folder, self.options)
        self.config = load_config(self.layout.config(0), {})
        self.identity = wiring.load_identity(self.config)
        self.folder = self.config.data_dir

    def losses(self) -> Losses:
        return wiring.make_losses(self.config, self.identity)

    def run(self, *records: Persist) -> bool:
        """Open the store and write `records`. Return whether votes were lost."""
        losses = self.losses()
        with closing(losses.open_store()) as store:
            trio.run(store.write, records)
        return losses.has_lost_votes

    def with_older_store(self) -> None:
        self.run(VOTE)
        older = shutil.copytree(self.folder, self.folder.with_name("older"))
        self.run(VOTE)
        damage(self.folder, "node", "older", older)


@pytest.fixture
def alone(tmp_path):
    return Stopped(tmp_path, 1)


@pytest.fixture
def among_peers(tmp_path):
    return Stopped(tmp_path, 2)


def test_lost_votes_are_reported_at_every_start_until_the_core_has_stored_the_loss(among_peers, caplog):
    node = among_peers
    node.with_older_store()
    assert [node.run(VOTE, VOTE) for _ in range(3)] == [True] * 3
    assert "node is older than what this node once wrote" in caplog.text
    with closing(node.losses().open_store()) as store:
        heads = {0: _make_head(node.identity.genesis, 0)}
        core = wiring.make_core(node.config, node.identity, heads, store, Now(0, 0), has_lost_votes=True)
        trio.run(store.write, [effect for effect in core.start() if isinstance(effect, Persist)])
    assert not node.run()
    damage(node.folder, "node", "older", node.folder.with_name("older"))
    assert node.run()


def test_missing_store_is_a_loss_of_votes(among_peers, caplog):
    assert not among_peers.run(VOTE)
    shutil.rmtree(among_peers.folder / "node")
    assert among_peers.run()
    assert "node is missing" in caplog.text
    assert among_peers.run()
    assert "node is empty" in caplog.text
    assert "older" not in caplog.text


def test_only_node_refuses_an_older_or_missing_store_until_all_data_is_moved_aside(alone):
    alone.with_older_store()
    with pytest.raises(StartupRefused, match=r"node is older than .* no peer .* node, node.synced and shard-\* aside"):
        alone.run()
    (alone.folder / "node").rename(alone.folder / "aside")
    with pytest.raises(StartupRefused, match="node-0/node is missing"):
        alone.run()
    assert not (alone.folder / "node").exists()
    (alone.folder / "node.synced").rename(alone.folder / "aside.synced")
    assert not alone.run(VOTE)


def test_only_node_of_an_earlier_release_refuses_a_missing_or_older_store(alone):
    LevelDatabase(alone.folder / "shard-0").close()
    with pytest.raises(StartupRefused, match="node-0/node is missing"):
        alone.run()
    LevelDatabase(alone.folder / "node").close()
    losses = alone.losses()
    head = replace(_make_head(alone.identity.genesis, 0), finalized_number=3)
    with closing(losses.open_store()) as store, pytest.raises(StartupRefused, match="node is older than shard-0"):
        losses.check_shards(store, {0: head})


def test_only_node_refuses_a_missing_or_older_shard(alone):
    alone.run()  # a first start that ended before it created the shard's folder
    alone.run(FINAL_BLOCK)
    with pytest.raises(StartupRefused, match=r"shard-0 is missing: the only node .* no peer"):
        alone.run()
    LevelDatabase(alone.folder / "shard-0").close()
    losses = alone.losses()
    with closing(losses.open_store()) as store, pytest.raises(StartupRefused, match="shard-0 ends at block 0, but block 7 was final"):
        losses.check_shards(store, {0: _make_head(alone.identity.genesis, 0)})


def test_node_with_peers_warns_of_an_older_shard(among_peers, caplog):
    among_peers.run(FINAL_BLOCK)
    losses = among_peers.losses()
    with closing(losses.open_store()) as store:
        losses.check_shards(store, {0: _make_head(among_peers.identity.genesis, 0)})
    assert "block 7 was final: catching up from peers" in caplog.text
    assert not losses.has_lost_votes


@pytest.fixture
def rotating(tmp_path):
    """A validator that hosts only the shards of its seats, which are two of four at genesis."""
    node = Stopped(tmp_path, 12, shards=4, committees="sampled")
    node.identity = dataclasses.replace(node.identity, shards=())
    return node


def test_node_with_a_lost_store_deletes_no_shard_folder(rotating):
    node = rotating
    for shard in range(4):
        LevelDatabase(node.folder / f"shard-{shard}").close()
    with closing(node.losses().open_store()) as store:
        assert wiring.shards_at_start(node.config, node.identity, store) == {0, 1, 2, 3}


def test_node_with_an_older_store_and_no_record_of_its_writes_deletes_no_shard_folder(rotating):
    node = rotating
    genesis = node.identity.genesis
    _, state = build_genesis_state(genesis, genesis_of_shards(genesis, {}))
    node.run(Persist(beacon_state_key(state.beacon), state.encode()))
    (node.folder / "node.synced").unlink()
    for shard in range(4):
        LevelDatabase(node.folder / f"shard-{shard}").close()
    losses = node.losses()
    with closing(losses.open_store()) as store:
        assert not losses.has_lost_votes
        hosted = wiring.shards_at_start(node.config, node.identity, store)
    assert len(list(node.folder.glob("shard-*"))) == 4
    assert hosted == {0, 1, 2, 3}


def test_spare_executors_are_forked_only_after_an_absence_in_which_peers_may_have_pruned(among_peers):
    genesis = among_peers.identity.genesis
    _, state = build_genesis_state(genesis, genesis_of_shards(genesis, {}))
    for timestamp, is_long in ((0, True), (2**40, False)):
        among_peers.run(Persist(beacon_state_key(state.beacon), dataclasses.replace(state, timestamp=timestamp).encode()))
        with closing(among_peers.losses().open_store()) as store:
            assert wiring.may_replace_shards(among_peers.identity, store) == is_long


@pytest.mark.parametrize("is_reset", [False, True])
def test_revert_by_a_release_that_keeps_no_record_is_no_damage(alone, is_reset):
    def count_revert(folder):
        with closing(LevelDatabase(folder / "node")) as database:
            database.write_batch([(INCARNATION_KEY, (1).to_bytes(8, "big"))], sync=True)

    alone.run(VOTE)
    snapshots = Snapshots(alone.folder, ("node",))
    taken = snapshots.take()
    alone.run(VOTE)
    snapshots.revert(GENESIS_ID if is_reset else taken, count_revert)
    assert not alone.run(VOTE)
    assert not alone.run()


def test_damaged_snapshot_is_not_restored(alone):
    alone.run(VOTE)
    snapshots = Snapshots(alone.folder, ("node",))
    taken = snapshots.take()
    snapshots.check_intact(taken)
    damage(snapshots.path, "*/node/*.log", "missing", alone.folder)
    with pytest.raises(InvalidControl) as caught:
        snapshots.check_intact(taken)
    assert caught.value.reason is ControlReason.DAMAGED_SNAPSHOT


def test_network_is_refused_only_if_no_node_has_an_intact_store(among_peers):
    network = among_peers.layout, among_peers.options
    check_copies(*network)
    among_peers.run(VOTE)
    shutil.copytree(among_peers.folder / "node", among_peers.layout.node(1) / "node")
    damage(among_peers.folder, "node/*.log", "missing", among_peers.folder)
    with pytest.raises(NetworkFailed, match=r"node-0/node is damaged .*: move this folder aside"):
        check_copies(*network)
    damage(among_peers.layout.node(1), "node/*.log", "missing", among_peers.folder)
    with pytest.raises(NetworkFailed, match="node/ is damaged, older or missing on every node"):
        check_copies(*network)
    damage(among_peers.layout.folder, "node-*/node", "missing", among_peers.folder)
    with pytest.raises(NetworkFailed, match="node/ is missing on every node"):
        check_copies(*network)


def end_shard_at(folder: Path, height: int) -> None:
    shutil.rmtree(folder / "shard-0", ignore_errors=True)
    with closing(LevelDatabase(folder / "shard-0")) as database:
        database.write_batch([(schema.height_key(number), b"") for number in range(height + 1)], sync=True)


def copy_to_peer(node: Stopped) -> Path:
    peer = node.layout.node(1)
    for name in ("node", "shard-0"):
        shutil.copytree(node.folder / name, peer / name)
    shutil.copy(node.folder / "node.synced", peer)
    return peer


def test_network_whose_shard_is_older_on_every_node_is_refused_every_time(among_peers):
    network = among_peers.layout, among_peers.options
    among_peers.run(FINAL_BLOCK)
    end_shard_at(among_peers.folder, 7)
    peer = copy_to_peer(among_peers)
    assert check_copies(*network) == []
    (peer / "shard-0").rename(peer / "shard-0.next")  # a crash in the middle of a switch
    end_shard_at(among_peers.folder, 2)
    assert check_copies(*network) == [f"{among_peers.folder}/shard-0 ends at block 2, but block 7 was final: catching up from peers"]
    end_shard_at(peer, 6)
    for _ in range(2):
        with pytest.raises(NetworkFailed, match=r"shard-0/ is damaged, older or missing on every node .* restore it from a backup"):
            check_copies(*network)


def test_network_whose_store_is_older_on_every_node_is_refused_every_time(among_peers):
    among_peers.with_older_store()
    end_shard_at(among_peers.folder, 0)
    copy_to_peer(among_peers)
    for _ in range(2):
        with pytest.raises(NetworkFailed, match=r"node/ is damaged, older or missing on every node \(.* is older than"):
            check_copies(among_peers.layout, among_peers.options)


def test_all_damaged_databases_are_named_at_once(among_peers):
    network = among_peers.layout, among_peers.options
    among_peers.run(FINAL_BLOCK)
    end_shard_at(among_peers.folder, 7)
    peer = copy_to_peer(among_peers)
    damage(peer, "*/*.log", "missing", peer)
    with pytest.raises(NetworkFailed, match=r"node-1/node is damaged .*node-1/shard-0 is damaged .* move these folders aside"):
        check_copies(*network)
    for name in ("node", "shard-0"):
        (peer / name).rename(peer / f"aside-{name}")
    assert check_copies(*network) == [f"{peer}/node is missing: catching up from peers"]


def test_shard_lacks_final_blocks_until_it_reaches_the_crosslink_of_its_start(among_peers):
    node = among_peers
    heads = {0: _make_head(node.identity.genesis, 0)}
    with closing(node.losses().open_store()) as store:
        core = wiring.make_core(node.config, node.identity, heads, store, Now(0, 0))
        assert not core.shards[0].lacks_final_blocks
        state = core.beacon.final_state
        core.beacon.tree.head.outcome = dataclasses.replace(state, shards=(dataclasses.replace(state.shards[0], height=2),))
        chain = ShardChain(core.context, 0, core.beacon, heads[0], core.pools[0], {0}, core.production.create_shard_policy(0))
    assert chain.lacks_final_blocks
    chain.tree.head.info = dataclasses.replace(chain.tree.head.info, height=2)
    assert not chain.lacks_final_blocks


def test_folder_that_lost_its_genesis_file_keeps_its_keys(alone):
    alone.run(VOTE)
    keys = alone.layout.validator_keys(0).read_bytes()
    alone.layout.genesis.unlink()
    with pytest.raises(StartupRefused, match=r"genesis.json is missing, but"):
        write_network(alone.layout.folder, alone.options)
    assert alone.layout.validator_keys(0).read_bytes() == keys
