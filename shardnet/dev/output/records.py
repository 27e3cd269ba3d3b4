"""Defines `Record`, which holds what `shardnet dev` prints about one transaction, message or call."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple

CONSOLE_BYTES_MAX = 1024 * 1024
"""Maximum call data of the console calls that one execution records. Further calls are only counted."""
CREATIONS_MAX = 32
"""Maximum number of contract creations that one execution records."""
JOB_LOGS_MAX = 64
"""Maximum number of logs of jobs that one execution records."""
RECORD_BYTES = 512
"""Estimated size of a record without its data."""


class JobLog(NamedTuple):
    """A log that has the form of an adapter's event about a job."""

    topic: str
    id: bytes
    data: bytes
    code: bytes
    """The emitter's code, which shows whether it is an adapter."""


@dataclass(slots=True)
class Record:
    """The execution details to print for one transaction, delivered message or client call."""

    kind: str = ""
    """The word that starts the heading, such as `transaction`, `callback` or `eth_call`."""
    shard: int = 0
    block: int | None = None
    hash: bytes = b""
    source: str = ""
    """Name of the chain that sent a delivered message."""
    sender: bytes = b""
    to: bytes | None = None
    value: int = 0
    data: bytes = b""
    gas_used: int = 0
    gas_limit: int | None = None
    """The gas of a client's call, if it has named any."""
    code: bytes = b""
    """The code that the outermost call ran."""
    implementation_code: bytes = b""
    """The code of the implementation, if `code` is a proxy."""
    has_callback: bool = False
    lacks_code: bool = False
    error: str = ""
    revert_data: bytes = b""
    is_inner_out_of_gas: bool = False
    """Whether the execution reverted without data because an inner call ran out of gas."""
    advice: str = ""
    """The remedy for the failure, if one is known."""
    revert_lines: list[str] = field(default_factory=list)
    """`FILE:LINE` of the revert and of the calls that led to it, as far as they are known."""
    created: list[tuple[bytes, bytes]] = field(default_factory=list)
    """(Address, runtime code) of each created contract."""
    jobs: list[JobLog] = field(default_factory=list)
    console: list[bytes] = field(default_factory=list)
    """Call data of the console calls in order, including those of frames that failed later."""
    console_bytes: int = 0
    console_dropped: int = 0

    def add_console_call(self, data: bytes | memoryview) -> None:
        size = max(len(data), 32)
        if self.console_dropped or self.console_bytes + size > CONSOLE_BYTES_MAX:
            self.console_dropped += 1
        else:
            self.console.append(bytes(data))
            self.console_bytes += size

    @property
    def size_bytes(self) -> int:
        """Estimated memory that the record holds. Code is shared with the state, and does not count."""
        return RECORD_BYTES + len(self.data) + len(self.revert_data) + self.console_bytes + sum(len(each.data) for each in self.jobs)
