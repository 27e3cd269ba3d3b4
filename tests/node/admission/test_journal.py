"""A transaction whose hash was returned is on disk until it leaves the pool."""

import errno
import os
import threading
from contextlib import closing
from functools import partial

import pytest
import trio
from coincurve import PrivateKey

from node.admission import journal as journals
from node.admission import journal_file, resending
from node.admission.journal import Journal
from node.backend.shard_reads import ShardReads
from node.core.effects import Publish
from node.core.production.developer.events import DropTransaction
from primitives.errors import Busy
from primitives.hashing import keccak256
from shard.pool import DropReason, Pool, PoolLimits
from shard.transactions.encoding import encode_signed
from tests.node.admission.test_submission import PARAMETERS, TO, USERS, site, transfers
from tests.waiting import HANG_TIMEOUT_SECONDS

__all__ = ["site"]


@pytest.fixture
async def journal(site, nursery, tmp_path, monkeypatch):
    monkeypatch.setattr(journals, "TRIM_SECONDS", 0.01)
    journal = Journal(tmp_path, site.core, site.admission, site.effects.extend)
    nursery.start_soon(journal.run, {})
    return journal


def chain_of(site):
    return site.core.context.genesis.root + site.core.context.incarnation.to_bytes(8, "big")


def on_disk(site, folder):
    return [raw for _, raw in journal_file.read(folder / journal_file.FILE, chain_of(site)).values()]


def paying(fee):
    key = PrivateKey(USERS[0].secret)
    return encode_signed(key, chain_id=PARAMETERS.chain_id(0), nonce=0, fee=fee, tip=fee, gas=21_000, to=TO, value=1, data=b"")


async def test_hashes_are_returned_after_fsync_and_concurrent_clients_share_one_fsync(site, journal, tmp_path, monkeypatch, nursery):
    await journal.submit(0, transfers(USERS[0], 1))
    syncs, may_end, returned = [], threading.Event(), []
    monkeypatch.setattr(journal_file, "fsync", lambda descriptor: (syncs.append(descriptor), may_end.wait(HANG_TIMEOUT_SECONDS)))

    async def send(user):
        returned.extend(await journal.submit(0, transfers(user, 1)))

    nursery.start_soon(send, USERS[1])
    await site.until(lambda: syncs)
    for user in USERS[2:]:
        nursery.start_soon(send, user)
    await site.until(lambda: len(journal._kept) == len(USERS))
    assert not returned
    may_end.set()
    await site.until(lambda: len(returned) == len(USERS) - 1)
    assert (len(syncs), len(on_disk(site, tmp_path))) == (2, len(USERS))


async def test_dropped_and_mined_transactions_are_removed_from_the_journal(site, journal, tmp_path):
    raws = transfers(USERS[0], 4)
    hashes = await journal.submit(0, [*raws, b"junk"])
    assert on_disk(site, tmp_path) == raws
    await journal.with_drops(trio.open_memory_channel(1)[0].send)(DropTransaction(0, hashes[3]))
    assert on_disk(site, tmp_path) == raws[:3]
    site.pool.discard(hashes[2], DropReason.CRASHED, 0)
    site.pool.on_block({USERS[0].address: (2, 10**20)}, 0, hashes[:2])
    await site.until(lambda: (tmp_path / journal_file.FILE).stat().st_size < len(raws[0]))


async def test_replaced_transaction_leaves_the_journal_before_the_replacement_is_acknowledged(site, journal, tmp_path):
    for fee in (10**10, 10**11):
        await journal.submit(0, [paying(fee)])
        assert on_disk(site, tmp_path) == [paying(fee)]


async def test_journaled_transactions_survive_replacement_of_the_shard_state(site, journal, tmp_path):
    raws = transfers(USERS[0], 2)
    hashes = await journal.submit(0, raws)
    chain = site.core.shards[0]
    chain.forks.mark_outdated()
    await journal.release(0)
    chain.pool = Pool(PoolLimits())
    journal._trim()
    journal.host(0)
    await site.until(lambda: all(map(chain.pool.get, hashes)))
    chain.pool.on_block({USERS[0].address: (2, 10**20)}, 0, hashes)
    await site.until(lambda: not on_disk(site, tmp_path))


