"""A node stops voting when its supply or balances do not add up. The tests corrupt the numbers at their source."""

from dataclasses import replace

import msgspec
import pytest

from consensus.beacon.genesis import build_genesis_state
from consensus.signatures import BlsScheme
from node.core.chains.supply_checks import ABSTENTION_NOTICE, block_imbalance, record_imbalance, state_imbalance
from node.core.core import Core
from node.core.effects import BlockBuilt, BlockFilled, Build, Finalize, Now, Observe, Persist, Publish, ShardFinalized, Tick
from node.core.records import HeadRecord, head_key
from node.hosting.shards import genesis_of_shards
from p2p.messages import ConsensusBatch
from primitives.receipts import EMPTY_CHANNEL, empty_summary
from primitives.types import ValidatorIndex
from primitives.votes import Instance, Proposal, base_certificate
from shard.database import MemoryDatabase
from shard.engine.reference import ReferenceEngine
from shard.executor.executor import ShardExecutor
from shard.executor.store.schema import StateReader
from shard.pool import Pool, PoolLimits
from shard.results import BuildContext
from shard.rollup.replay import replay
from shard.views import big, small
from tests.node.support import KEY, make_genesis

START = Now(1_000, 1_000_000)


def executors(genesis):
    made = {}
    for shard in range(genesis.parameters.shard_count):
        database = MemoryDatabase()
        engine = ReferenceEngine(genesis.parameters, shard, StateReader(database), replay)
        made[shard] = ShardExecutor(database, genesis, shard, engine, lambda: 0.0)
    return made


def core_with(genesis, heads, state_changes, store=None):
    store = {} if store is None else store
    block, state = build_genesis_state(genesis, genesis_of_shards(genesis, heads))
    return Core(
        genesis=genesis,
        genesis_block=block,
        genesis_state=replace(state, **state_changes),
        heads=heads,
        pools={shard: Pool(PoolLimits()) for shard in heads},
        scheme=BlsScheme({0: KEY}),
        local=(ValidatorIndex(0),),
        read=store.get,
        now=START,
        scan=lambda prefix, start=b"", count=None: dict(
            [(key, value) for key, value in store.items() if key.startswith(prefix) and key >= start][:count]
        ),
    )


def spoken(effects):
    batches = [e.message for e in effects if isinstance(e, Publish) and isinstance(e.message, ConsensusBatch)]
    return [message for batch in batches for message in (*batch.votes, *batch.proposals, *batch.wakes)]


def live(spoil, heads=None, state_changes=None, seconds=10):
    """Run a one-validator network in which `spoil` may alter built blocks. Return the core, its messages and its imbalance reports."""
    genesis, store = make_genesis(), {}
    made = executors(genesis)
    heads = heads or {shard: executor.head() for shard, executor in made.items()}
    core = core_with(genesis, heads, state_changes or {}, store)
    pending, said, observed = list(core.start()), [], []
    for step in range(seconds * 20):
        now = Now(START.monotonic_ms + 50 * (step + 1), START.wall_ms + 50 * (step + 1))
        said += spoken(pending)
        observed += [effect.labels["why"] for effect in pending if isinstance(effect, Observe) and effect.name == "unsound"]
        store.update({effect.key: effect.value for effect in pending if isinstance(effect, Persist)})
        for key in [key for key, value in store.items() if value is None]:
            del store[key]
        events = [Tick()]
        for effect in pending:
            if isinstance(effect, Finalize):
                events.append(ShardFinalized(effect.shard, effect.root, made[effect.shard].finalize(effect.root)))
            if isinstance(effect, Build):
                executor, view = made[effect.shard], effect.context.view
                asked = effect.parent, effect.context, effect.candidates, effect.budget_ms
                if effect.is_sealed:
                    events.append(BlockBuilt(effect.shard, effect.parent, view, spoil(effect.shard, executor.build(*asked))))
                else:
                    events.append(BlockFilled(effect.shard, effect.parent, view, executor.fill(*asked)))
        pending = core.handle_all(events, now)
    return core, said, observed


def honest(shard, built):
    return built


def test_node_with_consistent_balances_proposes_on_every_chain():
    core, said, observed = live(honest)
    assert {message.vote.instance.chain for message in said if isinstance(message, Proposal)} == {0, 1, 2}
    assert (core.context.imbalance, observed) == ("", [])


def test_wrong_balance_on_one_shard_stops_voting_on_all_chains():
    def one_wei_more(shard, built):
        supply = small(built.result.supply) + (shard == 1)
        return msgspec.structs.replace(built, result=msgspec.structs.replace(built.result, supply=big(supply)))

    core, said, observed = live(one_wei_more)
    assert observed == [f"the balances of shard 1 are off by 1 wei at block 1: {ABSTENTION_NOTICE}"]
    assert core.context.imbalance == observed[0]
    assert not any(message.vote.instance.chain == 1 for message in said if isinstance(message, Proposal))
    quiet, again = live_on(core, 40)
    assert (quiet, again) == ([], [])


