"""A forked command behaves like any other child process."""

import os
import signal
import sys
from subprocess import PIPE

import pytest

from tests.shardnet.forked import ForkedCommand

pytestmark = pytest.mark.long


def start(folder, code, *arguments):
    (folder / "script.py").write_text(f"import os, signal, sys\n{code}")
    return ForkedCommand([sys.executable, "-P", "script.py", *arguments], cwd=folder, stdout=PIPE, stderr=PIPE)


def test_command_has_its_arguments_folder_streams_and_exit_code(tmp_path):
    with start(tmp_path, "print(sys.argv[1:], 'shardnet.dev.server' in sys.modules)\nsys.exit('failed')", "a b") as process:
        assert process.communicate() == (f"['a b'] {sys.platform == 'linux'}\n".encode(), b"failed\n")
    assert process.returncode == 1


def test_killed_command_reports_the_signal(tmp_path):
    with start(tmp_path, "signal.pause()") as process:
        os.kill(process.pid, signal.SIGKILL)
    assert process.returncode == -signal.SIGKILL


def test_command_sees_a_changed_environment(tmp_path, monkeypatch):
    for value in (None, "new"):
        if value:
            monkeypatch.setenv("FORKED_SAMPLE", value)
        with start(tmp_path, "print(os.environ.get('FORKED_SAMPLE'))") as process:
            assert process.communicate()[0] == f"{value}\n".encode()
