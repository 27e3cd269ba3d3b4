"""Gives tests the call trees that `shardnet trace` prints."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from shardnet.client.traces import mined
from shardnet.client.traces.folding import folded
from shardnet.testing.shards import Session


@dataclass(frozen=True, slots=True)
class CallTree:
    """The calls, events and messages of a transaction on all shards. Printing it shows `text`."""

    text: str
    """The tree as `shardnet trace` prints it, without the totals."""
    root: dict[str, Any] = field(repr=False)
    """The tree as `shardnet trace --json` prints it, which is never folded. Each node has a `type` and `children`."""

    def __str__(self) -> str:
        return self.text


def call_tree(session: Session, hash: str, *, full: bool = False, fold_inbox: bool = False) -> CallTree:
    """Return the tree that contains `hash`: a transaction's hash, or the id of a message or job."""
    __tracebackhide__ = True
    if not mined.is_hash(hash):
        raise ValueError(f"{hash!r} is not a transaction hash or message id: write 0x and 64 hex digits")
    tree = mined.trace(session.client, session.abis, hash.lower())
    return CallTree("\n".join(folded(tree, is_full=full, folds_inbox=fold_inbox).lines()), tree.to_json())
