"""Developer controls on a single-node network, and the networks that do not grant them."""

import itertools
from types import SimpleNamespace

import pytest
import trio

from consensus.simplex.pacing import Rhythm
from node.backend.backend import require_dev_mode
from node.backend.controls_interface import Mining
from node.backend.feed import Feed
from node.config import NodeConfig
from node.controls.controls import HOLD_WAIT_SECONDS, MINED_BLOCKS_MAX, OPERATION_BLOCKS_MAX, Controls
from node.controls.runner import COMMAND_TIMEOUT_SECONDS, TIMESTAMP_MAX
from node.core.effects import Now
from node.core.production.developer.events import DropTransaction, Mine, SetMining, SetTimestamp
from node.core.records import CLOCK_KEY
from node.driver.clock import Clock
from node.driver.loop import clocks
from node.rpc.errors import control_error
from node.wiring import load_identity
from primitives.errors import ControlReason, Interrupted, InvalidConfig, InvalidControl
from primitives.genesis import parse_genesis
from primitives.parameters import Parameters
from shard.contracts import DEVELOPER
from shard.database import MemoryDatabase
from shard.engine.reference import ReferenceEngine
from shard.executor.executor import ShardExecutor
from shard.executor.store.schema import StateReader
from shard.operations import RANDOM_MAX, BlockField, Operation, OperationKind
from shard.pool import Pool, PoolLimits
from shard.rollup.replay import replay
from tests.node.support import make_core, make_genesis, solo_genesis


class Loop:
    """Records the events sent to the core and the effects to perform."""

    def __init__(self):
        self.told, self.performed = [], []

    async def tell(self, event):
        await trio.lowlevel.checkpoint()
        self.told.append(event)

    def perform(self, effects):
        self.performed += effects


def make_controls():
    core, loop, clock = make_core(genesis=solo_genesis()), Loop(), Clock()
    return Controls(core, clock, Feed(core), loop.tell, loop.perform, lambda shard: None, None), core, loop, clock


def reason_of(caught):
    assert len(control_error(caught.value).message.split(". ")) == 1
    assert control_error(caught.value).data == caught.value.reason.code
    return caught.value.reason


async def test_node_refuses_the_random_value_that_its_rules_cannot_store():
    controls, core, loop, _ = make_controls()
    with pytest.raises(InvalidControl, match="only shardnet dev"):
        await controls.operate(0, Operation(OperationKind.BLOCK, DEVELOPER, RANDOM_MAX, slot=BlockField.PREV_RANDAO))
    assert (loop.told, core.context.parameters.rules.allows_largest_random) == ([], False)


def test_developer_controls_are_refused_unless_the_genesis_enables_them():
    with pytest.raises(InvalidControl) as caught:
        require_dev_mode(make_core())
    assert reason_of(caught) is ControlReason.NOT_GRANTED


def test_node_without_validators_has_no_controls():
    require_dev_mode(make_core(genesis=solo_genesis()))
    core = make_core(genesis=solo_genesis(), local=())
    with pytest.raises(InvalidControl) as caught:
        require_dev_mode(core)
    assert reason_of(caught) is ControlReason.NOT_ALONE


def test_validator_that_joined_has_no_controls():
    with pytest.raises(InvalidControl, match="use the network's first node"):
        require_dev_mode(make_core(genesis=solo_genesis(), local=(1,)))


async def test_controls_that_would_stall_other_validators_are_refused():
    controls, core, loop, _ = make_controls()
    core.context.runs_all_validators = False
    for control in (controls.snapshot, lambda: controls.set_mining(Mining.HELD), lambda: controls.set_interval(5000)):
        with pytest.raises(InvalidControl, match="while validators on other nodes vote") as caught:
            await control()
        assert reason_of(caught) is ControlReason.NOT_ALONE
    await controls.set_mining(Mining.AT_ONCE)
    assert loop.told == [SetMining(automine=True)]


def test_genesis_with_controls_must_be_a_devnet():
    text = solo_genesis().to_json().replace('"devnet": true', '"devnet": false')
    with pytest.raises(Exception, match="developer_controls is set, but devnet is not"):
        parse_genesis(text)
    assert Parameters().developer_controls is False


