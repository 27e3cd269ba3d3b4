"""The steps of docs/reference/configuration.md#change-a-machines-address, on two machines that are loopback addresses."""

import shutil
import sys
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from shardnet.client.rpc import Client
from shardnet.cluster.layout import Layout
from tests.e2e.harness import make_options, run_command, try_call, wait_for

STAYING, OLD, NEW = "127.0.0.2", "127.0.0.3", "127.0.0.4"


def must(*words: object) -> str:
    done = run_command(*map(str, words))
    assert done.returncode == 0, done.stderr
    return done.stdout


def edit(path: Path, old: str, new: str) -> None:
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has all loopback addresses")
def test_chains_continue_after_a_machine_has_moved(tmp_path: Path) -> None:
    options = make_options(2, shards=1)
    network = Layout(tmp_path / "network")
    ports = ("--rpc-port", options.rpc_port, "--p2p-port", options.p2p_port, "--metrics-port", options.metrics_port)
    must("genesis", "--out", network.folder, "--hosts", f"{STAYING},{OLD}", "--shards", 1, "--idle-block-time", 1, *ports)
    machines = [Layout(Path(shutil.move(network.hosts / host, tmp_path))) for host in (STAYING, OLD)]
    for node, host in enumerate((STAYING, OLD)):
        edit(machines[node].config(node), 'listen_host = "127.0.0.1"', f'listen_host = "{host}"')
    with ExitStack() as stack:
        client = stack.enter_context(closing(Client(f"http://{STAYING}:{options.rpc_port}")))

        def height() -> int:
            return int(try_call(client, "eth_blockNumber") or "0x0", 16)

        def start() -> None:
            for machine in machines:
                stack.callback(run_command, "down", "--data-dir", str(machine.folder))
                must("up", "--detach", "--data-dir", machine.folder)

        start()
        before = wait_for("a block", height)
        for node, machine in enumerate(machines):
            must("down", "--data-dir", machine.folder)
            edit(machine.config(node), OLD, NEW)
        machines[1] = Layout(machines[1].folder.rename(tmp_path / "moved"))
        edit(network.host_list, OLD, NEW)
        start()
        resumed = max(before, wait_for("the stored blocks", height))
        wait_for("new blocks, which need both validators", lambda: height() > resumed + 2)
        assert f"{NEW}:{options.p2p_port + 1}:" in must("status", "--data-dir", network.folder)
        assert run_command("up", "--data-dir", str(network.folder)).returncode == 2
