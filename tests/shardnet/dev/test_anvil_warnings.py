"""`shardnet-anvil` prints its address first, and all warnings after it on stdout."""

import subprocess

import pytest

from shardnet.cli.develop.anvil import anvil
from shardnet.cli.develop.anvil_flags import deferred_warnings
from tests.node.test_other_listeners import shared_port as shared_port
from tests.shardnet.dev.support import ANVIL


@pytest.mark.long
def test_warnings_of_flags_settings_and_servers_follow_the_address(shared_port, tmp_path):
    flags = f"--silent --port {shared_port} --prune-history --host ::1 --host 127.0.0.1 --messages-per-block 16"
    with subprocess.Popen([ANVIL, *flags.split()], cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            first = process.stdout.readline()
        finally:
            process.terminate()
        warnings = [line for line in process.stdout if "warning" in line]
        assert (first, process.stderr.read()) == (f"Listening on 127.0.0.1:{shared_port}\n", "")
    subjects = ("--prune-history", "--host", "--messages-per-block", f"port {shared_port}")
    assert [sum(subject in line for line in warnings) for subject in subjects] == [1] * 4


@pytest.mark.long
def test_failed_start_still_prints_its_warnings(tmp_path):
    (tmp_path / "state").write_text("damaged")
    flags = "--silent --port 0 --prune-history --load-state state"
    done = subprocess.run([ANVIL, *flags.split()], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode != 0
    assert (done.stdout.count("--prune-history"), done.stderr.count("error: ")) == (1, 1)


@pytest.mark.parametrize(
    ("variable", "flags", "host", "warns"),
    [
        ("", "", "127.0.0.1", False),
        ("::1", "", "::1", False),
        ("::1", "--host localhost", "localhost", False),
        ("", "--host ::1 --host ::1", "::1", False),
        ("", "--host 127.0.0.1 --host ::1", "::1", True),
    ],
)
def test_last_host_wins_with_a_warning(variable, flags, host, warns, monkeypatch):
    monkeypatch.setenv("ANVIL_IP_ADDR", variable)
    context = anvil.make_context("anvil", flags.split())
    assert (context.params["host"], "only the last --host" in deferred_warnings(context).getvalue()) == (host, warns)
