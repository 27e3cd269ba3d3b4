"""The declared results of shardnet's own methods keep every released field, and fit the nodes of every release."""

import json

import pytest

from node.rpc.methods.schemas import result_schemas
from primitives.api.notifications import NOTIFICATIONS
from tests.released.declared import misfits, recorded_shapes
from tests.released.kept import RECORDS, RELEASES


@pytest.mark.parametrize("release", RELEASES)
def test_declarations_fit_the_results_of_a_release(release):
    schemas = result_schemas().by_method
    shapes = [(method, shape) for method, shape in recorded_shapes(release) if method in schemas]
    assert shapes
    assert sorted({f"{method}: {misfit}" for method, shape in shapes for misfit in misfits(schemas[method], shape)}) == []


@pytest.mark.parametrize("release", RELEASES)
def test_declarations_fit_the_notifications_of_a_release(release):
    recorded = json.loads((RECORDS / release / "notifications.json").read_text())
    for topic, record in NOTIFICATIONS.items():
        shapes = [shape for name, shape in recorded.items() if name.partition(" ")[0] == topic]
        assert shapes
        schema = result_schemas().by_record[record.__name__]
        assert [misfit for shape in shapes for misfit in misfits(schema, shape, "result.notified")] == []
