"""A stand-in for a network, for tests of `explore` that need no messages. Mirrors tests/shardnet/kit/planted/ledger.test.js."""

from collections import Counter
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

from shardnet.testing import Reverted, Step
from shardnet.testing.orders import Exploration, explore
from shardnet.testing.orders.states import MEGABYTES_MAX, SECONDS_MAX, StateOptions


class Ledger:
    """One shard whose state is a few named numbers."""

    number = 0

    def __init__(self) -> None:
        self.state = Counter[str]()
        self.snapshots: list[Counter[str]] = []
        self.height = 0
        self._rpc = SimpleNamespace(call=self.rpc)

    def rpc(self, method: str, *params: Any) -> Any:
        if method == "evm_snapshot":
            self.snapshots.append(self.state.copy())
            return len(self.snapshots) - 1
        if method == "evm_revert":
            self.state = self.snapshots[params[0]].copy()
        if method == "eth_blockNumber":
            return hex(self.height)
        if method == "eth_getBlockByNumber":
            return {"timestamp": "0x0", "transactions": []}
        results = {"dev_getIntervalMining": 0, "dev_beginExploring": {"id": 1}, "dev_endExploring": []}
        results |= {"dev_heldMessages": [], "eth_call": "0x"}
        return results.get(method, True)

    def sets(self, name: str, value: Callable[[Counter[str]], int | None]) -> Step:
        """Return a step that sets a number, or reverts if `value` returns None."""

        def run() -> None:
            if (result := value(self.state)) is None:
                raise Reverted(0, "refused", None)
            self.state[name] = result
            self.height += 1

        return Step(f"sets {name}", run)

    def explore(
        self, users: dict[str, list[Step]], invariant: Callable[[], object], fail_fast: bool = False, **options: Any
    ) -> Exploration:
        defaults = {"always": None, "orders_max": 100, "seed": 0, "replay": None, "shrink": True}
        for_states = StateOptions(True, False, fail_fast, SECONDS_MAX, MEGABYTES_MAX, False, False)
        return explore([self], users, invariant, for_states, **defaults | {"keep": False, "trace": str, "explorer": None} | options)
