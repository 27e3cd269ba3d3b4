"""The engine that finalizes the blocks of `dev` in place of Simplex."""

from contextlib import asynccontextmanager

import trio

from node.core.chains.shard.chain import ShardChain
from node.core.effects import Tick
from node.core.production.developer.events import DropTransaction, Mine, SetMining
from node.core.records import certificate_key, head_key
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.votes import EMPTY_SIGNATURE, Certificate
from shardnet.dev.database import UndoDatabase
from shardnet.dev.genesis import make_genesis
from shardnet.dev.network import DevNetwork
from shardnet.dev.production.sequencer import UNSIGNED_BLOCK_BYTES_MAX, UNSIGNED_BLOCKS_MAX
from shardnet.dev.settings import Settings
from tests.node.rpc.test_pruned import RECEIVER, SENDER, Node


@asynccontextmanager
async def running(genesis=None, values=()):
    genesis = genesis or make_genesis(Settings(), TEST_ACCOUNTS[:1])
    network = DevNetwork(genesis, Settings(), [UndoDatabase(each) for each in values])
    async with trio.open_nursery() as nursery:
        await network.start(nursery)
        node = Node(network)
        await node("anvil_impersonateAccount", SENDER)
        yield node
        nursery.cancel_scope.cancel()


def signed_heights(network):
    heights = range(1, network.core.shards[0].tree.head.info.height + 1)
    stored = {height: value for height in heights if (value := network.databases[-1].get(certificate_key(0, height))) is not None}
    assert all(Certificate.decode(value).signature != EMPTY_SIGNATURE for value in stored.values())
    return list(stored)


async def test_sequencer_signs_certificates_only_periodically_or_when_one_is_needed():
    period = UNSIGNED_BLOCKS_MAX + 1
    async with running() as node:
        await node("anvil_mine", hex(period + 1))
        await node.send({"to": RECEIVER, "data": "0x" + "00" * UNSIGNED_BLOCK_BYTES_MAX})
        await node("anvil_mine", "0x2")
        node.network.crosslinker.crosslink()
        await node("anvil_mine", "0x2")
        assert signed_heights(node.network) == [1, period, period + 3, period + 5]
        node.network.sign_heads()
        assert signed_heights(node.network)[4:] == [period + 7]


async def test_restart_finalizes_a_head_block_that_was_saved_without_its_certificate():
    async with running() as node:
        before = node.network.databases[-1].get(head_key(0))
        sent = await node.send({"to": RECEIVER})
        values = [database.copy() for database in node.network.databases]
    values[-1][head_key(0)] = before
    async with running(node.network.genesis, values) as restarted:
        restarted.network.crosslinker.crosslink()
        assert (await restarted("eth_getBlockByNumber", "finalized", False))["hash"] == sent["blockHash"]
        assert (await restarted.send({"to": RECEIVER}))["blockNumber"] == "0x3"


async def test_failed_build_is_repeated_only_after_a_pause(monkeypatch):
    async with running() as node:
        core, views = node.network.core, []

        def fail(chain, parent, build):
            views.append(build.view)
            chain.built(build.parent_root, build.view, None)

        monkeypatch.setattr(ShardChain, "build_block", fail)
        await node.network.driver.tell(Mine(0, 2, 1, False, False))
        now, due_ms = core.context.now, core.shards[0].engine.deadline_ms
        assert len(views) == 1
        assert due_ms > now.monotonic_ms + 1000
        core.handle(Tick(), type(now)(due_ms, now.wall_ms))
        assert views[1:] == [views[0] + 1]


async def test_dropping_a_transaction_during_a_block_build_does_not_stop_the_others_being_mined():
    async with running() as node:
        await node("evm_setAutomine", False)
        large = {"from": SENDER, "to": RECEIVER, "data": "0x" + "00" * 100_000, "gas": hex(1_100_000)}
        *kept, dropped = [await node("eth_sendTransaction", large) for _ in range(30)]
        node.network.driver.handle(SetMining(automine=True))
        await node.network.driver.tell(DropTransaction(0, bytes.fromhex(dropped[2:])))
        await node.network.driver.rest()
        assert await node("eth_getTransactionReceipt", kept[-1]) is not None
        assert await node("eth_getTransactionReceipt", dropped) is None
