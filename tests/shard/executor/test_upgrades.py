"""Each block runs under its own version, in building, validation, calls and traces."""

import json
from dataclasses import replace
from itertools import combinations

import msgspec
import pytest

from node.rpc.render import DeliveryFormat, render_transaction
from primitives.blocks import ShardBlock
from primitives.errors import InvalidBlock
from primitives.forks import GENESIS_VERSION
from primitives.genesis import GenesisAccount
from primitives.headers import ShardHeader
from primitives.limits import limit_parameters
from primitives.receipts import EMPTY_CHANNEL, ReceiptKind, Summary
from primitives.rules import NEWEST
from primitives.upgrades import version_of
from shard.contracts import DEPLOYER_ADDRESS, DEPLOYER_CODE, INBOX, INBOX_CONTRACT, OUTBOX, OUTBOX_CONTRACT
from shard.deliveries import NONCE_BASE
from shard.engine.reference.migrations import migrate
from shard.executor.queries.block_simulation import BlockSimulator
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.reads import ShardReader
from shard.executor.queries.tracing import BlockTracer
from shard.simulations import BlockToSimulate, CallToSimulate
from shard.system import genesis_contracts
from shard.views import CallRequest, NextBlock, TraceConfig, big
from tests.shard.engine.support import Shard
from tests.shard.engine.tracing.support import message, no_meter
from tests.shard.executor.support import COINBASE, ROOM_MS, address, context, make_executor, make_genesis, reference, transfer

SHARD = 1
COUNTER = b"\x61" * 20
COUNTER_CODE = bytes.fromhex("60011e5f5260205ff3")
"""Returns CLZ(1), which needs Osaka."""
THIS_SHARD = INBOX_CONTRACT.encode_call("thisShard")
RULES_PATHS = [path for count in range(2, NEWEST) for path in combinations(range(2, NEWEST + 1), count)]
"""Each sequence of rules versions that a network can pass through."""


class Chain:
    def __init__(self, rules_version=2, *accounts):
        genesis = make_genesis(rules_version=rules_version, **limit_parameters(rules_version))
        counter = GenesisAccount(address=COUNTER, nonce=1, code=COUNTER_CODE)
        self.genesis = genesis.model_copy(update={"accounts": (*genesis.accounts, counter, *accounts)})
        self.executor = make_executor(self.genesis, shard=SHARD)
        self.reader = ShardReader(self.executor)
        self.calls = CallSimulator(self.executor, self.reader)
        self.nonce = 0
        self.received = ()

    def build(self, version, *sent, delivered=None, kind=ReceiptKind.CALL):
        """Build a block with transactions given as (to, data), after an optional message with the same form."""
        new = () if delivered is None else (message(len(self.received), kind, to=delivered[0], data=delivered[1], amount=0),)
        new = tuple(replace(receipt, source=0, destination=SHARD) for receipt in new)
        self.received += new
        inbound = (EMPTY_CHANNEL.add(self.received, self.genesis.parameters.receipt_form), EMPTY_CHANNEL, EMPTY_CHANNEL)
        signed = [transfer(self.genesis, 0, self.nonce + i, to, 0, 200_000, data, shard=SHARD) for i, (to, data) in enumerate(sent)]
        self.nonce += len(sent)
        latest = self.executor.latest.result
        given = msgspec.structs.replace(context(latest.number + 1, available={0: new}, inbound=inbound), version=version)
        return self.executor.build(latest.hash, given, signed, ROOM_MS)

    def mine(self, *arguments, **options):
        block_hash = self.build(*arguments, **options).result.hash
        self.executor.finalize(block_hash)
        return list(self.executor.store.transactions(block_hash))

    def call(self, selector, to, data=b""):
        return self.calls.call(selector, CallRequest(address(0), to, None, big(0), big(0), data), no_meter)

    def next_block(self, version):
        return NextBlock(self.executor.latest.result.hash, 1002, COINBASE, reference().encode(), 1002, version=version)

    @property
    def state_root(self):
        return ShardHeader.decode(self.executor.latest.result.header).state_root


def test_first_block_of_a_version_runs_under_it_and_old_blocks_keep_their_rules():
    chain = Chain()
    sent = (COUNTER, b""), (INBOX, THIS_SHARD)
    mined = [chain.mine(version, *sent) for version in (GENESIS_VERSION, 21, 31, 31)]
    statuses = [[0, 0], [1, 0], [1, 1], [1, 1]]
    assert [[each.status for each in block] for block in mined] == statuses
    assert [[chain.call(number, *call).success for call in sent] for number in (1, 2, 3, 4)] == statuses
    assert chain.call(3, INBOX, THIS_SHARD).output == SHARD.to_bytes(32, "big")
    tracer = BlockTracer(chain.executor, chain.reader, chain.calls)
    traces = [[json.loads(tracer.transaction(each.hash, TraceConfig(), no_meter)) for each in block] for block in mined]
    assert [[(not trace["failed"], trace["gas"]) for trace in block] for block in traces] == [
        [(each.status, each.gas_used) for each in block] for block in mined
    ]
    follower = make_executor(chain.genesis, shard=SHARD)
    results = [follower.execute(block, reference(), COINBASE) for block in chain.executor.blocks(1, 4)]
    assert results[-1].hash == chain.executor.latest.result.hash


