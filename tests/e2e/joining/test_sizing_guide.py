"""Runs the commands of docs/guide/sizing.md and docs/guide/validators.md as they stand, on free ports."""

import os
import re
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from primitives.rules import NEWEST
from shardnet.client.rpc import Client
from tests.e2e.background import background
from tests.e2e.harness import ROOT, make_options, try_call, wait_for
from tests.ports import reserve_port, reserve_ports
from tests.waiting import HANG_TIMEOUT_SECONDS

SIZING = (ROOT / "docs/guide/sizing.md").read_text()
GUIDE = (ROOT / "docs/guide/validators.md").read_text()
SHARDS = 3
NEWCOMER = 4
IDLE = 2
STEP_SECONDS_MAX = 600


class Shell:
    """Runs examples in one folder, with reserved ports in place of the guide's."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.options = make_options(shards=SHARDS)
        self.newcomer_port = reserve_ports(range(SHARDS))
        self.environment = os.environ | {"PATH": f"{ROOT}/.venv/bin{os.pathsep}{os.environ['PATH']}"}
        own = self.options
        self._ports = {8545: own.rpc_port, 9000: own.p2p_port, 9545: self.newcomer_port, 9040: reserve_port(), 9140: reserve_port()}

    def command(self, example: str) -> list[str]:
        own = self.options
        script = re.sub(r"(?<=:)\d{4}\b|(?<=-port )\d+", lambda port: str(self._ports[int(port[0])]), example)
        start = f"shardnet start --rpc-port {own.rpc_port} --p2p-port {own.p2p_port} --metrics-port {own.metrics_port}"
        return ["bash", "-eo", "pipefail", "-c", script.replace("shardnet start", start).replace("shardnet node", "exec shardnet node")]

    def run(self, example: str) -> str:
        """Run an example, require success, and return its output."""
        done = subprocess.run(
            self.command(example), cwd=self.folder, env=self.environment, capture_output=True, text=True, start_new_session=True
        )
        print(done.stdout + done.stderr)
        assert done.returncode == 0
        return done.stdout


def shards_of_newcomer(beacon: Client) -> list[int]:
    """Return the shards on which the new validator has a seat in this epoch."""
    committees = beacon.call("beacon_getCommittees")["committees"][:SHARDS]
    return [shard for shard, one in enumerate(committees) if any(int(member["validator"], 16) == NEWCOMER for member in one["members"])]


def test_first_example_of_sizing_starts_a_network_with_wide_committees(tmp_path: Path) -> None:
    shell = Shell(tmp_path)
    try:
        shell.run(SIZING.partition("```sh\n")[2].partition("```")[0])
        with closing(Client(shell.options.url(0), HANG_TIMEOUT_SECONDS)) as first:
            assert first.call("beacon_getParameters")["committees"] == "wide"
            assert len(first.call("shard_getNetwork")["shards"]) == SHARDS
    finally:
        shell.run("shardnet stop --data-dir sized")


@pytest.mark.timeout(3 * STEP_SECONDS_MAX)
def test_guide_adds_a_validator_and_moves_a_contract_to_an_idle_shard(tmp_path: Path) -> None:
    start, join, move = re.findall(r"^```sh\n(.*?)^```", GUIDE, re.MULTILINE | re.DOTALL)
    (stop,) = re.findall(r"`(shardnet stop .*?)`", GUIDE)
    shell = Shell(tmp_path)
    try:
        printed = shell.run(start)
        assert f"protocol  version {NEWEST}" in printed
        assert "forged crosslink" not in printed, "start mentions a forgery only if one is possible"
        with (
            background("the fifth node", shell.command(join), cwd=tmp_path, env=shell.environment),
            closing(Client(shell.options.url(0), HANG_TIMEOUT_SECONDS)) as first,
            closing(Client(shell.options.url(0, IDLE), HANG_TIMEOUT_SECONDS)) as idle,
            closing(Client(f"http://127.0.0.1:{shell.newcomer_port}", HANG_TIMEOUT_SECONDS)) as fifth,
        ):
            assert first.call("beacon_getParameters")["committees"] == "wide"
            wait_for("seats of the new validator", lambda: shards_of_newcomer(first) or None, STEP_SECONDS_MAX)

            def hosted() -> list[bool]:
                return [shard["hosted"] for shard in (try_call(fifth, "shard_getNetwork") or {"shards": []})["shards"]]

            wait_for("a shard on the new node", lambda: any(hosted()))
            moved = shell.run(move + 'echo "$contract"')
            assert f"open on shard {IDLE}" in moved
            assert idle.call("eth_call", {"to": moved.split()[-1], "data": "0xfc0c546a"}, "latest") != "0x", "the pool answers token()"
            shell.run("shardnet audit --data-dir growing")
    finally:
        shell.run(stop)
