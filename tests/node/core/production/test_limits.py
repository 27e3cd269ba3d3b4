"""A network's limits time this node's proposals."""

from types import SimpleNamespace

import pytest

from node.core.production.network.limits import AdaptiveLimits
from primitives.parameters import Parameters
from shard.results import BuiltBlock


@pytest.mark.parametrize("has_all_stake", [False, True])
def test_stall_is_no_sign_of_slower_validators_if_there_are_none(has_all_stake: bool) -> None:
    context = SimpleNamespace(now=SimpleNamespace(monotonic_ms=0), parameters=Parameters(), has_slow_links=True)
    limits = AdaptiveLimits(context)
    built = BuiltBlock(bytes(500_000), SimpleNamespace(hash=b"own"), (), (), code_gas=20_000_000, worked_ms=20.0)
    limits.on_proposed(built, 250, has_all_stake=has_all_stake)
    context.now.monotonic_ms = 10_000
    limits.on_view(lambda: b"own")
    assert (limits.code_gas_max is None) == has_all_stake
    assert (limits.bytes_max is None) == has_all_stake
