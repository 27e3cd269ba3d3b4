"""The choice of hosted shards, which does not affect the beacon chain's genesis."""

from contextlib import closing
from pathlib import Path

import pytest

from consensus.beacon.genesis import build_genesis_state
from node import wiring
from node.config import load_config
from node.core.sync.ranges import WALK_BLOCKS_MAX
from node.hosting.shards import genesis_of_shards, hosted_shards
from primitives.errors import InvalidConfig
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options
from tests.node.support import make_core, make_genesis


@pytest.mark.parametrize(
    ("listed", "has_validators", "hosted"),
    [(None, False, (0, 1, 2)), (None, True, (0, 1, 2)), ((2, 0, 2), False, (0, 2)), ((), False, ()), ((1,), True, (0, 1, 2))],
)
def test_validators_host_every_shard_and_observers_only_the_listed_ones(
    listed: tuple[int, ...] | None, has_validators: bool, hosted: tuple[int, ...]
) -> None:
    assert hosted_shards(make_genesis(3), listed, has_validators=has_validators) == hosted


def test_validator_with_wide_committees_starts_with_the_shards_of_its_seats(tmp_path: Path) -> None:
    write_network(tmp_path, Options(nodes=12, shards=4, committees="wide"))
    config = load_config(Layout(tmp_path).config(2), {})
    identity = wiring.load_identity(config)
    with closing(wiring.make_losses(config, identity).open_store()) as store:
        # Twelve validators share twenty seats.
        assert len(wiring.shards_at_start(config, identity, store)) in (1, 2)


@pytest.mark.parametrize(
    ("committees", "node", "settings", "archived"),
    [
        ("everyone", 2, {}, {0, 1}),
        ("everyone", 2, {"replay_blocks_max": 0}, {0, 1}),
        ("everyone", 2, {"keep": "1d"}, set()),
        ("everyone", 2, {"checkpoint_start": True}, set()),
        ("wide", 1, {}, {0, 1}),
        ("wide", 2, {}, set()),
        ("wide", 2, {"shards": (1,)}, {1}),
        ("wide", 2, {"validator_keys": None}, {0, 1}),
    ],
)
def test_node_wants_the_whole_history_of_its_permanent_shards_unless_told_otherwise(
    tmp_path: Path, committees: str, node: int, settings: dict[str, object], archived: set[int]
) -> None:
    write_network(tmp_path, Options(nodes=3, committees=committees))
    config = load_config(Layout(tmp_path).config(node), {}).model_copy(update=settings)
    assert wiring.archived_shards(config, wiring.load_identity(config)) == archived


@pytest.mark.parametrize("has_validators", [False, True])
def test_hosting_a_nonexistent_shard_is_a_config_error(has_validators: bool) -> None:
    with pytest.raises(InvalidConfig, match="there is no shard 2: list only shards from 0 to 1"):
        hosted_shards(make_genesis(2), (0, 2), has_validators=has_validators)


def test_beacon_genesis_does_not_depend_on_hosted_shards() -> None:
    roots = {
        build_genesis_state(core.context.genesis, genesis_of_shards(core.context.genesis, {}))[0].hash_tree_root()
        for core in (make_core(), make_core(hosted=(0,)), make_core(hosted=()))
    }
    heads = {make_core(hosted=hosted).beacon.tree.head.info.root for hosted in ((0, 1), (1,), ())}
    assert roots == heads
    assert len(heads) == 1


def test_node_has_caught_up_when_no_peer_is_far_ahead() -> None:
    core = make_core()
    core.start()
    assert core.has_caught_up(core.shards), "it is the whole committee, and need not hear of anybody"
    core.context.fetcher.connect("peer")
    core.context.fetcher.set_heights("peer", {0: WALK_BLOCKS_MAX})
    assert core.has_caught_up(core.shards)
    core.context.fetcher.set_heights("peer", {0: WALK_BLOCKS_MAX + 1})
    assert not core.has_caught_up(core.shards)
    core.context.fetcher.disconnect("peer")
    assert core.has_caught_up(core.shards)
