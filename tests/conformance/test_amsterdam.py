"""The runner for a folder of Amsterdam's public state tests. None is vendored, so these tests relabel those of Osaka."""

import json

from tests.conformance.cases import VECTORS, judge
from tests.conformance.state import amsterdam_cases
from tests.shard.engine.state_tests import run


def test_state_tests_in_a_folder_run_under_amsterdam(tmp_path):
    tests = json.loads((VECTORS / "eest_osaka" / "osaka__eip7939_count_leading_zeros.json").read_text())
    osaka = next(iter(tests.values()))
    post = osaka["post"]["Osaka"][0]
    relabelled = {**osaka, "post": {"Amsterdam": [post]}}
    result = run(relabelled, post)
    refilled = {**osaka, "post": {"Amsterdam": [{**post, "hash": f"0x{result.state_root.hex()}", "logs": f"0x{result.logs_hash.hex()}"}]}}
    (tmp_path / "inner").mkdir()
    (tmp_path / "inner" / "clz.json").write_text(json.dumps({"osaka": osaka, "relabelled": relabelled, "refilled": refilled}))
    (tmp_path / "index.json").write_text('{"test_count": 3}')
    outcome = judge("amsterdam", amsterdam_cases(tmp_path, run), [])
    assert (outcome.passed, list(outcome.failed)) == (1, ["clz/relabelled#0"])
