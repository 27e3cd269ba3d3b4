"""Measured durations select the long tests and the groups that start first."""

import tomllib

from tests.areas import ALWAYS_QUICK
from tests.durations import long_functions, render
from tests.stopwatch import Timing


def test_most_expensive_functions_leave_until_the_rest_fits():
    timings = {"a.py::slow": Timing(seconds=5), "a.py::medium": Timing(seconds=2), "a.py::marked": Timing(True, 100)}
    timings |= {f"a.py::many[{case}]": Timing(seconds=1) for case in range(6)}
    assert long_functions(timings, 13) == set()
    assert long_functions(timings, 8) == {"a.py::slow"}
    assert long_functions(timings, 7) == {"a.py::slow", "a.py::medium"}


def test_expensive_fixture_leaves_with_all_its_users_whichever_test_set_it_up():
    timings = {
        "a.py::first": Timing(True, 0, {"node": 10}),
        "a.py::second": Timing(False, 2, {"node": 0}),
        "a.py::third": Timing(False, 0, {"node": 0}),
        "a.py::other": Timing(seconds=1),
        "b.py::namesake": Timing(False, 0, {"node": 1}),
    }
    assert long_functions(timings, 9) == {"a.py::second", "a.py::third"}


def test_pinned_test_stays_quick_at_any_cost():
    assert long_functions({ALWAYS_QUICK[0]: Timing(seconds=100)}, 1) == set()


def test_lists_name_whole_files_where_possible_and_the_slowest_group_first():
    seconds = {"a.py::slow": 100, "a.py::quick": 1, "b.py::slow[1]": 200, "b.py::slow[2]": 0, "c.py::quick": 1}
    lists = tomllib.loads(render({test: Timing(seconds=each) for test, each in seconds.items()}))
    assert lists == {"slowest": ["b.py", "a.py"], "long": ["a.py::slow", "b.py"]}
