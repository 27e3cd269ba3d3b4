"""`shardnet can-stop` with wrong options, with nodes that give no report, and after its timeout."""

from itertools import count
from pathlib import Path

import pytest

from shardnet.cluster.generation.files import write_network
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.cluster.support import reserved_options
from tests.waiting import HANG_TIMEOUT_SECONDS

CHAIN = {"chain": 0, "hosted": True, "epoch": 0, "view": 9, "voting": [0, 1, 2, 3], "missing": [], "failures_tolerated": 1, "needed": []}


def reporting(chain: dict[str, object]) -> dict[str, object]:
    return {"quorum": {"validators": [1], "chains": [CHAIN | chain], "unseated": []}}


@pytest.mark.parametrize(
    ("words", "health", "code", "message"),
    [
        ("", None, 2, "name the node with either --node or --rpc"),
        ("--node 2", None, 2, "has no node 2: use one of 0, 1"),
        ("--node 1 --timeout 0", None, 1, "no node that reports votes responds"),
        ("--node 1", {"status": "ok"}, 1, "node 1 does not report its validators' votes"),
        ("--node 1", {"quorum": {"chains": 7}}, 1, "node 1 does not report its validators' votes"),
        ("--node 1 --timeout 0", reporting({}), 1, "too few new votes to tell; raise --timeout"),
        ("--node 1 --timeout 0", reporting({"missing": [3], "needed": [1]}), 1, "validator 3; see status, and start missing nodes first"),
        ("--node 1 --timeout 0", reporting({"needed": [1]}), 1, "without it; no vote is missing, so the committee is too small"),
        ("--node 1", reporting({"voting": [1], "needed": [1]}), 1, "node 1 runs all validators, so every chain stalls without it"),
        ("--node 1 --timeout 0", reporting({"voting": [1], "failures_tolerated": None}), 1, "too few new votes to tell"),
    ],
)
def test_can_stop_command_explains_why_it_fails(
    tmp_path: Path, capsys: Captured, monkeypatch: pytest.MonkeyPatch, words: str, health: object, code: int, message: str
) -> None:
    write_network(tmp_path, reserved_options(nodes=2))
    monkeypatch.setattr("shardnet.cli.operate.can_stop.fetch_health_at", lambda _: health)
    assert run("can-stop", "--data-dir", tmp_path, *words.split()) == code
    assert message in capsys.readouterr().err


def test_other_nodes_cannot_approve_a_running_node_that_reports_no_votes(
    tmp_path: Path, capsys: Captured, monkeypatch: pytest.MonkeyPatch
) -> None:
    options, views = reserved_options(nodes=2), count(9, 100)
    write_network(tmp_path, options)
    monkeypatch.setattr(
        "shardnet.cli.operate.can_stop.fetch_health_at",
        lambda url: {"status": "ok"} if url == options.url(1) else reporting({"view": next(views)}),
    )
    assert run("can-stop", "--data-dir", tmp_path, "--node", "1") == 1
    assert "stop the whole network first" in capsys.readouterr().err


@pytest.mark.parametrize(("is_needed", "code"), [(False, 0), (True, 1)])
def test_can_stop_command_relies_on_other_nodes_if_the_target_node_has_no_peers(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_needed: bool, code: int
) -> None:
    options, views = reserved_options(nodes=2), count(9, 100)
    write_network(tmp_path, options)
    cut_off = reporting({"voting": [1], "missing": [0, 2, 3], "failures_tolerated": 0, "needed": [1]}) | {"problems": ["no peers"]}
    seen = (
        {"voting": [0, 1, 2], "missing": [3], "needed": [0, 1, 2]}
        if is_needed
        else {"voting": [0, 2, 3], "missing": [1], "needed": [0, 2, 3]}
    )
    monkeypatch.setattr("shardnet.cli.operate.can_stop.POLL_SECONDS", 0.01)
    monkeypatch.setattr(
        "shardnet.cli.operate.can_stop.fetch_health_at",
        lambda url: cut_off if url == options.url(1) else reporting(seen | {"view": next(views)}),
    )
    assert run("can-stop", "--data-dir", tmp_path, "--node", "1", "--timeout", 0.2 if is_needed else HANG_TIMEOUT_SECONDS) == code
