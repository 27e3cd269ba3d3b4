"""Scans that delete old records start where the last one ended. LevelDB steps over each deleted key, so they would otherwise slow down."""

from shard.executor.store import schema, store
from tests.shard.executor.support import build, make_executor, make_genesis, outbox_transfer


def test_cleanup_of_old_records_resumes_at_its_last_position_and_skips_no_keys(monkeypatch):
    monkeypatch.setattr(store, "FORK_RETENTION_HEIGHTS", 2)
    genesis = make_genesis()
    executor, ranges = make_executor(genesis), []
    database = executor.store.database
    iterate = database.iterate
    monkeypatch.setattr(database, "iterate", lambda start, stop: ranges.append((start, stop)) or iterate(start, stop))
    for nonce in range(6):
        executor.finalize(build(executor, [outbox_transfer(genesis, 0, nonce, 1)], view=nonce + 1).result.hash)
        executor.prune_outgoing(1, nonce)
    assert (schema.candidates_key(3), schema.candidates_key(4)) in ranges
    for key in (schema.channel_key, schema.channel_page_key):
        assert (key(1, 4), key(1, 5)) in ranges
    assert not list(iterate(schema.candidates_key(0), schema.candidates_key(4)))
    assert [key for key, _ in iterate(schema.channel_page_key(1, 0), schema.channel_page_key(1, 9))] == [schema.channel_page_key(1, 5)]
