"""Runs the search of `explore` in the test's own process, and has a stand-in for a network, for tests that need no messages."""

from collections import Counter
from collections.abc import Callable
from contextlib import nullcontext
from itertools import count
from typing import Any

from shardnet.client.api.explore import VERSION, Scenario, Task, User
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.explore import Exploration
from shardnet.dev.exploring.kit import Performed
from shardnet.testing import Reverted, Step
from shardnet.testing.explore.session import _conclude, _listed
from shardnet.testing.explore.tasks import Tasks


class DirectHost:
    """A `Host` that calls the Python kit directly. It has no model, so it can only sample."""

    allows_skips = False
    equal_times = nullcontext

    def __init__(self, clients, shards=()) -> None:
        """`clients` are for the search, and `shards` are for the kit's names."""
        self.shards = clients
        self._kit_shards = shards
        self._numbers = count(1)

    def perform(self, task: Task) -> Performed:
        number = next(self._numbers)
        return Performed(number, self._tasks.answer(number, task), [])

    def show(self, progress: str) -> None:
        pass

    def search_states(self, plan, judge):
        raise Unsupported("this host has no model")

    def has_time_readers(self) -> bool:
        return False

    def unrelayed(self) -> list[str]:
        return []

    def explore(self, users: dict[str, list[Step]], invariant, *, always=None, recover=(), **options):
        """Do as `Network.explore`, but leave it to the caller to restore the network."""
        self._tasks = Tasks(self._kit_shards, [*users.values(), recover], {"invariant": invariant, "always": always}, str)
        listed = tuple(User(user, _listed(steps)) for user, steps in users.items())
        scenario = Scenario(VERSION, "python", listed, _listed(recover), always is not None, invariant is not None, options)
        result = Exploration(scenario, self).run()
        return _conclude(result, self._tasks.errors.get(result.cause))


class Ledger:
    """One shard whose state is a few named numbers."""

    number = 0

    def __init__(self) -> None:
        self.state = Counter[str]()
        self.snapshots: list[Counter[str]] = []
        self.height = 0

    def call(self, method: str, *params: Any) -> Any:
        if method == "evm_snapshot":
            self.snapshots.append(self.state.copy())
            return len(self.snapshots) - 1
        if method == "evm_revert":
            self.state = self.snapshots[params[0]].copy()
        if method == "eth_blockNumber":
            return hex(self.height)
        if method == "eth_getBlockByNumber":
            return {"timestamp": "0x0"}
        return {"dev_heldMessages": [], "eth_getBlockReceipts": [], "eth_call": "0x"}.get(method, True)

    def sets(self, name: str, value: Callable[[Counter[str]], int | None]) -> Step:
        """Return a step that sets a number, or reverts if `value` returns None."""

        def run() -> None:
            if (result := value(self.state)) is None:
                raise Reverted(0, "refused", None)
            self.state[name] = result
            self.height += 1

        return Step(f"sets {name}", run)

    def explore(self, users: dict[str, list[Step]], invariant: Callable[[], object], search: str = "random", **options: Any):
        try:
            return DirectHost([self]).explore(users, invariant, search=search, **options)
        finally:
            self.state = Counter()
