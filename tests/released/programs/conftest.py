"""The stage that the programs share."""

import pytest

from tests.released.programs.stage import Stage


@pytest.fixture(scope="package")
def builds(tmp_path_factory):
    return tmp_path_factory.mktemp("builds")


@pytest.fixture(scope="module")
def stage(tmp_path_factory, builds):
    with Stage(tmp_path_factory.mktemp("stage"), builds) as stage:
        yield stage
