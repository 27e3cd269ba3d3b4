"""Fault commands for development networks: a file in the data folder, applied on SIGUSR1 (docs/guide/fault-injection.md#chaos).

Only a user who can write to the folder and signal the process can send commands. `shardnet.cluster.faults.chaos` is the sending side.
`DelayedGossip` holds back incoming gossip for a validator that lags on purpose.
"""

from __future__ import annotations

import logging
import signal
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any, Protocol

import msgspec
import trio

from node.core.effects import GossipReceived
from node.faults.bundle_faults import FAULTS_MAX, BundleFault
from node.faults.order_file import ORDER_FILE
from p2p.network import PeerId
from p2p.node_key import check_peer_id
from primitives.errors import ShardnetError
from primitives.support.log_events import LogEvent
from primitives.support.stored_values import from_json

ORDER_BYTES_MAX = 64 * 1024
SECONDS_MAX = 4000.0
DELAY_MS_MAX = 60_000
MARGIN_SECONDS_MAX = 60.0
_LOG = logging.getLogger(__name__)
DELAYED_GOSSIP_MAX = 1024
"""Maximum number of incoming gossip messages that a deliberately lagging validator delays at once. Any more are dropped."""
DELAYED_GOSSIP_BYTES_MAX = 32 * 1024 * 1024


