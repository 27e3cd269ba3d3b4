"""The library's current contracts pass their walks, and the versions that lose funds do not."""

import re
import subprocess
import sys

import pytest

from shard.contracts.build import ROOT
from shard.contracts.library import FILES
from tests.shard.contracts.kit.walks.catalog import WALKS, walk_of
from tests.shard.contracts.kit.walks.driver import WalkFailed, run_walks

SHORT = range(12), 40
LONG = range(12, 84), 150
"""The seeds and the length of the walks. Any 24 consecutive seeds pair every kind of payee with every asset."""
STOLEN_FROM_AN_ALIAS = r"(remote|payee) gained \S+ of coins, and not"
FAULTS = [
    ("vault", "token stay behind", 2),
    ("vault", "push a loss onto the others", 24),
    ("dao_v2", "coins stay behind", 0),
    ("dao_v2", "token stay behind", 1),
    ("dao_v2", "a tiny stake has spent the treasury", 4),
    ("split_v2", "(plain|six-decimal) token stay behind", 2),
    ("market_v2", "NFT .* is stuck", 0),
    ("deal", STOLEN_FROM_AN_ALIAS, 0),
    ("fund", STOLEN_FROM_AN_ALIAS, 4),
    ("meter", STOLEN_FROM_AN_ALIAS, 24),
    ("dao_v3-0.10.0", "a second shard has votes of its own", 1),
    ("dao_v3-0.10.0", "coins stay behind", 4),
    ("dao_v3-0.10.0", "an old proposal was paid", 18),
    ("pool_v2-0.10.0", "paid coins to the caller's alias", 26),
    ("fund_v3-0.10.0", "released the share of a backer who had not approved", 6),
    ("lock-0.10.0", "coins stay behind", 2),
    ("pool_v2-0.10.0", "kept the excess of a deposit", 0),
    ("pool_v2-0.10.0", "paid itself", 6),
    ("vault_v2-0.10.0", "a deposit shares in the recovery of a bad loan", 24),
    ("vault_v2-0.10.0", "coins stay behind", 12),
]
"""A planted version, its fault, and the seed at which the search begins. That seed found the fault last, which saves time."""


def test_every_contract_in_the_manual_has_a_walk():
    manual = (ROOT / "docs/reference/contracts.md").read_text()
    table = manual.partition("| contract | purpose |")[2].partition("\n\n")[0]
    rows = table.splitlines()[2:]
    assert {re.search(r"`(\w+)\.vy`", row)[1] for row in rows} == set(FILES.values())
    assert FILES.keys() == WALKS.keys()


@pytest.mark.parametrize("name", WALKS)
@pytest.mark.parametrize(
    "size", [pytest.param(SHORT, id="short", marks=pytest.mark.long), pytest.param(LONG, id="long", marks=pytest.mark.release)]
)
def test_no_funds_are_lost(name, size):
    missed = run_walks(WALKS[name], FILES[name], *size)
    assert not missed, "no walk covered these, so change the weights of the steps or add seeds"


def failures(version, first_seed=0):
    """Yield the report of each short walk that fails."""
    for seed in range(first_seed, first_seed + 48):
        try:
            walk_of(version)(version, seed).run(SHORT[1])
        except WalkFailed as failure:
            yield str(failure)


@pytest.mark.long
@pytest.mark.parametrize(("version", "fault", "first_seed"), FAULTS)
def test_walks_find_the_fault_of_a_superseded_version(version, fault, first_seed):
    assert any(re.search(fault, report.splitlines()[0]) for report in failures(version, first_seed))


@pytest.mark.release
def test_failure_lists_its_calls_and_a_command_that_replays_it():
    report = next(failures("vault"))
    assert "alice calls vault." in report
    arguments = report.splitlines()[1].removeprefix("Replay it with: python ").split()
    replay = subprocess.run([sys.executable, *arguments], cwd=ROOT, capture_output=True, text=True, check=False)
    assert (replay.returncode, replay.stderr.strip()) == (1, report)
