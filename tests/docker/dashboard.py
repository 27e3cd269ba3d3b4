"""The Grafana dashboard, and a parser for the metrics and labels in its queries."""

from __future__ import annotations

import json
import re
from typing import Any, NamedTuple

from tests.docker.dockerfile import ROOT

PROVISIONING = ROOT / "docker" / "grafana" / "provisioning"
TARGET_LABELS = {"instance", "job"}
"""Prometheus adds them to all it scrapes."""
FUNCTIONS = {"abs", "avg", "clamp_max", "clamp_min", "count", "deriv", "histogram_quantile", "increase", "max", "min", "rate", "scalar"}
FUNCTIONS |= {"count_values", "group", "label_replace", "round", "sum", "time", "timestamp", "topk", "vector"}
FROM_PROMETHEUS = {"up", "scrape_duration_seconds", "ALERTS", "instance:shardnet_head_lag:seconds"}
"""Series that no node exports. The last two come from docker/alerts.yml."""
_GROUPING = {"by", "without"}
_MATCHING = {"on", "group_left", "group_right"}
_OPERATORS = {"or", "and", "unless", "bool", "offset"}
_TOKEN = re.compile(r'\s*(?:("(?:[^"\\]|\\.)*")|(\[\d+[smhd]\])|([a-zA-Z_][\w:]*)|(\d+(?:\.\d+|[smhd])?)|([!<]=|=[=~]|!~|[-+*/(){},=<>]))')


class Named(NamedTuple):
    """A metric that a query reads."""

    metric: str
    labels: frozenset[str]
    """The labels that the query matches or groups by."""
    values: frozenset[tuple[str, str]]
    """Labels with the value they must have."""


def dashboard() -> dict[str, Any]:
    read: dict[str, Any] = json.loads((PROVISIONING / "dashboards" / "shardnet.json").read_text())
    return read


def graphs() -> list[dict[str, Any]]:
    """Return all panels except row headers."""
    return [panel for panel in dashboard()["panels"] if panel["type"] != "row"]


def stat_panels() -> list[dict[str, Any]]:
    return [panel for panel in graphs() if panel["type"] == "stat"]


def panel_titled(title: str) -> dict[str, Any]:
    (found,) = [panel for panel in graphs() if panel["title"] == title]
    return found


def variable(name: str) -> dict[str, Any]:
    found: dict[str, Any] = next(each for each in dashboard()["templating"]["list"] if each["name"] == name)
    return found


def expand(query: str, job: str = "shardnet", node: str = ".*") -> str:
    """Return a query with the values of the selectors filled in. The defaults are Compose's job and "All"."""
    return query.replace("$job", job).replace("$node", node).replace("$__range", "15m")


def targets() -> list[tuple[str, str]]:
    """Return the expanded query and the legend of every panel target."""
    return [(expand(target["expr"]), target["legendFormat"]) for panel in graphs() for target in panel["targets"]]


def steady_targets() -> list[tuple[str, str]]:
    """Return the targets that have a result on every healthy network. The others depend on a fault, or on the absence of all alerts."""
    conditional = {"down", "stalled", "firing", "pending", "none"}
    steady = [target for panel in graphs() for target in panel["targets"] if target["refId"] not in conditional]
    return [(expand(target["expr"]), target["legendFormat"]) for target in steady]


def tokens(query: str) -> list[str]:
    found, at = [], 0
    while at < len(query.rstrip()):
        match = _TOKEN.match(query, at)
        assert match is not None, f"{query}: cannot be read from {query[at:]!r} on"
        found.append(match[match.lastindex or 0])
        at = match.end()
    return found


def _list_in(words: list[str], at: int) -> tuple[list[str], int]:
    """Return the names in the parentheses that open at `at`, and the position after them."""
    end = words.index(")", at)
    return [word for word in words[at + 1 : end] if word != ","], end + 1


def parse(query: str) -> list[Named]:
    """Return the metrics of a query. A metric has the labels of the nearest grouping, unless `label_replace` lies between them."""
    words = tokens(query)
    found: list[Named] = []
    groups = [frozenset[str]()]
    at, pending = 0, frozenset[str]()
    while at < len(words):
        word, following = words[at], words[at + 1] if at + 1 < len(words) else ""
        if word in _GROUPING:
            names, at = _list_in(words, at + 1)
            assert words[at] == "(", f"{query}: a grouping stands before what it groups"
            pending = frozenset(names)
            continue
        if word in _MATCHING:
            _, at = _list_in(words, at + 1)
            continue
        if word == "(":
            groups.append(frozenset() if words[at - 1] == "label_replace" else pending or groups[-1])
            pending = frozenset()
        elif word == ")":
            groups.pop()
        elif re.fullmatch(r"[a-zA-Z_][\w:]*", word) and word not in _OPERATORS:
            if following == "(" or following in _GROUPING:
                assert word in FUNCTIONS, f"{query}: {word} is no function that is used here"
            else:
                labels, values = frozenset[str](), frozenset[tuple[str, str]]()
                if following == "{":
                    end = words.index("}", at)
                    inside = [part for part in words[at + 2 : end] if part != ","]
                    matchers = [inside[i : i + 3] for i in range(0, len(inside), 3)]
                    labels = frozenset(name for name, _, _ in matchers)
                    values = frozenset((name, value[1:-1]) for name, operator, value in matchers if operator == "=")
                    at = end
                found.append(Named(word, labels | groups[-1], values))
        at += 1
    assert len(groups) == 1, f"{query}: parentheses do not match"
    return found
