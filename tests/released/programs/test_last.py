"""The programs of the last release run unedited. The gate runs this file."""

import pytest

from tests.released.programs import archive, catalog

pytestmark = [pytest.mark.e2e, pytest.mark.long]
SLOW = "auction-pytest-updated-kit"
"""Its search takes a minute. The gate runs a shorter search of the same example in tests/shardnet/tokens/test_guide.py."""
RUNS = [
    run
    for run in catalog.runs(archive.read())
    if run.name != SLOW
    if catalog.OBSERVER not in run.files and (run.name.startswith("counter-") or not run.name.endswith("-old-kit"))
]
"""One project shows that the old kit still works. test_all.py runs the others with it, and the observer, which needs real nodes."""


@pytest.mark.parametrize("run", [run for run in RUNS if not run.is_repeat], ids=lambda run: run.name)
def test_program_of_the_last_release_runs_unedited(stage, run):
    run.check(stage)
