"""A copy is refused if it could not start, and only then. tests/released/test_backups.py has the slower cases."""

import os
import shutil
from contextlib import closing
from dataclasses import replace

import pytest
import tomlkit

from node.core.records import GENESIS_KEY
from p2p.node_key import load_or_create_identity
from shard.database import LevelDatabase
from shardnet.cluster.accounts.stored import PUBLIC
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Options
from shardnet.cluster.machines import store_hosts
from tests.damage import damage
from tests.node.test_lost_databases import FINAL_BLOCK, end_shard_at
from tests.released.test_data import unpack
from tests.shardnet.backups.support import files, names_in, node_starts, restore_damaged, run, starts, warnings_of, write


@pytest.fixture(scope="module")
def stored(tmp_path_factory):
    folder = tmp_path_factory.mktemp("stored")
    unpack("253bf59", folder)
    assert starts(folder / "solo")  # adds the files of today's release
    return folder / "solo"


@pytest.fixture
def solo(stored, tmp_path, monkeypatch):
    """The only node of a network, with real blocks on two shards."""
    monkeypatch.chdir(tmp_path)
    return shutil.copytree(stored, tmp_path / ".shardnet")


@pytest.fixture
def four(tmp_path, monkeypatch):
    """Four nodes with a faucet key, whose shard ends at block 7."""
    monkeypatch.chdir(tmp_path)
    folder = tmp_path / ".shardnet"
    genesis = write_network(folder, Options(shards=1), accounts=replace(PUBLIC, mnemonic=""))
    write(folder, GENESIS_KEY, genesis.root)
    write(folder, FINAL_BLOCK.key, FINAL_BLOCK.value)
    for node in folder.glob("node-*"):
        end_shard_at(node, 7)
    return folder


@pytest.fixture
def compose(four):
    store_hosts(four, [f"node-{node}" for node in range(4)])
    return four


def test_backup_without_any_one_file_or_folder_is_refused_or_starts(solo, tmp_path):
    shutil.rmtree(solo / "node-0/snapshots")
    run("backup", "saved")
    accepted = {name: restore_damaged(tmp_path / "saved", name, "missing") for name in names_in(tmp_path / "saved")}
    assert not any(accepted[name] for name in ("genesis.json", "node-0/shard-1", "node-0/validator-keys.json"))
    assert all(accepted[name] for name in ("network.json", "node-0/node.toml", "node-0/node.key"))


@pytest.mark.parametrize("name", ["genesis.json", "node-0/node.toml", "node-0/node.key", "node-0/validator-keys.json"])
def test_backup_with_an_empty_file_is_refused(solo, tmp_path, name):
    run("backup", "saved")
    assert not restore_damaged(tmp_path / "saved", name, "empty")


@pytest.mark.parametrize("part", ["", "node-0"])
def test_only_copy_of_a_shard_behind_a_dangling_link_fails_the_backup(solo, tmp_path, part):
    shard = solo / "node-0/shard-0"
    shard.rename("unmounted")
    shard.symlink_to(tmp_path / "disk")
    output = run("backup", "saved", "--data-dir", solo / part, code=2)
    assert f"{shard} is not copied, because it links to {tmp_path}/disk" in output
    assert f"could not start, because {shard} is missing" in output
    assert names_in(tmp_path, "*") == [".shardnet", "unmounted"]
    os.rename("unmounted", "disk")
    run("backup", "saved", "--data-dir", solo / part)


def test_interrupted_revert_is_no_loss_and_the_checks_leave_the_copy_unchanged(solo, tmp_path):
    (solo / "node-0/revert").mkdir()
    (solo / "node-0/shard-1").rename(solo / "node-0/revert/shard-1")
    (solo / "supervisor.json").unlink(missing_ok=True)
    assert warnings_of("backup", "saved") == warnings_of("restore", "saved", "--data-dir", "new") == []
    assert files(solo).items() < files(tmp_path / "saved").items()
    assert starts(tmp_path / "new")


def test_abi_file_is_needed_if_it_belongs_in_the_folder(network):
    config = network / "node-0/node.toml"
    config.write_text('abi = ["../../project", "../abis"]\n' + config.read_text())
    assert f"because {network}/abis is missing" in run("backup", "saved", code=2)
    (network / "abis").mkdir()
    assert warnings_of("backup", "saved") == []


def test_genesis_of_another_network_is_refused(four):
    write(four, GENESIS_KEY, bytes(32))
    assert f"{four}/node-0/node was created with another genesis file" in run("backup", "saved", code=2)


def test_key_outside_is_named_and_a_full_path_inside_is_checked_in_the_backup(solo, tmp_path):
    config, keys = solo / "node-0/node.toml", solo / "node-0/validator-keys.json"
    config.write_text(config.read_text().replace(keys.name, str(keys)))
    run("backup", "saved")
    os.unlink("saved/node-0/validator-keys.json")
    assert "saved/node-0/validator-keys.json is missing" in run("restore", "saved", code=2)
    keys.rename("keys.json")
    config.write_text(config.read_text().replace(str(keys), "../../keys.json"))
    expected = [f"{tmp_path}/keys.json is outside the folder, and not in the backup: keep a copy"]
    assert warnings_of("backup", "second") == warnings_of("restore", "second") == expected


