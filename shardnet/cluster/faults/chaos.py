"""Injects and removes faults in a local network: partition, delay, pause and kill. `node.faults.chaos` is the part inside the nodes."""

from __future__ import annotations

import math
import os
import signal
import time
import uuid
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing

import psutil

from primitives.errors import InvalidConfig, UserError
from primitives.support.texts import read_text
from shardnet.client.hints import node_command, own_command
from shardnet.cluster.catching_up import CatchUpWatch
from shardnet.cluster.faults.orders import POLL_SECONDS, OrderNotAccepted, order_lock, read_owner, send_order, write_owner
from shardnet.cluster.fleet import restart_lock
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.ownership import require_same_network
from shardnet.cluster.processes import environment_of, explain_unresponsive, find_nodes, start_node, terminate
from shardnet.cluster.status import StatusPoller
from shardnet.cluster.supervisor import find_supervisor, read_state

RECOVERY_TIMEOUT_SECONDS = 120.0
"""Time allowed after a fault for every node to finalize a new block on every chain. It restarts whenever a lagging node advances."""
MARGIN_SECONDS = 5.0
"""Nodes end an injected fault on their own this long after its planned end. This is a safeguard in case the `chaos` command dies."""
WATCH_SECONDS = 0.5
"""Interval between checks that the network is still running during a fault."""


class Fault(ABC):
    """A temporary fault in a local network. Create it while the network runs, so that it can detect a later stop or restart."""

    def __init__(self, layout: Layout, options: Options) -> None:
        self.layout = layout
        self.options = options
        self._supervisor = find_supervisor(layout)
        self.absent = frozenset(range(options.nodes)).difference(find_nodes(layout, options))
        """The nodes that were not running before the fault. Its end does not bring them back."""

    @property
    @abstractmethod
    def sentence(self) -> str:
        """A description of the fault for the user."""

    @property
    @abstractmethod
    def remedy(self) -> str:
        """Advice to show if removing the fault fails: how to end the fault by hand, or when it will expire."""

    @abstractmethod
    def inject(self, seconds: float) -> None:
        """Start the fault. If a node is down or refuses it, undo the fault on the other nodes and raise `UserError`.

        Faults that run inside a node, such as partitions, expire after `seconds` + `MARGIN_SECONDS` even if `end` is never called.
        """

    @abstractmethod
    def end(self) -> None:
        """Remove the fault from all running nodes. If that fails, raise a `UserError` that says how to clean up."""

    def affected_pages(self) -> dict[str, int]:
        """Return how many bundles of cross-shard receipts this fault has disrupted, per delivery method (such as gossip)."""
        return {}

    def wait(self, seconds: float) -> None:
        """Sleep for `seconds`, or until the network is stopped."""
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0 and not self.is_network_stopped():
            time.sleep(min(left, WATCH_SECONDS))

    def is_network_stopped(self) -> bool:
        """Return whether the network has stopped or is stopping, in which case no node may be restarted."""
        if self._supervisor is None:
            # The nodes were started by hand. Killing the only node also leaves no process, but is not a stop.
            return self.options.nodes > 1 and not find_nodes(self.layout, self.options)
        is_stopping = read_state(self.layout).get("state") in ("stopping", "stopped", "failed")
        return is_stopping or find_supervisor(self.layout) != self._supervisor

    def require_network(self) -> None:
        """Raise `UserError` if the network has been stopped."""
        if self.is_network_stopped():
            status = own_command("status", self.layout.folder)
            raise UserError(
                f"the network in {self.layout.folder} was stopped during the fault injection, so this command restarts no node: "
                f"check the network with {status}"
            )


