"""The processes of a comparison end with their command."""

import os
import signal
import subprocess
import sys
from contextlib import suppress

import pytest

from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.release
COMMAND = """
import signal, sys, threading
from shardnet.cli.main import main
from shardnet.cli.verify.traffic import workers

def hang(*_):
    print("ready", flush=True)
    threading.Event().wait()

if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.default_int_handler)
    main("simulate --seed 1 --traffic uniform --transactions 30000 --compare-shards 1,2".split())
elif sys.argv[1] == "starting":
    hang()
else:
    workers.replay = hang
"""
"""Each worker imports this script again, and hangs in the phase that its argument names."""


@pytest.mark.parametrize(
    ("phase", "send", "number", "message"),
    [("starting", os.killpg, signal.SIGINT, "error: interrupted before it finished"), ("replaying", os.kill, signal.SIGKILL, "")],
    ids=["ctrl-c", "kill"],
)
def test_stopped_command_leaves_no_process_and_no_traceback(tmp_path, phase, send, number, message):
    script = tmp_path / "command.py"
    script.write_text(COMMAND)
    arguments = [sys.executable, script, phase]
    with subprocess.Popen(arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True) as command:
        try:
            assert command.stdout.readline().startswith("ready")
            send(command.pid, number)
            # The output ends only when the workers, which share it, have ended too.
            assert command.communicate(timeout=HANG_TIMEOUT_SECONDS)[1].strip() == message
        finally:
            with suppress(ProcessLookupError):
                os.killpg(command.pid, signal.SIGKILL)
