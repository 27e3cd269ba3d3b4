"""Only the production policies know about development, and a node gets the policy that fits it."""

import re
from pathlib import Path
from typing import get_args

import pytest

import node.core
from node.core.effects import Control
from node.core.production.developer.events import DeveloperControl, Mine
from node.core.production.developer.production import DeveloperProduction
from node.core.production.network.production import NetworkProduction
from shardnet.dev.production.events import DevControl
from tests.node.support import make_core, make_genesis, solo_genesis

CORE = Path(node.core.__file__).parent
DEVELOPMENT = re.compile(r"develop|(?<![a-z])dev(?![a-z])|automine|sequencer", re.IGNORECASE)


def test_core_mentions_development_only_in_the_policies():
    files = [path for path in CORE.rglob("*.py") if CORE / "production" not in path.parents]
    assert len(files) > 40
    assert [f"{path.name}: {line}" for path in files for line in path.read_text().splitlines() if DEVELOPMENT.search(line)] == []


@pytest.mark.parametrize(
    ("genesis", "local", "expected"),
    [
        (make_genesis, (0,), NetworkProduction),
        (solo_genesis, (0,), DeveloperProduction),
        (solo_genesis, (), NetworkProduction),
        (solo_genesis, (1,), NetworkProduction),
        (solo_genesis, (0, 1), DeveloperProduction),
    ],
)
def test_only_the_node_with_all_validators_of_a_development_network_gets_the_developers_policy(genesis, local, expected):
    assert type(make_core(genesis=genesis(), local=local).production) is expected


def test_control_on_a_network_is_a_bug():
    core = make_core()
    with pytest.raises(AssertionError, match="no controls"):
        core.handle(Mine(0, 1, 1), core.context.now)


def test_every_control_belongs_to_a_union_that_a_policy_matches():
    # A dataclass with slots is created twice, so the classes are compared by name.
    assert {kind.__name__ for kind in Control.__subclasses__()} == {kind.__name__ for kind in get_args(DeveloperControl | DevControl)}
