"""Records what the model's executions on one shard have touched. `states.arrivals` draws the conclusions."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass(slots=True)
class Footprint:
    """The accesses of transactions, deliveries, calls and requests, including those of frames that have failed."""

    accounts: set[bytes] = field(default_factory=set)
    """The accounts that an instruction has accessed."""
    slots: set[tuple[bytes, int]] = field(default_factory=set)
    """The storage slots that an instruction has accessed."""
    changes: set[tuple[bytes, int | str]] = field(default_factory=set)
    """The slots and the fields of accounts that have changed."""
    calls: set[tuple[bytes, bytes]] = field(default_factory=set)
    """The caller and the callee of each call."""
    functions: set[str] = field(default_factory=set)
    """The functions of adapters that were called from outside."""
    block_reads: set[tuple[int, bytes]] = field(default_factory=set)
    """The opcode and the contract of each read of a block's values."""
    requests: set[tuple[str, bytes | None]] = field(default_factory=set)
    """The method of each JSON-RPC request, with its first argument if that is an address."""
    has_failed_call: bool = False
