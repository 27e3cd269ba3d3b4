"""Runs Foundry's anvil, for tests that compare `dev` with it or need a second chain."""

import os
import re
import signal
import subprocess
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from benchmarks.load.anvil import find_anvil
from primitives.errors import UserError
from tests.e2e.clients import require_npm
from tests.shardnet.dev.support import wait_until

LISTENING = re.compile(r"Listening on (\S+)\n")


@contextmanager
def running_real_anvil(*options):
    """Run anvil on a port that the kernel chooses, and yield its URL. Skip the test if anvil is missing."""
    try:
        program = find_anvil(Path(__file__).parent)
    except UserError as error:
        require_npm("anvil")
        pytest.skip(str(error))
    with TemporaryDirectory() as folder:
        log = Path(folder) / "anvil.log"
        with log.open("wb") as file:
            command = [program, "--port", "0", "--cache-path", folder, *options]
            # npm's wrapper starts the real program, so both get a process group of their own.
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, start_new_session=True)
        try:
            wait_until("anvil's port", lambda: LISTENING.search(log.read_text()), process)
            yield f"http://{LISTENING.search(log.read_text())[1]}"
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGTERM)
            process.wait()
