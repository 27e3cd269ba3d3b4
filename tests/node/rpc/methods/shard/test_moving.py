"""Contract moves over JSON-RPC on real shards: the transactions to sign, and each step until the contract reopens."""

import pytest

from node.executors.gate import Gate
from node.executors.handlers import Handlers, add_reads
from node.rpc.methods.shard.moving import _steps
from shard.contracts import MOVER, MOVER_CONTRACT
from shard.views import LogView
from tests.node.rpc.fake import Client, FakeNode, FakeShard
from tests.shard.executor.support import address
from tests.shard.moving.support import COIN, KEEPER, NOTICE, STRANGER, Shards, call_data

SOURCE, TARGET = 0, 1


class Real(FakeShard):
    """A shard backed by a real executor."""

    def __init__(self, executor):
        super().__init__()
        self._handlers = Handlers()
        add_reads(self._handlers, executor, Gate(10_000, lambda: 0.0))

    async def request(self, question):
        return self._handlers.answer(question)


class Network:
    def __init__(self):
        self.shards = Shards()
        node = FakeNode()
        node.genesis, node.shards = self.shards.genesis, [Real(executor) for executor in self.shards.executors[:3]]
        self.client = Client(node=node)

    def send(self, user, unsigned):
        """Send a transaction that a method built, and return its status."""
        to, data = (bytes.fromhex(unsigned[name][2:]) for name in ("to", "data"))
        return self.shards.act(int(unsigned["shard"], 16), user, to, data, int(unsigned["value"], 16)).status

    async def move(self, move_id):
        return await self.client.result("shard_getMove", "0x" + move_id.hex())


@pytest.fixture
def network():
    return Network()


async def test_move_status_follows_a_contract_move_from_request_to_completion(network):
    shards, client = network.shards, network.client
    shop, _ = shards.open_shop()
    name = "0x" + shop.hex()
    built = await client.result("shard_buildMove", [name], [], hex(TARGET))
    (invitation,) = built["invitations"]
    assert (built["source"], built["target"], built["request"]["value"]) == ("0x0", "0x1", hex(COIN))
    assert (invitation["contract"], invitation["transaction"]["from"]) == (name, "0x" + address(KEEPER).hex())
    assert network.send(KEEPER, invitation["transaction"]) == 1
    assert network.send(KEEPER, built["request"]) == 1
    (log,) = shards.logs(list(shards.executors[0].store.transactions(shards.executors[0].latest.result.hash))[-1], "Requested")
    move_id = log.topics[1]
    move = await network.move(move_id)
    assert (move["state"], [step["step"] for step in move["steps"]], move["group"]) == ("requested", ["requested"], [name])
    (leave,) = move["next"]
    assert (leave["step"], leave["fromBlock"]) == ("leave", move["due"])
    shards.wait(SOURCE, NOTICE)
    assert network.send(STRANGER, leave) == 1
    move = await network.move(move_id)
    assert (move["state"], [step["step"] for step in move["steps"]], move["next"]) == ("left", ["requested", "closed", "left"], [])
    shards.travel(2)
    shards.copy_storage(TARGET)
    (opening,) = (await network.move(move_id))["next"]
    assert opening["step"] == "open"
    assert network.send(STRANGER, opening) == 1
    move = await network.move(move_id)
    steps = [(step["step"], step["shard"]) for step in move["steps"]]
    assert steps == [("requested", "0x0"), ("closed", "0x0"), ("left", "0x0"), ("arrived", "0x1"), ("opened", "0x1")]
    assert (move["state"], move["next"]) == ("opened", [])
    shards.travel(2)
    assert (await network.move(move_id))["state"] == "opened", "the old shard knows it, too"
    here, there = await client.result("shard_locate", name)
    assert (here["shard"], here["to"]) == ("0x0", move["steps"][1]["blockNumber"])
    assert (there["shard"], there["from"], there["to"]) == ("0x1", move["steps"][4]["blockNumber"], None)
    assert here["codeHash"] == there["codeHash"]


async def test_build_move_finds_the_creator_through_factory_contracts(network):
    shards = network.shards
    shop, _ = shards.open_shop()
    assert shards.act(SOURCE, STRANGER, shop, call_data("branch()")).status == 1
    branch = shards.ask(SOURCE, shop, "branch()", answer=("address",))
    assert branch
    made = bytes.fromhex(branch[2:])  # the next one
    assert shards.act(SOURCE, STRANGER, shop, call_data("branch()")).status == 1
    built = await network.client.result("shard_buildMove", ["0x" + made.hex()], [], hex(TARGET))
    (invitation,) = built["invitations"]
    assert invitation["transaction"]["from"] == "0x" + address(KEEPER).hex()
    assert network.send(KEEPER, invitation["transaction"]) == 1


@pytest.mark.parametrize(
    ("group", "target", "message"),
    [
        ([], "0x1", "1 to 8 addresses"),
        (["0x" + "77" * 20], "0x1", "is not a contract"),
        (["0x" + MOVER.hex()], "0x1", "several shards"),
        (["0x" + "77" * 20] * 2, "0x1", "duplicate address"),
        (["0x" + "77" * 20], "0x9", "there is no shard 9"),
    ],
)
async def test_move_transaction_builder_rejects_invalid_input(network, group, target, message):
    assert message in (await network.client.error("shard_buildMove", group, [], target))[1]


async def test_refused_move_reports_its_cancellation_reason(network):
    shards = network.shards
    shop, _ = shards.open_shop()
    move_id = shards.request([shop])
    shards.wait(SOURCE, NOTICE)
    assert shards.mover(SOURCE, STRANGER, "leave", move_id).status == 1
    shards.travel(3)
    move = await network.move(move_id)
    assert (move["state"], move["next"]) == ("cancelled", [])
    assert {step["reason"] for step in move["steps"] if step["step"] == "cancelled"} == {"NotInvited"}


async def test_move_query_returns_null_for_an_unknown_move(network):
    assert await network.move(b"\x01" * 32) is None


async def test_build_move_rejects_a_contract_already_on_the_target_shard(network):
    shop, _ = network.shards.open_shop(TARGET)
    assert "is already on shard 1" in (await network.client.error("shard_buildMove", ["0x" + shop.hex()], [], hex(TARGET)))[1]


def test_move_steps_are_in_causal_order_regardless_of_shard_timestamps():
    def log(shard, block, name, timestamp=7):
        return shard, LogView(MOVER, (MOVER_CONTRACT.topics[name],), bytes(64), block, bytes(32), bytes(32), 0, 0, timestamp)

    away = [log(1, 9, "Requested", 1), log(1, 20, "Closed"), log(1, 21, "Left")]
    back = [log(1, 30, "Cancelled", 8)]
    there = [log(0, 5, "Arrived", 6), log(0, 6, "Cancelled")]
    told = [step.step for step in _steps([*there, *back, *away], 1)]
    assert told == ["requested", "closed", "left", "arrived", "cancelled", "cancelled"]
    assert [step.step for step in _steps([*there[:1], *away], 1)] == told[:4]