def test_node_with_controls_needs_all_validator_keys(tmp_path):
    from shardnet.cluster.generation.files import write_network
    from shardnet.cluster.layout import Layout, Options

    genesis, layout = write_network(tmp_path, Options(nodes=1, validators_per_node=2)), Layout(tmp_path)
    assert genesis.parameters.developer_controls
    keys = layout.node(0) / "validator-keys.json"
    config = NodeConfig(genesis=layout.genesis, data_dir=tmp_path, node_key=tmp_path / "node.key", validator_keys=keys)
    assert load_identity(config).local == (0, 1)
    keys.write_text(keys.read_text().rpartition(",\n  {")[0] + "]")
    with pytest.raises(InvalidConfig, match="runs only 1 of 2 validators"):
        load_identity(config)
    keys.write_text(keys.read_text().replace('"index": 0', '"index": 2'))
    assert load_identity(config).local == (2,)
    several = write_network(tmp_path / "four", Options())
    assert not several.parameters.developer_controls


async def test_time_controls_reject_past_timestamps_and_years_after_9999():
    controls, core, loop, clock = make_controls()
    newest = core.shards[0].tree.head.outcome.result.timestamp
    for timestamp in (newest, TIMESTAMP_MAX + 1):
        with pytest.raises(InvalidControl) as caught:
            await controls.set_next_timestamp(0, timestamp)
        assert reason_of(caught) is ControlReason.BAD_TIME
    with pytest.raises(InvalidControl):
        await controls.increase_time(TIMESTAMP_MAX)
    with pytest.raises(InvalidControl):
        await controls.mine(0, 1000, 2**40)
    with pytest.raises(InvalidControl):
        await controls.set_next_timestamp(None, core.beacon.final_state.timestamp)
    assert (loop.told, loop.performed, clock.offset_ms) == ([], [], 0)
    await controls.set_next_timestamp(0, newest + 7)
    assert loop.told == [SetTimestamp(0, newest + 7)]
    assert clock().wall_ms // 1000 == newest + 7
    assert [effect.key for effect in loop.performed] == [CLOCK_KEY]


async def test_time_increases_accumulate_in_a_persistent_clock_offset(monkeypatch):
    controls, _, loop, clock = make_controls()
    start, readings = clocks(), itertools.count()
    monkeypatch.setattr("node.driver.clock.clocks", lambda: Now(start.monotonic_ms, start.wall_ms + next(readings)))
    assert await controls.increase_time(3600) == 3600
    assert await controls.increase_time(60) == 3660
    again = Clock(loop.performed[-1].value)
    assert again.offset_ms == clock.offset_ms == 3_660_000
    assert again().monotonic_ms <= clocks().monotonic_ms  # The offset does not affect the monotonic clock.
    assert abs(again().wall_ms - start.wall_ms - 3_660_000) < 1000
    assert Clock(Clock(None).record().value).offset_ms == 0


async def test_mining_command_is_limited_in_blocks_and_duration(autojump_clock):
    controls, core, loop, _ = make_controls()
    with pytest.raises(InvalidControl) as caught:
        await controls.mine(0, MINED_BLOCKS_MAX + 1, 1)
    assert reason_of(caught) is ControlReason.TOO_MANY_BLOCKS
    core.context.genesis.parameters.__dict__["epoch_length"] = MINED_BLOCKS_MAX + 1
    with pytest.raises(InvalidControl) as caught:
        await controls.jump_epoch()
    assert reason_of(caught) is ControlReason.TOO_MANY_BLOCKS
    started = trio.current_time()
    with pytest.raises(Interrupted) as interrupted:
        await controls.mine(0, 3, 1)  # No core builds these blocks.
    assert interrupted.value.limit == "order_seconds_max"
    assert trio.current_time() - started == COMMAND_TIMEOUT_SECONDS
    assert loop.told == [Mine(0, 3, 1)]


async def test_long_mining_command_may_exceed_the_command_timeout_and_does_not_block_other_commands(autojump_clock, monkeypatch):
    controls, _, _, _ = make_controls()
    counts = []

    async def mine(chain, until, interval_s, *, spaces_first):
        assert spaces_first == bool(counts)
        await trio.sleep(1)
        counts.append(until)

    monkeypatch.setattr(controls.runner, "mine_until", mine)
    async with trio.open_nursery() as mining:
        mining.start_soon(controls.mine, 0, 10_000, 1)
        await trio.sleep(0.5)
        await controls.increase_time(1)
        assert len(counts) == 1
    assert sum(counts) == 10_000
    assert len(counts) > COMMAND_TIMEOUT_SECONDS


