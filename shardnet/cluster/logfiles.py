"""Reads and follows the logs of a network's nodes, across rotated files and merged by time."""

from __future__ import annotations

import heapq
import json
import os
import re
import time
from collections import deque
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import IO, NamedTuple

from node.monitoring.logs import rotated
from shardnet.cluster.layout import Layout

FOLLOW_SECONDS = 0.25
"""Interval at which a followed log is polled for new lines."""
READ_BYTES_MAX = 1024 * 1024
"""Maximum number of bytes to read from one log file each time that it is polled for new lines."""
BRACKETS_MAX = 500
"""Maximum number of opening brackets in a log line that is parsed as JSON. Deeper nesting could overflow the parser's stack."""
_TIME = re.compile(r'(?:\{"time": ")?(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z)')
"""Matches the timestamp at the start of a text or JSON log line."""


class Line(NamedTuple):
    """One line of a node's log."""

    time: str
    """The line's timestamp. A line without one inherits that of the previous line."""
    node: int
    text: str


def parse_line(text: str) -> str | dict[str, object]:
    """Parse a JSON log line into a dictionary. Return any other line unchanged."""
    # Deep nesting could overflow the parser's stack, because libraries have raised the recursion limit.
    if not text.startswith('{"time": ') or text.count("[") + text.count("{") > BRACKETS_MAX:
        return text
    try:
        parsed = json.loads(text)
    except ValueError:
        return text
    return parsed if isinstance(parsed, dict) else text


def has_log(layout: Layout, node: int) -> bool:
    """Return whether a node has written any log or output."""
    return bool(rotated(layout.log(node))) or any(path.exists() and path.stat().st_size for path in (layout.log(node), layout.output(node)))


def read_lines(layout: Layout, nodes: Iterable[int], count: int) -> list[Line]:
    """Return the last `count` log lines of each node, merged by time."""
    return list(heapq.merge(*(_lines_of(layout, node, count) for node in nodes)))


def _lines_of(layout: Layout, node: int, count: int) -> list[Line]:
    texts: deque[str] = deque()
    for path in [layout.log(node), *rotated(layout.log(node))]:
        if len(texts) < count:
            texts.extendleft(reversed(_tail(path, count - len(texts))))
    lines = []
    last = ""
    for text in texts:
        found = _TIME.match(text)
        last = found[1] if found else last
        lines.append(Line(last, node, text))
    output = layout.output(node)
    printed = _tail(output, count)
    if printed:
        # A process prints this output just before it exits, so the file's time fits all lines.
        at = datetime.fromtimestamp(output.stat().st_mtime, UTC).strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"
        lines = sorted([*lines, *(Line(at, node, text) for text in printed)], key=lambda line: line.time)
    return lines[-count:] if count else []


def _tail(path: Path, count: int) -> list[str]:
    if not path.is_file():  # `log_file` may name a device or a pipe
        return []
    try:
        with path.open(encoding="utf-8", errors="replace") as file:
            return [line.rstrip("\n") for line in deque((line for line in file if line.strip()), maxlen=count)]
    except FileNotFoundError:
        return []


class LogFollower:
    """Follows the logs of several nodes from their current end, across rotations, like `tail -F`."""

    def __init__(self, layout: Layout, nodes: Iterable[int]) -> None:
        self._logs = {node: _FollowedLog(layout.log(node)) for node in nodes}

    def lines(self) -> Iterator[tuple[int, str]]:
        """Yield the node number and text of each new log line, forever."""
        while True:
            for node, log in self._logs.items():
                for text in log.new_lines():
                    yield node, text
            time.sleep(FOLLOW_SECONDS)

    def close(self) -> None:
        for log in self._logs.values():
            log.close()


class _FollowedLog:
    """One log file that is followed across rotations."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._file: IO[str] | None = None
        self._partial = ""
        if self._reopen() and self._file is not None:
            self._file.seek(0, os.SEEK_END)

    def new_lines(self) -> list[str]:
        """Return the complete lines written since the last call."""
        lines = self._read()
        # After a rotation, finish the old file first, then read the new one from its start.
        if not lines and self._was_rotated() and self._reopen():
            lines = self._read()
        return lines

    def close(self) -> None:
        if self._file is not None:
            self._file.close()

    def _read(self) -> list[str]:
        if self._file is None:
            return []
        *lines, self._partial = (self._partial + self._file.read(READ_BYTES_MAX)).split("\n")
        return lines

    def _was_rotated(self) -> bool:
        try:
            return self._file is None or os.fstat(self._file.fileno()).st_ino != self._path.stat().st_ino
        except FileNotFoundError:
            return False

    def _reopen(self) -> bool:
        if not self._path.is_file():
            return False
        try:
            file = self._path.open(encoding="utf-8", errors="replace")
        except FileNotFoundError:
            return False
        self.close()
        self._file = file
        return True
