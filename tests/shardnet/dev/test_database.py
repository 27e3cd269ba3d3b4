from hypothesis import given
from hypothesis import strategies as st

from shard.database import MemoryDatabase
from shardnet.dev.database import UndoDatabase

KEYS = st.lists(st.sampled_from(b"abc"), min_size=1, max_size=2).map(bytes)
BATCHES = st.lists(st.tuples(KEYS, st.none() | st.binary(max_size=1)), max_size=4)
STEPS = st.lists(BATCHES | st.just("mark") | st.integers(0, 3) | st.tuples(KEYS, KEYS, st.booleans()), max_size=25)


@given(STEPS)
def test_undo_database_matches_a_reference_model_on_random_writes_and_undos(steps: list) -> None:
    database, model, copies = UndoDatabase(), MemoryDatabase(), []
    for step in steps:
        if isinstance(step, list):
            database.write_batch(step, sync=False)
            model.write_batch(step, sync=False)
        elif isinstance(step, tuple):
            assert list(database.iterate(*step)) == list(model.iterate(*step))
        elif step == "mark":
            database.mark()
            copies.append(model.copy())
        elif step < len(copies):
            database.undo(step)
            model, copies = MemoryDatabase(copies[step]), copies[:step]
        assert database.copy() == model.copy()
    assert list(database.iterate(b"a", b"d")) == list(model.iterate(b"a", b"d"))
