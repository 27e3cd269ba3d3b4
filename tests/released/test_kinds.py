"""Everything that programs could rely on in the recorded releases still holds, as far as it can be checked without a network."""

import pytest

from tests.docker.dashboard import FROM_PROMETHEUS, TARGET_LABELS, parse, targets
from tests.released import metrics, reports
from tests.released.kept import RELEASES, ROOT, SINCE_0_6, compare, released, require_kept
from tests.released.kinds import KINDS


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("release", RELEASES)
def test_interface_of_each_release_is_still_supported(release: str, kind: str) -> None:
    require_kept(release, kind, compare(released(release, kind), KINDS[kind](), kind))


@pytest.mark.parametrize("release", SINCE_0_6)
def test_labels_of_limits_and_log_events_are_still_reported(release: str) -> None:
    for kind, today in reports.describe(ROOT).items():
        require_kept(release, kind, compare(released(release, kind), today, kind))


def test_dashboard_queries_only_metrics_that_nodes_serve() -> None:
    served = metrics.describe()
    for query in {query for query, _ in targets()}:
        for named in (named for named in parse(query) if named.metric not in FROM_PROMETHEUS):
            name = next((name for name in (named.metric, named.metric.rpartition("_")[0]) if name in served), None)
            assert name is not None, f"the dashboard asks for {named.metric}, which no node serves"
            missing = named.labels - TARGET_LABELS - {"le"} - set(served[name]["labels"])
            assert not missing, f"the dashboard asks for labels of {named.metric} that it has not: {sorted(missing)}"
