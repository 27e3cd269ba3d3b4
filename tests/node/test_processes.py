"""Each kind of process imports only the libraries that it needs, because imports take most of a start."""

import subprocess
import sys

import pytest

EXECUTION = {"eth", "py_ecc", "eth_account"}
NODE = {"libp2p", "trio"}
UNUSED_BY_NODE = {"aioquic", "dns", "httpx", "requests", "zeroconf", "websockets", "fastecdsa", "miniupnpc", "rich"}
ALL = EXECUTION | NODE | {"pydantic", "eth_utils", "rich"}
LIGHT_COMMANDS = (
    "main",
    "operate.start",
    "operate.up",
    "operate.status",
    "operate.network",
    "operate.genesis",
    "operate.node",
    "accounts.balance",
    "verify.audit",
    "verify.chaos",
    "verify.fault",
    "verify.bench",
)
SENDING_COMMANDS = ("accounts.send", "accounts.token", "develop.call", "develop.jobs", "apps.bridge", "apps.rollup", "apps.scenario")


@pytest.mark.parametrize(
    ("modules", "unwanted"),
    [
        pytest.param([f"shardnet.cli.{name}" for name in LIGHT_COMMANDS], ALL, id="light commands"),
        pytest.param(["shardnet.cluster.supervisor", "node.admission.recoverer", "node.executors.launcher"], ALL, id="helper processes"),
        pytest.param([f"shardnet.cli.{name}" for name in SENDING_COMMANDS], ALL, id="commands that may sign"),
        pytest.param(["shardnet.cli.accounts.send", "shardnet.cluster.generation.files"], EXECUTION | NODE, id="sending, new keys"),
        pytest.param(["node.executors.serving", "shard.engine.fast"], NODE | {"eth_account"}, id="executor"),
        pytest.param(["node.wiring"], EXECUTION | {"libp2p"}, id="core without a network"),
        pytest.param(["node.daemon"], EXECUTION | UNUSED_BY_NODE, id="node"),
    ],
)
def test_process_imports_no_unneeded_libraries(modules: list[str], unwanted: set[str]) -> None:
    script = f"import sys, {', '.join(modules)}; print(*sys.modules)"
    imported = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True).stdout.split()
    assert set(modules) <= set(imported)
    assert unwanted.isdisjoint(imported), unwanted.intersection(imported)


def test_bundled_artifacts_are_read_without_detecting_their_encoding() -> None:
    script = (
        "import sys; from shardnet.client.abis import Abis, examples\n"
        "assert examples.with_example_last(Abis()).example and 'chardet' not in sys.modules"
    )
    subprocess.run([sys.executable, "-c", script], check=True)
