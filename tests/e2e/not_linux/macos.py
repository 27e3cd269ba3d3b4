"""Imitates more of macOS for a whole run of the tests: its name, its one loopback address, and the calls and files that it lacks.

Libraries, `node` and `shard` still see Linux in `sys.platform`, because they would call macOS's own libraries.
"""

import errno
import os
import resource
import sys
from pathlib import Path

_LINUX_CALLS = ("eventfd", "fdatasync", "memfd_create", "pidfd_open", "pipe2", "sched_getaffinity", "sched_setaffinity", "waitid")
_open = Path.open
_exists = Path.exists
_access = os.access


def _attribute_of_sys(name):
    if name != "platform":
        raise AttributeError(f"module 'sys' has no attribute {name!r}")
    package = str(sys._getframe(1).f_globals.get("__name__")).partition(".")[0]
    return "darwin" if package in ("tests", "shardnet", "benchmarks") else "linux"


def _is_linux_file(path):
    # The folder `task` stands in for libproc, which describes threads on macOS.
    return str(path).startswith(("/proc/", "/sys/", "/dev/full")) and "/task" not in str(path)


def _open_without_linux_files(path, *arguments, **options):
    if _is_linux_file(path):
        raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), str(path))
    return _open(path, *arguments, **options)


def _refuse_other_loopback_addresses(event, arguments):
    if event in ("socket.bind", "socket.connect") and isinstance(arguments[1], tuple):
        host = os.fsdecode(arguments[1][0])
        if host.startswith("127.") and host != "127.0.0.1":
            raise OSError(errno.EADDRNOTAVAIL, os.strerror(errno.EADDRNOTAVAIL))


def imitate():
    for name in _LINUX_CALLS:
        if vars(os).pop(name, None):
            os.__all__.remove(name)
    if hasattr(os, "process_cpu_count"):
        os.process_cpu_count = os.cpu_count
    del resource.prlimit
    del sys.platform
    sys.__getattr__ = _attribute_of_sys
    Path.open = _open_without_linux_files
    Path.exists = lambda path, **options: not _is_linux_file(path) and _exists(path, **options)
    os.access = lambda path, mode, **options: not _is_linux_file(path) and _access(path, mode, **options)
    sys.addaudithook(_refuse_other_loopback_addresses)
