"""The worst-case benchmark programs run without errors, and precompiles accept their inputs."""

import pytest

from benchmarks.offline.inbound_worst import with_callback
from benchmarks.offline.slow_programs import FAMILIES, TARGET, Program
from benchmarks.parameters import new_network_parameters
from primitives.forks import FORKS, GENESIS_VERSION
from primitives.rules import NEWEST
from shard.contracts import OUTBOX
from shard.engine.interface import BlockContext
from shard.views import CallOutcome, CallRequest
from tests.shard.engine.support import GWEI, Shard, address

PROGRAMS = [program for programs in FAMILIES.values() for program in programs()]
INPUT_BYTES_MAX = 400
"""Size of the largest precompile input that is tried. Larger inputs repeat smaller ones, and take seconds."""
PLAIN = [program for program in PROGRAMS if not program.precompile]
PRECOMPILED = [program for program in PROGRAMS if program.precompile and len(program.data) <= INPUT_BYTES_MAX]


def run(program: Program, to: bytes, data: bytes, gas: int) -> CallOutcome:
    shard = Shard({TARGET: program.code, **program.others}, **program.parameters.model_dump(exclude_unset=True))
    context: BlockContext = shard.context()
    request = CallRequest(sender=address(0), to=to, gas=gas, gas_price=b"", value=b"", data=data)
    return shard.engine.call(shard.root, context, request)


def test_generated_call_results_are_delivered_successfully_to_the_calling_shard() -> None:
    rules = new_network_parameters()
    asking, results = with_callback(3, rules)
    shard = Shard(**rules.model_dump(exclude_unset=True))
    block = shard.begin()
    assert [block.deliver(receipt).status for receipt in asking] == [1, 1, 1]
    shard.finish(block)
    block = shard.begin()
    assert [(outcome.status, outcome.effective_gas_price) for outcome in map(block.deliver, results)] == [(1, GWEI)] * 3
    assert shard.finish(block).gas_used == 3 * 21_000
    assert shard.balance(OUTBOX) == 0


def test_programs_run_under_the_newest_protocol_version_on_their_own_fork() -> None:
    for program in PROGRAMS:
        assert program.parameters.rules_version == NEWEST
        assert program.parameters.chain_config(0).fork_at(0, GENESIS_VERSION) is program.fork


def test_programs_have_unique_names_and_fit_the_code_size_limit() -> None:
    assert len({program.name for program in PROGRAMS}) == len(PROGRAMS) > 130
    for program in PROGRAMS:
        assert max(map(len, (program.code, *program.others.values()))) <= program.fork.prices.code_bytes_max


def test_every_precompile_of_every_fork_has_a_program() -> None:
    for fork in FORKS:
        for key, spec in fork.precompiles.items():
            programs = [each for each in PROGRAMS if each.precompile == spec.address and each.fork.precompiles[key] == spec]
            assert programs, f"the precompile {spec.name} of {fork.title} has no input: add one to benchmarks/offline/slow_programs.py"


@pytest.mark.long
@pytest.mark.parametrize(
    "program",
    [pytest.param(program, marks=pytest.mark.release) if i % 10 else program for i, program in enumerate(PLAIN)],
    ids=lambda program: program.name,
)
def test_every_program_consumes_most_of_its_gas_without_errors(program: Program) -> None:
    ran = run(program, TARGET, b"", 120_000)
    assert ran.error in ("", "out of gas"), ran.error
    assert ran.gas_used > 60_000


@pytest.mark.parametrize("program", PRECOMPILED, ids=lambda program: program.name)
def test_every_precompile_accepts_its_benchmark_input(program: Program) -> None:
    ran = run(program, program.precompile.to_bytes(20, "big"), program.data, 2_000_000)
    assert ran.success, ran.error
    assert ran.output or not program.data
