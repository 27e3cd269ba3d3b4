"""The runner for a folder of Amsterdam's public state tests."""

import json

from tests.conformance.cases import judge
from tests.conformance.state import amsterdam_cases
from tests.shard.engine.amsterdam.support import SET, block
from tests.shard.engine.state_tests import run


def filled(fork):
    """Return a state test that sets a storage slot, with our own result under `fork`."""
    case = block(SET)
    post = {"txbytes": f"0x{case.transactions[0][0].hex()}"}
    test = {"pre": case.pre, "env": case.env, "config": {"chainid": "0x1"}, "post": {fork: [post]}}
    result = run(test, post)
    post.update(hash=f"0x{result.state_root.hex()}", logs=f"0x{result.logs_hash.hex()}")
    return test


def test_state_tests_in_a_folder_run_under_amsterdam(tmp_path):
    osaka = filled("Osaka")
    relabelled = {**osaka, "post": {"Amsterdam": osaka["post"]["Osaka"]}}
    refilled = filled("Amsterdam")
    (tmp_path / "inner").mkdir()
    (tmp_path / "inner" / "slot.json").write_text(json.dumps({"osaka": osaka, "relabelled": relabelled, "refilled": refilled}))
    (tmp_path / "index.json").write_text('{"test_count": 3}')
    outcome = judge("amsterdam", amsterdam_cases(tmp_path, run), [])
    assert (outcome.passed, list(outcome.failed)) == (1, ["slot/relabelled#0"])
