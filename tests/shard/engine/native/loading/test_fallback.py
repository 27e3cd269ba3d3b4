"""Nodes and `dev` work without native code, say so once, and report it in a metric."""

import os
import sys
import urllib.request
from contextlib import closing
from unittest.mock import Mock

import psutil
import pytest
import trio
import trio.testing

from node.executors.link import ExecutorLink
from node.executors.requests.calls import Call
from node.monitoring.collectors import UsageCollector
from node.rpc.context import Method
from shard.engine.native.host import arena, pool
from shard.engine.native.loading import COMPILATION, FALLBACK, warn_once
from shard.engine.native.loading.problems import NO_ADDRESS_SPACE
from shard.engine.native.subset import ARENA_BYTES
from shardnet.dev.rpc.loading import COMPILING, InterpreterLoading
from shardnet.testing.process import DevProcess
from tests.node.executors.support import GENESIS, make, request, started
from tests.shardnet.dev.support import UNHURRIED_COMMAND, Dev
from tests.waiting import HANG_TIMEOUT_SECONDS

WARNING = "contracts run on the slower reference engine, because llvmlite does not load (no library): install shardnet again"
RETURN_42 = "0x602a5f5260205ff3"
TWO_ARENAS = bytes.fromhex("6120006004525f5f60d5602060095afa5f5260205ff3")
"""Returns the success of a BLAKE2 call of 8,192 rounds, which takes an arena besides that of the message."""
WAITING_DEV = """
import os, runpy, sys
from shard.engine.native.loading import loader
load, pipe = loader._load, int(sys.argv.pop(1))
loader._load = lambda: os.read(pipe, 1) and load()
sys.argv.pop(0)
runpy.run_path(sys.argv[0], run_name="__main__")
"""
"""Runs a script in which loading the interpreter waits for a byte from a pipe."""


@pytest.fixture
def broken_llvmlite(tmp_path, monkeypatch):
    (tmp_path / "llvmlite.py").write_text("raise OSError('no library')")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    warn_once.cache_clear()


@pytest.mark.usefixtures("broken_llvmlite")
async def test_node_logs_one_warning_for_all_executors_of_the_fast_engine(tmp_path, caplog, capfd):
    usage = UsageCollector()
    usage.hosted = {0: ExecutorLink(GENESIS, 0, tmp_path / "0"), 1: ExecutorLink(GENESIS, 1, tmp_path / "1")}
    async with trio.open_nursery() as nursery:
        for link in usage.hosted.values():
            await link.start(nursery)
            await link.stop()
    assert (caplog.messages, capfd.readouterr().err) == ([f"native_code_unavailable {WARNING}"], "")
    assert usage.health_fields() == {"warnings": [WARNING]}
    (family,) = [each for each in usage.collect() if each.name == "shardnet_native_code_unavailable"]
    assert [sample.value for sample in family.samples] == [1, 1]


def reported(executor):
    """Return the gauge's value and the warnings of `/health`."""
    usage = UsageCollector()
    usage.hosted = {0: executor}
    (family,) = [each for each in usage.collect() if each.name == "shardnet_native_code_unavailable"]
    return family.samples[0].value, usage.health_fields()["warnings"]


@pytest.mark.parametrize(
    "kind", ["inline", pytest.param("link", marks=pytest.mark.skipif(sys.platform != "linux", reason="needs prlimit"))]
)
async def test_later_lack_of_address_space_sets_the_gauge(kind, tmp_path, monkeypatch, caplog, capfd):
    monkeypatch.setattr(FALLBACK, "problem", None)
    warn_once.cache_clear()
    warning = f"contracts run on the slower reference engine, because {NO_ADDRESS_SPACE}"
    async with started(make(kind, tmp_path)) as executor:
        await executor.request(Call("latest", request(None, data=bytes.fromhex(RETURN_42[2:]))))
        assert reported(executor) == (0, [])
        if kind == "link":
            process = psutil.Process(executor.process_id)
            process.rlimit(psutil.RLIMIT_AS, (process.memory_info().vms + ARENA_BYTES // 2,) * 2)
        else:
            pool.IDLE_ARENAS.clear()
            monkeypatch.setattr(arena, "ARENA_BYTES", 2**62)
        for _ in range(2):
            outcome = await executor.request(Call("latest", request(None, data=TWO_ARENAS)))
            assert int.from_bytes(outcome.output) == 1
        assert reported(executor) == (1, [warning])
    assert (caplog.messages, capfd.readouterr().err) == ([f"native_code_unavailable {warning}"], "")


@pytest.mark.usefixtures("broken_llvmlite")
def test_dev_prints_one_warning_and_runs_contracts(capfd):
    with DevProcess(("--quiet",), command=(*UNHURRIED_COMMAND, "dev", "--port", "0")) as process, closing((dev := Dev(process)).client):
        assert [int(dev("eth_call", {"data": RETURN_42}, shard=shard), 16) for shard in (0, 1)] == [42, 42]
        with urllib.request.urlopen(dev.info["metrics"], timeout=HANG_TIMEOUT_SECONDS) as response:
            assert b'shardnet_native_code_unavailable{shard="1"} 1.0' in response.read()
    (line,) = capfd.readouterr().err.splitlines()
    assert line.endswith(WARNING)


@pytest.mark.parametrize("finishes", [True, False], ids=["loads", "is stopped"])
def test_dev_starts_and_serves_reads_while_the_interpreter_loads(finishes):
    theirs, ours = os.pipe()
    command = (sys.executable, "-c", WAITING_DEV, str(theirs), *UNHURRIED_COMMAND[2:], "dev", "--port", "0")
    try:
        with DevProcess(("--quiet",), command=command, pass_fds=[theirs]) as process, closing((dev := Dev(process)).client):
            assert dev.heights() == [1, 1]
            if finishes:
                os.write(ours, b".")
                assert int(dev("eth_call", {"data": RETURN_42}), 16) == 42
        assert process.process.returncode == 0
    finally:
        os.close(theirs)
        os.close(ours)


async def test_dev_holds_back_calls_that_may_run_contracts_until_the_interpreter_has_loaded(monkeypatch):
    monkeypatch.setattr(COMPILATION, "has_started", True)
    served = []
    printed = []

    async def handle(name, arguments):
        served.append(name)

    loading = InterpreterLoading(Mock(executors={}), printed.extend)
    methods = loading.adapt({name: Method(handle, many=handle) for name in ("eth_chainId", "eth_call", "evm_mine")})
    async with trio.open_nursery() as nursery:
        nursery.start_soon(methods["eth_call"].many, "eth_call", [])
        for name in ("eth_chainId", "evm_mine"):
            nursery.start_soon(methods[name].handler, name, [])
        await trio.testing.wait_all_tasks_blocked()
        assert served == ["eth_chainId"]
        await loading.run()
    assert sorted(served) == ["eth_call", "eth_chainId", "evm_mine"]
    assert printed == [COMPILING]
