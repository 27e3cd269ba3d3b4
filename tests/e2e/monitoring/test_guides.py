"""Runs the first examples of the guides for operators as they stand, on one network with free ports."""

import os
import re
import subprocess
from pathlib import Path

import pytest

from primitives.rules import NEWEST
from tests.e2e.harness import ROOT, make_options
from tests.waiting import HANG_TIMEOUT_SECONDS


def examples(guide: str) -> list[str]:
    """Return the shell examples of the guide at this path."""
    return re.findall(r"^```sh\n(.*?)^```", (ROOT / guide).read_text(), re.MULTILINE | re.DOTALL)


@pytest.mark.timeout(5 * HANG_TIMEOUT_SECONDS)
def test_guides_start_check_back_up_and_restore_a_network(tmp_path: Path) -> None:
    options = make_options()
    start = f"shardnet start --rpc-port {options.rpc_port} --p2p-port {options.p2p_port} --metrics-port {options.metrics_port}"
    environment = os.environ | {"PATH": f"{ROOT}/.venv/bin{os.pathsep}{os.environ['PATH']}"}

    def run(example: str) -> str:
        """Run an example, require success, and return its output."""
        command = ["bash", "-eo", "pipefail", "-c", example.replace("shardnet start", start)]
        done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, start_new_session=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    backup, restore, *_ = examples("docs/guide/backups.md")
    try:
        assert f"protocol  version {NEWEST}\n" in run(examples("docs/guide/running.md")[0])
        assert "The network " in run(examples("docs/guide/monitoring.md")[0])
        assert "The network " in run(examples("docs/guide/troubleshooting.md")[0])
        run(backup)
        assert (tmp_path / "backup-1/shardnet-backup.sha256").is_file()
        run(restore)
        assert len(list(tmp_path.glob(".shardnet.replaced-*"))) == 1
    finally:
        run("shardnet stop")
