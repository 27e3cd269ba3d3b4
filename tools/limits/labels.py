"""Finds every label of `shardnet_limit_hits_total` in the source, without importing it. So it also reads the tree of a release."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path
from typing import NamedTuple

from tools.limits.events import RECEIVER, Event, UnknownNameError, log_events, observations, texts
from tools.limits.flow import Flow, Function, arguments, last_name, parameters
from tools.source_tree import PRODUCT_PACKAGES, SourceTree

KIND = "KIND"
"""Stands in a label for the name of a kind of peer traffic, as in `KIND_relay_rate`."""
_REPORTERS = ("limit_hit", "_limit_hit", "on_limit", "_on_limit", "on_drop")
"""The names under which `NodeMetrics.limit_hit` may be passed around."""
_CARRIERS = {"Busy": 0, "Interrupted": 0, "Overrun": 0, "VerificationError": 1}
"""The classes whose attribute `limit` is reported, with the position of that argument."""


class Report(NamedTuple):
    """One place that reports an event, with the names of its labels or fields."""

    name: str
    place: str
    fields: tuple[str, ...]


class Reported(NamedTuple):
    """Everything that a source tree reports. `labels` maps each label to one of its places."""

    labels: dict[str, str]
    peer_kinds: set[str]
    observations: list[Report]
    log_events: list[Report]


class _LabelFlow(Flow):
    """Also knows the sources of the labels that travel in objects. It names where to look, and never a label."""

    def sources(self, node: ast.expr) -> list[ast.expr] | None:
        match ast.unparse(node):
            case "error.limit" | "outcome.limit" | "overrun.limit" | "failure.code":
                return []  # One of `_CARRIERS`, which are read where they are created.
            case "quota.flood_limit":
                return self.assigned(self.uses["flood_limit"])
            case "limits.labels":
                return [each for call in self.calls["ConnectionLimits"] for each in arguments(call, 4, "labels")]
            case "sorted(channel.limits_hit)":
                return list(self._keys("limits_hit"))
            case "(+queue.limit_hits).items()":
                return list(self._keys("limit_hits"))
            case "lane":
                return [each.value for lane in self.definitions["Lane"] for each in lane.body if isinstance(each, ast.Assign)] or None
            case "error.reason.code" if self.module(node).name == "node.rpc.dispatch":
                return list(self._control_codes())
            case "limit.name" | "subscribed.limit.name":
                return [ast.Constant(KIND)]
        if isinstance(node, ast.Attribute) and node.attr == "name" and last_name(node.value).endswith("_LIMIT"):
            created = [each for each in self.origins(node.value) if isinstance(each, ast.Call)]
            return [name for call in created for name in arguments(call, 0, "name")] or None
        return super().sources(node)

    def _keys(self, collection: str) -> Iterator[ast.expr]:
        """Yield whatever is added to the sets or counters with this name."""
        for use in self.uses[collection]:
            parent = self.parents[use]
            if isinstance(parent, ast.Subscript):
                yield parent.slice
            elif isinstance(parent, ast.AugAssign):
                yield parent.value
            elif isinstance(parent, ast.Attribute) and isinstance(call := self.parents[parent], ast.Call):
                yield from call.args
                yield from (ast.Constant(each.arg) if each.arg else each.value for each in call.keywords)

    def _control_codes(self) -> Iterator[ast.expr]:
        counted = {last_name(each) for value in self.assigned(self.uses["CONTROL_LIMITS"]) for each in ast.walk(value)}
        for member in (member for reasons in self.definitions["ControlReason"] for member in reasons.body):
            if isinstance(member, ast.Assign) and last_name(member.targets[0]) in counted:
                yield next(self.elements(member.value))


def _carried(flow: Flow, carrier: str, position: int) -> Iterator[ast.expr]:
    """Yield the label of each instance of a class or its subclasses."""
    calls = list(flow.calls[carrier])
    for use in flow.uses[carrier]:
        if isinstance(subclass := flow.parents[use], ast.ClassDef):
            own = [each for each in ast.walk(subclass) if isinstance(each, ast.Call) and last_name(each.func) == "__init__"]
            calls += own
            if not own:
                yield from _carried(flow, subclass.name, position)
    yield from (each for call in calls for each in arguments(call, position, "limit"))


def _new_names(flow: Flow, use: ast.expr) -> set[str]:
    """Return the names that a function gets where it is assigned or passed as an argument."""
    match flow.parents[use]:
        case ast.Assign(targets):
            return set(map(last_name, targets))
        case ast.keyword(str(name)):
            return {name}
        case ast.Call(callee, given):
            inside = (each for definition in flow.definitions[last_name(callee)] for each in (definition, *definition.body))
            functions = [each for each in inside if isinstance(each, Function) and each.name in (last_name(callee), "__init__")]
            return {name for each in functions for name in parameters(each)[given.index(use) :][:1]}
    return set()


def _reported_directly(flow: Flow) -> Iterator[ast.expr]:
    """Yield the argument of each call of a reporter. Raise `UnknownNameError` if one is passed on under another name."""
    for use in (use for name in _REPORTERS for use in flow.uses[name] if isinstance(use.ctx, ast.Load)):
        if last_name(use) == "on_drop" and flow.module(use).is_within("p2p"):
            continue  # There, this name reports a dropped peer.
        passed: ast.expr = use
        if isinstance(call := flow.parents[use], ast.Call):
            if last_name(call.func) == "partial" and call.args[0] is use and call.args[1:]:
                yield call.args[1]
                continue
            if call.func is use:
                wrapper = flow.parents[call]
                if not isinstance(wrapper, ast.Lambda) or list(map(ast.unparse, call.args)) != [ast.unparse(wrapper.args)]:
                    yield from arguments(call, 0, "limit") if flow.module(use).name != RECEIVER else ()
                    continue
                passed = wrapper
        if _new_names(flow, passed).isdisjoint(_REPORTERS):
            raise UnknownNameError(flow, passed)


def _reports(events: Iterable[Event]) -> list[Report]:
    return [Report(each.name, each.place, tuple(each.fields)) for each in events]


@cache
def reported(root: Path) -> Reported:
    """Return what the product below `root` reports. Raise `UnknownNameError` for a name that cannot be read from the source."""
    flow = _LabelFlow(module for module in SourceTree(root) if module.is_within(*PRODUCT_PACKAGES))
    observed = list(observations(flow))
    expressions = [each.fields["limit"] for each in observed if "limit" in each.fields]
    expressions += _reported_directly(flow)
    expressions += [each for carrier, position in _CARRIERS.items() for each in _carried(flow, carrier, position)]
    labels = {label: flow.place(each) for each in expressions for label in texts(flow, each) if label}
    kinds = {kind for call in flow.calls["MessageLimit"] for name in arguments(call, 0, "name") for kind in texts(flow, name)}
    return Reported(labels, kinds, _reports(observed), _reports(log_events(flow)))
