"""Estimates, calls and state reads in the next block, through JSON-RPC on a real backend, pool and executor."""

import functools

import pytest

from node.backend import pool_preview
from node.backend.backend import NodeBackend
from node.backend.feed import Feed
from node.core.effects import Now
from node.core.production.developer.production import DeveloperProduction
from node.core.production.developer.settings import MiningSettings
from node.driver.store import NodeStore
from primitives.genesis import GenesisAccount
from shard.database import MemoryDatabase
from shard.engine.reference.messages import created_address
from shard.pool import DropReason
from shard.transactions import decode_transaction
from tests.node.clocks import UntimedExecutor
from tests.node.rpc.fake import Client
from tests.node.support import make_core, make_genesis
from tests.shard.executor.support import GWEI, RICH, address, transfer

PARENT_TIME = 1000
HEADER, APPROVAL, ONCE, SECONDS, BURST, SLOT, CATCHER = (bytes([0xC0 + i]) * 20 for i in range(7))
CODES = {
    HEADER: "435f52"
    + "42602052"
    + "48604052"
    + "41606052"
    + "3a608052"
    + "60a05ff3",  # returns number, time, base fee, coinbase, gas price
    APPROVAL: "36600c57" + "5f54601057" + "5f5ffd" + "5b365f55" + "5b00",  # reverts until it has been called with data
    ONCE: "5f54600a57" + "60015f5500" + "5b5f5ffd",  # reverts from the second call on
    SECONDS: "5f544214600e57" + "425f5560014255" + "5b00",  # writes a checkpoint at its first call in each second
    BURST: f"4261{PARENT_TIME:04x}14600957" + "00" + "5b60015f5500",  # writes a slot only in the second of the genesis block
    SLOT: "335f5500",  # stores its caller
    CATCHER: f"5f5f5f5f5f73{SECONDS.hex()}5af100",  # calls SECONDS and ignores a failure
}
NOBODY = b"\x99" * 20


def text(value):
    return "0x" + value.hex()


def call(to, sender=0, **more):
    return {"from": text(address(sender)), "to": text(to), **more}


class Node(Client):
    """A client of a node at genesis, whose clock and pool only the test changes."""

    def __init__(self, genesis, link, production=None):
        self.link = link
        self.genesis, self.seconds = genesis, PARENT_TIME + 60
        core = make_core(genesis=genesis, hosted=(0,), production=production)
        self.chain = core.shards[0]
        store = NodeStore(MemoryDatabase(), genesis.root, "memory")
        backend = NodeBackend(
            core=core, links={0: link}, store=store, submit=None, peers=lambda: 0, feed=Feed(core), now=lambda: Now(0, self.seconds * 1000)
        )
        super().__init__(node=backend)

    def pool(self, sender, nonce, to, value=0, gas=100_000, **fields):
        raw, signer = transfer(self.genesis, sender, nonce, to, value, gas, **fields)
        transaction = decode_transaction(raw)
        self.chain.pool.add(transaction, signer, 0, RICH, 0)
        return transaction.hash

    async def header(self, tag="pending", **more):
        output = bytes.fromhex((await self.result("eth_call", call(HEADER, **more), tag))[2:])
        return [int.from_bytes(output[at : at + 32], "big") for at in range(0, len(output), 32)]

    async def estimate(self, *params):
        return int(await self.result("eth_estimateGas", *params), 16)

    async def balance(self):
        return int(await self.result("eth_getBalance", text(NOBODY), "pending"), 16)


@pytest.fixture
async def node(nursery):
    accounts = [GenesisAccount(address=address(i), balance=RICH) for i in range(2)]
    accounts += [GenesisAccount(address=at, nonce=1, code=bytes.fromhex(code)) for at, code in CODES.items()]
    genesis = make_genesis().model_copy(update={"accounts": tuple(accounts), "timestamp": PARENT_TIME})
    link = UntimedExecutor(genesis, 0, MemoryDatabase())
    await link.start(nursery)
    yield Node(genesis, link)
    await link.stop()


async def test_call_at_the_pending_tag_sees_the_next_block_header(node):
    base_fee = GWEI * 7 // 8
    expected = [1, PARENT_TIME + 60, base_fee, int("fe" * 20, 16), base_fee + 5]
    assert await node.header(maxFeePerGas=hex(GWEI), maxPriorityFeePerGas="0x5") == expected
    assert (await node.header("latest"))[:3] == (await node.header(None))[:3] == [0, PARENT_TIME, GWEI]
    for node.seconds in (PARENT_TIME, PARENT_TIME - 50):
        assert (await node.header({"blockNumber": "pending"}))[1] == PARENT_TIME + 1
    node = Node(node.genesis, node.link, functools.partial(DeveloperProduction, MiningSettings()))
    node.chain.policy.times.next, node.seconds = PARENT_TIME + 7, PARENT_TIME + 9
    assert (await node.header())[1] == PARENT_TIME + 7


