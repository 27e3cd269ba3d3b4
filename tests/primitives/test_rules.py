"""Version 1 is as released, whatever is added to later ones; a draft that this release does not know is refused."""

import json

import pytest

from primitives.errors import InvalidGenesis
from primitives.genesis import parse_genesis
from primitives.parameters import Parameters
from primitives.rules import DRAFT, NEWEST
from tests.released import genesis


def with_parameters(**values):
    file = genesis.sample()
    return json.dumps(file | {"parameters": file["parameters"] | values})


def test_a_file_without_a_version_has_the_root_and_the_rules_of_version_1():
    found = parse_genesis(json.dumps(genesis.sample()))
    assert found.parameters.rules.receipt_type == 0x7D
    assert not {"rules_version", "rules_draft"} & set(json.loads(found.to_json())["parameters"])
    assert parse_genesis(found.to_json()).root == found.root


def test_a_file_of_the_newest_version_says_so_and_has_another_root():
    found = parse_genesis(with_parameters(rules_version=NEWEST, rules_draft=DRAFT))
    assert found.root != parse_genesis(json.dumps(genesis.sample())).root
    assert parse_genesis(found.to_json()).parameters == found.parameters != Parameters()
    assert found.parameters.rules.receipt_type == 0x5A


def test_version_2_is_final_at_draft_11():
    assert parse_genesis(with_parameters(rules_version=2, rules_draft=11)).parameters.rules.receipt_type == 0x5A


@pytest.mark.parametrize(
    ("values", "named"),
    [
        ({"rules_version": NEWEST, "rules_draft": DRAFT + 1}, f"draft {DRAFT + 1} of version {NEWEST}"),
        ({"rules_version": NEWEST, "rules_draft": DRAFT + 1, "not_built_yet": 1}, f"draft {DRAFT + 1} of version {NEWEST}"),
        ({"rules_version": NEWEST + 1}, f"version {NEWEST + 1}"),
        ({"rules_version": 1, "rules_draft": 1}, "draft 1 of version 1"),
    ],
)
def test_other_drafts_and_versions_are_refused_whatever_else_they_hold(values, named):
    with pytest.raises(InvalidGenesis, match=f"follows {named} of the rules, which this release does not know: use the release"):
        parse_genesis(with_parameters(**values))
