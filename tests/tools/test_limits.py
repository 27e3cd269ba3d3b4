"""The table of limits has a row for exactly the labels in the source, and every reported event has a metric."""

import re
from pathlib import Path

import pytest

from node.monitoring.metrics import NodeMetrics
from tests.node.support import make_core
from tools.limits import rates
from tools.limits.events import UnknownNameError
from tools.limits.labels import KIND, reported
from tools.limits.rows import CONSTANT, FOLDER, SECTIONS, section, with_values

ROOT = Path(__file__).parents[2]


def tree_with(root: Path, source: str) -> Path:
    (root / "node").mkdir()
    (root / "node/names.py").write_text('IMPORTED = "a"\n')
    (root / "node/new.py").write_text(source)
    return root


def events_without_a_metric(root: Path) -> list[str]:
    """Pass each observation of the source to a node's metrics. Return the places of those that would end the node."""
    metrics = NodeMetrics(make_core())
    places = []
    for name, place, labels in reported(root).observations:
        try:
            metrics.observe(name, {label: "included" if label == "step" else "0" for label in labels}, 1)
        except (AssertionError, KeyError):
            places.append(place)
    return places


def test_table_and_metrics_cover_exactly_what_the_source_reports() -> None:
    """These checks are one test, because reading the source takes seconds."""
    found = reported(ROOT)
    rows = [label for name in SECTIONS for label in section(name).rows]
    assert {label: place for label, place in found.labels.items() if label not in rows} == {}, "add a row in tools/limits/table"
    assert sorted(rows) == sorted(found.labels), "remove the rows that nothing reports, or that are repeated"
    assert found.peer_kinds == rates.TRAFFIC.keys() == {kind.name for kind in rates.kinds()}, "list the kind in tools/limits/rates.py"
    listed = {label.replace(f"{kind.name}_", f"{KIND}_", 1) for kind in rates.kinds() for label in rates.labels_of(kind)}
    assert listed == section("peer_rates").rows.keys()
    assert events_without_a_metric(ROOT) == [], "add the event to COUNTERS in node/monitoring/metrics.py, and report all its labels"


def test_every_file_is_a_section_whose_values_are_constants() -> None:
    assert sorted(path.stem for path in FOLDER.glob("*.toml")) == sorted(SECTIONS)
    values = [row.value for name in SECTIONS for row in section(name).rows.values()]
    assert [value for value in values if re.search(r"\b\d", CONSTANT.sub("", value))] == []


@pytest.mark.parametrize(
    ("name", "value", "text"),
    [
        ("BODY_BYTES_MAX", 3 * 2**19, "1.5 MiB"),
        ("BODY_BYTES_MAX", 40_000, "40,000 bytes"),
        ("SYNC_SEND_MS_MAX", 2500, "2.5 s"),
        ("BODY_TIMEOUT_SECONDS", 7.0, "7 s"),
        ("FILTERS_MAX", 2_000_000, "2,000,000"),
    ],
)
def test_value_follows_its_constant(monkeypatch: pytest.MonkeyPatch, name: str, value: float, text: str) -> None:
    monkeypatch.setattr(f"node.rpc.limits.{name}", value)
    assert with_values(f"{{node.rpc.limits.{name}}}") == text


@pytest.mark.parametrize(
    ("source", "labels"),
    [
        ('observe("limit_hits", {"limit": "a" if full else "b"}, 1)', "a b"),
        ('report("limit_hits", {"limit": "a"}, 1)', "a"),
        ('from node.names import IMPORTED\ncontext.observe("limit_hits", limit=IMPORTED)', "a"),
        ('def check(prefix="a"):\n    metrics.limit_hit(f"{prefix}_max")\ncheck("b")\ncheck(prefix="c")', "a_max b_max c_max"),
        ('def excess():\n    return "a", "text"\nif found := excess():\n    on_limit(found[0])', "a"),
        ('for limit, count in (("a", 1), *zip(("b", "c"), counts)):\n    on_limit(limit)', "a b c"),
        ('wait = partial(metrics.limit_hit, "a")', "a"),
        ('class Full(Busy): ...\nraise Full("a")', "a"),
        ('class Late(Interrupted):\n    def __init__(self):\n        super().__init__("a")', "a"),
        ('raise VerificationError("text", "a")', "a"),
    ],
)
def test_search_finds_labels_that_are_built_or_passed_on(tmp_path: Path, source: str, labels: str) -> None:
    assert sorted(reported(tree_with(tmp_path, source)).labels) == labels.split()


@pytest.mark.parametrize(
    "source",
    [
        "metrics.limit_hit(queue.name)",
        'metrics.limit_hit("a" + suffix)',
        'limit = "a"\nlimit += suffix\nmetrics.limit_hit(limit)',
        'raise Busy(f"{kind}_max")',
        "def never_called(limit):\n    metrics.limit_hit(limit)",
        "cache.on_full = metrics.limit_hit",
        "Cache(on_full=lambda limit: metrics.limit_hit(limit))",
        "Cache(on_limit=lambda limit: metrics.limit_hit(limit.lower()))",
        'observe("limit_hits", labels, 1)',
        "observe(name, {}, 1)",
        "LogEvent(name)",
    ],
)
def test_search_fails_for_a_name_that_it_cannot_follow(tmp_path: Path, source: str) -> None:
    with pytest.raises(UnknownNameError, match=r"node/new\.py:\d"):
        reported(tree_with(tmp_path, source))


def test_unknown_event_and_missing_label_are_found(tmp_path: Path) -> None:
    source = 'Observe("forks_seen", {"chain": chain})\nObserve("forks_seen", {"shard": chain})\nObserve("unheard_of", {})'
    assert events_without_a_metric(tree_with(tmp_path, source)) == ["node/new.py:2", "node/new.py:3"]
