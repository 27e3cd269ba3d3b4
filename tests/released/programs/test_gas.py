"""An update of the kit does not change the gas of the last release's forge tests, so a project's `forge snapshot --check` keeps passing."""

import pytest

from tests.released.kept import LAST
from tests.released.programs import archive, catalog
from tests.released.programs.projects import gas_snapshot

pytestmark = [pytest.mark.e2e, pytest.mark.release]
PROJECTS = [project for project in catalog.PROJECTS if project.tests(archive.read(LAST), "forge")]


@pytest.mark.parametrize("project", PROJECTS, ids=lambda project: project.name)
@pytest.mark.parametrize("stage", [LAST], indirect=True)
def test_updated_kit_keeps_the_gas_snapshot_of_the_last_release(stage, project):
    released = gas_snapshot(stage, project, is_updated=False)
    assert any("(gas: " in line for line in released)
    assert gas_snapshot(stage, project, is_updated=True) == released, "do the kit's new work while gas metering is paused"
