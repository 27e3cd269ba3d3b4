"""The declared results of shardnet's own methods keep every released field, and fit the nodes of every release."""

import json

import pytest

from node.rpc.methods.schemas import result_schemas
from primitives.api.notifications import NOTIFICATIONS
from tests.released import fields
from tests.released.declared import misfits, recorded_shapes
from tests.released.kept import RECORDS, RELEASES


@pytest.mark.parametrize("release", RELEASES)
def test_declarations_fit_the_results_of_a_release(release):
    schemas = result_schemas().by_method
    shapes = list(recorded_shapes(release))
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


def test_no_declared_field_is_renamed_removed_or_retyped():
    assert sorted(fields.listed() - fields.current()) == [], "programs rely on these fields: keep them, and add new ones instead"


def test_every_declared_field_is_listed():
    assert sorted(fields.current() - fields.listed()) == [], "add the new fields with: python -m tests.released.fields"
