"""Admission, the pending nonce and the core never use an account that was read at an outdated final head.

The tests run real chains on one automining node. Simulated time passes while an account is being read.
"""

from types import SimpleNamespace

import pytest
import trio
import trio.testing

from node.admission.head_reads import HEAD_READS_MAX, read_at_head
from node.admission.submission import Admission
from node.backend.shard_reads import ShardReads
from node.core import effects as fx
from node.core.effects import Submission
from node.core.production.developer.events import Mine, SetMining
from node.executors.requests.reads import Account, Accounts, Storage
from primitives.errors import Busy, ExecutorLost, InvalidTransaction, TransactionReason
from primitives.headers import ShardHeader
from primitives.parameters import Parameters
from shard.pool import Pool, PoolLimits
from shard.transactions import decode_transaction
from shard.views import AccountView, big
from shardnet.simulator.workload import sign
from tests.simulation.cluster import Cluster

PARAMETERS = Parameters(shard_count=1, developer_controls=True)
TO = b"\xe1" * 20


class Site:
    """A single-node network that runs the next `meanwhile` callback during each account read."""

    def __init__(self):
        self.cluster = Cluster(1, executors="reference", parameters=PARAMETERS)
        self.node, self.world = self.cluster.node(0), self.cluster.world
        self.user, self.other = self.world.users[:2]
        self.meanwhile, self.limits, self.returned, self.reads = [], [], [], 0
        self.node.receive(SetMining(True))
        self.cluster.run_until_finalized(1)
        self.admission = Admission(
            self.node.core, {0: self}, self.node.clock.now, self.perform, self.observe, lambda peer, reason: None, lambda *pooled: None
        )
        self.rpc = ShardReads(self.chain, self, self.admission.submit, lambda: 0, self.admission.gates[0], self.admission.caches[0])

    # Executor stubs

    async def request(self, request):
        if isinstance(request, Storage):
            return None  # Nobody has lowered the block gas limit.
        if isinstance(request, Accounts):
            return [self.account(root, address) for root, address in request.wanted]
        return self.account(request.selector, request.address)

    def account(self, root, address):
        self.reads += 1
        executor = self.node.executors[0]
        result = executor.result(root)
        account = None if result is None else executor.engine.account(ShardHeader.decode(result.header).state_root, address)
        if self.meanwhile:
            self.meanwhile.pop(0)()
        return None if account is None else AccountView(account.nonce, big(account.balance), account.code_hash, account.has_contract_code)

    # Daemon stubs

    def perform(self, effects):
        self.node.process.turns.take(lambda: effects)

    def observe(self, name, labels, value):
        if name == "limit_hits":
            self.limits.append(labels["limit"])

    # Test actions

    @property
    def chain(self):
        return self.node.core.shards[0]

    @property
    def pool(self):
        return self.chain.pool

    @property
    def height(self):
        return self.chain.tree.head.info.height

    def raw(self, nonce, user=None):
        return sign(user or self.user, PARAMETERS, 0, TO, 1, b"", nonce)

    def forget_accounts(self):
        self.admission.caches[0].clear()

    async def send(self, nonce, user=None):
        """Send a transaction with an empty account cache, as for the first transaction after a block."""
        self.forget_accounts()
        return await self.rpc.submit(self.raw(nonce, user))

    def other_wallet_sends(self, *nonces):
        """Send the same user's transactions from another wallet, and wait until they are pooled."""
        for nonce in nonces:
            self.node.submit(0, self.raw(nonce), is_local=True)
        assert self.world.run_until(lambda: all(self.pool.get(decode_transaction(self.raw(n)).hash) for n in nonces), 1_000)

    def until_final(self, nonce=None):
        """Run until the user's transaction with `nonce` is final. Without a nonce, finalize one more block."""
        if nonce is None:
            self.node.receive(Mine(0, self.height + 1, 1))
            wanted = self.height + 1
            assert self.world.run_until(lambda: self.height >= wanted, 60_000)
        else:
            assert self.world.run_until(lambda: self.final_nonce() > nonce, 60_000)

    def final_nonce(self):
        return self.node.executors[0].account(self.user.address, self.chain.tree.head.info.root)[0]

    def go_back(self):
        """Revert the newest final block, as a forced close does, and record the transactions that return for admission."""
        executor, core = self.node.executors[0], self.node.core
        executor.chain.finalized_number, root = 0, executor.canonical(self.height - 1)
        (gone,) = executor.truncate(root)
        accounts = {sender: executor.account(sender, root) for sender in executor.result(gone.hash).senders}
        raws = tuple(raw for raw, _ in executor.user_transactions(gone.hash))
        effects = core.handle(fx.ShardTruncated(0, root, executor.result(root), accounts, raws), self.node.clock.now())
        self.returned = [raw for effect in effects if isinstance(effect, fx.Admit) for raw in effect.transactions]


@pytest.fixture
def site(nursery):
    site = Site()
    nursery.start_soon(site.admission.run)
    return site


async def test_pending_nonce_is_correct_when_a_block_is_finalized_during_admission(site):
    await site.send(0)
    site.meanwhile = [lambda: site.until_final(0)]
    await site.send(1)
    assert (site.pool.counts(), site.pool.pending_nonce(site.user.address, 1)) == ((1, 0), 2)
    assert [held.transaction.nonce for held in site.pool.draw(0).take(9)] == [1]
    assert await site.rpc.pending_nonce(site.user.address) == 2
    site.until_final(1)
    assert site.pool.counts() == (0, 0)


