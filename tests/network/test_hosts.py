"""A network on three machines, each of which has only the folder that `shardnet genesis --hosts` wrote for it."""

import json
import shlex
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest

from shardnet.cluster.processes import stop_nodes
from tests.e2e.harness import command_line, lines_of, run_command, wait_for
from tests.e2e.watching import Watched, unwatch, watch
from tests.network.harness import Reaper
from tests.network.namespaces import Bridged, Namespace, address_of

HOSTS = [address_of(machine) for machine in range(3)]
PLACES = [HOSTS[0], HOSTS[0], HOSTS[1], HOSTS[2]]
"""The host of each of the four nodes. More than two thirds of the stake remain without the last machine."""
MADE = "where the network was made"


class Machine:
    """A namespace and the folder that was copied there; `command` starts its nodes."""

    def __init__(self, namespace: Namespace, folder: Path, command: Sequence[str]) -> None:
        self._namespace, self._folder, self._output = namespace, folder, folder.with_name("output")
        with namespace.inside(), self._output.open("wb") as output:
            self.process = subprocess.Popen(command_line(*command), cwd=folder.parent, stdout=output, stderr=output, start_new_session=True)
        watch(self._watched)

    def _watched(self) -> list[Watched]:
        return [Watched(f"the supervisor of {self._folder.name}", self.process, (self._output,))]

    def expect_exit(self) -> None:
        unwatch(self._watched)

    def wait_started(self) -> None:
        wait_for(f"start of {self._folder.name}", lambda: "started after" in self._output.read_text())

    def run(self, *arguments: str) -> list[dict[str, Any]]:
        """Run a command and return its JSON lines. It uses the machine's folder unless it is given a URL or another folder."""
        place = () if {"--rpc", "--data-dir"} & set(arguments) else ("--data-dir", str(self._folder))
        with self._namespace.inside():
            result = run_command(*arguments, "--json", *place)
        assert result.returncode == 0, result.stdout + result.stderr
        return lines_of(result)


@contextmanager
def machines(folder: Path) -> Iterator[list[Machine]]:
    made = folder / "made"
    words = ("--nodes", "4", "--hosts", ",".join(PLACES), "--listen-host", "0.0.0.0", "--block-time", "0.5", "--idle-block-time", "2")
    result = run_command("genesis", "--out", str(made), *words, "--json")
    assert result.returncode == 0, result.stderr
    fabric, reaper = Bridged(len(HOSTS)), Reaper()
    with ExitStack() as stack:
        stack.callback(fabric.close)
        stack.callback(reaper.close)
        started = []
        for namespace, host in zip(fabric.nodes, json.loads(result.stdout)["hosts"], strict=True):
            copy = folder / f"disk of {host['host']}" / host["host"]
            shutil.copytree(host["folder"], copy)
            _, command, *options = shlex.split(host["command"])
            assert command == "start"
            # `up` takes the same options, and stays in the foreground, where the test can watch it.
            started.append(Machine(namespace, copy, ["up", *options]))
            stack.callback(stop_nodes, [started[-1].process])
            stack.callback(started[-1].expect_exit)
            reaper.on_crash("terminate", started[-1].process.pid)
        made.rename(folder / MADE)
        for machine in started:
            machine.wait_started()
        yield started


def final_heights(asked_by: Machine, url: str) -> list[int]:
    (node,) = asked_by.run("status", "--rpc", url)[0]["nodes"]
    return [chain["finalized"]["number"] for chain in node["chains"]]


@pytest.mark.timeout(480)
def test_network_on_three_machines_keeps_finalizing_when_one_stops(tmp_path: Path) -> None:
    with machines(tmp_path) as (first, second, third):
        assert [node["index"] for node in first.run("status")[0]["nodes"]] == [0, 1]
        everywhere = second.run("status", "--data-dir", str(tmp_path / MADE))[0]["nodes"]
        assert [(node["rpc"], node["answers"]) for node in everywhere] == [
            (f"http://{host}:{8545 + 100 * node}", True) for node, host in enumerate(PLACES)
        ]
        steps = third.run("send", "--from", "0", "--to", "1", "--value", "1", "--to-shard", "1", "--wait", "finalized")
        assert steps[0]["step"] == "sent"
        assert first.run("balance", "1")[0]["shards"][1]["wei"] == str(10_001 * 10**18)
        third.expect_exit()
        third.run("down")
        third.process.wait()
        url = f"http://{HOSTS[0]}:8545"
        before = final_heights(second, url)
        wait_for("final blocks without the third machine", lambda: all(map(int.__gt__, final_heights(second, url), before)))
        assert second.run("audit")[0]["ok"]