class OrderedFault(Fault):
    """A fault that the nodes apply themselves, such as a partition. Each node reads its instructions from a JSON file."""

    def __init__(self, layout: Layout, options: Options) -> None:
        super().__init__(layout, options)
        self._ordered: dict[int, int] = {}
        """Maps node number to process id, for the nodes that were told to apply this fault."""
        self._until = 0.0
        self._id = uuid.uuid4().hex

    @property
    @abstractmethod
    def key(self) -> str:
        """The key that identifies this kind of fault on a node, also in file names. A new fault replaces one with the same key."""

    @abstractmethod
    def orders(self, seconds: float) -> Mapping[int, dict[str, object]]:
        """Return the JSON request to send to each node to inject this fault, by node number. Pass 0 seconds to remove the fault."""

    def check(self, node: int) -> None:
        """Raise `UserError` if a node accepted the fault but is not applying it. Subclasses may override this; the default is a no-op."""

    @property
    def remedy(self) -> str:
        seconds = max(1, math.ceil(self._until - time.monotonic()))
        return f"the fault expires by itself within {seconds} s, {own_command('status', self.layout.folder)} shows it"

    def inject(self, seconds: float) -> None:
        self._until = time.monotonic() + seconds + MARGIN_SECONDS
        running = find_nodes(self.layout, self.options)
        orders = self.orders(seconds)
        for node in orders:
            if node not in running:
                raise UserError(f"cannot inject the fault: {explain_unresponsive(self.layout, running, node)}")
        for node, order in orders.items():
            self._ordered[node] = running[node]
            try:
                self._inject_on(node, running[node], order | {"margin_seconds": MARGIN_SECONDS})
            except UserError as error:
                if isinstance(error, OrderNotAccepted):
                    del self._ordered[node]
                raise UserError(f"{error}{self._roll_back()}") from None

    def end(self) -> None:
        running = find_nodes(self.layout, self.options)
        orders = self.orders(0.0)
        failed = []
        for node, process in list(self._ordered.items()):
            if running.get(node) == process:
                try:
                    self._end_on(node, process, orders[node])
                except OrderNotAccepted as error:
                    if psutil.pid_exists(process):
                        failed.append(error)
                        continue
            del self._ordered[node]
        if failed:
            raise UserError(f"the network is not fully restored: {'; '.join(map(str, failed))}; {self.remedy}")

    def _roll_back(self) -> str:
        if not self._ordered:
            return ""
        try:
            self.end()
        except UserError as error:
            return f"; {error}"
        return "; the fault was removed from the other nodes"

    def _inject_on(self, node: int, process: int, order: dict[str, object]) -> None:
        with order_lock(self.layout, node):
            previous = read_owner(self.layout, node, self.key)
            # Record the owner first, so that `end` removes the fault even after a Ctrl-C during the delivery.
            write_owner(self.layout, node, self.key, self._id)
            try:
                send_order(self.layout, self.options, node, process, order)
            except (OrderNotAccepted, OSError):
                write_owner(self.layout, node, self.key, previous)
                raise
            self.check(node)

    def _end_on(self, node: int, process: int, order: dict[str, object]) -> None:
        """Remove this fault from a node. Do nothing if another command has since replaced the fault on that node."""
        with order_lock(self.layout, node):
            if read_owner(self.layout, node, self.key) in (self._id, None):
                send_order(self.layout, self.options, node, process, order)
                write_owner(self.layout, node, self.key, None)


class Partition(OrderedFault):
    """A fault that splits the nodes into groups that cannot reach each other."""

    def __init__(self, layout: Layout, options: Options, groups: Sequence[Sequence[int]]) -> None:
        super().__init__(layout, options)
        self._groups = groups

    @property
    def key(self) -> str:
        return "partition"

    @property
    def sentence(self) -> str:
        return " and ".join("node " + ", ".join(map(str, group)) for group in self._groups) + " cannot reach each other"

    def orders(self, seconds: float) -> Mapping[int, dict[str, object]]:
        return {node: {"refuse": self._peers_of(node), "refuse_seconds": seconds} for node in range(self.options.nodes)}

    def _peers_of(self, node: int) -> list[str]:
        others = [other for group in self._groups if node not in group for other in group]
        return [read_text(self.layout.peer_id(other)).strip() for other in others]


class Slow(OrderedFault):
    """A fault that delays one node's gossip."""

    def __init__(self, layout: Layout, options: Options, node: int, delay_ms: int) -> None:
        super().__init__(layout, options)
        self._node = node
        self._delay_ms = delay_ms

    @property
    def key(self) -> str:
        return "slow"

    @property
    def sentence(self) -> str:
        return f"the gossip of node {self._node} is delayed by {self._delay_ms} ms"

    def orders(self, seconds: float) -> Mapping[int, dict[str, object]]:
        return {self._node: {"delay_ms": self._delay_ms if seconds else 0, "delay_seconds": seconds}}


class _ProcessFault(Fault):
    """A fault that is injected by sending a signal to a node's process."""

    def __init__(self, layout: Layout, options: Options, node: int) -> None:
        super().__init__(layout, options)
        self._node = node
        self._process = 0

    def _find(self) -> int:
        running = find_nodes(self.layout, self.options)
        if self._node not in running:
            raise UserError(f"cannot inject the fault: {explain_unresponsive(self.layout, running, self._node)}")
        return running[self._node]


class Pause(_ProcessFault):
    """A fault that suspends a node's process with SIGSTOP."""

    @property
    def sentence(self) -> str:
        return f"node {self._node} (process {self._process}) is paused"

    @property
    def remedy(self) -> str:
        return f"kill -CONT {self._process} resumes node {self._node}"

    def inject(self, seconds: float) -> None:
        self._process = self._find()
        os.kill(self._process, signal.SIGSTOP)

    def end(self) -> None:
        if self._process and psutil.pid_exists(self._process):
            os.kill(self._process, signal.SIGCONT)


