"""The consensus timeout (delta) adapts to how views end."""

from consensus.simplex.pacing import DELTA_MAX_MS, Backoff, EndedView
from primitives.parameters import Parameters

PARAMETERS = Parameters(delta_ms=250)


def test_unfinalized_notarized_view_raises_the_backoff_twice_as_much_as_a_nullified_view():
    backoff = Backoff(PARAMETERS)
    backoff.leave(EndedView(1, nullified=False, lasted_ms=100))
    assert backoff.delta_ms == 250, "its finalization may be on its way"
    backoff.leave(EndedView(2, nullified=False, lasted_ms=100))
    backoff.leave(EndedView(3, nullified=True, lasted_ms=100))
    assert backoff.delta_ms == 500, "views 1 and 2 count two each, view 3 one"


def test_finalization_slower_than_the_timeout_does_not_reduce_backoff():
    backoff = Backoff(PARAMETERS)
    for view in range(1, 13):
        backoff.leave(EndedView(view, nullified=True, lasted_ms=1_000))
    assert backoff.delta_ms == 4_000
    for view in range(13, 20):
        backoff.leave(EndedView(view, nullified=False, lasted_ms=4_001))
        backoff.finalize(view)
        assert backoff.delta_ms == 4_000
    backoff.leave(EndedView(20, nullified=False, lasted_ms=4_000))
    backoff.finalize(20)
    assert backoff.delta_ms == 2_000


def test_backoff_is_capped_at_its_maximum_during_a_long_outage():
    backoff = Backoff(PARAMETERS)
    for view in range(1, 1_000):
        backoff.leave(EndedView(view, nullified=True, lasted_ms=0))
    assert backoff.delta_ms == DELTA_MAX_MS
    for view in range(1_000, 1_018):
        backoff.leave(EndedView(view, nullified=False, lasted_ms=0))
        backoff.finalize(view)
    assert backoff.delta_ms == 250