@pytest.mark.parametrize("path", RULES_PATHS, ids=str)
def test_every_upgrade_leaves_the_system_contracts_of_a_new_network(path):
    chain = Chain(path[0])
    chain.mine(GENESIS_VERSION, (OUTBOX, OUTBOX_CONTRACT.encode_call("transfer", 0, COUNTER)), delivered=(COUNTER, b""))
    summary = Summary.decode(chain.executor.latest.result.summary)
    engine = chain.executor.engine
    for rules_version in path[1:]:
        chain.mine(version_of(rules_version, "osaka"))
        for wanted in genesis_contracts(make_genesis(rules_version=rules_version, **limit_parameters(rules_version)).parameters, SHARD):
            assert engine.code(chain.state_root, wanted.address) == wanted.code
            assert {slot: engine.storage(chain.state_root, wanted.address, slot) for slot in wanted.storage} == wanted.storage
        assert Summary.decode(chain.executor.latest.result.summary) == summary
    assert (summary.outgoing[0].count, summary.incoming[0].count) == (2, 1), "the transfer and the call's refund have left"


def test_upgrade_to_rules_4_keeps_a_developers_edits_of_the_system_contracts():
    limits = OUTBOX_CONTRACT.slots["limits"]
    chain = Chain(3)
    state = chain.executor.engine.begin(chain.state_root, replace(Shard().context(), version=version_of(4, "osaka")))._state
    state.accounts.set_code(INBOX, COUNTER_CODE)
    state.accounts.set_storage(OUTBOX, limits, 7)
    migrate(state, chain.genesis.parameters, SHARD)
    assert (state.accounts.get_code(INBOX), state.accounts.get_storage(OUTBOX, limits)) == (COUNTER_CODE, 7)


def test_delivery_gets_the_message_context_and_the_nonce_of_its_own_block():
    chain = Chain()
    call = INBOX, INBOX_CONTRACT.encode_call("messageSender")
    form = DeliveryFormat(chain.genesis.parameters)
    (old,) = chain.mine(GENESIS_VERSION, delivered=call)
    shown = render_transaction(chain.reader.transaction(old.hash), form)
    (new,) = chain.mine(30, delivered=call)
    assert (old.status, new.status) == (0, 1)
    assert render_transaction(chain.reader.transaction(old.hash), form) == shown
    assert (shown["nonce"], render_transaction(chain.reader.transaction(new.hash), form)["nonce"]) == ("0x0", hex(NONCE_BASE + 1))


@pytest.mark.parametrize("version", [GENESIS_VERSION, 31])
def test_input_of_a_delivery_keeps_the_form_of_the_genesis_rules(version):
    """Released rollup verifiers cut the callback's gas off a posted batch if `rulesVersion` is 2. They would miss a false batch."""
    chain = Chain()
    data = (50_000).to_bytes(8, "big") + b"batch"
    (delivered,) = chain.mine(version, delivered=(COUNTER, data), kind=ReceiptKind.CALL_WITH_CALLBACK)
    shown = render_transaction(chain.reader.transaction(delivered.hash), DeliveryFormat(chain.genesis.parameters))
    assert shown["input"] == "0x" + data.hex()


def test_pending_and_simulated_blocks_follow_the_next_blocks_version():
    chain = Chain()
    chain.mine(GENESIS_VERSION)
    upcoming = chain.next_block(31)
    assert [chain.call(at, INBOX, THIS_SHARD).success for at in ("latest", upcoming)] == [False, True]
    assert ShardHeader.decode(chain.calls.pending.block(upcoming, no_meter).header).version == 31

    def simulate(base, pending=None):
        calls = (CallToSimulate(address(0), COUNTER, None, 100_000, big(0), big(0), big(0), b""),)
        blocks = [BlockToSimulate(base + 1 + i, 2000 + i, calls=calls) for i in range(2)]
        made = BlockSimulator(chain.executor, chain.reader).simulate(base, blocks, False, False, no_meter, pending)
        return [block.calls[0].outcome.success for block in made]

    assert simulate(1, chain.calls.pending.after_pool(upcoming, no_meter)) == [True, True]
    chain.mine(31)
    assert (simulate(1), simulate(2)) == ([False, False], [True, True])
    assert chain.call(chain.next_block(GENESIS_VERSION), COUNTER).success, "the node's beacon chain may be behind its shard"


@pytest.mark.parametrize("version", [0, 10, 255])
def test_block_of_an_unknown_version_is_invalid(version):
    chain = Chain()
    chain.mine(31)
    block = ShardBlock.decode(chain.build(31).block)
    header = ShardHeader.decode(block.header)
    changed = replace(header, extra_data=replace(header.extra(), version=version).encode())
    with pytest.raises(InvalidBlock, match=f"unknown version {version}"):
        chain.executor.execute(replace(block, header=changed.encode()).encode(), reference(), COINBASE)


def test_shard_continues_from_a_synced_head_that_names_an_unknown_version():
    """Only a corrupted committee can finalize such a block. The next committee must still be able to build on its state."""
    chain = Chain()
    head = chain.executor.store.block(chain.build(GENESIS_VERSION).result.hash)
    header = ShardHeader.decode(head.result.header)
    header = replace(header, extra_data=replace(header.extra(), version=255).encode())
    result = msgspec.structs.replace(head.result, header=header.encode(), hash=header.hash())
    chain.executor.chain.begin_at([msgspec.structs.replace(head, result=result)])
    assert [chain.call(at, COUNTER).success for at in ("latest", chain.next_block(GENESIS_VERSION))] == [False, False]
    assert chain.build(GENESIS_VERSION).result.number == 2


def test_upgrade_to_amsterdam_installs_the_missing_deployer_and_keeps_its_balance():
    chain = Chain(1, GenesisAccount(address=DEPLOYER_ADDRESS, balance=7))
    engine = chain.executor.engine
    chain.mine(11)
    assert not engine.code(chain.state_root, DEPLOYER_ADDRESS)
    chain.mine(12)
    account = engine.account(chain.state_root, DEPLOYER_ADDRESS)
    assert (engine.code(chain.state_root, DEPLOYER_ADDRESS), account.nonce, account.balance) == (DEPLOYER_CODE, 1, 7)
