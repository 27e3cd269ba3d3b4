"""The execution budget shrinks while other validators fail to keep up, and then grows again."""

from node.core.production.network.execution_budget import MIN_BUDGET_DIVISOR, ExecutionBudget


def test_orphaned_block_halves_the_execution_budget_of_the_next_block():
    allowance = ExecutionBudget(640)
    assert allowance.next(()) == 320, "nothing is known yet"
    allowance.on_built(b"a")
    assert allowance.next([b"b"]) == 160
    assert allowance.next([b"b"]) == 160, "one block is judged once"


def test_accepted_block_raises_the_execution_budget_of_the_next_block():
    allowance = ExecutionBudget(640)
    allowance.on_built(b"a")
    assert allowance.next([b"a", b"b"]) == 481
    allowance.on_built(b"c")
    allowance.on_final(b"b")
    allowance.on_final(b"c")
    assert allowance.next(()) == 640


def test_execution_budget_stays_within_its_bounds():
    allowance = ExecutionBudget(640)
    for _ in range(20):
        allowance.on_built(b"a")
        allowance.next(())
    assert allowance.next(()) == 640 // MIN_BUDGET_DIVISOR
    for _ in range(20):
        allowance.on_built(b"a")
        allowance.on_final(b"a")
    assert allowance.next(()) == 640