async def test_revert_invalidates_earlier_journal_entries(site, journal, tmp_path):
    await journal.submit(0, transfers(USERS[0], 1))
    site.core.context.incarnation += 1
    assert on_disk(site, tmp_path) == []
    journal.on_revert()
    await journal.submit(0, later := transfers(USERS[1], 1))
    assert on_disk(site, tmp_path) == later


async def test_full_disk_rejects_transactions_until_space_is_free(site, journal, tmp_path, monkeypatch):
    first, second, third = transfers(USERS[0], 3)
    await journal.submit(0, [first])

    def full(descriptor):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    with monkeypatch.context() as patch:
        patch.setattr(journal_file, "fsync", full)
        (outcome,) = await journal.submit(0, [second])
        assert isinstance(outcome, Busy)
        with pytest.raises(Busy, match=r"No space left on device.*was not accepted"):
            await journal.submit(0, [third])
        assert site.pool.get(keccak256(third)) is None
    await site.until(lambda: journal._failure is None)
    assert await journal.submit(0, [third]) == [keccak256(third)]
    assert on_disk(site, tmp_path) == [first, second, third]


@pytest.mark.parametrize("site", [True], indirect=True)
async def test_startup_replays_the_journal_and_gossips_it_once_a_peer_connects(site, nursery, tmp_path, monkeypatch):
    monkeypatch.setattr(resending, "GOSSIP_SECONDS", 0.001)
    signed = transfers(USERS[1], 2)
    with closing(journal_file.Writer(tmp_path / journal_file.FILE)) as writer:
        writer.rewrite(chain_of(site), [(0, raw) for raw in signed])
    published = []
    nursery.start_soon(Journal(tmp_path, site.core, site.admission, published.extend).run, {0: transfers(USERS[2], 1)})
    await site.until(lambda: len(site.pool) == 3)
    assert not published
    site.core.context.fetcher.connect("peer")
    await site.until(lambda: published)
    assert [list(effect.message.transactions) for effect in published if isinstance(effect, Publish)] == [signed]


@pytest.mark.parametrize("is_slow", [False, True])
async def test_clients_do_not_see_the_pool_before_the_journal_is_replayed(site, nursery, tmp_path, monkeypatch, is_slow):
    acknowledged = paying(10**10)
    with closing(journal_file.Writer(tmp_path / journal_file.FILE)) as writer:
        writer.rewrite(chain_of(site), [(0, acknowledged)])
    journal = Journal(tmp_path, site.core, site.admission, site.effects.extend)
    reads = ShardReads(site.core.shards[0], site.link, journal.submit, lambda: 0, site.admission.gates[0])
    calls = [
        partial(reads.pending_nonce, USERS[0].address),
        partial(reads.pooled_transaction, keccak256(acknowledged)),
        partial(reads.submit_many, [paying(10**10 + 1)]),
    ]
    if is_slow:
        monkeypatch.setattr("node.admission.rollback_gate.RESTORE_WAIT_SECONDS_MAX", 0)
        for call in calls:
            with pytest.raises(Busy, match="restoring its pending transactions"):
                await call()
        return
    monkeypatch.setattr("node.admission.rollback_gate.RESTORE_WAIT_SECONDS_MAX", HANG_TIMEOUT_SECONDS)
    nursery.start_soon(journal.run, {})
    pooled = await calls[1]()
    assert (pooled is not None, await calls[0]()) == (True, 1)
    assert "underpriced" in str(*await calls[2]())


def test_damaged_journal_frame_keeps_earlier_entries(tmp_path):
    path = tmp_path / journal_file.FILE
    with closing(journal_file.Writer(path)) as writer:
        writer.rewrite(b"chain", [(0, b"kept")])
        size = writer.size_bytes
        writer.append([(1, b"torn")])
    whole = path.read_bytes()
    assert len(journal_file.read(path, b"chain")) == 2
    for end in range(size, len(whole)):
        for rest in (b"", bytes(20), b"\xff" * 20):
            path.write_bytes(whole[:end] + rest)
            assert list(journal_file.read(path, b"chain").values()) == [(0, b"kept")]
