"""Every method is called with generated arguments. It returns a result or a documented error."""

import json
import os
from contextlib import AbstractAsyncContextManager
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from node.rpc.errors import CODES, INTERNAL
from node.rpc.limits import RESPONSE_BYTES_MAX
from node.rpc.methods.registry import SHARD
from tests.conformance.rpc.node import serve
from tests.node.clocks import run_on_stopped_clock
from tests.node.rpc.fake import Client
from tests.node.rpc.fuzzing.fixed_arguments import fixed_calls
from tests.node.rpc.fuzzing.schemas import PARAMETERS
from tests.node.rpc.fuzzing.strategies import ANYTHING, arguments
from tests.node.rpc.test_error_table import real_node

EXAMPLES = int(os.environ.get("FUZZ_EXAMPLES", "6"))
"""The number of batches per method in the release suite."""
GATE_EXAMPLES = 2
"""Hypothesis starts with the simplest batch, so only the second one is drawn."""
CALLS_MAX = 8
"""The most calls per batch."""


def _marks_of(method: str) -> list[pytest.MarkDecorator]:
    """Move anvil's and Hardhat's controls to the release suite. Most repeat a `dev_` method, and the gate sends fixed arguments to all."""
    return [pytest.mark.release] if method.startswith(("anvil_", "hardhat_", "evm_")) else []


def check(identity: Any, raw: bytes) -> None:
    """Assert that `raw` is a well-formed response and not an internal error."""
    assert len(raw) <= RESPONSE_BYTES_MAX
    answer = json.loads(raw)
    assert answer["jsonrpc"] == "2.0"
    assert answer["id"] == identity
    assert answer.keys() - {"jsonrpc", "id"} in ({"result"}, {"error"})
    if "error" in answer:
        error = answer["error"]
        assert error["code"] in CODES
        assert error["code"] != INTERNAL, error
        assert isinstance(error["message"], str)
        assert error["message"]


def ask(node: AbstractAsyncContextManager[Client], method: str, calls: list[Any], path: str = "/") -> None:
    """Start a node and send the calls one by one, then check that the node still responds."""

    async def run() -> None:
        async with node as client:
            chain_id = await client.result("eth_chainId")
            for i, params in enumerate(calls):
                answer = await client.post({"jsonrpc": "2.0", "id": i, "method": method, "params": params}, path=path)
                assert answer.status == 200
                try:
                    check(i, answer.body)
                except AssertionError as error:
                    error.add_note(f"path {path}, params {params}")
                    raise
            assert await client.result("eth_chainId") == chain_id

    run_on_stopped_clock(run)


@pytest.mark.long
@pytest.mark.parametrize("examples", [GATE_EXAMPLES, pytest.param(EXAMPLES, marks=pytest.mark.release)], ids=["few", "many"])
@pytest.mark.parametrize("method", [pytest.param(name, marks=_marks_of(name)) for name in sorted(SHARD)])
def test_generated_arguments_always_get_a_well_formed_response(chain: Any, method: str, examples: int) -> None:
    @settings(max_examples=examples, suppress_health_check=list(HealthCheck), deadline=None)
    @given(st.lists(arguments(method), min_size=1, max_size=CALLS_MAX))
    def batch(calls: list[Any]) -> None:
        ask(serve(*chain), method, calls)

    batch()


@pytest.mark.long
@pytest.mark.parametrize("method", sorted(SHARD))
def test_fixed_arguments_always_get_a_well_formed_response(method: str) -> None:
    """The fuzzer's chain has history, but only a real backend has a beacon chain and a second shard."""
    for path in ("/", "/beacon"):
        ask(real_node(), method, fixed_calls(method), path)


def test_every_method_has_a_schema() -> None:
    assert SHARD.keys() <= PARAMETERS.keys()
    short = {name: (len(PARAMETERS[name]), m.required + m.optional) for name, m in SHARD.items() if len(PARAMETERS[name]) < m.required}
    assert not short


@settings(max_examples=EXAMPLES * 20, suppress_health_check=list(HealthCheck), deadline=None)
@given(ANYTHING)
def test_arbitrary_json_gets_a_documented_error(chain: Any, body: Any) -> None:
    async def run() -> None:
        async with serve(*chain) as client:
            answer = await client.post(json.dumps(body).encode())
            assert answer.status == 200
            for part in answer.json if isinstance(answer.json, list) else [answer.json]:
                assert part["error"]["code"] in CODES - {INTERNAL}

    run_on_stopped_clock(run)
