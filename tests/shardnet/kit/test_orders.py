"""Planted bugs pass an ordinary test and fail a search. The project is that of `shardnet init`, with the contracts of planted/."""

import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path

import pytest

from primitives.errors import UserError
from shardnet.testing import Network, OrderFailed, Reverted, Step, start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.kit.test_project import run
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]

FEE, DAY = 10**16, 86_400
LOST_UPDATE = {"(amount))": "(totalOn[shard] + amount))", "total += amount": "total = amount"}
"""The edits that the guide makes to the counter."""
COUNTERS = ("Counter", "Losing", "Silent")
FAILING_TESTS = (
    "test/test_Losing_copy.py::test_loses_no_addition_in_any_order",
    "test/test_Silent_copy.py::test_reports_an_addition_that_fails",
)
KNOWN_ERROR_ONLY = {"} else {": "} else if (bytes4(data) == OverLimit.selector) {"}
"""The guide's edit for a bug that needs a failure."""
Case = tuple[dict[str, list[Step]], Callable[[], bool]]


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    require_installed("forge", *(PACKAGES / name for name in (".bin/forge", "solc", "viem")))
    folder, planted = tmp_path_factory.mktemp("orders"), Path(__file__).parent / "planted"
    run(folder, sys.executable, "-m", "shardnet", "init")
    (folder / "test" / "Counter.t.sol").unlink()
    shutil.copy(planted / "Planted.sol", folder / "src")
    shutil.copy(planted / "planted.test.js", folder / "test")
    shutil.copy(planted / "progress.test.js", folder / "test")
    for name, edits in {"Losing": LOST_UPDATE, "Silent": KNOWN_ERROR_ONLY}.items():
        source = (folder / "src" / "Counter.sol").read_text()
        for right, wrong in edits.items():
            assert source.count(right) == 1
            source = source.replace(right, wrong)
        (folder / "src" / f"{name}.sol").write_text(source)
    (folder / "node_modules").mkdir()
    for name, target in {"solc": PACKAGES / "solc", "viem": PACKAGES / "viem", "shardnet-kit": folder / "lib" / "shardnet-kit"}.items():
        (folder / "node_modules" / name).symlink_to(target)
    assert "Compiler run successful!" in run(folder, "forge", "build", FOUNDRY_LINT_LINT_ON_BUILD="false")
    return folder


@pytest.fixture(scope="module")
def shared(project: Path) -> Iterator[Network]:
    with start_network(shards=2, args=["--quiet"], folder=project) as network:
        yield network


@pytest.fixture
def network(shared: Network) -> Iterator[Network]:
    snapshot = shared.snapshot()
    yield shared
    shared.revert(snapshot)


def double_withdrawal(network: Network, is_repaired: bool) -> Case:
    on = network.deploy_everywhere("Vault", [is_repaired]).on
    withdraws = Step("withdraws", lambda: on[0].write.withdraw(value=FEE), shard=0)
    return {"alice": [withdraws, withdraws]}, lambda: on[1].read.paid() == 10


def lost_update(network: Network, is_repaired: bool) -> Case:
    on = network.deploy_everywhere(f"out/{'Counter' if is_repaired else 'Losing'}.sol/Counter.json", [10]).on

    def adds(amount: int) -> list[Step]:
        return [Step(f"adds {amount}", lambda: on[0].write.addOn(1, amount, value=FEE), shard=0)]

    return {"alice": adds(2), "bob": adds(3)}, lambda: on[1].read.total() == 5


