"""Python and the kit run the cases of the JSON files in this folder on one network, and must agree.

A case names steps and checks of shop.py and shop.js. It expects the whole `summary`, or lines of a `failure` or an `error`. A `mistake` is
a line of the summary by default, and of an error with `search="delays"`. `orders` lists the orders that run. Texts have Python's
spelling. The keys `python` and `javascript` hold one language's differences, or are false if it cannot express the case.
`passes` accepts any summary. `recover` names steps of the first account. `release` moves a slow case to the release suite, if the gate
has another test of its behaviour.
"""

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from primitives.errors import UserError
from shardnet.testing import OrderFailed, start_network
from shardnet.dev.exploring.chains.forced import failure_of
from shardnet.dev.exploring.chains.run import OrderRun
from shardnet.dev.exploring.searches.sampling import DelaySearch
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.orders.models import FailingWorld
from tests.shardnet.orders.shop import CASES, TICKETS, Shop
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]


def runs_of(language: str) -> list[tuple[dict, str | None]]:
    cases = [case | case.get(language, {}) for case in CASES if case.get(language) is not False]
    return [(case, search) for case in cases for search in ((None, "delays") if case.get("mistake") else (None,))]


def assert_outcome(case: dict, search: str | None, kind: str, text: str, orders: list[str]) -> None:
    def plain(lines: list[str]) -> list[str]:
        spelled = [re.sub(r"\b(replay|seed|search): ", r"\1=", line).replace("Max", "_max") for line in lines]
        return [line.replace("'", '"').removesuffix(".") for line in spelled]

    context = f"{case['name']}: {text}"
    lines = plain(text.splitlines())
    if case.get("mistake"):
        assert kind == ("error" if search else "summary"), context
        assert any(line.startswith(*plain([case["mistake"]])) for line in lines), context
    elif case.get("passes"):
        assert kind == "summary", context
    elif "orders" not in case or kind in case:
        assert kind in case, context
        expected = plain(case[kind])
        assert [line for line in lines if kind == "summary" or line in expected] == expected, context
    assert orders == case.get("orders", orders), context


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with start_network(shards=2, args=["--quiet"], folder=tmp_path_factory.mktemp("shop"), adapters="layerzero") as network:
        yield Shop(network)


def run_in_kit(folder: Path, script: str, argument: object):
    require_installed("viem", PACKAGES / "viem")
    shutil.copytree(ROOT / "shardnet" / "kit", folder / "node_modules" / "shardnet-kit")
    (folder / "node_modules" / "viem").symlink_to(PACKAGES / "viem")
    (folder / "package.json").write_text('{"type": "module"}')
    (folder / "argument.json").write_text(json.dumps(argument))
    for file in Path(__file__).parent.glob("*.js"):
        shutil.copy(file, folder)
    output = subprocess.check_output(["node", script, "argument.json"], cwd=folder, text=True, timeout=HANG_TIMEOUT_SECONDS)
    return json.loads(output.splitlines()[-1])


@pytest.mark.parametrize(
    ("case", "search"),
    [pytest.param(case, search, marks=pytest.mark.release if case.get("release") else ()) for case, search in runs_of("python")],
    ids=lambda each: each["name"] if isinstance(each, dict) else each,
)
def test_case_in_python(shop, case, search, monkeypatch) -> None:
    orders = []
    finish = OrderRun.finish

    def record(run):
        orders.append(",".join(move.name for move in run.order.moves))
        return finish(run)

    monkeypatch.setattr(OrderRun, "finish", record)
    try:
        outcome = ("summary", shop.explore(case, **{"search": search} if search else {}).summary)
    except (OrderFailed, UserError, TypeError, ValueError) as error:
        outcome = ("failure" if isinstance(error, OrderFailed) else "error", "\n".join([str(error), *getattr(error, "__notes__", ())]))
    assert_outcome(case, search, *outcome, orders)


@pytest.mark.parametrize("is_release", [False, pytest.param(True, marks=pytest.mark.release)], ids=["gate", "release"])
def test_cases_in_the_kit(shop, tmp_path, is_release) -> None:
    runs = [(case, search) for case, search in runs_of("javascript") if case.get("release", False) == is_release]
    argument = {"url": shop.network.url, "artifact": str(TICKETS), "address": shop.on[0].address, "runs": runs}
    for run, outcome in zip(runs, run_in_kit(tmp_path, "outcomes.js", argument), strict=True):
        assert_outcome(*run, *outcome)


class RecordedWorld(FailingWorld):
    """Records each state that it reaches, for searches.js."""

    def __init__(self, seed: int, step_counts: dict[str, int], failures_max: int) -> None:
        super().__init__(seed, step_counts, failures_max)
        self.states = {}
        self.record(frozenset())

    @property
    def key(self) -> str:
        return ",".join([*self.history, *(f"{at} {event}" for seen in self.seen for at, event in enumerate(seen) if "!" in event)])

    def run(self, move: str) -> frozenset[str]:
        before = self.states[self.key]
        conflicts = super().run(move)
        before["next"][move] = self.key
        self.record(conflicts)
        return conflicts

    def record(self, conflicts: frozenset[str]) -> None:
        origins = {move: self.origin_of(move) for move in self.ready() if not failure_of(move)}
        state = {"ready": self.ready(), "origins": origins, "waiting": list(self.waiting_users()), "conflicts": sorted(conflicts)}
        self.states.setdefault(self.key, state | {"next": {}})


@pytest.mark.parametrize("failures_max", [0, 2])
def test_the_kit_runs_the_same_orders_with_the_same_claims_on_drawn_models(tmp_path, failures_max) -> None:
    worlds = []
    expected = []
    for seed in range(15):
        step_counts = {"a": 2, "b": 1} if seed % 6 else {"a": 3, "b": 3, "c": 2}
        world = RecordedWorld(seed, step_counts, failures_max)
        search = DelaySearch(step_counts, 30, seed)
        expected += [[world.key, is_new, search.bound, search.is_done, search.failure_bounds(2)] for is_new in world.search(search)]
        worlds.append({"stepCounts": step_counts, "ordersMax": 30, "seed": seed, "states": world.states})
    assert run_in_kit(tmp_path, "searches.js", worlds) == expected