async def test_every_read_at_the_pending_tag_sees_pooled_transactions(node):
    created, caller = text(created_address(address(1), 0)), "0x" + address(0).rjust(32, b"\0").hex()
    node.pool(0, 0, NOBODY, 7)
    node.pool(0, 1, SLOT)
    node.pool(0, 2, APPROVAL, data=b"\1")
    node.pool(0, 4, NOBODY, 100)  # It waits behind a nonce gap.
    node.pool(1, 0, b"", data=bytes.fromhex("60015ff3"))
    simulation = {"blockStateCalls": [{"calls": [call(APPROVAL)]}]}
    for tag, is_seen in (("pending", True), ("latest", False)):
        assert await node.result("eth_getBalance", text(NOBODY), tag) == hex(7 * is_seen)
        assert await node.result("eth_getCode", created, tag) == "0x" + "00" * is_seen
        assert await node.result("ots_hasCode", created, tag) is is_seen
        assert (await node.result("eth_getStorageAt", text(SLOT), "0x0", tag) == caller) is is_seen
        assert (await node.result("eth_getStorageValues", {text(SLOT): ["0x0"]}, tag) == {text(SLOT): [caller]}) is is_seen
        assert ("error" not in await node.call("eth_call", call(APPROVAL), tag)) is is_seen
        assert ("error" not in await node.call("eth_estimateGas", call(APPROVAL), tag)) is is_seen
        assert ("error" not in await node.result("eth_createAccessList", call(APPROVAL), tag)) is is_seen
        assert ("error" not in await node.result("debug_traceCall", call(APPROVAL), tag, {"tracer": "callTracer"})) is is_seen
        assert (await node.result("eth_simulateV1", simulation, tag))[0]["calls"][0]["status"] == hex(is_seen)
    batch = [{"jsonrpc": "2.0", "id": 1, "method": "eth_getBalance", "params": [text(NOBODY), tag]} for tag in ("latest", "pending") * 2]
    assert [each["result"] for each in (await node.post(batch)).json] == ["0x0", "0x7"] * 2


async def test_pending_state_follows_pool_additions_and_removals(node):
    node.pool(0, 0, NOBODY, 1)
    assert await node.balance() == 1
    second = node.pool(1, 0, NOBODY, 10)
    assert await node.balance() == 11
    node.chain.pool.discard(second, DropReason.DROPPED, 0)
    assert await node.balance() == 1
    node.pool(1, 0, NOBODY, 20)
    assert await node.balance() == 21


@pytest.mark.parametrize("approver", [0, 1])
async def test_an_estimate_sees_an_approval_that_is_still_in_the_pool(node, approver):
    assert (await node.error("eth_estimateGas", call(APPROVAL)))[1] == "execution reverted"
    node.pool(approver, 0, APPROVAL, data=b"\1")
    assert 23_000 < await node.estimate(call(APPROVAL)) < 24_000


async def test_gas_estimate_ignores_the_pooled_transaction_with_the_same_nonce(node):
    alone = await node.estimate(call(ONCE))
    node.pool(0, 0, NOBODY)
    node.pool(0, 1, ONCE)
    for tag in (None, "pending"):
        assert await node.estimate(call(ONCE, nonce="0x1"), tag) == alone
        for later in ({}, {"nonce": "0x2"}):
            assert (await node.error("eth_estimateGas", call(ONCE, **later), tag))[1] == "execution reverted"


async def test_gas_estimate_without_a_block_tag_ignores_pooled_transactions_of_other_senders(node):
    alone = [await node.estimate(call(to)) for to in (ONCE, SLOT)]
    node.pool(1, 0, ONCE)
    node.pool(1, 1, SLOT)
    assert [await node.estimate(call(to)) for to in (ONCE, SLOT)] == alone
    assert (await node.error("eth_estimateGas", call(ONCE), "pending"))[1] == "execution reverted"


@pytest.mark.parametrize("to", [SECONDS, CATCHER], ids=["direct", "caught"])
async def test_gas_estimate_is_high_enough_if_the_transaction_is_mined_one_block_later(node, to):
    node.pool(0, 0, SECONDS)
    assert await node.estimate(call(to)) > 21_000 + 22_100 + 5_000


async def test_gas_estimate_suffices_if_the_next_block_has_the_same_timestamp_as_its_parent(node):
    assert await node.estimate(call(BURST)) < 22_000
    node.seconds = PARENT_TIME
    assert await node.estimate(call(BURST)) > 21_000 + 22_100


async def test_pending_state_size_limit_does_not_hide_the_senders_transactions_from_gas_estimates(node, monkeypatch):
    monkeypatch.setattr(pool_preview, "PENDING_TRANSACTIONS_MAX", 3)
    pooled = [node.pool(1, nonce, NOBODY, 1) for nonce in range(4)]
    node.pool(0, 0, APPROVAL, data=b"\1", tip=1)
    assert await node.balance() == 3
    assert node.observer.limits == ["pending_transactions_max"]
    assert "error" in await node.call("eth_call", call(APPROVAL), "pending")
    assert await node.estimate(call(APPROVAL)) < 24_000
    node.chain.pool.discard(pooled[1], DropReason.DROPPED, 0)
    assert await node.balance() == 1