def missed_deadline(network: Network, is_repaired: bool) -> Case:
    network.shards[0].rpc("evm_mine")
    now = int(network.shards[0].rpc("eth_getBlockByNumber", "latest", False)["timestamp"], 16)
    on = network.deploy_everywhere("Auction", [is_repaired, now + DAY // 2]).on
    bids = Step("bids", lambda: on[0].write.bid(value=FEE), shard=0)
    passes = Step("moves a day", lambda: network.shards[0].rpc("evm_increaseTime", DAY))
    return {"alice": [bids], "clock": [passes]}, lambda: on[1].read.counted() == on[0].read.accepted()


@pytest.mark.parametrize(
    ("case", "evidence"),
    [
        (double_withdrawal, "shard 1 receives the call from line 1  ["),
        pytest.param(lost_update, "Searched 24 states (every order) with 3 outcomes, and 2 failed.", marks=pytest.mark.release),
        (missed_deadline, "  1. alice bids\n  2. clock moves a day\n  3. shard 1 receives the call from line 1, which fails: too late  ["),
    ],
)
def test_exploring_message_orders_finds_a_bug_that_an_ordinary_test_misses(
    network: Network, case: Callable[[Network, bool], Case], evidence: str
) -> None:
    users, invariant = case(network, False)
    with pytest.raises(OrderFailed) as found:
        network.explore(users, invariant)
    assert evidence in str(found.value)
    with pytest.raises(OrderFailed) as replayed:
        network.explore(users, invariant, replay=found.value.replay)
    assert replayed.value.lines == found.value.lines

    for step in (step for steps in users.values() for step in steps):
        with suppress(Reverted):
            step.run()
    assert invariant()

    repaired = case(network, True)
    assert network.explore(*repaired).is_complete
    replay = found.value.replay
    # These repairs remove messages, so the replay string no longer describes an order.
    if case is not lost_update:
        with pytest.raises(UserError, match="could not run, so another order ran") as stale:
            network.explore(*repaired, replay=replay)
        replay = str(stale.value).split("'")[-2]
    assert network.explore(*repaired, replay=replay).orders == 1


def test_default_search_finds_a_seat_that_is_sold_twice(network: Network) -> None:
    here, there = network.deploy_everywhere("Seats").on

    def steps(user: str) -> list[Step]:
        names = enumerate(("registers", "confirms", "buys"), 1)
        return [Step(name, partial(here.write.act, stage, value=FEE, sender=user), shard=0) for stage, name in names]

    users = {"alice": steps(network.accounts[1]), "bob": steps(network.accounts[2])}
    with pytest.raises(OrderFailed) as found:
        network.explore(users, lambda: there.read.sold() <= 1, shrink=False)
    assert {"alice buys", "bob buys"} < set(found.value.lines)
    assert found.value.exploration.is_complete


def test_exploring_message_orders_reports_the_shortest_one_that_breaks_the_invariant(network: Network) -> None:
    on = network.deploy_everywhere("out/Counter.sol/Counter.json", [10]).on
    users = {"alice": [Step("adds", lambda: on[0].write.addOn(1, 3, value=FEE))], "bob": [Step("waits", lambda: None)]}
    with pytest.raises(OrderFailed) as found:
        network.explore(users, lambda: True, always=lambda: on[1].read.total() == 0, search="random")
    assert (found.value.replay, found.value.exploration.orders) == ("alice,0>1", 3)


def test_message_order_summary_reports_reaching_the_order_limit_and_steps_that_always_revert(network: Network) -> None:
    case = lost_update(network, True)
    assert network.explore(*case, search="random", orders_max=3).summary.startswith("Ran 3 orders (not all: ")
    assert network.explore(*case, search="random", orders_max=4).is_complete
    assert network.explore(*double_withdrawal(network, True)).summary.endswith("alice withdraws, which reverts: NoCredit(0)")


def test_summary_names_a_call_that_always_fails_and_a_report_names_functions(network: Network) -> None:
    on = network.deploy_everywhere("out/Counter.sol/Counter.json", [10]).on

    def adds(amount: int) -> list[Step]:
        return [Step("adds", lambda: on[0].write.addOn(1, amount, value=FEE), shard=0)]

    summary = network.explore({"alice": adds(11)}, lambda: True, search="delays").summary
    assert summary.endswith('failed.\nIn every order, the call of add from "alice adds" fails on shard 1: OverLimit(11, 10)')
    summary = network.explore({"alice": adds(11)}, lambda: True).summary
    assert "failed.\nIn every order that sends it, the call of add to Counter " in summary
    for search in ("states", "delays"):
        assert "In every order" not in network.explore({"alice": adds(6), "bob": adds(6)}, lambda: True, search=search).summary
    with pytest.raises(OrderFailed) as found:
        network.explore({"alice": adds(11)}, lambda: False)
    assert "OverLimit(11, 10)  [add]\n  3. shard 0 receives the result from line 2  [the call failed]\n" in str(found.value)
    assert found.value.lines[2] == "shard 0 receives the result from line 2"


def test_exploring_message_orders_fails_without_automine_or_if_a_step_changes_the_wrong_shard(network: Network) -> None:
    users = {"alice": [Step("pays", lambda: network.shards[0].send(network.accounts[1]), shard=1)]}
    with pytest.raises(UserError, match="changed a shard other than 1"):
        network.explore(users, lambda: True)
    network.shards[0].rpc("evm_setAutomine", False)
    with pytest.raises(UserError, match="with automine"):
        network.explore(users, lambda: True)
    network.shards[0].rpc("evm_setAutomine", True)


def test_python_api_can_hold_list_deliver_and_release_messages(network: Network) -> None:
    on = network.deploy_everywhere("out/Counter.sol/Counter.json", [10]).on
    network.hold_messages()
    sent = on[0].write.addOn(1, 11, value=FEE)
    on[0].write.addOn(1, 3, value=FEE)
    with pytest.raises(UserError, match="is held: call deliver_message"):
        network.wait_for_messages(sent)
    first, call = network.held_messages()[0], network.deliver_message(0, 1)
    assert (call.id, call.reason) == (first.id, "OverLimit(11, 10)")
    assert [(each.kind, each.source) for each in network.held_messages()] == [("call", 0), ("result", 1)]
    network.release_messages()
    assert on[0].read.totalOn(1) == 3


@pytest.mark.release
def test_viem_tests_that_explore_message_orders_pass(project: Path) -> None:
    assert "# pass 10\n" in run(project, "node", "--test", "--test-reporter=tap", "test/planted.test.js", "test/counter.test.js")


def run_on_counters(project: Path, *selection: str) -> str:
    """Copy the template's pytest file for the correct counter and both faulty ones. Run the selected tests, and return the output."""
    tests = (project / "test" / "test_counter.py").read_text()
    for name in COUNTERS:
        (project / "test" / f"test_{name}_copy.py").write_text(tests.replace('"Counter"', f'"out/{name}.sol/Counter.json"'))
    command = (sys.executable, "-m", "pytest", "-p", "shardnet.testing.plugin", *selection)
    return run(project, *command, check=False, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")


@pytest.mark.release
def test_template_passes_the_search_over_states_and_each_bug_fails_one_test(project: Path) -> None:
    assert run(project, "node", "--test", "test/counter.test.js").count("(every order)") == 2
    output = run_on_counters(project, *(f"test/test_{name}_copy.py" for name in COUNTERS))
    assert "2 failed, 10 passed" in output, output
    assert all(f"FAILED {test}" in output for test in FAILING_TESTS), output


def test_guide_examples_of_failing_orders_match_the_real_output(project: Path) -> None:
    tests = (project / "test" / "test_counter.py").read_text()
    in_viem = (project / "test" / "counter.test.js").read_text()
    output = run_on_counters(project, *FAILING_TESTS)
    assert all(f"FAILED {test}" in output for test in FAILING_TESTS), output
    guide = (ROOT / "docs" / "guide" / "message-orders.md").read_text()
    assert all(edit.strip("{} ") in guide for edit in KNOWN_ERROR_ONLY.values())
    _, example = guide.split("```js\n")
    assert example.partition("```")[0] in in_viem
    for section in (guide.partition(heading)[2] for heading in ("## Find a bug", "## Try failures")):
        assert section.partition("```python\n")[2].partition("```")[0] in tests
        quoted = section.partition("```text\n")[2].partition("```")[0].splitlines()
        assert quoted
        assert [line for line in quoted if line != "…" and line not in output] == [], output


@pytest.mark.parametrize("ahead", [0, 1])
def test_invariant_is_checked_for_both_orders_of_steps_on_different_shards(network: Network, ahead: int) -> None:
    to, shards = "0x" + "77" * 20, network.shards
    users = {f"user{number}": [Step("pays", lambda number=number: shards[number].send(to, value=1), shard=number)] for number in (0, 1)}
    with pytest.raises(OrderFailed, match=f"replay='user{1 - ahead}'"):
        network.explore(users, lambda: True, always=lambda: shards[ahead].balance(to) >= shards[1 - ahead].balance(to))


def test_shrinking_leaves_out_a_step_with_its_message(network: Network) -> None:
    users, invariant = double_withdrawal(network, False)
    auction = network.deploy_everywhere("Auction", [True, 2**64]).on
    users["bob"] = [Step("bids", lambda: auction[0].write.bid(value=FEE), shard=0)]
    with pytest.raises(OrderFailed) as found:
        network.explore(users, invariant, fail_fast=True)
    assert (found.value.left_out, len(found.value.lines)) == (("bob bids",), 6)


EXPLORES = """
import os
from shardnet.testing import Step, connect

def test_explores():
    network = connect(os.environ["NETWORK_URL"])
    network.explore({"alice": [Step("pays", lambda: network.shards[0].send(network.accounts[1]))]}, lambda: True)

if __name__ == "__main__":
    test_explores()
"""
IN_TERMINAL = """
import os, sys
terminal = os.open(sys.argv[1], os.O_RDWR)
log = os.dup(1)
os.login_tty(terminal)
os.dup2(log, 1)
os.dup2(log, 2)
os.execvp(sys.argv[2], sys.argv[2:])
"""


def in_terminal(folder: Path, *command: str, **variables: str) -> tuple[str, str]:
    """Run a command in a terminal, with its output redirected. Return what the terminal shows, and the output."""
    environment = {"PATH": os.environ["PATH"], "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"} | variables
    screen, terminal = os.openpty()
    wrapped = [sys.executable, "-c", IN_TERMINAL, os.ttyname(terminal), *command]
    shown = b""
    with open(screen, "rb", buffering=0) as reader, (folder / "output.log").open("w") as log, ThreadPoolExecutor() as pool:
        done = pool.submit(subprocess.run, wrapped, cwd=folder, env=environment, stdout=log, timeout=HANG_TIMEOUT_SECONDS)
        done.add_done_callback(lambda _: os.close(terminal))
        # Linux ends a terminal's output with an error.
        with suppress(OSError):
            while chunk := reader.read(4096):
                shown += chunk
    output = (folder / "output.log").read_text()
    assert done.result().returncode == 0, output
    return shown.decode(), output


@pytest.mark.parametrize(
    "command", [(sys.executable, "-m", "pytest", "test_explores.py"), ("node", "--test", "test/progress.test.js")], ids=["pytest", "node"]
)
def test_progress_passes_a_test_runner_and_stays_out_of_logs(network: Network, project: Path, command: tuple[str, ...]) -> None:
    (project / "test_explores.py").write_text(EXPLORES)
    shown, output = in_terminal(project, *command, NETWORK_URL=network.url)
    assert "explore: ran 0 of at most 4 orders" in shown
    assert shown.endswith("\x1b[K")
    assert "explore: " not in output
    assert in_terminal(project, *command, NETWORK_URL=network.url, CI="true")[0] == ""


def test_script_whose_output_is_redirected_shows_no_progress(network: Network, tmp_path: Path) -> None:
    shown, output = in_terminal(tmp_path, sys.executable, "-c", EXPLORES, NETWORK_URL=network.url)
    assert (shown, output) == ("", "Searched 2 states (every order) with 1 outcome, and none failed.\n")
