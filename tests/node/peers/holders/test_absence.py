"""Whose absence turns "pruned" into "try again", for which blocks, and for how long."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from node.peers.holders import register
from node.peers.holders.periods import HOLDER_ABSENCE_SECONDS_MAX, RENEWAL_SECONDS
from node.peers.holders.survey import REFRESH_SECONDS
from node.peers.key_check import KeyCheck
from node.rpc import revenue
from p2p.greetings import Proof, Proofs, decode_greeting
from primitives.errors import InvalidQuery, QueryReason
from tests.node.peers.holders.support import RETRY
from tests.node.peers.test_forwarding import call, elsewhere, host
from tests.node.rpc.fake import FakeNode
from tests.node.rpc.late import LateShard, late_node
from tests.node.support import make_core

PRUNED = 4444
OLD_BLOCK = ("eth_getBlockByNumber", "0x5", False)


class Pruned(LateShard):
    """A shard whose errors name its real first block."""

    def _answer(self, request):
        try:
            return super()._answer(request)
        except InvalidQuery as error:
            raise InvalidQuery(QueryReason.HISTORY_BEGINS, f"the history begins at block {self._first}") from error


def from_block(first: int) -> FakeNode:
    node = FakeNode()
    node.shards = [Pruned(first), Pruned(first)]
    return node


def validator(peer_id: str):
    """Return the greeting handler of a node that has the key of validator 0."""
    keys = KeyCheck(make_core(), SimpleNamespace(peer_id=peer_id), None, None)

    async def answer(payload: bytes) -> bytes:
        return (await keys.answer("asker", decode_greeting(payload), [])).encode()

    return answer


async def forger(payload: bytes) -> bytes:
    return Proofs((Proof(0, b"peer", bytes(96)),), 1).encode()


async def unregistered(payload: bytes) -> bytes:
    return Proofs((Proof(7, b"peer", bytes(96)),), 1).encode()


async def babbler(payload: bytes) -> bytes:
    return b"\xff"


async def test_blocks_count_as_pruned_again_after_some_minutes(start):
    node = start(late_node())
    await node.connect("configured", host())
    node.disconnect("configured")
    assert await node(*OLD_BLOCK) == RETRY
    await node.advance(HOLDER_ABSENCE_SECONDS_MAX)
    assert await node(*OLD_BLOCK) == RETRY
    await node.advance(2)
    assert await node(*OLD_BLOCK) == PRUNED
    assert await node("eth_getLogs", {"fromBlock": "earliest"}) == await node("eth_getLogs", {"fromBlock": "0x8"})
    assert set(node.limits) == {"holder_absence_seconds_max"}


@pytest.mark.parametrize(
    ("greeting", "expected"),
    [("own proof", RETRY), ("proof of another peer", PRUNED), (forger, PRUNED), (unregistered, PRUNED), (babbler, PRUNED), (None, PRUNED)],
)
async def test_unconfigured_peer_counts_only_if_it_proves_a_validators_key(start, greeting, expected):
    node = start(late_node())
    if greeting is not None:
        node.greetings["peer"] = greeting if callable(greeting) else validator("peer" if greeting == "own proof" else "other")
    await node.connect("peer", host())
    assert (await node(*OLD_BLOCK))["number"] == "0x5"
    node.disconnect("peer")
    assert await node(*OLD_BLOCK) == expected
    await node.advance(2)
    assert await node(*OLD_BLOCK) == expected


async def test_slashed_validator_counts_as_a_stranger(start):
    node = start(late_node())
    state = node.core.beacon.final_state
    slashed = replace(state, validators=(replace(state.validators[0], slashed_at=1),))
    node.core.beacon = SimpleNamespace(final_state=slashed)
    node.greetings["peer"] = validator("peer")
    await node.connect("peer", host())
    node.disconnect("peer")
    assert await node(*OLD_BLOCK) == PRUNED


@pytest.mark.parametrize("is_hosted", [True, False])
async def test_only_the_blocks_that_the_absent_peer_has_are_awaited(start, is_hosted):
    backend = from_block(8)
    if not is_hosted:
        backend.shards[0] = None
    node = start(backend)
    await node.connect("configured", host(from_block(4)))
    await node.connect("configured too", host(from_block(8)))
    from_earliest = await node("eth_getLogs", {"fromBlock": "earliest"})
    node.disconnect("configured")
    batch = await node.ask(*(call(number, "eth_getBlockReceipts", hex(number)) for number in (3, 4, 7, 8)), path="/shard/0")
    assert [each.get("error", {}).get("code") for each in batch] == [PRUNED, RETRY, RETRY, None]
    # On a node that hosts the shard, the tag means its own oldest block unless a peer has the whole history.
    assert await node("eth_getLogs", {"fromBlock": "earliest"}) == (from_earliest if is_hosted else RETRY)


async def test_absent_peer_without_longer_history_changes_nothing(start):
    node = start(from_block(8))
    await node.connect("configured", host(from_block(8)))
    node.disconnect("configured")
    assert await node("eth_getBlockReceipts", "0x7") == PRUNED


async def test_restarted_peer_is_awaited_until_it_serves_the_shard_again(start):
    node = start(late_node())
    await node.connect("configured", host())
    node.disconnect("configured")
    await node.advance(2)
    await node.connect("configured", elsewhere)
    assert await node(*OLD_BLOCK) == RETRY
    node.network.answers["configured"] = host()
    assert (await node(*OLD_BLOCK))["number"] == "0x5"


async def test_search_is_told_to_retry_while_the_restarted_peer_catches_up(start):
    node = start(late_node())
    await node.connect("configured", host())
    node.disconnect("configured")
    await node.advance(2)
    node.core.beacon = SimpleNamespace(final_state=SimpleNamespace(shards=[SimpleNamespace(height=100)] * 2, height=100))
    await node.connect("configured", host(), chains=[0])
    assert (await node(*OLD_BLOCK))["number"] == "0x5"
    assert await node("eth_getLogs", {"fromBlock": "0x1"}) == RETRY
    node.fetcher.set_heights("configured", {0: 100})
    await node.advance(REFRESH_SECONDS)
    assert not node.register.is_awaited(0, 5)


async def test_peer_that_returns_without_its_history_is_no_longer_awaited(start):
    node = start(late_node())
    await node.connect("configured", host())
    node.disconnect("configured")
    await node.advance(2)
    await node.connect("configured", host(late_node()))
    assert await node(*OLD_BLOCK) == PRUNED


@pytest.mark.parametrize("loss", ["pruning", "seat"])
async def test_history_that_a_connected_peer_has_deleted_is_not_awaited(start, loss):
    node = start(late_node())
    await node.connect("configured", host())
    node.network.answers["configured"] = host(late_node())
    if loss == "seat":
        node.fetcher.set_heights("configured", {2: 10})
    assert await node(*OLD_BLOCK) == PRUNED
    await node.advance(REFRESH_SECONDS + 1 if loss == "pruning" else 1)
    node.disconnect("configured")
    assert await node(*OLD_BLOCK) == PRUNED


async def test_shard_that_is_catching_up_waits_for_its_only_peer_too(start):
    backend = late_node()
    backend.serves = lambda shard: False
    node = start(backend)
    await node.connect("configured", host())
    node.disconnect("configured")
    assert await node(*OLD_BLOCK) == RETRY
    assert (await node("eth_getBlockByNumber", "0x9", False))["number"] == "0x9"


async def test_search_for_the_first_block_of_an_epoch_passes_over_blocks_of_an_absent_peer(start):
    node = start(late_node())
    await node.connect("configured", host())
    await node.connect("configured too", host(late_node()))
    node.disconnect("configured")
    context = SimpleNamespace(backend=SimpleNamespace(shard=lambda shard: None), remote=node.guard)
    assert await revenue._first_since(context, 0, 2**40, 10) == 11


async def test_number_of_remembered_peers_is_bounded(start, monkeypatch):
    monkeypatch.setattr(register, "ABSENT_HOLDERS_MAX", 1)
    node = start(late_node())
    names = ("configured", "configured too")
    for name in names:
        await node.connect(name, host())
    for name in names:
        node.disconnect(name)
    await node.advance(2)
    assert [node.register.begins(name, 0) for name in names] == [1, None]
    assert node.limits == ["absent_holders_max"]


async def test_node_with_all_history_asks_only_one_peer_that_has_it_too(start):
    node = start(FakeNode(), is_archive=True)
    for name in ("a", "b", "c"):
        await node.connect(name, host(), chains=[0])
    await node.advance(REFRESH_SECONDS)
    assert node.network.asked == ["a", "a"]


@pytest.mark.parametrize("names", [["configured"] * 3, ["a"] * 3, ["a", "b", "c"]], ids=["configured", "validator", "new peer ids"])
async def test_short_visits_share_one_period(start, names):
    node = start(late_node())
    results = []
    for name in names:
        node.greetings[name] = validator(name)
        await node.connect(name, host())
        node.disconnect(name)
        results.append(await node(*OLD_BLOCK))
        await node.advance(HOLDER_ABSENCE_SECONDS_MAX * 2 / 3)
        results.append(await node(*OLD_BLOCK))
    assert results == [RETRY, RETRY, RETRY, PRUNED, PRUNED, PRUNED]


@pytest.mark.parametrize(("back_seconds", "expected"), [(RENEWAL_SECONDS - 5, PRUNED), (RENEWAL_SECONDS, RETRY)])
async def test_holder_gets_a_new_period_after_it_has_been_back_for_a_while(start, back_seconds, expected):
    node = start(late_node())
    for _ in range(2):
        await node.connect("configured", host())
        await node.advance(back_seconds)
        node.disconnect("configured")
        await node.advance(HOLDER_ABSENCE_SECONDS_MAX - 10)
    assert await node(*OLD_BLOCK) == expected


async def test_forwarder_keeps_no_state_for_surveyed_peers_that_have_left(start):
    node = start(late_node())
    for name in ("a", "b", "c"):
        await node.connect(name, host())
        node.disconnect(name)
    assert list(node.forwarder._hosts._peers) == ["c"]
