"""A revert that restores pooled transactions can be cancelled while they are mined, so that it does not delay a shutdown."""

import trio

from node.backend.controls_interface import Mining
from node.rpc.dialects import DIALECT, Dialect
from shardnet.dev.genesis import make_genesis
from shardnet.dev.network import DevNetwork
from shardnet.dev.settings import Settings
from tests.shardnet.dev.support import KEY, RECEIVER, TEST_ACCOUNTS, sign


async def test_wait_for_restored_transactions_can_be_cancelled(nursery):
    genesis = make_genesis(Settings(), TEST_ACCOUNTS[:1])
    network = DevNetwork(genesis, Settings())
    await network.start(nursery)
    DIALECT.set(Dialect.HARDHAT)
    controls = network.backend.controls
    await controls.set_mining(Mining.HELD)
    await network.backend.shard(0).submit_many([sign(KEY, genesis.parameters.chain_id_base, 0, 500_000, RECEIVER, 1, b"")])
    snapshot = await controls.snapshot()
    await controls.set_mining(Mining.AT_ONCE)
    steps = []

    async def wait_for_mining(shard, hashes):
        steps.append("waiting")
        caller.cancel()
        await trio.lowlevel.checkpoint()
        steps.append("still waiting")

    network._admission._wait = wait_for_mining
    with trio.CancelScope() as caller:
        await controls.revert(snapshot)
    assert steps == ["waiting"]
