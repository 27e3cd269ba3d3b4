"""Release 0.4.0 knows no wide committees. It must refuse such a network, and never run it with other committees."""

import subprocess
import sys

import pytest

from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout
from tests.e2e.harness import make_options
from tests.released.test_upgrade import RELEASE_0_4, released  # noqa: F401 - a fixture
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.e2e, pytest.mark.release]


@pytest.mark.parametrize("release", [RELEASE_0_4])
def test_release_0_4_refuses_a_wide_genesis(released, tmp_path):  # noqa: F811
    layout = Layout(tmp_path / "network")
    write_network(layout.folder, make_options(nodes=2, committees="wide", storage="full"))
    genesis = layout.genesis.read_bytes()

    def require_refusal(*arguments):
        command = [sys.executable, "-P", "-m", "shardnet", *map(str, arguments)]
        done = subprocess.run(command, env=released, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
        print(done.stdout + done.stderr)
        assert done.returncode != 0
        assert "parameters.committees" in done.stdout + done.stderr
        assert "Traceback" not in done.stderr
        assert layout.genesis.read_bytes() == genesis
        assert list(layout.folder.glob("node-*/node/*")) == []

    require_refusal("node", "--config", layout.config(0))
    require_refusal("up", "--data-dir", layout.folder)
    # A folder that was copied from another machine has no such file, and its options come from the genesis.
    layout.network.unlink()
    require_refusal("up", "--data-dir", layout.folder)
