"""Admission batches concurrent submissions, shares the work fairly, and returns one outcome per transaction."""

import functools
from collections import Counter

import pytest
import rlp
import trio
import trio.lowlevel
import trio.testing

from node.admission import queue as waiting
from node.admission import stateless
from node.admission.queue import SOURCE
from node.admission.submission import Admission
from node.core.effects import Admit, Now
from node.executors.inline import InlineExecutor
from p2p.messages import TransactionBatch
from primitives.blocks import TRANSACTION_BYTES_MAX
from primitives.errors import Busy, InvalidTransaction, TransactionReason
from primitives.genesis import GenesisAccount
from primitives.parameters import Parameters
from primitives.rules import DRAFT, NEWEST
from shard.database import MemoryDatabase
from shard.pool import DropReason
from shard.transactions import decode_transaction
from shardnet.simulator.workload import make_users, sign
from tests.node.support import make_core, make_genesis
from tests.shard.executor.test_dev_rules import without_chain_id
from tests.waiting import HANG_TIMEOUT_SECONDS

PARAMETERS = Parameters(shard_count=2)
TO = b"\xe1" * 20
NO_POINT = 5
"""No point of the curve has this x."""
*USERS, DELEGATED = make_users(0, 9)


class Site:
    """A real core and executor that count account reads and core turns."""

    def __init__(self, is_follower=False, parameters=PARAMETERS):
        accounts = tuple(GenesisAccount(address=user.address, balance=10**20) for user in USERS)
        accounts += (GenesisAccount(address=DELEGATED.address, balance=10**20, code=b"\xef\1\0" + TO),)
        genesis = make_genesis().model_copy(update={"accounts": accounts, "parameters": parameters})
        self.core = make_core(genesis=genesis, hosted=tuple(range(parameters.shard_count)))
        if is_follower:
            self.core.context.local = ()
            self.core.context.runs_all_validators = False
        self.link = InlineExecutor(self.core.context.genesis, 0, MemoryDatabase())
        self.counts, self.blamed, self.effects = Counter(), [], []
        self.now_ms = 1_000
        self.before_answer = trio.Event()
        self.before_answer.set()
        self.admission = Admission(
            self.core,
            {0: self},
            lambda: Now(self.now_ms, self.now_ms),
            self.effects.extend,
            self.observe,
            lambda peer, reason: self.blamed.append((peer, reason)),
            lambda *pooled: None,
        )

    async def request(self, request):
        self.counts["asked"] += 1
        await self.before_answer.wait()
        return await self.link.request(request)

    def observe(self, name, labels, value):
        self.counts[labels.get("limit", name)] += value

    @property
    def known(self):
        return list(self.core.shards[0].builder.senders.take())

    @property
    def pool(self):
        return self.core.shards[0].pool

    async def until(self, is_so):
        """Poll until the condition holds, because trio cannot see the worker threads."""
        with trio.fail_after(HANG_TIMEOUT_SECONDS):
            while not is_so():  # noqa: ASYNC110
                await trio.sleep(0.001)

    async def send_as(self, source, raws, outcomes):
        SOURCE.set(source)
        outcomes += await self.admission.submit(0, raws)


@pytest.fixture
async def site(nursery, request):
    site = Site(getattr(request, "param", False))
    await site.link.start(nursery)
    site.core.start()
    turns = site.core._finish_turn

    def finish_turn():
        site.counts["turns"] += 1
        return turns()

    site.core._finish_turn = finish_turn
    nursery.start_soon(site.admission.run)
    await trio.testing.wait_all_tasks_blocked()
    yield site
    await site.link.stop()


def transfers(user, count, first=0):
    return [sign(user, PARAMETERS, 0, TO, 1, b"", nonce) for nonce in range(first, first + count)]


def unsigned(count):
    """Return transactions whose signatures recover no sender."""
    fields = [[PARAMETERS.chain_id(0), nonce, 1, 10**10, 21_000, TO, 1, b"", [], 0, NO_POINT, 1] for nonce in range(count)]
    return [b"\x02" + rlp.encode(each) for each in fields]


async def test_empty_submission_returns_immediately(site):
    with trio.fail_after(HANG_TIMEOUT_SECONDS):
        assert await site.admission.submit(0, []) == []


async def test_concurrent_submissions_share_one_account_read_and_one_gossip_batch(site):
    outcomes = [[] for _ in USERS]
    async with trio.open_nursery() as clients:
        for user, found in zip(USERS, outcomes, strict=True):
            clients.start_soon(site.send_as, user.address, transfers(user, 5), found)
    assert all(isinstance(outcome, bytes) for found in outcomes for outcome in found)
    assert (site.counts["asked"], site.counts["turns"], site.counts["signature_recoveries"]) == (1, 1, 5 * len(USERS))
    assert len(site.pool) == 5 * len(USERS)
    site.now_ms += 1_000
    said = [effect.message for effect in site.core.handle_all((), Now(site.now_ms, site.now_ms)) if hasattr(effect, "message")]
    (batch,) = [message for message in said if isinstance(message, TransactionBatch)]
    assert len(batch.transactions) == 5 * len(USERS)


