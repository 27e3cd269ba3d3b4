"""shard_getOutcome on nodes that lack a shard or its history, and at its limits. tests/shardnet/client/traces checks its sums."""

from __future__ import annotations

from dataclasses import dataclass

import msgspec
import pytest
import trio

from node.backend.values import ReceiptProgress
from node.rpc import limits
from node.rpc.dispatch import Dispatcher
from node.rpc.transport.app import RpcRouter
from primitives.dev_accounts import TEST_ACCOUNTS
from shard.contracts import OUTBOX
from shardnet.dev.database import UndoDatabase
from shardnet.dev.genesis import make_genesis
from shardnet.dev.network import DevNetwork
from shardnet.dev.settings import Settings
from tests.node.clocks import run_on_stopped_clock
from tests.node.rpc.fake import Client, Observer
from tests.node.rpc.subscriptions.test_elsewhere import Peers
from tests.node.rpc.test_pruned import KEPT_BLOCKS, SENDER, Node
from tests.shardnet.client.traces.network import CODES, FEE, FORWARDER, REVERTER, message, send

UNKNOWN = "0x" + "12" * 32


@dataclass
class Story:
    """Stored chains in which a call to shard 1 has called back to shard 0, failed there, and was refunded."""

    genesis: object
    values: list[dict[bytes, bytes]]
    hash: str
    outcome: dict

    @property
    def ids(self) -> list[str]:
        return [each["id"] for each in self.outcome["messages"]]

    def node(self, *peers: Node) -> Node:
        return Node(DevNetwork(self.genesis, Settings(), [UndoDatabase(dict(values)) for values in self.values]), *peers)

    def part(self, *shards: int) -> Part:
        return Part(self.node().network.backend, shards)


class Part:
    """A backend that hosts only some shards."""

    def __init__(self, backend, shards: tuple[int, ...]) -> None:
        self._backend, self._shards = backend, shards

    def __getattr__(self, name: str):
        return getattr(self._backend, name)

    def shard(self, number: int):
        return self._backend.shard(number) if number in self._shards else None


async def make_story() -> Story:
    network = DevNetwork(make_genesis(Settings(), TEST_ACCOUNTS[:1]), Settings())
    async with trio.open_nursery() as nursery:
        await network.start(nursery)
        node = Node(network)
        await node("anvil_impersonateAccount", SENDER)
        await node("dev_setCode", FORWARDER, "0x" + CODES[FORWARDER], shard=1)
        await node("dev_setCode", REVERTER, "0x" + CODES[REVERTER])
        hash = (await node.send(send(FORWARDER, 400_000, message(REVERTER, 50_000, shard=0), amount=FEE)))["transactionHash"]
        for _ in range(KEPT_BLOCKS + 4):
            await node.send_across()
        nursery.cancel_scope.cancel()
    story = Story(network.genesis, [database.copy() for database in network.databases], hash, {})
    story.outcome = await story.node()("shard_getOutcome", hash)
    return story


@pytest.fixture(scope="module")
def story() -> Story:
    return run_on_stopped_clock(make_story)


async def ask(node: Part, peers: list[Part], *arguments: object):
    """Return the result of shard_getOutcome, or the text of its error."""
    client = Client()
    client.app = RpcRouter(node, version="t", allowed_hosts=[], observe=Observer(), remote=Peers(*peers))
    body = (await client.post({"jsonrpc": "2.0", "id": 1, "method": "shard_getOutcome", "params": arguments})).json
    return body["error"]["message"] if "error" in body else body["result"]


def summary(outcome: dict) -> tuple:
    return outcome["status"], outcome["finalized"], outcome["truncated"], [each["status"] for each in outcome["messages"]]


def test_messages_name_their_parents(story):
    call, inner, refund = story.outcome["messages"]
    assert [each["parent"] for each in (call, inner, refund)] == [story.hash, call["id"], inner["id"]]
    assert summary(story.outcome) == ("failed", True, False, ["success", "failed", "success"])
    assert (story.outcome["origin"]["status"], refund["sender"]) == ("success", "0x" + OUTBOX.hex())


@pytest.mark.parametrize("shards", [(0, 1), (0,), (1,), ()], ids=["both", "source", "destination", "none"])
async def test_every_hash_gives_the_same_outcome_on_every_node(story, shards):
    node, peers = story.part(*shards), [story.part(0), story.part(1)]
    for hash in (story.hash, *story.ids):
        assert await ask(node, peers, hash) == story.outcome
    assert await ask(node, peers, UNKNOWN) is None


async def test_outcome_can_start_at_a_message(story):
    found = await story.node()("shard_getOutcome", story.ids[1], False)
    assert (found["origin"], found["payers"], found["messages"]) == (None, None, story.outcome["messages"][1:])
    assert summary(found) == ("failed", True, False, ["failed", "success"])
    assert int(found["gasUsed"], 16) == sum(int(each["delivery"]["gasUsed"], 16) for each in found["messages"])
    assert await story.node()("shard_getOutcome", story.hash, "no") == -32602


