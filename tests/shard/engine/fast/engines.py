"""A fixture that runs tests on both engines."""

import pytest

from shard.engine.fast import FastEngine


def both_engines(support):
    """Return a fixture that runs every test of a module on both engines, by setting `support.ENGINE`."""

    @pytest.fixture(scope="module", autouse=True, params=["reference", "fast"])
    def engine(request):
        with pytest.MonkeyPatch.context() as patch:
            if request.param == "fast":
                patch.setattr(support, "ENGINE", FastEngine)
            yield

    return engine
