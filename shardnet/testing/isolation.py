"""Isolates tests by reverting the network to a snapshot after each test, and after each fixture that uses the network.

A revert erases all later changes. If a session fixture was set up after a module fixture, the module's revert also undoes that setup.
In that case the session fixture is torn down before the revert, and pytest sets it up again when a test needs it.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from shardnet.testing.network import Network


class _Scope:
    """A running test or an active fixture, together with the snapshot that was taken before it started."""

    def __init__(self, name: str | None = None, tear_down: Callable[[], None] | None = None) -> None:
        self.name = name
        """The fixture's name, or None for a test."""
        self.tear_down = tear_down
        """A function that ends the fixture early, or None for a test."""
        self.snapshot: str | None = None


class Isolation:
    """The pytest hooks that take snapshots and revert to them."""

    def __init__(self, fixture: str) -> None:
        """Create the pytest hooks that isolate tests. `fixture` is the name of the fixture that provides the network."""
        self._fixture = fixture
        self._network: Network | None = None
        self._scopes: list[_Scope] = []
        self._is_tearing_down = False
        self._is_interrupted = False

    @contextmanager
    def watching(self, network: Network) -> Iterator[None]:
        """While this context is open, undo each test's changes to `network` when that test ends."""
        self._network = network
        try:
            for scope in self._scopes:  # a test can request the network while it runs
                scope.snapshot = network.snapshot()
            yield
        finally:
            self._network = None

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef[Any], request: Any) -> Generator[None, object, object]:
        if request.scope == "function":
            self._enter_test(request.node)
        elif {self._fixture, *(scope.name for scope in self._scopes)}.intersection(fixturedef.argnames):
            try:
                self._enter(_Scope(fixturedef.argname, partial(fixturedef.finish, request)), request)
            finally:
                # pytest expects the set-up to have run, even if the snapshot failed.
                value = yield
            return value
        return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None, None, None]:
        self._enter_test(item)
        return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_teardown(self) -> Generator[None, None, None]:
        self._is_tearing_down = True
        try:
            return (yield)
        finally:
            self._is_tearing_down = False

    def pytest_keyboard_interrupt(self) -> None:
        """Stop reverting to snapshots, because Ctrl-C has ended the test run and stopped the network."""
        self._is_interrupted = True

    def _enter_test(self, item: pytest.Item) -> None:
        if all(scope.name is not None for scope in self._scopes):
            self._enter(_Scope(), item)

    def _enter(self, scope: _Scope, owner: pytest.Item | pytest.FixtureRequest) -> None:
        if self._network is not None:
            scope.snapshot = self._network.snapshot()
        self._scopes.append(scope)
        owner.addfinalizer(partial(self._leave, scope))

    def _leave(self, scope: _Scope) -> None:
        position = self._scopes.index(scope)
        try:
            # pytest also ends a fixture during a test's set-up, to change its parameter. That test may already hold the values of
            # later fixtures. Then they stay, and this fixture's changes are undone together with theirs.
            for later in reversed(self._scopes[position + 1 :]) if self._is_tearing_down else ():
                if later.tear_down is not None:
                    later.tear_down()
        finally:
            self._scopes.remove(scope)
            if len(self._scopes) > position:
                self._scopes[position].snapshot = scope.snapshot
            elif self._network is not None and scope.snapshot is not None and not self._is_interrupted:
                self._network.revert(scope.snapshot)