@pytest.mark.parametrize("blocks", [0, 5, OPERATION_BLOCKS_MAX, None])
async def test_developer_operation_mines_blocks_until_its_transaction_is_included_or_a_limit_is_reached(blocks, monkeypatch):
    controls, _, _, _ = make_controls()
    mined = []

    async def mine(chain, until, *, is_operation):
        assert is_operation
        await trio.lowlevel.checkpoint()
        mined.append((chain, until))

    class Shard:
        async def receipt(self, transaction):
            await trio.lowlevel.checkpoint()
            return SimpleNamespace(status=1) if blocks is not None and len(mined) >= blocks else None

    monkeypatch.setattr(controls.runner, "mine_until", mine)
    if blocks is not None:
        assert await controls._included(0, Shard(), b"hash") == 1
        assert mined == [(0, 1)] * blocks
        return
    with pytest.raises(Interrupted) as interrupted:
        await controls._included(0, Shard(), b"hash")
    assert interrupted.value.limit == "operation_blocks_max"
    assert len(mined) == OPERATION_BLOCKS_MAX


def test_automine_builds_immediately_and_survives_a_core_reset():
    core = make_core(genesis=solo_genesis())
    core.start()
    shard = core.shards[0]
    root = shard.tree.head.info.root
    assert shard.sees_work(root)
    assert not shard.wants_now(root)
    core.handle(SetMining(True), core.context.now)
    assert shard.wants_now(root)
    core.reset(core_heads(core), {number: Pool(PoolLimits()) for number in core.shards}, core.context.now)
    core.start()
    assert core.shards[0] is not shard
    assert core.shards[0].wants_now(root)
    core.handle(SetMining(False), core.context.now)
    assert not core.shards[0].wants_now(root)


async def test_manual_mining_pauses_shard_blocks_but_not_beacon_blocks():
    controls, core, loop, _ = make_controls()
    core.start()
    shard, beacon = core.shards[0], core.beacon
    assert controls.mining is Mining.PACED
    await controls.set_mining(Mining.HELD)
    assert loop.told == [SetMining(False, Rhythm.ON_REQUEST)]
    core.handle(loop.told[-1], core.context.now)
    assert (controls.mining, controls.interval_ms) == (Mining.HELD, None)
    assert shard.pace(shard.tree.head.info.root) is Rhythm.ON_REQUEST
    assert beacon.pace(beacon.tree.head.info.root) is Rhythm.BLOCK_TIME
    await controls.set_interval(5000)
    core.handle(loop.told[-1], core.context.now)
    assert (controls.mining, controls.interval_ms) == (Mining.HELD, 5000)
    await controls.set_interval(0)
    assert loop.told[-1] == SetMining(False, Rhythm.ON_REQUEST)
    assert await controls.drop_transaction(0, b"\x01" * 32) is False
    assert loop.told[-1] == DropTransaction(0, b"\x01" * 32)


async def test_switching_to_manual_mining_waits_for_a_block_in_progress(autojump_clock):
    controls, core, _, _ = make_controls()
    core.shards[0].started_height, started = 1, trio.current_time()
    await controls.set_mining(Mining.HELD)
    assert trio.current_time() - started == HOLD_WAIT_SECONDS


def core_heads(core):
    genesis, heads = core.context.genesis, {}
    for number in core.shards:
        database = MemoryDatabase()
        engine = ReferenceEngine(genesis.parameters, number, StateReader(database), replay)
        heads[number] = ShardExecutor(database, genesis, number, engine, lambda: 0.0).head()
    return heads


@pytest.mark.parametrize(
    ("amsterdam_time", "version", "gas"),
    [(None, 1, (21_400, 61_000)), (0, 1, (12_640, 76_000)), (2**40, 1, (21_400, 76_000)), (None, 32, (12_640, 76_000))],
)
def test_developer_operation_has_enough_gas_for_each_fork_that_may_mine_it(amsterdam_time, version, gas):
    parameters = Parameters(shard_count=2, rules_version=3, developer_controls=True, amsterdam_time=amsterdam_time)
    core = make_core(genesis=make_genesis().model_copy(update={"parameters": parameters}))
    core.beacon.upgrades.active = version
    controls = Controls(core, Clock(), Feed(core), None, None, lambda shard: None, None)
    assert tuple(controls._operation_gas(0, b"\1" * size) for size in (10, 1000)) == gas
