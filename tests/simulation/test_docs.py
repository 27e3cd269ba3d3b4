"""The documentation of the simulation matches the code."""

import re
from pathlib import Path

import pytest

from node.faults.personas.names import PERSONA_NAMES
from node.faults.personas.persona import LEAKED_SHARE
from node.faults.personas.proposers import BOTH_TO_ALL_SHARE
from shardnet.simulator.checks.progress import VIEWS_WITHOUT_FINALITY_MAX
from shardnet.simulator.congestion.checks import PAGES_PER_ROUND_TRIP, ROUND_TRIPS_BASE
from shardnet.simulator.congestion.loads import Load
from shardnet.simulator.congestion.script import DEADLINE_MS
from shardnet.simulator.drawn import EPOCHS, REAL_EVERY_SEEDS
from shardnet.simulator.faults import FAULTS
from tests.shardnet.cli.test_commands import run

DOCS = Path(__file__).parents[2] / "docs"
TEXT = (DOCS / "contributing/long-runs.md").read_text()
GUIDE = (DOCS / "guide/simulating.md").read_text()
REFERENCE = (DOCS / "reference/simulator.md").read_text()


def rows(table: str, text: str = TEXT) -> dict[str, list[str]]:
    """Return the rows of the table under a heading, keyed by their first cell."""
    section = text.split(f"\n## {table}\n")[1].split("\n## ")[0]
    lines = [[cell.strip() for cell in line.strip("|").split("|")] for line in section.splitlines() if line.startswith("|")]
    return {cells[0].strip("`"): cells[1:] for cells in lines[2:]}


@pytest.mark.long
def test_first_run_of_the_guide_passes_and_prints_the_lines_that_it_shows(capsys: pytest.CaptureFixture[str]) -> None:
    """The figures and the digest are not compared, because they change with the node's code."""
    ((words, shown),) = re.findall(r"```sh\nshardnet (.*)\n```\n\n```text\n([^`]*)```", GUIDE)
    assert run(*words.split()) == 0
    figures = re.compile(r"(?<=: )\d+|[0-9a-f]{64}")
    assert figures.sub("N", capsys.readouterr().out) == figures.sub("N", shown)


def test_reference_lists_every_faulty_node_behaviour() -> None:
    assert tuple(rows("Personas", (DOCS / "reference/faults.md").read_text())) == PERSONA_NAMES


def test_documented_message_percentages_of_faulty_behaviours_match_the_code() -> None:
    told = rows("Personas", REFERENCE)
    assert f"{1 - BOTH_TO_ALL_SHARE:.0%}".replace("%", " %") in told["equivocating-proposer"][0]
    for name in ("vote-withholder", "block-withholder"):
        assert f"{LEAKED_SHARE:.0%}".replace("%", " %") in told[name][0]


def test_documented_fault_profiles_match_the_code() -> None:
    told = rows("Fault profiles", REFERENCE)
    assert list(told) == list(FAULTS)
    for name, faults in FAULTS.items():
        loss, delay, slow, twice, crashes, partitions, cuts, slow_links, skew = told[name]
        shares = (faults.loss, faults.slow, faults.duplicates)
        assert [loss, slow, twice] == [f"{share:.0%}".replace("%", " %") if share else "" for share in shares]
        assert delay == f"{faults.delay_ms[0]} to {faults.delay_ms[1]}"
        counts = (faults.crashes, faults.partitions, faults.cuts, faults.slow_links, faults.skew_ms)
        assert [crashes, partitions, cuts, slow_links, skew] == [str(count or "") for count in counts]


def test_documented_simulation_constants_match_the_code() -> None:
    assert f"no more than {VIEWS_WITHOUT_FINALITY_MAX} views" in REFERENCE
    assert f"epochs of {', '.join(map(str, sorted(set(EPOCHS), reverse=True))).replace(', 8', ' or 8')} blocks" in TEXT
    assert REAL_EVERY_SEEDS == 250
    assert "One in 250 runs on real" in TEXT


def test_documented_congestion_matches_the_code() -> None:
    assert set(Load) <= set(rows("Many seeds"))
    assert f"than {ROUND_TRIPS_BASE}, plus one for every {PAGES_PER_ROUND_TRIP} pages" in TEXT
    assert f"over {DEADLINE_MS // 1000} s to mine the loads" in TEXT
