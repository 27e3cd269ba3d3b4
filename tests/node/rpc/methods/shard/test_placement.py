"""Load, affinity and placement advice over JSON-RPC, for shards that are local, remote or unreachable."""

import json
import math
from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import msgspec
import pytest
import trio

from node.backend.values import BlockRef
from node.executors.requests.calls import Call, Creator
from node.executors.requests.reads import Account, Code, TransactionAt
from node.rpc.errors import METHOD_NOT_FOUND, RpcError
from node.rpc.transport.app import RpcRouter
from primitives.errors import InvalidQuery, QueryReason
from primitives.forks import GENESIS_VERSION
from primitives.parameters import Parameters
from primitives.rules import BLOCK_RULES
from shard.contracts import DEPLOYER_ADDRESS
from shard.moving.stubs import MOVED, MOVING, encode_stub
from shard.placement.measure import ContractLoad, Edge, LoadMeter, ShardLoad, Totals
from shard.placement.names import name_of
from shard.placement.paths import USERS, CallPath, Paths
from shard.placement.prices import Limits
from shard.placement.record import BlockLoad, Gas, RecordedPage, Run
from shard.placement.routes import Route
from shard.placement.warnings import MAY_MOVE
from shard.views import AccountView, CallOutcome
from shardnet.apps.placement.replay import _read
from tests.node.rpc.fake import CONTRACT, Client
from tests.node.rpc.late import LateShard

ROUTER = b"\x71" * 20
EMPTY = LoadMeter(1, Limits.of(Parameters(), GENESIS_VERSION), 60).load()
BUSY = ShardLoad(
    0,
    10,
    1.0,
    Totals(10, 9_000_000, 21_000, 400_000, 5_000_000, 100, 40, 30),
    (ContractLoad(ROUTER, 5_000_000, 90, 90),),
    (Edge(name_of(0, ROUTER), name_of(1, CONTRACT), 30, 6_000_000, 0),),
    ((1, 0, 100), (1, 1, 104)),
    (),
    routes=(Route(b"", name_of(0, ROUTER) + name_of(1, CONTRACT), False, 30), Route(b"", b"", True, 10)),
)


def told(**changes):
    """Return a peer's load response with the given fields changed."""
    return msgspec.Raw(msgspec.json.encode(msgspec.msgpack.encode(msgspec.structs.replace(BUSY, **changes))))


@pytest.fixture
def client():
    client = Client()
    client.node.shards[0].load = BUSY
    client.node.shards[1].load = msgspec.structs.replace(EMPTY, came=((0, 0, 103), (0, 1, 105)))
    return client


async def test_recorded_load_keeps_its_released_bytes_and_the_replay_gets_the_deployments(client):
    block = BlockLoad(5, 100, Gas(60_000), 0, 1, 0, 0, (CONTRACT, ROUTER), (Run(0, 1, 60_000),), 0, (0,))
    released = msgspec.msgpack.encode(msgspec.structs.astuple(block)[:10])
    client.node.shards[0].request = AsyncMock(return_value=RecordedPage(((1, released), (2, msgspec.msgpack.encode(block))), None, {2: 41}))
    page = await client.result("shard_getRecordedLoad", "0x0")
    load = "0x" + released.hex()
    assert page["blocks"] == [{"number": "0x1", "load": load}, {"number": "0x2", "load": load, "deployments": ["0x0"], "rules": "0x4"}]
    first, second = _read(Mock(batch=lambda *request: [page]), 0, 3)
    assert (first, second) == ((msgspec.structs.replace(block, deployments=()), BLOCK_RULES[3]), (block, BLOCK_RULES[4]))


async def test_load_query_reports_every_shard(client):
    first, second = (await client.result("shard_getLoad"))["shards"]
    assert first == {
        "shard": "0x0",
        "load": {
            "block": "0xa",
            "gas": hex(9_421_000),
            "usersGas": hex(9_000_000),
            "creditsGas": hex(21_000),
            "callsGas": hex(400_000),
            "fullest": {"limit": "calls", "gas": hex(500_000), "max": hex(1_000_000)},
            "transactions": hex(100),
            "crossing": hex(40),
            "split": hex(30),
            "latencyMs": hex(2_000),
        },
    }
    assert (second["load"]["gas"], second["load"]["latencyMs"]) == ("0x0", None)


async def test_get_affinity_lists_contract_pairs_with_cross_shard_calls(client):
    pair = {
        "contracts": [
            {"shard": "0x0", "address": "0x" + ROUTER.hex(), "everywhere": False},
            {"shard": "0x1", "address": "0x" + CONTRACT.hex(), "everywhere": False},
        ],
        "calls": hex(30),
        "gas": hex(6_000_000),
        "changes": "0x0",
        "milliseconds": hex(2_000),
    }
    assert await client.result("shard_getAffinity") == [pair]
    assert await client.result("shard_getAffinity", "0x" + CONTRACT.hex()) == [pair]
    assert await client.result("shard_getAffinity", "0x" + "99" * 20) == []


