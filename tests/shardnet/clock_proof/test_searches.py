"""The search with one second per block is skipped only if it would give the results of the search with a frozen clock."""

import json
import subprocess
from functools import partial
from pathlib import Path

import pytest
from eth_abi import encode

from primitives.hashing import keccak256
from shardnet.testing import Step, start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.support import send
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]
SECOND_SEARCH = "With one second per block"


class Timed:
    """The contract on two shards. Messages go from `here` to `there`."""

    def __init__(self, network):
        self.network = network
        self.here, self.there = network.deploy_everywhere("Timed").on
        for each in (self.here, self.there):
            each.shard.send(each, value=10**20)
        self.write = self.there.write
        self.write.open(86_400)
        self.rpc = network.shards[1].rpc
        self.mines = partial(self.rpc, "evm_mine")
        self.count = self.there.read.count

    def asks(self, function, *words):
        return partial(self.here.write.ask, keccak256(function.encode())[:4] + encode(["uint256"] * len(words), words))

    def waits(self, seconds):
        return partial(self.rpc, "evm_increaseTime", seconds)

    def stamps(self):
        return len({event.args["time"] for event in self.there.events("Stamped")})

    def now(self):
        return int(self.rpc("eth_getBlockByNumber", "latest", False)["timestamp"], 16)

    def explore(self, actions, observe, **options):
        """Return all results of `observe` at the ends of orderings, and whether the second search has run."""
        users = {f"user {user}": [Step(f"acts {at}", act) for at, act in enumerate(own)] for user, own in enumerate(actions)}
        seen = set()
        exploration = self.network.explore(users, lambda: seen.add(observe()), search="states", seconds_max=HANG_TIMEOUT_SECONDS, **options)
        assert exploration.is_complete
        return seen, SECOND_SEARCH in exploration.summary


def compile_timed(folder, *, is_optimized):
    require_installed("solc", PACKAGES / "solc")
    kit = ROOT / "shardnet" / "kit"
    sources = {
        path.name: {"content": path.read_text()} for path in [Path(__file__).with_name("Timed.sol"), *kit.glob("contracts/I*box.sol")]
    }
    selection = {"Timed.sol": {"*": ["abi", "evm.bytecode.object"]}}
    settings = {"outputSelection": selection, "viaIR": is_optimized, "optimizer": {"enabled": is_optimized}}
    request = json.dumps({"language": "Solidity", "sources": sources, "settings": settings})
    output = json.loads(subprocess.check_output(["node", kit / "solc.cjs", "--standard-json"], input=request, cwd=ROOT, text=True))
    contract = output["contracts"]["Timed.sol"]["Timed"]
    path = folder / "out" / "Timed.sol" / "Timed.json"
    path.parent.mkdir(parents=True)
    path.write_text(json.dumps({"abi": contract["abi"], "bytecode": {"object": "0x" + contract["evm"]["bytecode"]["object"]}}))


@pytest.fixture(scope="module", params=[pytest.param(False, id="plain"), pytest.param(True, id="via-ir", marks=pytest.mark.release)])
def timed(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("timed")
    compile_timed(folder, is_optimized=request.param)
    with start_network(shards=2, args=["--quiet"], folder=folder) as network:
        yield Timed(network)


def cases(table, *in_gate):
    return [pytest.param(case, id=name, marks=() if name in in_gate else pytest.mark.release) for name, case in table.items()]


INDEPENDENT = {
    "distant deadline": lambda t: [[t.asks("bid()")], [t.write.bid, t.waits(100_000)]],
    "deadline set by a step": lambda t: [[partial(t.write.open, 600), t.waits(600)], [t.asks("bid()")]],
    "permit": lambda t: [[t.asks("permit(uint256)", 2**256 - 1)], [partial(t.write.permit, 2**40)]],
    "cooldown": lambda t: [[t.write.claim, t.waits(3600), t.write.claim], [t.asks("claim()")]],
    "packed timelock": lambda t: [[t.asks("queue()")], [t.waits(3600), t.write.execute]],
    "unread event": lambda t: [[t.asks("stamp()")], [t.asks("stamp()")]],
}


@pytest.mark.parametrize("scenario", cases(INDEPENDENT, "packed timelock"))
def test_the_second_search_is_skipped_if_it_adds_nothing(timed, scenario):
    seen, has_searched_twice = timed.explore(scenario(timed), timed.count)
    assert not has_searched_twice
    assert timed.explore(scenario(timed), timed.count, advance_clock=True) == (seen, True)


# Each has a result that a frozen clock never gives: a count of 1, or of 2 different times.
DEPENDENT = {
    "one second within the window": lambda t: ([[t.write.note, t.mines, t.asks("addAfterExactly(uint256)", 2)]], t.count, 1),
    "the last second of the window": lambda t: ([[t.write.note, *[t.mines] * 5, partial(t.write.addAfter, 6)]], t.count, 1),
    "blocks of another shard": lambda t: ([[t.write.note, *[t.here.write.note] * 6, partial(t.write.addAfter, 5)]], t.count, 1),
    "near after a wait": lambda t: ([[t.write.note, t.waits(999), t.mines, t.mines, partial(t.write.addAfter, 1001)]], t.count, 1),
    "remainder": lambda t: ([[t.write.note, t.write.addIfParityChanged]], t.count, 1),
    "hash": lambda t: ([[t.write.note, t.write.addIfHashChanged]], t.count, 1),
    "two stored times": lambda t: ([[t.write.note, t.write.noteAgain, t.write.addIfNotesDiffer]], t.count, 1),
    "message": lambda t: ([[t.here.write.sendTime], [t.mines]], t.count, 1),
    "getter": lambda t: ([[t.write.note, t.mines]], t.there.read.age, 1),
    "event that a check reads": lambda t: ([[t.asks("stamp()"), t.asks("stamp()")]], t.stamps, 2),
}


@pytest.mark.parametrize("case", cases(DEPENDENT, "two stored times"))
def test_the_second_search_runs_if_time_changes_a_result(timed, case):
    scenario, observe, late_result = case(timed)
    seen, has_searched_twice = timed.explore(scenario, observe)
    assert has_searched_twice
    assert late_result in seen


VISIBLE = {
    "receipt": lambda t: [[t.write.stamp]],
    "block": lambda t: [[t.write.bid, t.now]],
    "storage": lambda t: [[t.write.note, partial(t.rpc, "eth_getStorageAt", t.there.address, "0x1", "latest")]],
}


@pytest.mark.parametrize("scenario", cases(VISIBLE))
def test_the_second_search_runs_if_a_step_can_see_the_time(timed, scenario):
    assert timed.explore(scenario(timed), timed.count)[1]


@pytest.mark.release
@pytest.mark.parametrize("is_near", [False, True])
def test_jobs_are_followed_in_merged_states(timed, is_near):
    sends = partial(send, timed.network.adapter("hyperlane", strict=True), 0, 1, timed.there.address, b"")
    scenario = [[timed.write.note, timed.waits(0 if is_near else 3600), sends, sends]]
    seen, has_searched_twice = timed.explore(scenario, timed.count, merge_adapter_states=True)
    assert has_searched_twice == is_near
    assert seen == ({0, 2} if is_near else {2})
