"""Imports shardnet once, and forks a process for each command that `tests.shardnet.forked` sends to its standard input.

This file imports nothing from `tests`, so that it runs in any folder.
"""

import importlib
import json
import os
import runpy
import socket
import sys
import threading

from primitives.support.collector import long_lived

PRELOADED = ("shardnet.cli.main", "shardnet.dev.server", "shardnet.apps.rollup.sequencer", "eth_account")
REQUEST_BYTES_MAX = 200_000
STREAMS = 3


def serve(tests: socket.socket) -> tuple[bytes, list[int]]:
    """Fork a process for each request, and return the request and its standard streams there. Exit when the socket closes."""
    tests.send(b"ready")
    while True:
        request, streams, _, _ = socket.recv_fds(tests, REQUEST_BYTES_MAX, STREAMS)
        if not request:
            sys.exit(0)
        # The intermediate process exits at once, so that the test's process adopts the command.
        if os.fork() == 0:
            if (process_id := os.fork()) == 0:
                return request, streams
            tests.send(str(process_id).encode())
            os._exit(0)
        os.wait()
        for stream in streams:
            os.close(stream)
        tests.send(b"adopted")


def renew_user_agent() -> None:
    """Give this process its own User-Agent. `dev` draws one on import, to refuse a fork of itself."""
    for name, module in sys.modules.items():
        if name.startswith("shardnet.dev.") and "OWN_AGENT" in vars(module):
            module.OWN_AGENT = f"shardnet ({os.getpid():08x})".encode()


def main() -> None:
    with long_lived():
        for name in PRELOADED:
            importlib.import_module(name)
    assert threading.active_count() == 1, "forking is safe only without threads"
    with socket.socket(fileno=os.dup(0)) as tests:
        request, streams = serve(tests)
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)
    renew_user_agent()
    folder, (option, *sys.argv) = json.loads(request)
    os.chdir(folder)
    {"-m": runpy.run_module, "-P": runpy.run_path}[option](sys.argv[0], run_name="__main__")


if __name__ == "__main__":
    main()
