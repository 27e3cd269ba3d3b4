"""One stage per release, which its programs share."""

import pytest

from tests.released.programs.stage import Stage


@pytest.fixture(scope="package")
def builds(tmp_path_factory):
    return tmp_path_factory.mktemp("builds")


@pytest.fixture(scope="module")
def stage(request, tmp_path_factory, builds):
    with Stage(request.param, tmp_path_factory.mktemp(request.param), builds) as stage:
        yield stage
