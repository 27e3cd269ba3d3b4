"""Gets object code from a child process, `python -m shard.engine.native.loading`.

Compiling takes seconds, and memory that a process would never return. The child also fills the cache if its parent exits meanwhile.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys

from primitives.support.hash_backend import ETH_HASH_BACKEND
from shard.engine.native.loading.key import ROOT
from shard.engine.native.loading.problems import REINSTALL, NativeUnavailable

COMMAND = (sys.executable, "-P", "-m", "shard.engine.native.loading")
"""Command line of the child. -P makes it import this package, whatever the working directory contains."""
COMPILE_TIMEOUT_SECONDS = 90
"""Time after which the child ends itself. It is less than the time that a node allows for the start of an executor."""
EXIT_UNAVAILABLE = 3
"""Exit code of a child whose last line on standard error is the text of a `NativeUnavailable`."""


def compile_in_child(ignores_cache: bool) -> bytes:
    """Return the interpreter's object code, or raise NativeUnavailable.

    Unless `ignores_cache` is set, the code may be that which another process has just cached.
    """
    path = os.pathsep.join(filter(None, (str(ROOT), os.environ.get("PYTHONPATH"))))
    try:
        # In its own session, the child is not interrupted by Ctrl-C.
        done = subprocess.run(
            [*COMMAND, "recompile" if ignores_cache else "compile"],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            env={"ETH_HASH_BACKEND": ETH_HASH_BACKEND, **os.environ, "PYTHONPATH": path},
            start_new_session=True,
            check=False,
        )
    except OSError as error:
        raise NativeUnavailable(f"the interpreter's compiler did not start ({error.strerror}): allow child processes") from error
    last_line = done.stderr.decode(errors="replace").strip().rpartition("\n")[2]
    if done.returncode == EXIT_UNAVAILABLE:
        raise NativeUnavailable(last_line)
    if done.returncode == -signal.SIGALRM:
        raise NativeUnavailable(f"compiling the interpreter took over {COMPILE_TIMEOUT_SECONDS} s: restart when the machine is less busy")
    if done.returncode == -signal.SIGKILL:
        raise NativeUnavailable("the interpreter's compiler was killed: restart with more free memory")
    if done.returncode:
        raise NativeUnavailable(f"compiling the interpreter failed ({last_line or f'exit code {done.returncode}'}): {REINSTALL}")
    # The code is the last line, because Python's startup files may print too.
    return bytes.fromhex(done.stdout.rpartition(b"\n")[2].decode())
