"""A fixture that runs tests on both engines, and a fast engine that may not fall back."""

import pytest

from shard.engine.fast import FastEngine
from shard.engine.fast.state import FastState


def both_engines(support):
    """Return a fixture that runs every test of a module on both engines, by setting `support.ENGINE`."""

    @pytest.fixture(scope="module", autouse=True, params=["reference", "fast"])
    def engine(request):
        with pytest.MonkeyPatch.context() as patch:
            if request.param == "fast":
                patch.setattr(support, "ENGINE", FastEngine)
            yield

    return engine


class NativeState(FastState):
    """Fails where the fast engine would leave code to py-evm. Equal results would hide that."""

    def takes_over(self, frame_class, message):
        is_taken = super().takes_over(frame_class, message)
        assert is_taken or not message.code or message.code_address in self.precompiles, "code was left to py-evm"
        return is_taken

    def run_natively(self, *arguments, **options):
        result = super().run_natively(*arguments, **options)
        assert result is not None, "the native interpreter is not available, or has reached a limit"
        return result


class NativeEngine(FastEngine):
    """The fast engine, for comparisons in which all code must run natively."""

    state_class = NativeState