class ChaosCommand(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A command to inject faults into a node. It overrides any earlier command for the same fault."""

    refuse: Annotated[tuple[str, ...], msgspec.Meta(max_length=256)] = ()
    """Ids of the peers to disconnect and ban."""
    refuse_seconds: Annotated[float, msgspec.Meta(ge=0, le=SECONDS_MAX)] = 0.0
    """Number of seconds for which the peers in `refuse` are banned. 0 lifts their ban."""
    delay_ms: Annotated[int, msgspec.Meta(ge=0, le=DELAY_MS_MAX)] | None = None
    """Extra delay for all outgoing gossip, in milliseconds. None leaves the delay unchanged."""
    delay_seconds: Annotated[float, msgspec.Meta(ge=0, le=SECONDS_MAX)] = 0.0
    bundles: Annotated[tuple[BundleFault, ...], msgspec.Meta(max_length=FAULTS_MAX)] = ()
    """Faults to inject into cross-shard receipts. A command that has any does nothing else: it bans no peers and delays no gossip."""
    margin_seconds: Annotated[float, msgspec.Meta(ge=0, le=MARGIN_SECONDS_MAX)] = 0.0
    """Grace period after a fault's duration. The sender normally ends a fault itself; otherwise the fault expires after this period."""


class Refuser(Protocol):
    """The interface through which fault injection makes the network layer ban peers."""

    def ban(self, peer: PeerId, seconds: float, cause: str) -> bool: ...

    def pardon(self, peer: PeerId) -> None: ...


class Delayer(Protocol):
    """The part of `CoreLoop` that fault injection uses to delay gossip."""

    def delay_gossip(self, seconds: float, for_seconds: float) -> None:
        """Delay all outgoing gossip by `seconds` for the next `for_seconds`."""
        ...


class Gate(Protocol):
    """Interface for injecting faults into a node's handling of cross-shard receipts."""

    def begin(self, fault: BundleFault, margin_seconds: float) -> bool:
        """Start injecting `fault`, or stop it if its duration is 0. Return False if too many faults are already active."""
        ...


@dataclass(slots=True)
class ActiveChaos:
    """The injected network partition and gossip delay that are in effect on this node. Times are seconds on a monotonic clock."""

    refused: tuple[str, ...] = ()
    refused_until: float = 0.0
    refused_margin: float = 0.0
    delay_ms: int = 0
    delayed_until: float = 0.0
    delayed_margin: float = 0.0

    def report(self, now: float) -> list[dict[str, Any]]:
        """Describe the active faults for `/health`, with the seconds that each has left."""
        found: list[dict[str, Any]] = []
        if self.refused and now < self.refused_until + self.refused_margin:
            found.append({"kind": "partition", "peers": list(self.refused), "seconds_left": _left(self.refused_until, now)})
        if self.delay_ms and now < self.delayed_until + self.delayed_margin:
            found.append({"kind": "slow", "delay_ms": self.delay_ms, "seconds_left": _left(self.delayed_until, now)})
        return found


def _left(until: float, now: float) -> float:
    return round(max(0.0, until - now), 1)


async def serve_commands(
    folder: Path, network: Refuser, loop: Delayer, gate: Gate, active: ActiveChaos, *, task_status: Any = trio.TASK_STATUS_IGNORED
) -> None:
    """Apply and delete the command file in `folder` on each SIGUSR1, until cancelled."""
    with trio.open_signal_receiver(signal.SIGUSR1) as signals:
        task_status.started()
        async for _ in signals:
            apply_command(folder / ORDER_FILE, network, loop, gate, active, trio.current_time())


def apply_command(path: Path, network: Refuser, loop: Delayer, gate: Gate, active: ActiveChaos, now: float) -> None:
    """Read, delete and apply a command file. An invalid command is logged and ignored."""
    try:
        with path.open("rb") as file:
            content = file.read(ORDER_BYTES_MAX + 1)
        path.unlink()
        if len(content) > ORDER_BYTES_MAX:
            raise ValueError(f"the command file of `shardnet fault` is larger than {ORDER_BYTES_MAX} bytes")
        command = from_json(content, ChaosCommand)
        peers = [check_peer_id(peer) for peer in command.refuse]
    except (OSError, ValueError, ShardnetError) as error:
        _LOG.warning(LogEvent("chaos_refused", path=path, error=error))
        return
    _LOG.warning(LogEvent("chaos", "chaos {order}", order=msgspec.json.encode(command).decode()))
    for fault in command.bundles:
        if not gate.begin(fault, command.margin_seconds):
            _LOG.warning(LogEvent("chaos_refused", path=path, error=f"the limit of {FAULTS_MAX} active faults is reached"))
    if command.bundles:
        return
    margin = command.margin_seconds
    if peers and now < active.refused_until + active.refused_margin:
        for replaced in active.refused:
            if replaced not in command.refuse:
                network.pardon(check_peer_id(replaced))
    for peer in peers:
        if command.refuse_seconds > 0:
            network.ban(peer, command.refuse_seconds + margin, "chaos")
        else:
            network.pardon(peer)
    if peers:
        active.refused = command.refuse if command.refuse_seconds > 0 else ()
        active.refused_until = now + command.refuse_seconds
        active.refused_margin = margin
    if command.delay_ms is not None:
        loop.delay_gossip(command.delay_ms / 1000, command.delay_seconds + margin)
        active.delay_ms = command.delay_ms if command.delay_seconds > 0 else 0
        active.delayed_until = now + command.delay_seconds
        active.delayed_margin = margin


class DelayedGossip:
    """Holds back incoming gossip for fault injection, and delivers each message after its delay."""

    def __init__(self, hear: Callable[[GossipReceived], None], observe: Callable[[str, Mapping[str, str], float], None]) -> None:
        self._hear = hear
        self._observe = observe
        self._waiting: dict[int, tuple[GossipReceived, int]] = {}
        """The messages being delayed, as (message, size in bytes) pairs keyed by arrival number."""
        self._bytes = 0
        self._count = 0

    def add(self, nursery: trio.Nursery, heard: GossipReceived, size_bytes: int, seconds: float) -> None:
        """Deliver a gossip message after a delay. Drop it instead if the queue of delayed messages is full."""
        if len(self._waiting) >= DELAYED_GOSSIP_MAX or self._bytes + size_bytes > DELAYED_GOSSIP_BYTES_MAX:
            self._observe("limit_hits", {"limit": "heard_late_max"}, 1)
            return
        self._count += 1
        self._bytes += size_bytes
        self._waiting[self._count] = (heard, size_bytes)
        nursery.start_soon(self._wait, self._count, seconds)

    def forget(self, author: str | None = None) -> None:
        """Discard the held messages of a disconnected peer, or of all peers if `author` is None."""
        for number in [number for number, (heard, _) in self._waiting.items() if author in (None, heard.peer)]:
            self._take(number)

    def _take(self, number: int) -> GossipReceived | None:
        heard, size_bytes = self._waiting.pop(number, (None, 0))
        self._bytes -= size_bytes
        return heard

    async def _wait(self, number: int, seconds: float) -> None:
        await trio.sleep(seconds)
        if (heard := self._take(number)) is not None:
            self._hear(heard)
