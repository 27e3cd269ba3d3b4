"""The namespace harness that the tests of this folder rely on."""

import os
import signal
import subprocess
import sys

import psutil

from tests.e2e.harness import ROOT, wait_for
from tests.network.namespaces import Namespace

NOBODY = 65534
UNPRIVILEGED = f"""
import os
from tests.network.namespaces import Namespace
if os.geteuid() == 0:
    os.setgroups([])
    os.setuid({NOBODY})
Namespace()
"""
KILLED = """
import sys
from dataclasses import replace
from pathlib import Path
from tests.network.harness import OPTIONS, NetworkCluster
from tests.network.namespaces import Bridged
cluster = NetworkCluster(Path(sys.argv[1]) / "network", replace(OPTIONS, nodes=2), Bridged(2))
cluster.start()
print(*(process.pid for process in cluster.processes.values()), flush=True)
sys.stdin.read()
"""


def test_namespace_setup_without_root_fails_with_advice():
    result = subprocess.run([sys.executable, "-c", UNPRIVILEGED], cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 1
    assert "run these tests as root" in result.stderr.splitlines()[-1]


def test_killed_test_process_leaves_no_node_running(tmp_path):
    Namespace().close()  # Skips without root, which the child process cannot do.
    process = subprocess.Popen([sys.executable, "-c", KILLED, tmp_path], cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    assert process.stdout is not None
    pids = [int(word) for word in process.stdout.readline().split()]
    assert len(pids) == 2
    os.kill(process.pid, signal.SIGKILL)
    process.communicate()
    wait_for("end of its nodes", lambda: not any(psutil.pid_exists(pid) for pid in pids))
