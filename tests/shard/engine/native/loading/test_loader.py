"""The interpreter is compiled at most once, and every failure ends in one warning and py-evm."""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import cache

import pytest
from llvmlite import binding

from shard.engine.native.compiler import compile_object
from shard.engine.native.host import arena, pool
from shard.engine.native.loading import compiling, linking, load_interpreter, loader, preload_interpreter, warn_once
from shard.engine.native.loading.cache import CodeFolder, installed_folder, user_folder
from shard.engine.native.loading.key import current_key
from shard.engine.native.machine.steps import Step

CHILD = """
import os, pathlib, runpy, signal, sys
import shard.engine.native.compiler as compiler
folder = pathlib.Path(os.environ["XDG_CACHE_HOME"])
def compile_object(entry):
    with (folder / "compilations").open("a") as file:
        file.write(".")
    {fault}
    return (folder / "result").read_bytes()
compiler.compile_object = compile_object
print(end="text from a startup file")
runpy.run_module("shard.engine.native.loading", run_name="__main__")
"""
"""The real child process, except that its compiler counts its calls and returns a prepared file."""


def resume(step: int) -> int:
    """An interpreter that finishes every program at once."""
    return Step.FINISHED


class Machine:
    """An installation without compiled code, and a user with an empty cache."""

    def __init__(self, path, monkeypatch):
        self.path = path
        self.monkeypatch = monkeypatch
        self.right = installed_folder().read(current_key()) or compiling.compile_in_child(ignores_cache=False)
        self.wrong = compile_object(resume)
        self.installed = CodeFolder(path / "installed", {os.geteuid()}, 0o755)
        monkeypatch.setattr(loader, "installed_folder", lambda: self.installed)
        monkeypatch.setenv("XDG_CACHE_HOME", str(path))
        (path / "compilations").touch()
        self.compile_to(self.right)
        self.restart()

    def compile_to(self, code, fault=""):
        (self.path / "result").write_bytes(code)
        self.monkeypatch.setattr(compiling, "COMMAND", (sys.executable, "-c", CHILD.format(fault=fault)))

    def restart(self):
        self.monkeypatch.setattr(loader, "_outcome", cache(loader._outcome.__wrapped__))
        self.monkeypatch.setattr(loader, "COMPILATION", loader.Compilation())
        warn_once.cache_clear()

    @property
    def compilations(self):
        return (self.path / "compilations").stat().st_size


@pytest.fixture
def machine(tmp_path, monkeypatch):
    return Machine(tmp_path, monkeypatch)


def test_native_code_runs_on_this_machine():
    assert preload_interpreter() is None


def test_threads_share_one_load_and_the_next_process_uses_the_cache(machine, caplog):
    with ThreadPoolExecutor(4) as threads:
        loaded = list(threads.map(lambda _: load_interpreter(), range(4)))
    assert loaded[0] is not None
    assert all(each is loaded[0] for each in loaded)
    machine.restart()
    machine.monkeypatch.setattr(compiling, "COMMAND", (os.devnull,))
    assert load_interpreter() is not None
    assert (machine.compilations, caplog.text) == (1, "")
    assert not loader.COMPILATION.has_started


def test_processes_that_start_together_compile_once(machine):
    with ThreadPoolExecutor(3) as threads:
        assert set(threads.map(compiling.compile_in_child, [False] * 3)) == {machine.right}
    assert machine.compilations == 1


def test_without_a_usable_folder_the_code_stays_in_memory(machine):
    (machine.path / "shardnet").touch()
    assert preload_interpreter() is None
    assert machine.compilations == 1
    assert f"{user_folder().path} cannot store it" in loader.COMPILATION.cache_problem


def test_installed_code_needs_no_compilation_and_no_cache(machine):
    machine.installed.write(current_key(), machine.right)
    assert preload_interpreter() is None
    assert machine.compilations == 0
    assert not user_folder().path.exists()


def test_cached_code_with_wrong_answers_is_compiled_again(machine):
    for folder in (machine.installed, user_folder()):
        folder.write(current_key(), machine.wrong)
    assert preload_interpreter() is None
    assert user_folder().read(current_key()) == machine.right
    assert loader.COMPILATION.cache_problem is None
    machine.restart()
    assert preload_interpreter() is None
    assert machine.compilations == 1


def test_new_code_with_wrong_answers_is_neither_used_nor_cached(machine, caplog):
    machine.compile_to(machine.wrong)
    assert (load_interpreter(), load_interpreter()) == (None, None)
    assert (machine.compilations, user_folder().read(current_key())) == (1, None)
    (message,) = caplog.messages
    assert "contracts run on the slower reference engine, because the compiled interpreter fails its self-test" in message


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ("raise ValueError('bad source')", "compiling the interpreter failed (ValueError: bad source): install shardnet again"),
        ("signal.raise_signal(signal.SIGKILL)", "compiler was killed: restart with more free memory"),
        ("signal.raise_signal(signal.SIGALRM)", "took over 90 s"),
        ("os._exit(9)", "failed (exit code 9)"),
    ],
    ids=["exception", "out of memory", "timeout", "silent exit"],
)
def test_failure_of_the_child_becomes_the_reason(machine, fault, reason):
    machine.compile_to(machine.right, fault)
    assert reason in preload_interpreter()


def test_code_that_llvm_cannot_link_does_not_end_this_process(machine):
    machine.compile_to(machine.right.replace(b"memmove\0", b"missing\0"))
    assert "compiling the interpreter failed" in preload_interpreter()


def _deny():
    raise PermissionError


@pytest.mark.parametrize(
    ("owner", "name", "value", "remedy"),
    [
        (linking, "PLATFORMS", (), "use Linux on x86-64"),
        (linking, "ARENA_BYTES", 2**62, "ulimit -v"),
        (binding, "check_jit_execution", _deny, "MemoryDenyWriteExecute"),
        (compiling, "COMMAND", (os.devnull,), "allow child processes"),
    ],
    ids=["platform", "address space", "executable memory", "processes"],
)
def test_restricted_system_gets_a_remedy_without_a_compilation(machine, monkeypatch, owner, name, value, remedy):
    monkeypatch.setattr(owner, name, value)
    assert remedy in preload_interpreter()
    assert machine.compilations == 0


def test_later_lack_of_address_space_is_logged_once(monkeypatch, caplog):
    assert load_interpreter() is not None
    warn_once.cache_clear()
    pool.IDLE_ARENAS.clear()
    monkeypatch.setattr(pool.FALLBACK, "problem", None)
    monkeypatch.setattr(arena, "ARENA_BYTES", 2**62)
    assert (pool.take_arena(), pool.take_arena()) == (None, None)
    (message,) = caplog.messages
    assert "ulimit -v" in message


def test_loading_starts_no_thread_and_imports_no_compiler():
    script = (
        "import sys, psutil; from shard.engine.native.loading import load_interpreter; assert load_interpreter();"
        "assert psutil.Process().num_threads() == 1 and 'shard.engine.native.compiler' not in sys.modules"
    )
    subprocess.run([sys.executable, "-c", script], check=True)
