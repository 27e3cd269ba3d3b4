"""Nodes with real faucets and pools on one shard. The test decides when they gossip, and whose pool fills a block."""

import json
from collections import Counter
from contextlib import suppress
from dataclasses import replace
from types import SimpleNamespace

import trio
import trio.testing
import wsproto
from wsproto.events import Request, TextMessage

from node.backend.values import HeadMoved, PooledTransaction, PoolView
from node.executors.requests import reads
from node.rpc.transport.websocket import WebSockets
from primitives.dev_accounts import FAUCET_ACCOUNT
from primitives.errors import InvalidTransaction
from shard.pool import Pool, PoolLimits
from shard.transactions import decode_transaction
from shard.views import AccountView, big
from tests.node.rpc.fake import BASE_FEE, Client, FakeNode, FakeShard

FAUCET = bytes.fromhex(FAUCET_ACCOUNT.address[2:])
BALANCE = 10**27
USERS = [f"0x{0xFA0000 + i:040x}" for i in range(32)]
ANN, BEN = USERS[:2]
SLOW = {"block_time_ms": 30_000, "idle_block_time_ms": 30_000}


def envelopes(calls):
    return [{"jsonrpc": "2.0", "id": i, "method": method, "params": params} for i, (method, *params) in enumerate(calls)]


class PoolShard(FakeShard):
    def __init__(self, network):
        super().__init__()
        self.network = network
        self.held = Pool(PoolLimits())
        self.answers[reads.Account] = self._account

    async def _account(self, request):
        return AccountView(len(self.network.mined), big(BALANCE), bytes(32))

    def add(self, raw):
        self.held.add(decode_transaction(raw), FAUCET, len(self.network.mined), BALANCE, 0)

    def heads(self):
        return replace(super().heads(), next_base_fee=self.network.base_fee)

    async def submit(self, raw):
        await trio.lowlevel.checkpoint()
        self.add(raw)
        return await super().submit(raw)

    async def pending_nonce(self, address):
        return self.held.pending_nonce(address, len(self.network.mined))

    async def receipt(self, hash):
        transaction = self.network.mined.get(hash)
        return transaction and SimpleNamespace(status=int("0x" + transaction.to.hex() not in self.network.rejecting))

    async def pooled_transaction(self, hash):
        return self.held.get(hash)

    def dropped_transaction(self, hash):
        return self.held.why_dropped(hash)

    def is_uncontested(self, hash):
        return self.held.is_uncontested(hash)

    def head_age_ms(self):
        return 1000 * (trio.current_time() - self.network.mined_at)

    def pool_content(self, sender):
        pending = self.held.content(sender).pending.get(sender, ())
        return PoolView({sender: {each.transaction.nonce: PooledTransaction(each.transaction.raw, sender) for each in pending}}, {})


class Network:
    def __init__(self, nursery, nodes=2, **parameters):
        self.nursery = nursery
        self.mined = {}
        self.rejecting = set()
        """The addresses to which a mined transfer fails."""
        self.mined_at = trio.current_time()
        self.base_fee = BASE_FEE
        self.responses = []
        self.clients = []
        for _ in range(nodes):
            node = FakeNode()
            changed = node.genesis.parameters.model_copy(update={"developer_controls": False, "block_time_ms": 1000} | parameters)
            node.genesis = node.genesis.model_copy(update={"parameters": changed})
            node.runs_all_validators = lambda: nodes == 1
            node.shards[0] = PoolShard(self)
            self.clients.append(Client(node=node))
            nursery.start_soon(self.clients[-1].app.faucet.promises.run)
        self.shards = [client.shard for client in self.clients]

    async def request(self, node, address):
        """Start a request, and let it run until it waits. Return a scope whose cancellation disconnects the client."""
        scope = trio.CancelScope()

        async def call():
            with scope:
                self.responses.append(await self.clients[node].call("dev_faucet", address))

        self.nursery.start_soon(call)
        await trio.sleep(0.001)
        return scope

    async def batch(self, node, calls):
        """Start a batch of (method, *params), and let it run until it waits."""

        async def post():
            self.responses += (await self.clients[node].post(envelopes(calls))).json

        self.nursery.start_soon(post)
        await trio.sleep(0.001)

    async def websocket(self, node, calls):
        """Send each call as a message of one WebSocket, and let them run until they wait."""
        client = self.clients[node]
        frames = wsproto.WSConnection(wsproto.ConnectionType.CLIENT)
        wire = trio.testing.MemoryReceiveStream()

        async def send_all(data):
            frames.receive_data(data)
            self.responses += [json.loads(each.data) for each in frames.events() if isinstance(each, TextMessage)]

        stream = SimpleNamespace(quota=None, default_path="/shard/0", receive_some=wire.receive_some, send_all=send_all)
        server = WebSockets(client.app, client.observer, trio.sleep_forever)
        self.nursery.start_soon(server.serve, stream, frames.send(Request("localhost", "/")))
        await trio.sleep(0.001)
        for call in envelopes(calls):
            wire.put_data(frames.send(TextMessage(json.dumps(call))))
        await trio.sleep(0.001)

    def gossip(self):
        for raw in [raw for shard in self.shards for raw in shard.submitted]:
            for shard in self.shards:
                with suppress(InvalidTransaction):
                    shard.add(raw)

    async def mine(self, *leaders):
        """Make a block from each leader's pool, and let a second pass after it."""
        for leader in leaders:
            self.gossip()
            self.mined |= {each.hash: each.transaction for each in self.shards[leader].held.preview(self.base_fee, 1000)}
            await self._announce_block()

    async def mine_others(self, seconds):
        """Make a block without the faucet's transfers in each second."""
        for _ in range(int(seconds)):
            await self._announce_block()

    async def _announce_block(self):
        self.mined_at = trio.current_time()
        for client, shard in zip(self.clients, self.shards, strict=True):
            shard.held.on_block({FAUCET: (len(self.mined), BALANCE)}, 0, self.mined)
            client.node.feed.tell(HeadMoved(0, 10, shard.blocks[10].hash, shard.blocks[10].header))
        await trio.sleep(1.01)

    def recipients(self):
        """Return the sorted recipients of the mined payments. Assert that no other payment can follow."""
        self.gossip()
        assert not any(len(shard.held) for shard in self.shards)
        return sorted("0x" + each.to.hex() for each in self.mined.values() if each.value)

    def assert_paid(self, *addresses):
        """Assert that exactly these payments were mined, that the results name them, and that no other one can follow."""
        assert self.recipients() == sorted(addresses)
        mined = [("0x" + each.to.hex(), "0x" + each.hash.hex(), hex(each.nonce)) for each in self.mined.values() if each.value]
        results = [each["result"] for each in self.responses if "result" in each]
        assert Counter((each["address"], each["transactionHash"], each["nonce"]) for each in results) == Counter(mined)
