"""Folds the three calls with which a standard token returns excess coins to a contract that rejects them.

The token's call fails, so it creates a contract that pays by self-destructing. Unfolded, a successful transfer seems to end in a failure.
"""

from __future__ import annotations

from dataclasses import replace

from shardnet.client.abis.tokens import TOKEN_NAMES
from shardnet.client.format import show_coins
from shardnet.client.traces.tree import Json, Node, abbreviated


def without_forced_refunds(node: Node) -> Node:
    """Return a copy of a tree in which each such refund is one line."""
    is_token = node.fields["type"] == "call" and node.fields["contract"] in TOKEN_NAMES.values() and not node.fields["error"]
    children: list[Node] = []
    for child in node.children:
        if is_token and children and _pays_instead(child.fields, children[-1].fields):
            children[-1] = _refund_line(children[-1].fields)
        else:
            children.append(without_forced_refunds(child))
    return replace(node, children=children)


def _pays_instead(creation: Json, call: Json) -> bool:
    """Return whether `call` is a rejected payment, and `creation` only passes the same coins to the same account."""
    is_rejected = call["type"] == "call" and call["kind"] == "CALL" and call["input"] == "0x" and bool(call["error"])
    is_created = creation["type"] == "call" and creation["kind"] == "CREATE" and not creation["error"]
    # The creation code is PUSH20 account, SELFDESTRUCT.
    return is_rejected and is_created and (creation["input"], creation["value"]) == (f"0x73{call['to'][2:]}ff", call["value"])


def _refund_line(call: Json) -> Node:
    name = call["contract"] or abbreviated(call["to"])
    text = f"returns {show_coins(int(call['value']))} excess coins to {name} without running its code"
    return Node(text, {"type": "remark", "text": text})
