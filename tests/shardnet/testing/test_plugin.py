"""The pytest plugin, in pytest runs of their own."""

import os
import subprocess
import sys
import tomllib
from pathlib import Path

import psutil
import pytest

from node.executors.process_table import scan_processes

PLUGIN = tomllib.loads((Path(__file__).parents[3] / "pyproject.toml").read_text())["project"]["entry-points"]["pytest11"]["shardnet"]
CONFTEST = '''
import pytest

def pay(network, name):
    """Give a wei on the last shard to the account `name`."""
    network.shards[-1].send("0x" + name * 40, value=1)

@pytest.fixture(scope="session")
def paid():
    return lambda network: "".join(name * network.shards[-1].balance("0x" + name * 40) for name in "abcdef")

@pytest.fixture(scope="session")
def indirect(shardnet):
    return shardnet

@pytest.fixture(scope="session")
def of_session(indirect):
    pay(indirect, "a")

@pytest.fixture(scope="module")
def of_module(shardnet):
    pay(shardnet, "b")

@pytest.fixture
def of_test(shardnet, paid):
    pay(shardnet, "c")
    yield
    assert "cd" in paid(shardnet), "a fixture's teardown still sees the test's changes"
    pay(shardnet, "c")
'''
IN_ORDER = {
    "test_1": """
def test_without_network(): pass

def test_starts_it_late(request):
    pay(request.getfixturevalue("shardnet"), "d")

@pytest.mark.xfail(strict=True, raises=ZeroDivisionError)
def test_fails(shardnet):
    pay(shardnet, "d")
    1 / 0

def test_is_clean(shardnet, paid):
    assert (len(shardnet.shards), paid(shardnet)) == (3, "")

@pytest.mark.parametrize("repeat", range(2))
def test_module(shardnet, of_module, of_test, paid, repeat):
    pay(shardnet, "d")
    assert paid(shardnet) == "bcd"

def test_session_after_module(shardnet, of_module, of_session, paid):
    assert paid(shardnet) == "ab"
""",
    "test_2": """
def test_session_outlives_the_module(shardnet, of_session, paid):
    assert paid(shardnet) == "a"

@pytest.fixture(scope="class")
def of_class(shardnet):
    pay(shardnet, "e")

class TestClass:
    def test_requests_a_module_fixture_late(self, shardnet, of_class, paid, request):
        request.getfixturevalue("of_module")
        assert paid(shardnet) == "abe"

@pytest.fixture(scope="module", params="ef")
def varying(shardnet, request):
    pay(shardnet, request.param)
    return request.param

def test_parameters(shardnet, varying, paid):
    assert paid(shardnet) == "a" + varying
""",
    "test_3": """
@pytest.fixture(scope="module", params="ef")
def varying(shardnet, request):
    pay(shardnet, request.param)
    return request.param

def test_first(varying): pass

def test_a_new_parameter_keeps_later_fixtures(of_module, varying, shardnet, paid):
    assert paid(shardnet).count("b") == 1 and varying in paid(shardnet)
""",
    "test_4": """
def test_all_modules_are_undone(shardnet, paid):
    assert paid(shardnet) == "a"
""",
}
IN_ANY_ORDER = """
@pytest.mark.parametrize("repeat", range(4))
def test_module(shardnet, of_module, of_session, of_test, paid, repeat):
    pay(shardnet, "d")
    assert paid(shardnet) == "abcd"
"""


def run_pytest(folder, modules, *options):
    (folder / "pytest.ini").write_text("[pytest]\nshardnet_args = --shards 3\nfilterwarnings = error\n")
    (folder / "conftest.py").write_text(CONFTEST)
    for name, text in modules.items():
        (folder / f"{name}.py").write_text("import pytest\nfrom conftest import pay\n" + text)
    command = [sys.executable, "-m", "pytest", "-q", "-p", PLUGIN, *options]
    environment = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert [process for process, cwd in scan_processes(psutil.Process.cwd) if cwd == str(folder)] == []
    return done.stdout + done.stderr


@pytest.mark.network
def test_plugin_reverts_state_after_tests_and_fixtures_of_every_scope(tmp_path):
    output = run_pytest(tmp_path, IN_ORDER)
    assert "\n15 passed, 1 xfailed in " in output, output


@pytest.mark.long
@pytest.mark.network
def test_each_xdist_worker_has_its_own_network(tmp_path):
    output = run_pytest(tmp_path, {"test_1": IN_ANY_ORDER, "test_2": IN_ANY_ORDER}, "-p", "xdist.plugin", "-n", "2")
    assert "\n8 passed in " in output, output


@pytest.mark.long
@pytest.mark.network
def test_plugin_shows_the_revert_reason_of_a_failed_test_and_stops_the_network_on_interrupt(tmp_path):
    text = """
def test_reverts(shardnet):
    shardnet.shards[0].send("0x0000000000000000000000000000000000005a01", b"none")

def test_is_interrupted(shardnet, of_module):
    raise KeyboardInterrupt
"""
    output = run_pytest(tmp_path, {"test_1": text})
    assert "Reverted: reverted on shard 0" in output, output
    assert "\n1 failed in " in output, output


def test_loading_the_plugin_imports_nothing_else():
    code = f"import sys, pytest; before = set(sys.modules); import {PLUGIN}; print(*sorted(set(sys.modules) - before))"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.split() == ["shardnet", "shardnet.testing", "shardnet.testing.isolation", PLUGIN]


def test_using_the_library_imports_neither_the_daemon_nor_test_dependencies():
    code = "import sys; from shardnet.testing import start_network; print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert {"node", "eth", "eth_account", "trio", "libp2p", "click", "pytest", "web3"}.isdisjoint(done.stdout.split())
