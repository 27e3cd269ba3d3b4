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

PRELOADED = (
    "eth_account",
    "node.executors.serving",
    "shardnet.apps.rollup.sequencer",
    "shardnet.cli.accounts.send",
    "shardnet.cli.develop.anvil",
    "shardnet.cli.develop.dev",
    "shardnet.cli.main",
    "shardnet.dev.server",
)
REQUEST_BYTES_MAX = 200_000
STREAMS = 3


def preload() -> list[str]:
    """Import the modules. Return the names of the environment variables that they looked up."""
    importlib.import_module("wsgiref.handlers")  # It copies all variables, for a CGI server that shardnet does not use.
    names = set()
    look_up = os._Environ.__getitem__

    def record(environment: os._Environ, name: str) -> str:
        names.add(name)
        return look_up(environment, name)

    os._Environ.__getitem__ = record
    with long_lived():
        for name in PRELOADED:
            importlib.import_module(name)
    os._Environ.__getitem__ = look_up
    return sorted(names)


def serve(tests: socket.socket) -> tuple[bytes, list[int]]:
    """Fork a process for each request, and return the request and its standard streams there. Exit when the socket closes."""
    while True:
        request, streams, _, _ = socket.recv_fds(tests, REQUEST_BYTES_MAX, STREAMS)
        if not request:
            sys.exit(0)
        # The intermediate process exits at once, so that the test's process adopts the command.
        if os.fork() == 0:
            intermediate = os.getpid()
            if os.fork() != 0:
                os._exit(0)
            while os.getppid() == intermediate:
                os.sched_yield()
            return request, streams
        os.wait()
        for stream in streams:
            os.close(stream)


def renew_user_agent() -> None:
    """Give this process its own User-Agent. `dev` draws one on import, to refuse a fork of itself."""
    for name, module in sys.modules.items():
        if name.startswith("shardnet.dev.") and "OWN_AGENT" in vars(module):
            module.OWN_AGENT = f"shardnet ({os.getpid():08x})".encode()


def main() -> None:
    variables = preload()
    assert threading.active_count() == 1, "forking is safe only without threads"
    with socket.socket(fileno=os.dup(0)) as tests:
        tests.send(json.dumps(variables).encode())
        text, streams = serve(tests)
        request = json.loads(text)
        if request["has_new_session"]:
            os.setsid()
        tests.send(str(os.getpid()).encode())
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)
    renew_user_agent()
    os.chdir(request["folder"])
    os.environ.clear()
    os.environ.update(request["environment"])
    option, *sys.argv = request["program"]
    if option == "-m":
        runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)
    else:
        runpy.run_path(sys.argv[0], run_name="__main__")


if __name__ == "__main__":
    main()
