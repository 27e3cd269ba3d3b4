"""Entry point of an executor process: `python -m node.executors.child`. The main loop is in `node.executors.serving`.

If the name of an EVM implementation is passed as an argument, the process is a launcher instead (`node.executors.launcher`). It imports
all modules once, then forks an executor for each request that it reads from standard input.
"""

from __future__ import annotations

import os
import signal
import socket
import sys
import threading
from collections.abc import Sequence

from node.executors.process import die_with_parent
from primitives.support.collector import long_lived

STREAMS = 3
"""Number of file descriptors in a request to a launcher: the executor's standard input, output and error."""


def _fork_executors() -> bool:
    """Fork an executor process for each request from the node. Return True in the child, and False when requests end."""
    assert threading.active_count() == 1, "forking is safe only without threads"
    with socket.socket(fileno=os.dup(sys.stdin.fileno())) as node:
        try:
            while streams := socket.recv_fds(node, 1, STREAMS)[1]:
                process_id = os.fork()
                for number, stream in enumerate(streams):
                    if process_id == 0:
                        os.dup2(stream, number)
                    os.close(stream)
                if process_id == 0:
                    return True
                node.send(str(process_id).encode())
        except ConnectionError:
            pass  # The node has exited.
    return False


def main(arguments: Sequence[str]) -> int:
    """Run a child process of the node: a shard executor, or the helper that forks executors. Return the exit code."""
    # Terminals and service managers signal the whole process group. The node stops its executors itself.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    die_with_parent()
    with long_lived():
        from node.executors.serving import serve_node
        from shard.engines import import_engine, preload_engine

        for engine in arguments:
            import_engine(engine)
            preload_engine(engine)
    if arguments and not _fork_executors():
        return 0
    return serve_node()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