async def test_placement_advice_moves_a_called_contract_to_its_callers_shard(client):
    client.node.shards[0].answers[Code] = AsyncMock(return_value=b"")
    client.node.shards[1].answers[Call] = AsyncMock(return_value=CallOutcome(True, bytes(12) + ROUTER, 0, ""))
    advice = await client.result("shard_advisePlacement")
    assert advice["unknown"] == []
    (move,) = advice["moves"]
    assert (move["contracts"], move["target"]) == ([{"shard": "0x1", "address": "0x" + CONTRACT.hex()}], "0x0")
    assert (move["before"]["crossing"], move["after"]["crossing"]) == (hex(40), hex(10))
    assert move["cost"] == hex(40 * 24_200)


@pytest.mark.parametrize(
    ("there", "code", "creators", "owner", "obstacle"),
    [
        (b"\0\0", b"\0", {}, ROUTER, "Another contract has its address on shard 0."),
        (encode_stub(MOVED, 1), b"\0", {}, ROUTER, None),
        (b"", b"\0", {CONTRACT: ROUTER, ROUTER: DEPLOYER_ADDRESS}, ROUTER, "The deterministic deployer created it"),
        (b"", b"\0", {}, None, "neither an owner nor a mayMove()"),
        (b"", b"\x63" + MAY_MOVE, {}, None, None),
    ],
    ids=["address taken", "returning", "factory of the deployer", "no owner", "mayMove"],
)
async def test_placement_advice_says_why_a_contract_cannot_move(client, there, code, creators, owner, obstacle):
    async def creator(request):
        return (bytes(32), creators[request.address]) if request.address in creators else None

    outcome = CallOutcome(False, b"", 0, "") if owner is None else CallOutcome(True, bytes(12) + owner, 0, "")
    client.node.shards[0].answers[Code] = AsyncMock(return_value=there)
    client.node.shards[1].answers |= {Code: AsyncMock(return_value=code), Creator: creator, Call: AsyncMock(return_value=outcome)}
    (move,) = (await client.result("shard_advisePlacement"))["moves"]
    (contract,) = move["contracts"]
    assert obstacle in contract["obstacle"] if obstacle else "obstacle" not in contract


async def test_placement_advice_ends_once_the_target_shard_has_a_copy(client):
    for shard in (0, 1):
        client.node.shards[shard].answers[Code] = AsyncMock(return_value=b"\0")
    assert (await client.result("shard_advisePlacement"))["moves"] == []


@pytest.mark.parametrize(("there", "is_shared"), [("0x6002", True), ("0x600200", False), ("0x", False), ("0xzz", False)])
async def test_node_with_one_shard_asks_a_peer_whether_a_caller_is_on_all_shards(client, there, is_shared):
    class CodePeer(Peer):
        async def call(self, shard, name, calls, **options):
            if name != "eth_getCode":
                return [told(shard=1, edges=())]
            return [msgspec.Raw(json.dumps(there).encode())]

    edge = Edge(name_of(0, CONTRACT), name_of(0, ROUTER), 9, 900, 0)
    paths = Paths((CallPath(USERS, CONTRACT + ROUTER, 9, 900),))
    client.node.shards[0].load = msgspec.structs.replace(BUSY, edges=(edge,), paths=paths)
    client.node.shards[0].answers[Code] = AsyncMock(return_value=bytes.fromhex("6001"))
    client.node.shards[0].answers[Account] = AsyncMock(return_value=AccountView(1, b"", bytes(32), has_contract_code=True))
    client.node.shards[1] = None
    client.app = RpcRouter(client.node, version="test", allowed_hosts=["node.example"], observe=client.observer, remote=CodePeer(None))
    through = [pair["through"] for pair in await client.result("shard_getAffinity") if "through" in pair]
    assert through == ([["0x" + CONTRACT.hex()]] if is_shared else [])


@pytest.mark.parametrize("error", [MOVING, MOVED])
async def test_placement_advice_skips_a_contract_that_has_already_moved(client, error):
    async def code(request):
        return encode_stub(error, 0) if request.address == CONTRACT else b""

    client.node.shards[1].answers[Code] = code
    assert (await client.result("shard_advisePlacement"))["moves"] == []


class Peer:
    """A peer that runs shard 1."""

    def __init__(self, answer):
        self._answer = answer

    async def call(self, shard, name, calls, *, is_pruned_here=False):
        assert shard == 1
        return [self._answer]


@pytest.mark.parametrize(
    ("answer", "gas"),
    [
        (told(shard=1), hex(9_421_000)),
        (told(shard=0), None),
        (told(shard=1, epochs=math.nan), None),
        (told(shard=1, edges=(Edge(b"", name_of(0, ROUTER), 1, 1, 1),)), None),
        (told(shard=1, edges=(Edge(name_of(9, ROUTER), name_of(0, ROUTER), 1, 1, 1),)), None),
        (RpcError(METHOD_NOT_FOUND, "the method does not exist"), None),
        (msgspec.Raw(json.dumps("nonsense").encode()), None),
    ],
    ids=["answered", "another shard", "no number", "no name", "no shard", "a release that does not count", "malformed"],
)
async def test_load_of_an_unhosted_shard_comes_from_a_peer(client, answer, gas):
    client.node.shards[1] = None
    client.app = RpcRouter(client.node, version="test", allowed_hosts=["node.example"], observe=client.observer, remote=Peer(answer))
    _, second = (await client.result("shard_getLoad"))["shards"]
    assert (second["load"] and second["load"]["gas"]) == gas


