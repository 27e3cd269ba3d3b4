"""A node without shard 0, whose faucet uses the real forwarder and the real server of node 0 of a `Network`."""

import json
from dataclasses import replace

import msgspec
import trio

from node.backend.values import BlockRef, CrosslinkView, HeadMoved, PooledTransaction
from p2p.messages import RpcAnswer, decode_request, decode_response
from primitives.hashing import keccak256
from shard.engine.list_root import list_root
from shard.views import AccountView, BlockView, TransactionView, big
from tests.node.peers.test_forwarding import Guest, host
from tests.node.rpc.fake import BASE_FEE, FakeShard
from tests.node.rpc.fake_beacon import header
from tests.node.rpc.grants.network import BALANCE, FAUCET, Network, PoolShard


class ChainShard(PoolShard):
    """A `PoolShard` with the network's blocks, and with the complete results that JSON-RPC renders."""

    def __init__(self, network):
        super().__init__(network)
        self.blocks = network.blocks

    def heads(self):
        return replace(super().heads(), latest=BlockRef(len(self.blocks) - 1, self.blocks[-1].hash))

    async def _account(self, request):
        blocks = self.blocks[: request.selector + 1] if isinstance(request.selector, int) else self.blocks
        return AccountView(sum(len(block.transactions) for block in blocks), big(BALANCE), bytes(32))

    async def transaction(self, hash):
        return next((each for block in self.blocks for each in block.transactions if each.hash == hash), None)

    async def receipt(self, hash):
        found = await super().receipt(hash)
        return found and msgspec.structs.replace(FakeShard._receipt(await self.transaction(hash)), status=found.status)

    async def pooled_transaction(self, hash):
        found = self.held.get(hash)
        return found and PooledTransaction(found.transaction.raw, FAUCET)


class ObservedNetwork(Network):
    """Two nodes that run shard 0, and an observer."""

    def __init__(self, nursery, **parameters):
        super().__init__(nursery, **parameters)
        self.blocks = []
        for _ in range(11):
            self._add_block()
        self.shards = [ChainShard(self) for _ in self.clients]
        for client, shard in zip(self.clients, self.shards, strict=True):
            client.node.shards[0] = shard
        self.is_finalizing = True
        self.methods = set()
        """The methods that the observer has forwarded."""
        self.distort = lambda method, params, outcome: outcome
        """Returns the peer's `result` or `error` for a call, given the true one. It may raise `RequestFailed`."""
        self._serve = host(self.clients[0].node)
        self.guest = Guest(a=self._respond)
        self.guest.core.shards.clear()
        self.observer = self.guest.client.node
        self.observer.shards[0] = None
        self.observer.genesis = self.clients[0].node.genesis
        self.observer.runs_all_validators = lambda: False
        self._finalize()
        nursery.start_soon(self.guest.client.app.faucet.promises.run)

    async def _respond(self, payload):
        request = decode_request(payload)
        await trio.sleep(0.001)
        responses = []
        for call, response in zip(
            json.loads(request.body), json.loads(decode_response(request, await self._serve(payload)).body), strict=True
        ):
            self.methods.add(call["method"])
            envelope = {name: response.pop(name) for name in ("jsonrpc", "id")}
            responses.append(envelope | self.distort(call["method"], call["params"], response))
        return RpcAnswer(json.dumps(responses).encode()).encode()

    async def ask_observer(self, address):
        """Start a request at the observer, and let it run until it waits. Return a scope whose cancellation disconnects the client."""
        scope = trio.CancelScope()

        async def call():
            with scope:
                self.responses.append(await self.guest.client.call("dev_faucet", address))

        self.nursery.start_soon(call)
        await trio.sleep(0.1)
        return scope

    def _add_block(self):
        number = len(self.blocks)
        raws = [each.raw for each in self.mined.values()][sum(len(block.transactions) for block in self.blocks) :]
        parent_hash = self.blocks[-1].hash if self.blocks else bytes(32)
        made = replace(header(number, 0), parent_hash=parent_hash, transactions_root=list_root(raws))
        views = [TransactionView(keccak256(raw), raw, FAUCET, number, made.hash(), i, big(BASE_FEE), 0) for i, raw in enumerate(raws)]
        self.blocks.append(BlockView(made.hash(), made.encode(), 700, tuple(views)))

    def _finalize(self):
        crosslink = CrosslinkView(BlockRef(len(self.blocks) - 1, self.blocks[-1].hash), BASE_FEE)
        head = replace(self.clients[0].node.beacon_head(), crosslinks=(crosslink, crosslink))
        self.observer.beacon_head = lambda: head

    async def _announce_block(self):
        self._add_block()
        if self.is_finalizing:
            self._finalize()
        self.observer.feed.tell(HeadMoved(0, 10, self.blocks[10].hash, self.blocks[10].header))
        await super()._announce_block()

    def give_seat(self):
        """Let the observer run the shard from now on, with an empty pool. Return its copy."""
        shard = self.observer.shards[0] = ChainShard(self)
        self.shards.append(shard)
        self.clients.append(self.guest.client)
        return shard

    def take_seat(self):
        self.observer.shards[0] = None
        self.shards.pop()
        self.clients.pop()