def live_on(core, steps):
    said, observed = [], []
    for step in range(steps):
        effects = core.handle(Tick(), Now(50_000 + 100 * step, 1_050_000 + 100 * step))
        said += spoken(effects)
        observed += [effect for effect in effects if isinstance(effect, Observe) and effect.name == "unsound"]
    return said, observed


@pytest.mark.parametrize("wei", [-3, 7])
def test_wrong_beacon_supply_is_detected_at_startup(wei):
    core, said, observed = live(honest, state_changes={"genesis_wei": 2 * 10**22 + 32 * 10**18 - wei})
    assert core.context.imbalance == f"the supply invariant is off by {wei} wei at beacon block 0: {ABSTENTION_NOTICE}"
    assert said == []
    assert observed == [core.context.imbalance]


def test_wrong_stored_balance_is_detected_at_startup():
    genesis = make_genesis()
    heads = {shard: executor.head() for shard, executor in executors(genesis).items()}
    supply = small(heads[0].result.supply)
    heads[0] = msgspec.structs.replace(heads[0], result=msgspec.structs.replace(heads[0].result, supply=big(supply - 2)))
    core, said, _ = live(honest, heads)
    assert core.context.imbalance == f"the balances of shard 0 are off by -2 wei at block 0: {ABSTENTION_NOTICE}"
    assert said == []


def test_supply_imbalance_in_a_downloaded_state_is_reported_without_stopping_voting():
    """The committee that finalized the state invented coins. Later changes to the balances are still checked."""
    genesis, store = make_genesis(), {}
    made = executors(genesis)
    core = core_with(genesis, {shard: executor.head() for shard, executor in made.items()}, {}, store)
    store.update({effect.key: effect.value for effect in core.start() if isinstance(effect, Persist) and effect.value is not None})
    reference = core.beacon.reference(0, core.beacon.tree.head.info.root)
    context = BuildContext.of(reference, bytes(20), 0, 1, 0, genesis.timestamp + 1, {})
    built = made[0].build(made[0].head().result.hash, context, (), 100)
    made[0].finalize(built.result.hash)

    def start(wei):
        heads = {shard: executor.head() for shard, executor in made.items()}
        supply = big(small(heads[0].result.supply) + wei)
        heads[0] = msgspec.structs.replace(heads[0], result=msgspec.structs.replace(heads[0].result, supply=supply))
        return core_with(genesis, heads, {}, store)

    core = start(-5)
    effects = core.start()
    assert [effect.labels["wei"] for effect in effects if isinstance(effect, Observe) and effect.name == "supply_differs"] == ["-5"]
    assert core.context.imbalance == ""
    store.update({effect.key: effect.value for effect in effects if isinstance(effect, Persist) and effect.value is not None})
    certificate = base_certificate(Instance(0, 0), built.result.hash)
    store[head_key(0)] = HeadRecord(built.result.hash, 1, certificate).encode()
    assert start(-5).context.imbalance == ""
    assert start(-4).context.imbalance == f"the balances of shard 0 are off by 1 wei at block 1: {ABSTENTION_NOTICE}"


def test_imbalance_checks_detect_a_difference_of_one_wei():
    genesis = make_genesis()
    made = executors(genesis)
    _, state = build_genesis_state(genesis, genesis_of_shards(genesis, {shard: one.head() for shard, one in made.items()}))
    assert state_imbalance(state) == record_imbalance(0, state, 10**22) == ""
    moved = replace(state, shards=(replace(state.shards[0], supply=10**22 - 1), replace(state.shards[1], supply=10**22 + 1)))
    assert state_imbalance(moved) == "", "two wrongs that make a right in the whole"
    assert record_imbalance(0, moved, 10**22).startswith("the recorded supply of shard 0 is off by -1 wei")
    assert record_imbalance(1, moved, 10**22).startswith("the recorded supply of shard 1 is off by 1 wei")
    sent = replace(EMPTY_CHANNEL, value=30)
    outgoing, incoming = (EMPTY_CHANNEL, sent, sent), (EMPTY_CHANNEL, sent, EMPTY_CHANNEL)
    summary = replace(empty_summary(2), burned=5, fees=1, outgoing=outgoing, incoming=incoming)
    assert summary.net == -36
    assert block_imbalance(0, 1, 64, 100, summary) == ""
    assert block_imbalance(0, 1, 65, 100, summary).startswith("the balances of shard 0 are off by 1 wei at block 1")
