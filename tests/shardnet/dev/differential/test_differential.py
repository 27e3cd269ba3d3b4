"""A quick slice of the differential test, and checks of the test itself.

anvil mines in the background, and only a timeout tells that it has finished. So the comparisons depend on real time.
"""

import pytest

from tests.shardnet.dev.differential import comparison as comparing
from tests.shardnet.dev.differential.comparison import Comparison
from tests.shardnet.dev.differential.contracts import STRANGERS
from tests.shardnet.dev.differential.forks.intended import INTENDED_ON_FORKS
from tests.shardnet.dev.differential.hardhat_2 import INTENDED_FOR_HARDHAT_2, Hardhat2Comparison
from tests.shardnet.dev.differential.intended import INTENDED
from tests.shardnet.dev.differential.manual import DECISION, TABLES, rendered
from tests.shardnet.dev.differential.methods import UNSERVED, candidates, served
from tests.shardnet.dev.differential.nodes import ANVIL, HARDHAT, OTHER, missing, programs, running_hardhat_2, running_nodes
from tests.shardnet.dev.differential.steps import Step, draw_steps
from tools.references.methods import PAGE

SEEDS = range(1, 25)


@pytest.fixture(scope="module")
def nodes():
    if (name := missing()) is not None:
        pytest.skip(f"{name} is missing: run make clients")
    with running_nodes() as (peers, devs), running_hardhat_2() as older:
        yield peers, devs, older


@pytest.fixture(scope="module")
def comparison(nodes):
    return Comparison(*nodes[:2])


@pytest.fixture(scope="module")
def with_hardhat_2(nodes):
    return Hardhat2Comparison(nodes[2], nodes[1][HARDHAT])


@pytest.mark.parametrize("path", TABLES, ids=lambda path: path.name)
def test_generated_tables_of_differences_are_current(path):
    assert rendered(path) == path.read_text(), "run make references"


def test_manual_lists_the_intended_differences_and_the_decision_lists_their_costs():
    page, decision = PAGE.read_text(), DECISION.read_text()
    rows = [*INTENDED, *INTENDED_FOR_HARDHAT_2, *INTENDED_ON_FORKS]
    assert len({row.subject for row in rows}) == len(rows)
    for row in rows:
        assert f"|{row.subject}|{row.difference}|{row.reason}|\n" in page
        assert f"|{row.subject}|{row.cost}|\n" in decision
        assert row.cost not in page


@pytest.mark.long
@pytest.mark.real_time
def test_random_request_sequences_show_no_unlisted_difference_from_anvil_or_hardhat(comparison):
    before = comparison.compared_steps
    for seed in SEEDS:
        if (found := comparison.first_unlisted(draw_steps(seed))) is not None:
            pytest.fail(f"seed {seed}: {comparison.shrink(found)}")
    assert comparison.compared_steps - before > 50 * len(SEEDS), "most sequences end early"


@pytest.mark.long
@pytest.mark.real_time
def test_random_request_sequences_show_no_unlisted_difference_from_hardhat_2(with_hardhat_2):
    before = with_hardhat_2.compared_steps
    for seed in SEEDS:
        if (found := with_hardhat_2.first_unlisted(with_hardhat_2.draw(seed))) is not None:
            pytest.fail(f"seed {seed}: {with_hardhat_2.shrink(found)}")
    assert with_hardhat_2.compared_steps - before > 15 * len(SEEDS), "most sequences end early"


@pytest.mark.long
@pytest.mark.real_time
def test_each_intended_difference_still_exists(comparison, with_hardhat_2):
    for compared, table in ((comparison, INTENDED), (with_hardhat_2, INTENDED_FOR_HARDHAT_2)):
        for row in table:
            rows = [covering for _, covering in compared.findings(row.example)]
            assert row in rows, row.difference
            assert None not in rows, row.difference


@pytest.mark.long
@pytest.mark.real_time
def test_each_method_of_a_peer_is_served_or_listed(nodes):
    peers, devs, older = nodes
    theirs = set()
    for name, peer in {"anvil": peers[ANVIL], "Hardhat 3": peers[HARDHAT], "Hardhat 2": older}.items():
        found = served(peer, candidates(programs()[name]))
        assert {"eth_call", "evm_mine", "eth_signTypedData_v4", "hardhat_setNextBlockBaseFeePerGas"} <= found, name
        theirs |= found
    for dialect in (ANVIL, OTHER):
        assert theirs - served(devs[dialect], theirs) == set(" ".join(UNSERVED).split())


@pytest.mark.long
@pytest.mark.real_time
def test_unexpected_difference_is_shrunk_to_a_minimal_list_of_steps(comparison, monkeypatch):
    monkeypatch.setattr(comparing, "INTENDED", INTENDED[1:])
    steps = [Step("evm_snapshot", []), Step("evm_mine", []), Step("eth_getCode", [STRANGERS[0], "latest"]), *INTENDED[0].example]
    assert comparison.shrink(comparison.first_unlisted(steps)).steps == INTENDED[0].example
