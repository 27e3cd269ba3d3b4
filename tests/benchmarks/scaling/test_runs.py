"""The shortest runs of `shardnet bench demand` and `shardnet bench scaling`, on real nodes."""

import json
import os
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from tests.e2e.harness import ROOT
from tests.needs import need_linux

pytestmark = pytest.mark.real_time


def bench(words: str, chart: Path) -> list[dict]:
    """Run a benchmark, check that its chart has a label for each network, and return the networks' results."""
    command = [sys.executable, "-P", "-m", "shardnet", "bench", *words.split(), "--json", "--chart", str(chart)]
    ended = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stderr
    assert {"1 shard", "2 shards"} <= set(ElementTree.parse(chart).getroot().itertext())
    return json.loads(ended.stdout)["networks"]


def test_more_shards_serve_the_same_demand_sooner_and_at_a_lower_fee(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "tests/e2e/not_linux"), prepend=os.pathsep)
    monkeypatch.delenv("ETH_HASH_BACKEND", raising=False)
    networks = bench("demand --nodes 1 --transactions 800 --block-time 1", tmp_path / "a.svg")
    assert [each["transfers_per_second"] for each in networks] == pytest.approx([50, 100, 200], rel=0.25)
    assert [each["base_fee_factor"] for each in networks] == pytest.approx([1.125**15, 1.125**7, 1.125**3], rel=0.15)
    assert networks[0]["wait_mean_seconds"] > networks[1]["wait_mean_seconds"] > networks[2]["wait_mean_seconds"]
    assert networks[0]["is_bound_by_gas"]


def test_scaling_measures_idle_and_loaded_networks_with_crossing_transfers(tmp_path):
    need_linux("a control group")
    small, large = bench("scaling --up-to 8 --growth-only --seconds 20 --backlog 400 --cross 10%", tmp_path / "a.svg")
    for network in (small, large):
        assert 0 < network["idle_share"] < network["used_share"] < 0.11
    assert large["growth"] > 0
