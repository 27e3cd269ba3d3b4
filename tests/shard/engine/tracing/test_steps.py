"""Struct logs: the state, cost and effects of each step."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from shard.views import AccountOverride
from tests.shard.engine.tracing.support import CALLING, FAILING, LOGGING, Chain
from tests.shard.executor.queries.test_call_simulation import CODES
from tests.shard.executor.support import transfer

CODE_AT = b"\x61" * 20


@pytest.fixture(scope="module")
def chain(engine):
    return Chain()


def steps(chain, code, gas=100_000, **options):
    traced = chain.trace_call(CODE_AT, tracer="", gas=gas, overrides=(AccountOverride(CODE_AT, code=bytes.fromhex(code)),), **options)
    return traced, traced["structLogs"]


def test_struct_logs_match_the_geth_format(chain):
    traced, told = steps(chain, "6001600c01" + "5f52" + "60205ff3")
    assert told == [
        {"pc": 0, "op": "PUSH1", "gas": 79000, "gasCost": 3, "depth": 1, "stack": []},
        {"pc": 2, "op": "PUSH1", "gas": 78997, "gasCost": 3, "depth": 1, "stack": ["0x1"]},
        {"pc": 4, "op": "ADD", "gas": 78994, "gasCost": 3, "depth": 1, "stack": ["0x1", "0xc"]},
        {"pc": 5, "op": "PUSH0", "gas": 78991, "gasCost": 2, "depth": 1, "stack": ["0xd"]},
        {"pc": 6, "op": "MSTORE", "gas": 78989, "gasCost": 6, "depth": 1, "stack": ["0xd", "0x0"]},
        {"pc": 7, "op": "PUSH1", "gas": 78983, "gasCost": 3, "depth": 1, "stack": []},
        {"pc": 9, "op": "PUSH0", "gas": 78980, "gasCost": 2, "depth": 1, "stack": ["0x20"]},
        {"pc": 10, "op": "RETURN", "gas": 78978, "gasCost": 0, "depth": 1, "stack": ["0x20", "0x0"]},
    ]
    assert {**traced, "structLogs": None} == {"gas": 21022, "failed": False, "returnValue": "0x" + "0" * 62 + "0d", "structLogs": None}


def test_struct_log_options_control_stack_memory_return_data_and_limit(chain):
    code = "60015f52" + "5f5f5f5f73" + LOGGING.hex() + "61fffff4" + "60205f2000"
    _, told = steps(chain, code, disable_stack=True, enable_memory=True, enable_return_data=True)
    assert not any("stack" in step for step in told)
    assert "memory" not in told[0]
    assert told[3]["memory"] == ["0x" + "0" * 63 + "1"]
    hashing = next(step for step in told if step["op"] == "KECCAK256")
    assert hashing["returnData"] == "0x" + "0" * 62 + "2a"
    assert len(steps(chain, code, limit=3)[1]) == 3


def test_storage_is_reported_cumulatively_at_sload_and_sstore_steps(chain):
    # SSTORE 7 to 1, SLOAD 2, SLOAD 1
    _, told = steps(chain, "6007600155" + "6002545060015450" + "00")
    found = [step["storage"] for step in told if "storage" in step]
    one, two = "0x" + "0" * 63 + "1", "0x" + "0" * 63 + "2"
    assert found[0] == {one: "0x" + "0" * 63 + "7"}
    assert found[1] == found[2] == {one: "0x" + "0" * 63 + "7", two: "0x" + "0" * 64}
    assert [step["op"] for step in told if "storage" in step] == ["SSTORE", "SLOAD", "SLOAD"]
    assert not any("storage" in step for step in steps(chain, "6007600155", disable_storage=True)[1])


def test_gas_cost_of_a_call_step_includes_the_gas_forwarded_to_the_callee(chain):
    _, told = steps(chain, "5f5f5f5f73" + FAILING.hex() + "611000fa" + "00")
    at = next(i for i, step in enumerate(told) if step["op"] == "STATICCALL")
    assert told[at]["gasCost"] == 2600 + 0x1000
    assert told[at + 1] == {"pc": 0, "op": "PUSH1", "gas": 0x1000, "gasCost": 3, "depth": 2, "stack": []}
    assert [step["depth"] for step in told[at + 1 :]][-1] == 1


@pytest.mark.parametrize(
    ("code", "op", "error"),
    [
        ("01", "ADD", "stack underflow"),
        ("5f5f0c", "opcode 0xc not defined", "invalid opcode"),
        ("fe", "INVALID", "invalid opcode"),
        ("600456", "JUMP", "invalid jump destination"),
        ("5f5ffd", "REVERT", None),
    ],
)
def test_failing_step_reports_its_opcode_and_error(chain, code, op, error):
    traced, told = steps(chain, code)
    assert traced["failed"]
    assert (told[-1]["op"], told[-1].get("error")) == (op, error)
    assert told[-1]["gasCost"] == 0


def test_failed_sstore_is_in_no_steps_storage(chain):
    # The code calls itself statically to store 7 in slot 1, and then loads slot 2.
    _, told = steps(chain, "36601357" + "5f5f60015f30611000fa" + "6002540000" + "5b6007600155")
    stored, loaded = (step for step in told if step["op"] in ("SSTORE", "SLOAD"))
    assert (stored["error"], "storage" in stored) == ("write protection", False)
    assert list(loaded["storage"]) == ["0x" + "0" * 63 + "2"]


def test_out_of_gas_step_in_anvils_format_reports_the_gas_it_would_have_needed(chain):
    for code, gas, left, cost in (("5f61100052", 21_100, 95, 3 + 3 * 129 + 129**2 // 512), ("60aa" + "31", 21_303, 300, 2600)):
        _, told = steps(chain, code, gas=gas, step_format="anvil")
        assert (told[-1]["gas"], told[-1]["gasCost"], told[-1]["error"]) == (left, cost, "out of gas")


def test_struct_logs_report_the_refund_counter(chain):
    # LOGGING has 1 in slot 0
    _, told = steps(chain, "5f5f5f5f73" + LOGGING.hex() + "5af45000")
    assert all("refund" not in step for step in told)
    traced = chain.trace_call(LOGGING, tracer="", overrides=(AccountOverride(LOGGING, code=bytes.fromhex("5f5f5500")),))
    assert traced["structLogs"][-1]["refund"] == 4800


def test_an_account_without_code_has_no_steps(chain):
    (name,) = chain.add(transfer(chain.genesis, 0, 0))
    assert chain.trace(name, tracer="") == {"gas": 21000, "failed": False, "returnValue": "0x", "structLogs": []}


@settings(max_examples=200, deadline=None)
@given(CODES, st.integers(22_000, 200_000))
def test_step_gas_costs_are_consistent_for_arbitrary_code(chain, code, gas):
    overrides = (AccountOverride(CODE_AT, code=code), AccountOverride(CALLING, code=code))
    traced = chain.trace_call(CODE_AT, tracer="", gas=gas, overrides=overrides)
    told = traced["structLogs"]
    open_frames = []
    for step in told:
        open_frames = open_frames[: step["depth"]]
        if len(open_frames) == step["depth"]:
            before = open_frames[-1]
            assert step["gas"] >= before["gas"] - before["gasCost"]
            calls = before["op"] in ("CALL", "CALLCODE", "DELEGATECALL", "STATICCALL", "CREATE", "CREATE2")
            assert calls or step["gas"] == before["gas"] - before["gasCost"]
            open_frames[-1] = step
        else:
            open_frames.append(step)
        assert len(open_frames) == step["depth"]
    simulated = chain.trace_call(CODE_AT, gas=gas, overrides=overrides)
    assert int(simulated["gasUsed"], 16) == traced["gas"]


def test_cost_of_a_call_or_creation_does_not_depend_on_whether_its_frame_starts(chain):
    _, told = steps(chain, "5f5f5f5f600130611000f1")  # sends 1 wei that it does not have, with 4,096 gas
    assert told[7]["gasCost"] == 100 + 9000 + 4096
    _, told = steps(chain, "5f5f5f5ff5" * 2, gas=200_000)  # The second address collides.
    assert [step["gasCost"] for step in told if step["op"] == "CREATE2"] == [32_000, 32_000]
