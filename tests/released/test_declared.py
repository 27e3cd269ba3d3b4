"""The declared results of shardnet's own methods keep every released field, and fit the nodes of every release."""

import pytest

from node.rpc.methods.schemas import result_schemas
from tests.released.declared import misfits, recorded_shapes
from tests.released.kept import RELEASES


@pytest.mark.parametrize("release", RELEASES)
def test_declarations_fit_the_results_of_a_release(release):
    schemas = result_schemas().by_method
    shapes = [(method, shape) for method, shape in recorded_shapes(release) if method in schemas]
    assert shapes
    assert sorted({f"{method}: {misfit}" for method, shape in shapes for misfit in misfits(schemas[method], shape)}) == []
