"""Finds the events that the source reports: observations, which update metrics, and log events."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from itertools import product
from typing import NamedTuple

from tools.limits.flow import Flow, arguments, is_text, last_name

RECEIVER = "node.monitoring.metrics"
"""The module that receives all observations. Its own calls of `observe` are those of histograms."""
_OBSERVERS = ("observe", "_observe", "Observe")


class UnknownNameError(Exception):
    """Raised for a label or an event whose name cannot be read from the source."""

    def __init__(self, flow: Flow, node: ast.expr) -> None:
        remedy = "use literals, or name their source in tools/limits/labels.py"
        super().__init__(f"{flow.place(node)}: the names that `{ast.unparse(node)}` reports are unknown: {remedy}")


class Event(NamedTuple):
    """One place that reports an event, with the expression of each label or field."""

    name: str
    place: str
    fields: dict[str, ast.expr]


def texts(flow: Flow, node: ast.expr) -> set[str]:
    """Return every text that an expression can hold. Raise `UnknownNameError` if one does not consist of literals."""
    found = set()
    for origin in flow.origins(node):
        match origin:
            case ast.Constant(str(text)):
                found.add(text)
            case ast.Constant(None):
                pass
            case ast.JoinedStr(parts):
                choices = (texts(flow, part.value if isinstance(part, ast.FormattedValue) else part) for part in parts)
                found.update(map("".join, product(*choices)))
            case _:
                raise UnknownNameError(flow, origin)
    return found


def observations(flow: Flow) -> Iterator[Event]:
    """Yield each observation. A call with a text, a dictionary of labels and a number is one, whatever the function is called."""
    for call in [call for calls in flow.calls.values() for call in calls]:
        is_simplex = _is_simplex(flow, call)
        if not (is_simplex or last_name(call.func) in _OBSERVERS or _looks_observed(call)) or flow.module(call).name == RECEIVER:
            continue
        for name in arguments(call, 0, "name"):
            if not _is_passed_on(flow, name):
                # The chain adds its number to the observations of its consensus engine.
                variants = [each | {"chain": ast.Constant("")} for each in _labels(flow, call, 2)] if is_simplex else _labels(flow, call, 1)
                yield from (Event(text, flow.place(call), labels) for text in texts(flow, name) for labels in variants)


def log_events(flow: Flow) -> Iterator[Event]:
    """Yield each `LogEvent`, except the two that wrap an observation or a library's text."""
    for call in flow.calls["LogEvent"]:
        if is_text(call.args[0]) or flow.module(call).name != "node.monitoring.logs":
            yield from (Event(text, flow.place(call), _keywords(call)) for text in texts(flow, call.args[0]))


def _keywords(call: ast.Call) -> dict[str, ast.expr]:
    return {each.arg: each.value for each in call.keywords if each.arg}


def _is_simplex(flow: Flow, call: ast.Call) -> bool:
    """Return whether a call makes an observation of a consensus engine, which has its value before its labels."""
    if last_name(call.func) == "Observe":
        return (flow.module(call).resolve(ast.unparse(call.func)) or "").startswith("consensus.simplex.")
    return last_name(call.func) == "count" and flow.module(call).is_within("consensus.simplex")


def _looks_observed(call: ast.Call) -> bool:
    match call.args:
        case [name, ast.Dict(), ast.Constant(int())]:
            return is_text(name)
    return False


def _is_passed_on(flow: Flow, name: ast.expr) -> bool:
    """Return whether a name is that of an observation made elsewhere: the parameter of an observer, or part of a matched `Observe`."""
    node: ast.AST = name
    while ast.unparse(name) == "name" and node in flow.parents:
        node = flow.parents[node]
        match node:
            case ast.match_case(pattern=ast.MatchClass(cls)):
                return last_name(cls) == "Observe"
            case ast.FunctionDef():
                return node.name in _OBSERVERS or (node.name == "count" and flow.module(node).is_within("consensus.simplex"))
    return False


def _labels(flow: Flow, call: ast.Call, position: int) -> list[dict[str, ast.expr]]:
    variants = []
    for origin in (origin for each in arguments(call, position, "labels") for origin in flow.origins(each)):
        if not isinstance(origin, ast.Dict):
            raise UnknownNameError(flow, origin)
        variants.append({text: value for key, value in zip(origin.keys, origin.values, strict=True) if key for text in texts(flow, key)})
    return [_keywords(call) | each for each in variants or [{}]]