@pytest.mark.parametrize("when", range(3))
async def test_pending_nonce_never_decreases_for_a_sequential_sender(site, when):
    """A block is finalized before or during the nonce request, or during admission."""
    for nonce in range(4):
        if when == 0 and nonce:
            site.until_final(nonce - 1)
        if when == 1 and nonce:
            site.meanwhile = [lambda nonce=nonce: site.until_final(nonce - 1)]
        assert await site.rpc.pending_nonce(site.user.address) == nonce
        if when == 2 and nonce:
            site.meanwhile = [lambda nonce=nonce: site.until_final(nonce - 1)]
        await site.send(nonce)
        assert site.meanwhile == []
        assert await site.rpc.pending_nonce(site.user.address) == nonce + 1


async def test_pending_nonce_includes_transactions_pooled_during_the_read(site):
    site.meanwhile = [lambda: site.other_wallet_sends(0, 1)]
    assert await site.rpc.pending_nonce(site.user.address) == 2
    site.meanwhile = [lambda: site.until_final(1), lambda: site.other_wallet_sends(2)]
    assert await site.rpc.pending_nonce(site.user.address) == 3


async def test_transaction_is_rejected_if_its_nonce_gets_used_during_admission(site):
    site.meanwhile = [lambda: (site.other_wallet_sends(0), site.until_final(0))]
    with pytest.raises(InvalidTransaction) as caught:
        await site.send(0)
    assert caught.value.reason is TransactionReason.NONCE_TOO_LOW
    assert await site.rpc.pending_nonce(site.user.address) == 1


async def test_pending_nonce_decreases_when_a_final_block_is_reverted(site):
    for nonce in range(2):
        await site.send(nonce)
        site.until_final(nonce)
    assert await site.rpc.pending_nonce(site.user.address) == 2
    site.meanwhile = [site.go_back]
    await site.send(2)
    assert (site.final_nonce(), site.pool.counts()) == (1, (0, 1))
    assert await site.rpc.pending_nonce(site.user.address) == 1
    assert site.returned == [site.raw(1)]
    site.meanwhile = [site.go_back]
    assert await site.rpc.pending_nonce(site.user.address) == 0


async def test_admission_raises_busy_and_pools_nothing_if_the_head_keeps_changing(site):
    site.meanwhile = [site.until_final] * HEAD_READS_MAX
    with pytest.raises(Busy) as caught:
        await site.send(0)
    assert (caught.value.limit, site.reads, len(site.pool)) == ("head_reads_max", HEAD_READS_MAX, 0)
    site.meanwhile = [site.until_final] * HEAD_READS_MAX
    with pytest.raises(Busy, match="busy: the shard's newest block changes faster"):
        await site.rpc.pending_nonce(site.user.address)
    site.meanwhile = [site.until_final] * (HEAD_READS_MAX - 1)
    await site.send(0)
    assert site.pool.counts() == (1, 0)


async def test_gossiped_transactions_dropped_during_the_account_read_are_counted(site):
    def gone():
        raise ExecutorLost("the executor of shard 0 ended")

    async def hear(*raws):
        site.forget_accounts()
        site.admission.enqueue(fx.Admit(0, None, raws))
        await trio.testing.wait_all_tasks_blocked()

    await site.send(0)
    first, second = site.raw(0, site.other), site.raw(1, site.other)
    site.meanwhile = [lambda: site.until_final(0)]
    await hear(site.raw(1))
    site.meanwhile = [site.until_final] * HEAD_READS_MAX
    await hear(first)
    site.meanwhile = [gone]
    await hear(second)
    await hear(second)
    assert site.limits == ["head_reads_max", "executor_unavailable"]
    assert (site.final_nonce(), site.pool.counts()) == (2, (0, 1))
    assert await site.rpc.pending_nonce(site.other.address) == 0


async def test_account_is_read_once_per_head(site):
    for nonce in range(3):
        await site.rpc.submit(site.raw(nonce))
    assert site.reads == 1


async def test_core_rejects_a_submission_with_account_state_from_an_old_head(site):
    transaction, old = decode_transaction(site.raw(0)), site.chain.tree.head.info.root
    site.until_final()
    with pytest.raises(AssertionError, match="at the head it was read at"):
        site.node.core.submit(0, old, [Submission(transaction, site.user.address, 0, 10**20, True)], site.node.clock.now())
    assert len(site.pool) == 0


def standing_at(root):
    return SimpleNamespace(
        tree=SimpleNamespace(head=SimpleNamespace(outcome=root, info=SimpleNamespace(root=root))), pool=Pool(PoolLimits())
    )


async def test_read_at_the_head_is_retried_when_a_revert_replaces_the_chain():
    """Reverting to a snapshot replaces the chain, and the executor may no longer have the old head."""
    now, asked = standing_at(b"old"), []

    async def read(root):
        nonlocal now
        asked.append(root)
        now = standing_at(b"new")
        return None if root == b"old" else 7

    assert await read_at_head(lambda: now, read) == (b"new", 7)
    assert asked == [b"old", b"new"]


async def test_validation_and_clients_share_the_cached_accounts(site):
    await site.send(0)
    reads = site.reads
    assert (await site.rpc.request(Account("latest", site.user.address))).nonce == 0
    await site.rpc.submit(site.raw(1))
    assert site.reads == reads


async def test_receipt_of_a_pooled_transaction_is_null_without_a_read(site):
    sent = await site.send(0)
    without_controls = SimpleNamespace(pool=site.pool, context=SimpleNamespace(parameters=Parameters(shard_count=1)))
    assert await ShardReads(without_controls, None, None, None).receipt(sent) is None