@pytest.mark.parametrize(("site", "others"), [(False, False), (True, True)], indirect=["site"])
async def test_recovered_senders_are_passed_to_the_executor_only_if_other_nodes_build_blocks(site, others):
    good, again = transfers(USERS[0], 3), transfers(USERS[1], 2)
    outcomes = await site.admission.submit(0, [*good, *unsigned(1), *again, *again])
    await trio.testing.wait_all_tasks_blocked()
    taken = [outcome for outcome in outcomes if isinstance(outcome, bytes)]
    assert site.known == [*zip(taken, [USERS[0].address] * 3 + [USERS[1].address] * 2, strict=True)] * others


async def test_senders_are_passed_on_once_a_validator_has_joined(site):
    site.core.context.runs_all_validators = False
    [sent] = await site.admission.submit(0, transfers(USERS[0], 1))
    await trio.testing.wait_all_tasks_blocked()
    assert site.known == [(sent, USERS[0].address)]


async def test_duplicate_transaction_has_its_sender_recovered_once(site):
    raw, other = transfers(USERS[0], 2)
    outcomes = await site.admission.submit(0, [raw, other, raw])
    assert outcomes[:2] == [decode_transaction(raw).hash, decode_transaction(other).hash]
    (again,) = await site.admission.submit(0, [raw])
    for refusal in (outcomes[2], again):
        assert refusal.reason is TransactionReason.ALREADY_KNOWN
    assert site.counts["signature_recoveries"] == 2


async def test_resubmitted_transaction_is_pooled_again_if_it_is_evicted_during_admission(site):
    """An executor that restarts after a crash may take half a minute to respond."""
    known, other = transfers(USERS[0], 1)[0], transfers(USERS[1], 1)[0]
    (name,) = await site.admission.submit(0, [known])
    site.before_answer, outcomes = trio.Event(), []
    async with trio.open_nursery() as clients:
        clients.start_soon(site.send_as, "client", [known, other], outcomes)
        await site.until(lambda: site.counts["asked"] == 2)
        site.pool.discard(name, DropReason.EVICTED, 0)
        site.before_answer.set()
    assert outcomes == [name, decode_transaction(other).hash]
    assert site.pool.get(name) is not None


async def test_flood_of_invalid_signatures_delays_other_clients_only_by_a_fair_share(site):
    """One client has thousands queued. Another waits for only about as many of those as it sends itself."""
    flood, recovered = unsigned(5_000), []
    refused, taken = [], []
    async with trio.open_nursery() as clients:
        clients.start_soon(site.send_as, "flood", flood, refused)
        await trio.testing.wait_all_tasks_blocked()
        for nonce in range(0, 400, 100):
            before = site.counts["signature_recoveries"]
            await site.send_as("wallet", transfers(USERS[0], 100, nonce), taken)
            recovered.append(site.counts["signature_recoveries"] - before)
    assert len(taken) == 400
    assert all(isinstance(outcome, bytes) for outcome in taken)
    assert len(refused) == len(flood)
    most = 2 * 100 + 3 * waiting.BATCH_COST_MAX
    assert max(recovered) <= most, "its own, as many of the flood's, and the batches that were under way before and after"


async def test_peers_are_penalized_only_for_statically_invalid_transactions(site):
    bad, known = unsigned(2), transfers(USERS[0], 1)
    site.admission.enqueue(Admit(0, "mallory", (bad[0], b"\x05", *known)))
    site.admission.enqueue(Admit(0, "alice", (*known, *transfers(USERS[1], 1, first=3))))
    await site.until(lambda: len(site.pool) == 2)
    site.admission.enqueue(Admit(0, "bob", known))
    site.admission.enqueue(Admit(0, None, (bad[1],)))
    await site.until(lambda: site.counts["signature_recoveries"] == 4)
    assert site.blamed == [("mallory", TransactionReason.BAD_SIGNATURE), ("mallory", TransactionReason.UNSUPPORTED_TYPE)]
    assert site.pool.counts() == (1, 1)


async def test_node_rejects_a_transaction_without_chain_id_even_with_one_shard_and_developer_controls(nursery):
    site = Site(parameters=Parameters(shard_count=1, developer_controls=True, rules_version=NEWEST, rules_draft=DRAFT))
    await site.link.start(nursery)
    site.core.start()
    nursery.start_soon(site.admission.run)
    raw = without_chain_id(USERS[0])
    (outcome,) = await site.admission.submit(0, [raw])
    site.admission.enqueue(Admit(0, "mallory", (raw,)))
    await site.until(lambda: site.blamed)
    assert (outcome.reason, site.blamed) == (TransactionReason.WRONG_CHAIN_ID, [("mallory", TransactionReason.WRONG_CHAIN_ID)])
    assert not len(site.pool)
    await site.link.stop()


