"""Released rules versions stay unchanged, and a genesis with an unknown version or draft is rejected."""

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


def test_genesis_without_rules_version_uses_version_1():
    found = parse_genesis(json.dumps(genesis.sample()))
    assert found.parameters.rules.receipt_type == 0x7D
    assert not {"rules_version", "rules_draft"} & set(json.loads(found.to_json())["parameters"])
    assert parse_genesis(found.to_json()).root == found.root


def test_genesis_with_newest_rules_version_round_trips_and_has_a_different_root():
    found = parse_genesis(with_parameters(rules_version=NEWEST, rules_draft=DRAFT))
    assert found.root != parse_genesis(json.dumps(genesis.sample())).root
    assert parse_genesis(found.to_json()).parameters == found.parameters != Parameters()
    assert found.parameters.rules.receipt_type == 0x5A


def test_genesis_accepts_rules_version_2_with_draft_number_11():
    assert parse_genesis(with_parameters(rules_version=2, rules_draft=11)).parameters.rules.receipt_type == 0x5A


def test_genesis_accepts_rules_version_3_with_draft_number_1():
    assert parse_genesis(with_parameters(rules_version=3, rules_draft=1)).parameters.rules.has_osaka


@pytest.mark.parametrize(
    ("values", "named"),
    [
        ({"rules_version": NEWEST, "rules_draft": DRAFT + 1}, f"draft {DRAFT + 1} of version {NEWEST}"),
        ({"rules_version": NEWEST, "rules_draft": DRAFT + 1, "not_built_yet": 1}, f"draft {DRAFT + 1} of version {NEWEST}"),
        ({"rules_version": NEWEST + 1}, f"version {NEWEST + 1}"),
        ({"rules_version": 1, "rules_draft": 1}, "draft 1 of version 1"),
    ],
)
def test_genesis_with_unknown_rules_version_or_draft_is_rejected(values, named):
    with pytest.raises(InvalidGenesis, match=f"does not support {named} of the protocol rules: use the release"):
        parse_genesis(with_parameters(**values))


@pytest.mark.parametrize("version", [{}, {"rules_version": 2, "rules_draft": 11}], ids=["version 1", "version 2"])
@pytest.mark.parametrize(("name", "value"), [("osaka_time", 0), ("osaka_time", None), ("transaction_gas_cap", True)])
def test_genesis_for_older_rules_has_no_osaka_fields(version, name, value):
    assert name not in parse_genesis(with_parameters(**version)).to_json()
    with pytest.raises(InvalidGenesis, match=f"rules_version . has no Osaka fork: remove {name}"):
        parse_genesis(with_parameters(**version, **{name: value}))


def test_version_2_genesis_root_matches_the_released_root():
    found = parse_genesis(with_parameters(rules_version=2, rules_draft=11))
    assert found.root.hex() == "151ec8f7c71014f0c8a595df8ba9c3eb16c0e56a0074034f9e7b96a539ccbcfa"


def test_genesis_rejects_transaction_gas_cap_without_osaka():
    with pytest.raises(InvalidGenesis, match="transaction_gas_cap is set, but the Osaka fork is not scheduled"):
        parse_genesis(with_parameters(rules_version=NEWEST, rules_draft=DRAFT, osaka_time=None, transaction_gas_cap=True))


def test_copying_parameters_with_another_version_updates_the_rules():
    released = Parameters()
    assert (released.rules.has_staking, released.receipt_form.transaction_type) == (False, 0x7D)
    copy = released.model_copy(update={"rules_version": NEWEST, "rules_draft": DRAFT})
    assert (copy.rules.has_staking, copy.receipt_form.transaction_type) == (True, 0x5A)