async def test_unreachable_shard_is_neither_a_failure_nor_a_missing_transaction(story):
    assert summary(await ask(story.part(0), [], story.hash)) == ("unknown", False, False, ["unknown"])
    assert "shard" in await ask(story.part(0), [], UNKNOWN)
    assert "shard" in await ask(story.part(1), [], story.hash)


async def test_message_that_is_not_counted_as_delivered_is_pending_only_if_its_destination_responds(story, monkeypatch):
    async def crosslinked(receipt) -> ReceiptProgress:
        return ReceiptProgress(None, None, None, is_pruned=True)

    async def no_receipt(hash) -> None:
        return None

    node, peer = story.part(0), story.part(1)
    node.receipt_progress = crosslinked
    assert summary(await ask(node, [], story.hash)) == ("unknown", False, False, ["unknown"])
    monkeypatch.setattr(type(peer.shard(1)), "receipt", only_on(node.shard(0), no_receipt))
    assert summary(await ask(node, [peer], story.hash)) == ("pending", False, False, ["pending"])


def only_on(honest, others):
    """Return a method `receipt` that calls `others` on all shard backends but those of shard 0 of one node."""
    real = type(honest).receipt
    return lambda self, hash: real(self, hash) if self is honest else others(hash)


@pytest.mark.parametrize("fault", ["another transaction", "negative gas", "short log", "few topics", "no such chain"])
async def test_invalid_receipt_from_a_peer_leaves_the_message_unknown(story, monkeypatch, fault):
    node, peer = story.part(0), story.part(1)
    receipt = await peer.shard(1).receipt(bytes.fromhex(story.ids[0][2:]))
    log = next(each for each in receipt.logs if each.address == OUTBOX)
    replace = msgspec.structs.replace
    changes = {
        "another transaction": {"transaction": replace(receipt.transaction, raw=b"")},
        "negative gas": {"gas_used": -1},
        "short log": {"logs": (replace(log, data=b""),)},
        "few topics": {"logs": (replace(log, topics=log.topics[:2]),)},
        "no such chain": {"logs": (replace(log, topics=(*log.topics[:2], (9).to_bytes(32, "big"), log.topics[3])),)},
    }

    async def forged(hash):
        return replace(receipt, **changes[fault])

    monkeypatch.setattr(type(peer.shard(1)), "receipt", only_on(node.shard(0), forged))
    assert summary(await ask(node, [peer], story.hash)) == ("unknown", False, False, ["unknown"])


async def test_pruned_delivery_is_unknown_unless_a_peer_has_it(story):
    alone, helped = story.node(), story.node(story.node())
    for node in (alone, helped):
        await node.prune_shard(1)
    found = await alone("shard_getOutcome", story.hash)
    assert (*summary(found), found["messages"][0]["state"]) == ("unknown", False, False, ["unknown"], "delivered")
    assert await helped("shard_getOutcome", story.hash) == await helped("shard_getOutcome", story.ids[2]) == story.outcome


async def test_outcome_starts_at_the_delivery_if_its_parent_is_pruned(story):
    node = story.node()
    await node.prune_shard(0)
    found = await node("shard_getOutcome", story.ids[0])
    assert summary(found) == ("unknown", False, True, ["success", "unknown"])
    assert (found["origin"], found["messages"][0]) == (None, story.outcome["messages"][0] | {"parent": None, "sourceBlock": None})


@pytest.mark.parametrize("limit", ["OUTCOME_MESSAGES_MAX", "OUTCOME_BYTES_MAX", "OUTCOME_SECONDS_MAX"])
async def test_limit_truncates_the_outcome_but_not_the_way_to_the_requested_message(story, monkeypatch, limit):
    monkeypatch.setattr(limits, limit, -1)
    node = story.node()
    assert summary(await node("shard_getOutcome", story.hash)) == ("unknown", False, True, ["unchecked"])
    assert summary(await node("shard_getOutcome", story.ids[1])) == ("unknown", False, True, ["success", "failed", "unchecked"])
    assert await node("shard_getOutcome", story.ids[2]) == story.outcome


async def test_way_back_is_limited(story, monkeypatch):
    monkeypatch.setattr(limits, "OUTCOME_ANCESTORS_MAX", 2)
    found = await story.node()("shard_getOutcome", story.ids[2])
    assert (found["origin"], found["truncated"], found["messages"]) == (None, True, story.outcome["messages"][1:])


async def test_each_receipt_counts_against_the_rate_limit(story, monkeypatch):
    charged: list[int] = []
    dispatch = Dispatcher.dispatch
    monkeypatch.setattr(Dispatcher, "dispatch", lambda self, body, charge=None: dispatch(self, body, charged.append))
    assert await story.node()("shard_getOutcome", story.hash) == story.outcome
    assert sum(charged) == 1 + len(story.ids)