@pytest.mark.parametrize("has_slow_links", [False, True])
async def test_late_load_report_is_awaited_only_on_slow_links(client, has_slow_links, autojump_clock):
    class LatePeer(Peer):
        async def call(self, *arguments, **options):
            self.has_slow_links = has_slow_links
            await trio.sleep(20)
            return await super().call(*arguments, **options)

    client.node.shards[1] = None
    peer = LatePeer(told(shard=1))
    client.app = RpcRouter(client.node, version="test", allowed_hosts=["node.example"], observe=client.observer, remote=peer)
    _, second = (await client.result("shard_getLoad"))["shards"]
    assert bool(second["load"]) == has_slow_links


@pytest.mark.parametrize(
    ("begins", "first", "last", "gas"),
    [(8, 1_008, 1_010, hex(9_421_000)), (8, 100, 1_010, "0x0"), (0, 1_008, 1_010, "0x0"), (0, 0, 0, hex(9_421_000))],
    ids=["history begins late", "but long ago", "whole history", "catching up"],
)
async def test_load_statistics_come_from_a_peer_when_local_counts_are_incomplete(client, begins, first, last, gas):
    head = client.node.beacon_head()
    crosslinks = tuple(replace(one, block=BlockRef(1_000, one.block.hash)) for one in head.crosslinks)
    client.node.beacon_head = lambda: replace(head, crosslinks=crosslinks)
    client.node.shards[0].load = msgspec.structs.replace(BUSY, height=1_010, first=1)
    shard = client.node.shards[1] = LateShard(begins)
    shard.load = msgspec.structs.replace(EMPTY, height=last, first=first)
    client.app = RpcRouter(client.node, version="test", allowed_hosts=["node.example"], observe=client.observer, remote=Peer(told(shard=1)))
    assert (await client.result("shard_getLoad"))["shards"][1]["load"]["gas"] == gas


async def test_load_of_an_unreachable_shard_is_reported_as_unknown(client):
    client.node.shards[1] = None
    assert (await client.result("shard_getLoad"))["shards"][1] == {"shard": "0x1", "load": None}
    assert (await client.result("shard_advisePlacement"))["unknown"] == ["0x1"]


async def test_contract_lookup_lists_every_shard_that_has_the_contract(client):
    for shard in client.node.shards:
        shard.creations = {}
    found = await client.result("shard_locate", "0x" + CONTRACT.hex())
    assert [(home["shard"], home["from"], home["to"]) for home in found] == [("0x0", "0x0", None), ("0x1", "0x0", None)]
    assert await client.result("shard_locate", "0x" + "99" * 20) == []


async def test_shard_locate_returns_a_null_start_block_when_history_is_pruned(client):
    async def pruned(request):
        raise InvalidQuery(QueryReason.HISTORY_BEGINS, "the history of this node begins at block 8")

    client.node.shards[0].answers[TransactionAt] = pruned
    first, second = await client.result("shard_locate", "0x" + CONTRACT.hex())
    assert (first["from"], second["from"]) == (None, "0x0")


async def test_shard_selection_picks_the_least_loaded_shard_and_rejects_invalid_dependencies(client):
    chosen = await client.result("shard_chooseShard", "0x" + "99" * 20, [])
    assert chosen == {"shard": "0x1", "chainId": hex(735_701), "endpoint": "/shard/1", "reasons": ["This shard has the least load."]}
    code, message = await client.error("shard_chooseShard", "0x" + "99" * 20, ["0x" + "98" * 20])
    assert (code, message) == (-32602, f"invalid argument 1: 0x{'98' * 20} is not a contract on any reachable shard: check the address")
    code, message = await client.error("shard_chooseShard", "0x" + "99" * 20, "0x" + "98" * 20)
    assert (code, message) == (-32602, "invalid argument 1: want a list of at most 16 addresses that the new contract will call")


async def test_placement_advice_warns_when_the_contract_to_move_is_owned_by_another_contract(client):
    async def code(request):
        return bytes.fromhex("638da5cb5b14") if request.address == CONTRACT else b"\x60\x00" if request.address == ROUTER else b""

    async def owner(request):
        return CallOutcome(True, bytes(12) + named, 30_000, "")

    client.node.shards[1].answers |= {Code: code, Call: owner}
    named = ROUTER
    (move,) = (await client.result("shard_advisePlacement"))["moves"]
    assert move["warnings"] == [
        {
            "contract": "0x" + CONTRACT.hex(),
            "message": f"Its owner 0x{ROUTER.hex()} is a contract, so the move is refused unless the owner moves too.",
        }
    ]
    named = b"\x99" * 20
    (move,) = (await client.result("shard_advisePlacement"))["moves"]
    assert move["warnings"] == []