@pytest.mark.parametrize("kind", ["four", "compose"])
def test_shard_needs_one_intact_copy(request, kind):
    folder = request.getfixturevalue(kind)
    damage(folder, "node-[012]/shard-0", "missing", folder)
    assert warnings_of("restore", folder) == [
        f"{folder}/node-{node}/shard-0 is missing, so that node must catch up from a peer" for node in range(3)
    ]
    end_shard_at(folder / "node-3", 6)
    assert "older or missing on every node" in run("restore", folder, code=2)


def test_files_that_up_recreates_are_not_needed(four):
    for pattern in ("node-*/faucet.key", "node-*/node.toml", "node-3/validator-keys.json"):
        damage(four, pattern, "missing", four)
    assert warnings_of("restore", four) == [f"{four}/node-3/validator-keys.json is missing, so node 3 will not vote"]
    (four / "node-2/validator-keys.json").unlink()
    run("restore", four, code=2)


def test_copy_that_ends_after_two_nodes_does_not_replace_four(four, tmp_path):
    damage(shutil.copytree(four, tmp_path / "copy"), "node-[23]", "empty", four)
    assert "node-2/node.toml is missing" in run("restore", "copy", "--id", "new", code=2)


@pytest.mark.parametrize("name", ["node.toml", "validator-keys.json", "faucet.key"])
def test_compose_recreates_nothing_but_runs_without_one_node(compose, name):
    (compose / "node-1" / name).unlink()
    assert warnings_of("restore", compose) == [f"{compose}/node-1/{name} is missing: repair it before you start that node"]
    (compose / "node-2" / name).unlink()
    assert f"node-2/{name} is missing" in run("restore", compose, code=2)


def test_faucet_that_a_variable_turns_off_needs_no_key(compose, monkeypatch):
    damage(compose, "node-*/faucet.key", "missing", compose)
    monkeypatch.setenv("SHARDNET_FAUCET", "false")
    assert warnings_of("restore", compose) == []


@pytest.mark.parametrize("others", [("network.json", "hosts.json", "node-[023]"), ("node-[023]/node", "node-[023]/shard-0")])
def test_one_machine_of_several_needs_its_genesis_but_no_shard(compose, others):
    for pattern in (*others, "node-1/shard-0"):
        damage(compose, pattern, "missing", compose)
    assert "must catch up" in run("restore", compose, "--id", "new")
    (compose / "genesis.json").unlink()
    assert "genesis.json is missing" in run("restore", compose, "--id", "new", code=2)


def test_observer_and_node_that_never_started_need_no_further_files(four):
    os.mkdir("observer")
    (four / "node-3/node").rename("observer/node")
    shutil.rmtree(four / "node-3/shard-0")
    assert warnings_of("restore", "observer", "--data-dir", "observer", "--id", "new") == []
    assert warnings_of("restore", four, "--id", "new") == [f"{four}/node-3 holds no chains"]


@pytest.mark.parametrize("name", ["node.toml", "node.key", "validator-keys.json"])
def test_three_of_four_nodes_can_be_started_by_hand(four, name):
    (four / "node-1" / name).write_text("?")
    (warning,) = warnings_of("restore", four)
    assert warning.startswith(f"{four}/node-1/{name} is invalid")
    (four / "node-2/validator-keys.json").write_text("[]")
    run("restore", four, code=2)


def test_nodes_need_no_list_of_accounts(four):
    (four / "test-accounts.json").write_text("?")
    assert warnings_of("restore", four) == [f"{four}/test-accounts.json is invalid: repair it before you start the network"]


def test_node_with_the_databases_of_another_network_is_tolerated_but_is_no_copy(compose):
    with closing(LevelDatabase(compose / "node-3/node")) as database:
        database.write_batch([(GENESIS_KEY, bytes(32))], sync=True)
    assert "node-3/node was created with another genesis file" in run("restore", compose)
    run("backup", "saved", "--data-dir", compose / "node-3", code=2)
    damage(compose, "node-[012]/shard-0", "missing", compose)
    assert "missing on every node" in run("restore", compose, code=2)


def add_peer(config):
    settings = tomlkit.parse(config.read_text()).unwrap()
    peer = {"host": "127.0.0.1", "port": 1, "peer_id": str(load_or_create_identity(config.with_name("peer.key")))}
    config.write_text(tomlkit.dumps(settings | {"peers": [*settings.get("peers", ()), peer]}))


@pytest.mark.parametrize("is_inside", [False, True])
@pytest.mark.parametrize(("kind", "code"), [("four", 0), ("solo", 2)])
def test_known_observer_may_have_the_last_copy_of_a_shard_unless_the_node_is_alone(request, kind, code, is_inside):
    folder = request.getfixturevalue(kind)
    if is_inside:
        shutil.copytree(folder / "node-0", folder / "observer")
    else:
        add_peer(folder / "node-0/node.toml")
    damage(folder, "node-*/shard-0", "missing", folder)
    assert ("shard-0 is missing" if code else "delete no other copy") in run("restore", folder, code=code)


def test_later_validator_may_have_the_last_copy_of_a_shard(solo, monkeypatch):
    monkeypatch.setattr("node.core.local_validators._voters", lambda state: {0, 1000})
    shutil.rmtree(solo / "node-0/shard-0")
    assert "delete no other copy" in run("restore", solo)
    assert node_starts(solo / "node-0")


def test_node_that_joined_a_network_of_one_needs_no_shard(solo):
    node = solo / "node-0"
    add_peer(node / "node.toml")
    (node / "validator-keys.json").write_text("[]")
    shutil.rmtree(node / "shard-0")
    assert "must catch up" in run("backup", "saved", "--data-dir", node)
    assert node_starts(node)