async def test_gossip_over_the_queue_limit_is_dropped_and_counted(site, monkeypatch):
    monkeypatch.setattr(waiting, "GOSSIPED_WAITING_MAX", 16)
    site.admission.enqueue(Admit(0, "flood", tuple(transfers(USERS[0], 20))))
    assert site.counts["gossiped_transactions_max"] == 1
    site.admission.enqueue(Admit(0, "alice", tuple(transfers(USERS[1], 1))))
    assert site.counts["gossiped_transactions_max"] == 1, "one peer never takes all the room"
    await site.until(lambda: len(site.pool) == 14 + 1)
    site.admission.enqueue(Admit(0, "flood", tuple(transfers(USERS[0], 4, first=14))))
    await site.until(lambda: len(site.pool) == 14 + 1 + 4)


async def test_transactions_of_undone_blocks_return_although_the_gossip_queue_is_full(site, monkeypatch):
    monkeypatch.setattr(waiting, "GOSSIPED_WAITING_MAX", 16)
    site.admission.enqueue(Admit(0, "flood", tuple(transfers(USERS[0], 20))))
    site.admission.enqueue(Admit(0, None, tuple(transfers(USERS[1], 10))))
    assert site.counts["gossiped_transactions_max"] == 1
    await site.until(lambda: len(site.pool) == 14 + 10)


async def test_submission_over_the_queue_limit_raises_a_busy_error(site, monkeypatch):
    monkeypatch.setattr(waiting, "SUBMITTED_WAITING_MAX", 3)
    with pytest.raises(Busy, match="busy: 3 transactions are queued for validation, try again") as caught:
        await site.admission.submit(0, transfers(USERS[0], 4))
    assert caught.value.limit == "submitted_waiting_max"
    assert len(await site.admission.submit(0, transfers(USERS[0], 3))) == 3


async def test_submission_queue_is_bounded_in_bytes(site, monkeypatch):
    first, second = transfers(USERS[0], 2)
    monkeypatch.setattr(waiting, "SUBMITTED_WAITING_BYTES_MAX", len(first))
    for _ in range(2):
        with pytest.raises(Busy, match=f"busy: {len(first)} bytes of transactions are queued for validation, try again") as caught:
            await site.admission.submit(0, [first, second])
        assert caught.value.limit == "submitted_waiting_bytes_max"
        assert len(await site.admission.submit(0, [first])) == 1


async def test_large_gossiped_transaction_takes_several_queue_slots(site, monkeypatch):
    monkeypatch.setattr(waiting, "GOSSIPED_WAITING_MAX", 33)
    site.admission.enqueue(Admit(0, "flood", (bytes(TRANSACTION_BYTES_MAX),)))
    assert site.counts["gossiped_transactions_max"] == 0
    site.admission.enqueue(Admit(0, "alice", tuple(transfers(USERS[1], 1))))
    assert site.counts["gossiped_transactions_max"] == 1
    await site.until(lambda: site.blamed)
    site.admission.enqueue(Admit(0, "alice", tuple(transfers(USERS[1], 1))))
    await site.until(lambda: len(site.pool) == 1)


async def test_large_transactions_are_decoded_one_per_event_loop_turn(site, monkeypatch):
    """A blocked event loop would delay votes."""
    turn, turns = 0, []

    def decode(raw, **options):
        turns.append(turn)
        return decode_transaction(raw, **options)

    async def count():
        nonlocal turn
        while True:
            await trio.lowlevel.checkpoint()
            turn += 1

    monkeypatch.setattr(stateless, "decode_transaction", decode)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(count)
        large = [bytes([number]) * TRANSACTION_BYTES_MAX for number in range(20)]
        assert all(isinstance(outcome, InvalidTransaction) for outcome in await site.admission.submit(0, large))
        assert len(set(turns)) == len(large)
        turns.clear()
        await site.admission.submit(0, transfers(USERS[0], 100))
        assert len(set(turns)) == 1, "small ones share a turn"
        nursery.cancel_scope.cancel()


async def test_queued_transactions_of_a_disconnected_client_are_dropped(site):
    async with trio.open_nursery() as clients:
        clients.start_soon(functools.partial(site.send_as, "gone", transfers(USERS[0], 3 * waiting.BATCH_COST_MAX), []))
        await trio.lowlevel.checkpoint()
        await trio.lowlevel.checkpoint()
        clients.cancel_scope.cancel()
    await trio.testing.wait_all_tasks_blocked()
    assert len(site.pool) <= waiting.BATCH_COST_MAX
    assert isinstance((await site.admission.submit(0, transfers(USERS[1], 1)))[0], bytes)


async def test_exception_in_one_transaction_does_not_fail_the_batch(site, monkeypatch):
    def decode(raw, **options):
        if raw == b"bug":
            raise RuntimeError("a fault")
        return decode_transaction(raw, **options)

    monkeypatch.setattr(stateless, "decode_transaction", decode)
    fault, taken = await site.admission.submit(0, [b"bug", *transfers(USERS[0], 1)])
    assert isinstance(fault, RuntimeError)
    assert isinstance(taken, bytes)


async def test_eip_7702_delegated_account_is_limited_to_one_pooled_transaction(site):
    first, second = await site.admission.submit(0, transfers(DELEGATED, 2))
    assert isinstance(first, bytes)
    assert second.reason is TransactionReason.SENDER_LIMIT
