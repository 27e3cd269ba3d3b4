"""The text of a tree hides the routine calls to Inbox, but no failure and nothing else."""

import pytest

from shardnet.client.traces.folding import INBOX, folded
from shardnet.client.traces.tree import Node

APP = "0x" + "a1" * 20


def call(name: str, *children: Node, to: str = INBOX, kind: str = "STATICCALL", error: str | None = None) -> Node:
    fields = {"type": "call", "kind": kind, "to": to, "contract": None, "function": {"name": name}, "error": error}
    return Node(name, fields, list(children))


def transaction(top: Node) -> Node:
    return Node("transaction", {"type": "transaction"}, [top])


def shown(tree: Node, *, is_full: bool = False) -> list[str]:
    return [node.text for node in folded(tree, is_full=is_full, folds_inbox=False).walk()][1:]


@pytest.mark.parametrize("name", ["isDelivering", "messageSender", "aliasOf", "thisShard"])
def test_routine_call_shows_only_in_the_full_tree_and_in_json(name: str) -> None:
    tree = transaction(call("add", call(name), to=APP, kind="CALL"))
    assert shown(tree) == ["add"]
    assert shown(tree, is_full=True) == ["add", name]
    assert tree.to_json()["children"][0]["children"][0]["function"] == {"name": name}


@pytest.mark.parametrize(
    "inner",
    [call("messageSender", error="execution reverted"), call("taken"), call("aliasOf", to=APP), call("aliasOf", kind="DELEGATECALL")],
    ids=["failed", "other function", "other contract", "delegated"],
)
def test_other_calls_stay(inner: Node) -> None:
    assert shown(transaction(call("add", inner, to=APP, kind="CALL"))) == ["add", inner.text]


def test_a_transaction_to_inbox_keeps_its_call() -> None:
    assert shown(transaction(call("thisShard", kind="CALL"))) == ["thisShard"]
