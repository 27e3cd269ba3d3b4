"""A pytest plugin that charges an unclosed socket or file to the test that opened it.

Python warns about such an object when the garbage collector finds it, which may be during any later test. Warnings are errors here,
so that test would fail. A collection after every test would take minutes, so this one runs only if the open descriptors have changed.
"""

import gc
import os
import sys
import warnings
from collections.abc import Iterator

import pytest

DESCRIPTORS = pytest.StashKey[set[str]]()
HAS_FAILED = pytest.StashKey[bool]()
"""Set for the session from a failure until the next test starts."""


def open_descriptors() -> set[str]:
    return set(os.listdir("/dev/fd"))


def collect_leaks(fixture_values: dict[str, object]) -> list[str]:
    """Release everything that only a finished test refers to. Return the warnings about objects that were still open."""
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", ResourceWarning)
        # pytest keeps the last traceback for a debugger, and with it the local variables of the failed test.
        for name in ("last_type", "last_value", "last_traceback", "last_exc"):
            vars(sys).pop(name, None)
        fixture_values.clear()
        gc.collect()
    return [str(warning.message) for warning in caught if issubclass(warning.category, ResourceWarning)]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item: pytest.Item) -> Iterator[None]:
    if item.session.stash.get(HAS_FAILED, False):
        collect_leaks({})  # a failed teardown holds its variables until it is reported
    item.session.stash[HAS_FAILED] = False
    item.stash[DESCRIPTORS] = open_descriptors()
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Iterator[None]:
    if call.excinfo is not None and not call.excinfo.errisinstance(pytest.skip.Exception):
        item.session.stash[HAS_FAILED] = True
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Function) -> Iterator[None]:
    yield
    descriptors = item.stash[DESCRIPTORS]
    del item.stash[DESCRIPTORS]
    if open_descriptors() == descriptors:
        return
    leaks = collect_leaks(item.funcargs)
    if leaks and not item.session.stash[HAS_FAILED]:
        pytest.fail(f"the test did not close what it opened: {'; '.join(leaks)}", pytrace=False)
