"""Folds the inner work of adapters out of a call tree, and the calls to Inbox that authenticate a sender. Only the text form is folded.

node/explorer/static/lib/folding.js has the same rules. A call that can change the state of any other contract is never hidden.
A strict adapter's *parts*, which are its modules and satellites, count as the adapter.
"""

from __future__ import annotations

from dataclasses import replace

from shardnet.client.adapters.carriers import escrow_of
from shardnet.client.traces.calls import APP_FAILED
from shardnet.client.traces.refunds import without_forced_refunds
from shardnet.client.traces.tree import OUTBOX, Node

INBOX = f"0x{0x5A02:040x}"
_AUTHENTICATING = ("isDelivering", "messageSender", "aliasOf", "thisShard")


def folded(tree: Node, *, is_full: bool, folds_inbox: bool) -> Node:
    """Return a tree as its text shows it, with adapters, tokens' refunds and Inbox folded.

    `is_full` folds nothing, or only Inbox if `folds_inbox` is also set.
    """
    if is_full:
        return without_inbox(tree) if folds_inbox else tree
    return without_inbox(without_forced_refunds(without_adapters(tree)))


def without_inbox(node: Node) -> Node:
    """Return a copy of a tree without the successful calls to Inbox that authenticate a sender."""
    # The outermost call is the subject of the tree.
    is_outermost = node.fields["type"] != "call"
    return replace(node, children=[without_inbox(child) for child in node.children if is_outermost or not _authenticates(child)])


def without_adapters(tree: Node) -> Node:
    """Return a copy of a tree in which adapters show only the calls that they receive from others, and their calls of applications."""
    return _Folder(tree).fold(tree)


def _authenticates(node: Node) -> bool:
    call = node.fields
    is_read = call["type"] == "call" and call["to"] == INBOX and call["kind"] in ("CALL", "STATICCALL") and not call["error"]
    return is_read and (call["function"] or {}).get("name") in _AUTHENTICATING


def _is_carrier(node: Node) -> bool:
    return node.fields["type"] == "message" and "job" in node.fields


def _is_of_adapter(node: Node) -> bool:
    """Return whether an adapter or one of its parts has emitted an event, or receives a call. Anybody may delegate to a part's code."""
    return "adapter" in node.fields or ("adapter_part" in node.fields and node.fields.get("kind") not in ("DELEGATECALL", "CALLCODE"))


class _Folder:
    def __init__(self, tree: Node) -> None:
        repeated = {node.fields["hash"] for node in tree.walk() if node.fields.get("repeated")}
        self._movable = {node.fields["id"]: node for node in tree.walk() if _is_carrier(node) and node.fields["id"] in repeated}
        """The carriers whose deliveries are later attempts. Each moves below the first job that it has run."""
        self._moved = set(self._movable)

    def fold(self, node: Node) -> Node:
        """Return a node with its folded children."""
        if node.fields.get("repeated") and (carrier := self._movable.pop(node.fields["hash"], None)):
            return replace(self.fold(carrier), text=f"later, {carrier.text}")
        children = self._children(node)
        if any(map(_is_carrier, children)):
            children = self._without_transport(children)
        return replace(node, children=children)

    def _children(self, parent: Node, is_adapter_code: bool = False) -> list[Node]:
        """Return the folded children of a node. `is_adapter_code` is true for an adapter's creation or call of a part."""
        is_adapter_code |= parent.fields["type"] == "call" and _is_of_adapter(parent)
        return [shown for child in parent.children for shown in self._shown(child, parent, is_adapter_code)]

    def _shown(self, node: Node, parent: Node, is_by_adapter: bool) -> list[Node]:
        """Return the nodes that take the place of `node`."""
        fields = node.fields
        kind = fields["type"]
        if kind == "call" and is_by_adapter:
            return self._call_by_adapter(node, parent)
        if kind == "call" and _is_carrier(parent) and "adapter" in fields and not fields["error"] and not fields["no_code"]:
            return self._children(node)
        is_own_event = kind == "event" and _is_of_adapter(node)
        is_pool_refund = kind == "message" and _is_carrier(parent) and fields["kind"] == "refund" and fields["to"] == parent.fields["to"]
        # The application's call already shows a job that succeeded at once.
        is_plain_job = kind == "job" and fields["state"] == "done" and fields.get("failures") == 0 and not node.children
        if is_own_event or is_pool_refund or is_plain_job or (_is_carrier(node) and fields["id"] in self._moved):
            return []
        return [self.fold(node)]

    def _call_by_adapter(self, node: Node, parent: Node) -> list[Node]:
        call = node.fields
        if call["kind"] in ("STATICCALL", "SELFDESTRUCT"):
            return []
        if call["kind"].startswith("CREATE") or (call["to"] == OUTBOX and not call["error"]):
            return self._children(node, is_adapter_code=call["to"] != OUTBOX)
        if "adapter_part" in call or ("adapter" in call and "adapter_part" in parent.fields):
            inner = self._children(node, is_adapter_code=True)
            is_passed_on = parent.fields["error"] and parent.fields["output"] == call["output"]
            return inner if not call["error"] or is_passed_on else [replace(node, children=inner)]
        if call["to"] != parent.fields["to"]:
            return [self.fold(node)]
        # Within a failed job, this frame shows the cause, such as a security module. Elsewhere the adapter has undone it, because the
        # job is blocked or its own gas ran out. That is no attempt.
        if call["error"] and not call["output"].startswith(APP_FAILED):
            return self._children(node) if parent.fields["output"].startswith(APP_FAILED) else []
        inner = self._children(node)
        # A job's frame stays if its failure shows nowhere else.
        is_explained = bool(inner and inner[-1].fields.get("error"))
        return inner if not call["error"] or is_explained else [replace(node, children=inner)]

    def _without_transport(self, nodes: list[Node]) -> list[Node]:
        """Remove the transfers to escrows, the carriers that have nothing to show, and all but one pending carrier of each job."""
        escrows = {(each.fields["to"], escrow_of(each.fields["to"], each.fields["job"])) for each in nodes if _is_carrier(each)}
        kept = []
        pending = set()
        for node in nodes:
            fields = node.fields
            if not _is_carrier(node):
                is_shown = fields.get("kind") != "transfer" or (fields["sender"], fields["to"]) not in escrows
            elif fields["state"] in ("delivered", "simulated"):
                is_shown = bool(node.children)
            else:
                is_shown = fields["job"] not in pending
                pending.add(fields["job"])
            kept += [node] if is_shown else []
        return kept
