"""The blocks of `dev` are those of a real network: an ordinary node, with the reference engine and no keys, syncs them."""

import json
from pathlib import Path

import pytest

from benchmarks.paired.dev import order_call, orders_code
from consensus.beacon.genesis import build_genesis_state
from consensus.signatures import BlsScheme
from node.core import effects as fx
from node.core.core import Core
from node.driver.block_work import BlockWork
from node.driver.loop import clocks
from node.driver.store import NodeStore
from node.executors.inline import InlineExecutor
from node.hosting.shards import genesis_of_shards
from node.peers.serving import Server
from p2p.messages import decode_response, encode_request
from primitives.genesis import Genesis
from shard.database import MemoryDatabase
from shard.pool import Pool, PoolLimits
from shardnet.dev.database import UndoDatabase
from shardnet.dev.files.state_file import StateFile
from shardnet.dev.network import DevNetwork
from shardnet.dev.settings import Settings
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import RECEIVER, Dev, running

pytestmark = pytest.mark.long

TURNS_MAX = 2000


def make_history(dev: Dev) -> None:
    orders = bytes.fromhex(dev("eth_getTransactionReceipt", dev.send(b"", 0, orders_code(), 2_000_000))["contractAddress"][2:])
    for turn in range(3):
        account = f"0x{0xABC000 + turn:040x}"
        dev("anvil_setBalance", account, hex(10**20))
        dev("anvil_setCode", account, "0x60015f55", shard=1)
        dev("anvil_setStorageAt", account, "0x1", "0x" + "11" * 32, shard=1)
        snapshot = dev("evm_snapshot")
        dev.send_across(7)
        dev("anvil_setNonce", account, "0x9")
        assert dev("evm_revert", snapshot)
        snapshot = dev("evm_snapshot")
        dev.send(shard=turn % 2)  # This revert leaves the other chains running.
        assert dev("evm_revert", snapshot)
        dev.send_across(7)
        dev.send(shard=1)
        dev("anvil_rollback", 1, shard=1)
        dev("anvil_reorg", 1, [[{"from": account, "to": account}, 0]])
        dev("evm_increaseTime", 3600)
        dev.send(orders, 10**18, order_call(bytes.fromhex(account[2:])))
        dev("anvil_mine", "0x3", shard=1)
        if turn == 0:
            dev.client.batch([("dev_mine", (hex(59 - int(dev("beacon_getHead")["number"], 16)),))], "/beacon")  # The next message ends it.
        if turn == 1:
            dev("dev_jumpEpoch")
    dev.send_across(1)
    dev("anvil_mine", hex(70))  # This takes more than one response to sync, and has no crosslink.
    dev.send()
    assert dev.balance(RECEIVER, 1) == 1


async def sync(genesis: Genesis, peer: Server, is_done) -> Core:
    """Drive an observer's core on simulated time, with `peer` as its only peer, until `is_done(core)`."""
    executors = {shard: InlineExecutor(genesis, shard, MemoryDatabase(), engine="reference") for shard in range(2)}
    heads = {shard: await executor.start(None) for shard, executor in executors.items()}
    store, work, now = NodeStore(MemoryDatabase(), genesis.root, ""), BlockWork(executors, lambda *observed: None), clocks()
    block, state = build_genesis_state(genesis, genesis_of_shards(genesis, heads))
    core = Core(
        genesis=genesis,
        genesis_block=block,
        genesis_state=state,
        heads=heads,
        pools={shard: Pool(PoolLimits()) for shard in heads},
        scheme=BlsScheme({}),
        local=(),
        read=store.read,
        scan=store.scan,
        now=now,
    )
    effects = core.start() + core.handle(fx.PeerConnected("dev"), now)
    for _ in range(TURNS_MAX):
        await store.write([effect for effect in effects if isinstance(effect, fx.Persist)])
        events = []
        for effect in effects:
            assert not isinstance(effect, fx.Penalize), effect
            if isinstance(effect, fx.SendRequest):
                response = await peer.answer("observer", encode_request(effect.request))
                events.append(fx.ResponseReceived(effect.request_id, decode_response(effect.request, response)))
            elif isinstance(effect, fx.Execute | fx.Finalize | fx.ReadOutgoing):
                events.append(await work.event_of(effect))
        if is_done(core):
            break
        if not events:
            wait_ms = max(0, core.deadline_ms - now.monotonic_ms)
            now, events = fx.Now(now.monotonic_ms + wait_ms, now.wall_ms + wait_ms), [fx.Tick()]
        effects = core.handle_all(events, now)
    for executor in executors.values():
        await executor.stop()
    return core


def heads_of(core: Core) -> list[tuple[int, bytes]]:
    return [(chain.tree.head.info.height, chain.tree.head.info.root) for chain in core.chains]


async def test_regular_node_can_sync_a_chain_that_was_built_by_shardnet_dev(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with running("--state", str(tmp_path / "state")) as dev:
        make_history(dev)
        assert run("audit", "--json", "--rpc", dev.url) == 0
        assert [shard["block"] for shard in json.loads(capsys.readouterr().out)["shards"]] == dev.heights()
    file = StateFile(tmp_path / "state")
    genesis, saved = file.load(Settings())
    file.close()
    source = DevNetwork(genesis, Settings(), [UndoDatabase(values) for values in saved.databases])
    wanted = heads_of(source.core)
    assert source.core.beacon.final_state.epoch == 2
    peer = Server(source.core, NodeStore(source.databases[-1], genesis.root, ""), source.executors)
    observer = await sync(genesis, peer, lambda core: heads_of(core) == wanted)
    assert (heads_of(observer), observer.context.imbalance) == (wanted, "")
