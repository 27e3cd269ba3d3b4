"""Where F_FULLFSYNC exists, it follows fsync."""

import errno
import fcntl
import os

from shard.database.fsync import fsync


def test_the_drive_is_flushed_and_a_file_system_without_support_is_no_error(monkeypatch):
    calls = []

    def unsupported(*arguments):
        calls.append(arguments)
        raise OSError(errno.ENOTSUP, "not supported")

    monkeypatch.setattr(fcntl, "F_FULLFSYNC", 51, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", unsupported)
    monkeypatch.setattr(os, "fsync", calls.append)
    fsync(7)
    assert calls == [7, (7, 51)]
