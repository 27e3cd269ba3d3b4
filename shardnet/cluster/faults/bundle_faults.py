"""Injects faults into the delivery of receipts from one shard to another. The nodes apply them in `node.faults.bundle_faults`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from primitives.errors import UserError
from shardnet.cluster.faults.chaos import OrderedFault
from shardnet.cluster.health import fetch_health
from shardnet.cluster.layout import Layout, Options

_EFFECTS = {
    "hold": "are held",
    "drop": "are dropped",
    "duplicate": "are duplicated",
    "reorder": "are reordered",
    "delay": "are delayed",
    "corrupt": "arrive with a wrong amount",
}
KINDS = tuple(_EFFECTS)


class ChannelFault(OrderedFault):
    """A fault that disrupts the cross-shard receipts from one shard to another. The selected nodes drop, delay or corrupt them."""

    def __init__(self, layout: Layout, options: Options, nodes: Sequence[int], fault: dict[str, object]) -> None:
        super().__init__(layout, options)
        self._nodes = nodes
        self._fault = fault

    @property
    def key(self) -> str:
        return f"{self._fault['kind']}-{self._fault['source']}-{self._fault['destination']}"

    @property
    def sentence(self) -> str:
        where = "every node" if len(self._nodes) == self.options.nodes else "node " + ", ".join(map(str, self._nodes))
        return f"bundles of messages of channel {self._channel}{_match_text(self._fault)} {_effect(self._fault)} at {where}"

    @property
    def _channel(self) -> str:
        return f"{self._fault['source']}:{self._fault['destination']}"

    def orders(self, seconds: float) -> Mapping[int, dict[str, object]]:
        return {node: {"bundles": [self._fault | {"seconds": seconds}]} for node in self._nodes}

    def check(self, node: int) -> None:
        health = fetch_health(self.options, node)
        if health is not None and not any(self._matches(one) for one in health["faults"]):
            raise UserError(f"node {node} has reached its limit of active faults: wait until one ends (see `status`)")

    def affected_pages(self) -> dict[str, int]:
        """Return how many receipt bundles this fault has disrupted across all nodes, keyed by delivery method (such as gossip)."""
        found: dict[str, int] = {}
        for one in (one for node in self._nodes for one in self._active(node) if self._matches(one)):
            for way, pages in one["pages"].items():
                found[way] = found.get(way, 0) + pages
        return found

    def _active(self, node: int) -> list[dict[str, Any]]:
        health = fetch_health(self.options, node)
        return [] if health is None else health["faults"]

    def _matches(self, one: dict[str, Any]) -> bool:
        return (one["kind"], one.get("channel")) == (self._fault["kind"], self._channel)


def describe(one: Mapping[str, Any]) -> str:
    """Return a one-line description of an injected fault. `one` is an entry of the fault list in a node's `/health` report."""
    if one["kind"] == "partition":
        what = f"peers cut off: {len(one['peers'])}"
    elif one["kind"] == "slow":
        what = f"its gossip is delayed by {one['delay_ms']} ms"
    else:
        later = f" by {one['delay_ms']} ms" if one["delay_ms"] else ""
        names = {"receipt": one["receipt"]} if one["receipt"] else {}
        if one["nonces"]:
            names |= {"first_nonce": one["nonces"][0], "last_nonce": one["nonces"][1]}
        pages = ", ".join(f"{count} {way}" for way, count in one["pages"].items()) or "none"
        what = f"{one['kind']}{later} on channel {one['channel']}{_match_text(names)}"
        return f"{what}, {one['seconds_left']:g} s left, bundles affected: {pages}"
    return f"{what}, {one['seconds_left']:g} s left"


def _match_text(fault: Mapping[str, object]) -> str:
    if fault.get("receipt"):
        return f" with message {fault['receipt']}"
    if "first_nonce" not in fault:
        return ""
    first = fault["first_nonce"]
    last = fault["last_nonce"]
    return f" with message {first}" if first == last else f" with messages {first} to {last}"


def _effect(fault: Mapping[str, object]) -> str:
    if fault["kind"] == "delay":
        return f"are delayed by {fault['delay_ms']} ms"
    return _EFFECTS[str(fault["kind"])]
