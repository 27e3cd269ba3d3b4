"""Side effects of call frames, merged into the parent as each frame ends.

py-evm instead keeps every frame until the transaction ends and then walks them recursively. That takes almost unbounded memory, and
quadratic time for deeply nested calls.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from operator import itemgetter

from shard.views import Log

RIPEMD = b"\3".rjust(20, b"\0")
"""Address of the RIPEMD-160 precompile. By a historical quirk, it stays "touched" (EIP-161) even if a call to it fails.

See https://github.com/ethereum/EIPs/issues/716.
"""
NumberedLog = tuple[int, Log]
"""A log, paired with its sequence number in the transaction."""


@dataclass(slots=True)
class Effects:
    """The accumulated side effects of a call frame and its children."""

    logs: list[NumberedLog] = field(default_factory=list)
    touched: set[bytes] = field(default_factory=set)
    """Accounts that the frame touched (EIP-161). Those that are empty at the end of the transaction are deleted."""
    destroyed: set[bytes] = field(default_factory=set)
    """Accounts that SELFDESTRUCT has marked for deletion."""
    refund: int = 0
    """Gas refund. It can be negative if a frame takes back a refund that another frame earned."""

    def join(self, other: Effects) -> None:
        """Merge the effects of a child call into this frame's effects. The child's object must not be used afterwards."""
        if len(other.logs) > len(self.logs):
            self.logs, other.logs = other.logs, self.logs
        self.logs.extend(other.logs)
        if len(other.touched) > len(self.touched):
            self.touched, other.touched = other.touched, self.touched
        self.touched |= other.touched
        self.destroyed |= other.destroyed
        self.refund += other.refund

    def ordered_logs(self) -> tuple[Log, ...]:
        """Return the logs in the order in which they were emitted."""
        return tuple([log for _, log in sorted(self.logs, key=itemgetter(0))])

    def fail(self) -> None:
        """Discard the effects of a frame that has failed."""
        self.logs = []
        self.destroyed = set()
        self.refund = 0
        self.touched &= {RIPEMD}
