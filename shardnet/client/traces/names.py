"""Gives different names to the contracts in one call tree."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable

from shardnet.client.traces.tree import Node, abbreviated


class Names:
    """Names the contracts of one tree. A name that several addresses have is followed by the address, as in `Token@0x5fbd…0aa3`."""

    def __init__(self) -> None:
        self._addresses: dict[str, set[str]] = defaultdict(set)
        self._abbreviations: dict[str, set[str]] = defaultdict(set)
        self._nodes: list[tuple[Node, Callable[[], Node]]] = []

    def label(self, name: str, address: str) -> str:
        """Return the label of a contract, given the contracts that the tree has so far."""
        address = address.lower()
        namesakes = self._addresses[name]
        namesakes.add(address)
        self._abbreviations[name].add(abbreviated(address))
        if len(namesakes) == 1:
            return name
        is_distinct = len(self._abbreviations[name]) == len(namesakes)
        return f"{name}@{abbreviated(address) if is_distinct else address}"

    def add(self, build: Callable[[], Node]) -> Node:
        """Return the node that `build` creates. `finish` may call `build` again."""
        node = build()
        self._nodes.append((node, build))
        return node

    def finish(self) -> None:
        """Correct the text of the nodes that were built before a namesake appeared."""
        if any(len(addresses) > 1 for addresses in self._addresses.values()):
            for node, build in self._nodes:
                node.text = build().text