class Kill(_ProcessFault):
    """A fault that kills a node's process together with its executor processes. The node is restarted when the fault ends."""

    def __init__(self, layout: Layout, options: Options, node: int) -> None:
        super().__init__(layout, options, node)
        self._environment: Mapping[str, str] | None = None
        self._restart_lock = ExitStack()

    @property
    def sentence(self) -> str:
        return f"node {self._node} (process {self._process}) was killed"

    @property
    def remedy(self) -> str:
        return f"{node_command(self.layout.config(self._node))} starts node {self._node} again"

    def inject(self, seconds: float) -> None:
        self._process = self._find()
        self._environment = environment_of(self._process)
        self._restart_lock.enter_context(restart_lock(self.layout, self._node))
        os.kill(self._process, signal.SIGKILL)

    def end(self) -> None:
        """Restart the killed node, unless it is already running or the network has stopped."""
        if not self._process:
            return
        try:
            with self._restart_lock, order_lock(self.layout, self._node):
                self._start()
        except OrderNotAccepted as error:
            raise UserError(f"the network is not fully restored: {error}; {self.remedy}") from None

    def _start(self) -> None:
        if self.is_network_stopped() or self._node in find_nodes(self.layout, self.options):
            return
        started = start_node(self.layout, self._node, self._environment)
        # A shutdown that starts from now on finds the new process, but one that started earlier may have missed it.
        if self.is_network_stopped():
            terminate([started.pid])


def parse_groups(text: str, nodes: int) -> list[list[int]]:
    """Parse node groups such as `0,1/2,3`. If only one is given, the other nodes form a second. Raise `InvalidConfig` if invalid."""
    if nodes == 1:
        raise InvalidConfig("", "a network with only one node cannot be partitioned: create a network with --nodes 2 or more")
    advice = "or write only 0 to isolate node 0"
    try:
        groups = [[int(word) for word in part.split(",")] for part in text.split("/")]
    except ValueError:
        raise InvalidConfig("", f"{text!r} is not a list of node groups: separate nodes with ',' and groups with '/', {advice}") from None
    named = [node for group in groups for node in group]
    if len(groups) == 1:
        groups.append([node for node in range(nodes) if node not in named])
        named += groups[1]
    if sorted(named) != list(range(nodes)) or not all(groups):
        raise InvalidConfig("", f"{text!r} does not partition nodes 0 to {nodes - 1}: list each node once, in two or more groups, {advice}")
    return groups


def await_progress(fault: Fault, since: Sequence[int], note: Callable[[str], None]) -> Iterator[tuple[str, float]]:
    """Wait for the chains to recover from a fault. Yield (chain name, seconds waited) as each one recovers.

    A chain has recovered once its finalized height exceeds `since[chain]` on every node that ran before the fault.
    `note` receives the progress of nodes that catch up. Raise `UserError` on timeout or shutdown.
    """
    started = time.monotonic()
    recovered = set[int]()
    nodes = [node for node in range(fault.options.nodes) if node not in fault.absent]
    catch_up = CatchUpWatch(fault.options, note, started)
    with closing(StatusPoller(fault.options)) as poller:
        while len(recovered) < len(since):
            statuses = [poller.poll(node) for node in nodes]
            now = time.monotonic()
            if not all(statuses):
                fault.require_network()
            catch_up.update(nodes, statuses, now)
            if now - (catch_up.advanced_at or started) > RECOVERY_TIMEOUT_SECONDS:
                logs = own_command("logs", fault.layout.folder)
                waited = f"{RECOVERY_TIMEOUT_SECONDS:g} s{'' if catch_up.advanced_at is None else ' of the last progress'}"
                raise UserError(f"not every chain recovered on every node within {waited}: see {logs}")
            for chain, height in enumerate(since):
                if chain in recovered or not all(status and status.chains[chain].finalized.number > height for status in statuses):
                    continue
                recovered.add(chain)
                known = next(status for status in statuses if status is not None)
                yield known.chains[chain].name, now - started
            time.sleep(POLL_SECONDS)


def finalized_heights(layout: Layout, options: Options) -> list[int]:
    """Return the highest finalized height of each chain among the nodes that respond, or an empty list if none does.

    Raises `InvalidConfig` if a node of another network responds.
    """
    with closing(StatusPoller(options)) as poller:
        statuses = [status for status in poller.poll_all() if status is not None]
    for status in statuses:
        require_same_network(layout, options.url(status.index), status.genesis_root)
    heights = [[chain.finalized.number for chain in status.chains] for status in statuses]
    return [max(column) for column in zip(*heights, strict=True)]
