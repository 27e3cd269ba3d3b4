"""Both engines name the size as the cause when a creation exceeds a limit, and use up the frame's gas."""

import json

import pytest

from primitives.forks import AMSTERDAM, OSAKA
from primitives.rules import DRAFT, NEWEST
from shard.views import TraceConfig
from tests.shard.engine.fast.both import Both, no_meter, request

FACTORY = b"\x77" * 20
GAS = 1_000_000


def returning(size: int) -> str:
    return f"62{size:06x}5ff3"


@pytest.fixture(params=[OSAKA, AMSTERDAM], ids=lambda fork: fork.name)
def fork(request):
    return request.param


def engines(fork, code: str) -> Both:
    return Both({FACTORY: code}, rules_version=NEWEST, rules_draft=DRAFT, **{f"{fork.name.lower()}_time": 0})


def test_oversized_code_is_not_called_out_of_gas(fork):
    init = returning(fork.prices.code_bytes_max + 1)
    both = engines(fork, f"65{init}5f52" + "6006601a5ff0" + "5f5ffd")  # It reverts without data, as Solidity's `new` does.
    direct = both.call(None, GAS, bytes.fromhex(init))
    assert (direct.error, direct.gas_used > GAS // 2) == ("max code size exceeded", True)
    assert json.loads(both.trace(FACTORY, GAS))["calls"][0]["error"] == "max code size exceeded"
    assert not both.call(FACTORY, GAS).is_inner_out_of_gas


def test_oversized_init_code_fails_the_creator(fork):
    both = engines(fork, "5f355f5ff000")
    assert both.call(FACTORY, GAS, fork.prices.init_code_bytes_max.to_bytes(32)).success
    beyond = (fork.prices.init_code_bytes_max + 1).to_bytes(32)
    outcome = both.call(FACTORY, GAS, beyond)
    assert (outcome.error, outcome.gas_used) == ("max initcode size exceeded", GAS)
    shard = both.reference
    steps = json.loads(shard.engine.trace_call(shard.root, shard.context(), request(FACTORY, GAS, beyond), TraceConfig(), no_meter))
    assert steps["structLogs"][-1]["error"] == outcome.error
