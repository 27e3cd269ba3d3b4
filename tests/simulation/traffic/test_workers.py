"""The processes of a comparison end with their command, which keeps the runs that have ended."""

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
            estimate, _, rest = command.communicate(timeout=HANG_TIMEOUT_SECONDS)[1].partition("\n")
            assert (estimate.split()[0], rest.strip()) == ("estimate:", message)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(command.pid, signal.SIGKILL)


ONE_RUN_FAILS = """
import os, signal, sys, threading
from shardnet.cli.main import main
from shardnet.cli.verify.traffic import command, machine, workers

def note(runs, plan, message, note=workers.Runs._note):
    note(runs, plan, message)
    if runs.ended and sys.argv[1] in ("SIGINT", "SIGTERM", "SIGHUP"):
        signal.raise_signal(signal.Signals[sys.argv[1]])

def replay(plan, report, replay=workers.replay):
    if plan.shards == 1:
        return replay(plan, report)
    if sys.argv[1] == "memory":
        bytearray(2**62)
    if sys.argv[1] == "killed":
        signal.raise_signal(signal.SIGKILL)
    threading.Event().wait()

workers.replay = replay
if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGHUP, signal.SIG_DFL)  # The tests may run under nohup.
    workers.Runs._note = note
    command.this_machine = lambda: machine.Machine(cores=2, free_bytes=10**12)
    main("simulate --seed 1 --traffic uniform --transactions 5 --nodes 1 --compare-shards 1,2 --out results".split())
"""
"""The run on two shards never ends, for the reason that the argument names."""


@pytest.mark.parametrize(
    ("reason", "code", "cause"),
    [
        ("SIGINT", 1, "interrupted before it finished"),
        ("SIGTERM", -signal.SIGTERM, "interrupted before it finished"),
        ("SIGHUP", -signal.SIGHUP, "interrupted before it finished"),
        ("memory", 1, "the run on 2 shards ran out of memory"),
        ("killed", 1, "the run on 2 shards was killed"),
    ],
)
def test_comparison_prints_and_saves_the_run_that_has_ended(tmp_path, reason, code, cause):
    (tmp_path / "command.py").write_text(ONE_RUN_FAILS)
    arguments = [sys.executable, "command.py", reason]
    ended = subprocess.run(arguments, cwd=tmp_path, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    (error,) = (line for line in ended.stderr.splitlines() if not line.startswith("replayed"))
    assert ended.returncode == code
    assert error.startswith(f"error: {cause}")
    assert "--compare-shards 2 " in error
    assert "\n     1      1 " in ended.stdout
    assert [line[:6] for line in (tmp_path / "results/summary.csv").read_text().splitlines()[1:]] == ["1,1,5,"]
